/**
 * Runs a workload through the real requester and provider, in a private network. For speed, a virtual second stands for
 * a minute, and there are no heartbeats, gossip, journal, faults or updates of queue positions. So a job's start and
 * cleanup cost about 2.5 minutes, and a queued job repeats its offer once an hour.
 */
import { Driver } from '../../../protocol/driver.ts'
import type { Effect, SwarmEvent } from '../../../protocol/effects.ts'
import type { Command, Input } from '../../../protocol/inputs.ts'
import { jobIdOf } from '../../../protocol/job-id.ts'
import type { JobSpec } from '../../../protocol/job-spec.ts'
import { EndCause, type JobId, type PeerId } from '../../../protocol/messages/messages.ts'
import { createPeer, type PeerRecord, type PeerState } from '../../../protocol/peer.ts'
import { createRng, type Rng } from '../../../protocol/rng.ts'
import { hash } from '../../../protocol/simulate/_seeds.ts'
import { Kernel, type Scheduled } from '../../../protocol/simulate/kernel.ts'
import { Network } from '../../../protocol/simulate/network.ts'
import { gangSpec, settingsOf, unitOf } from '../../../protocol/simulate/scenario.ts'
import { World } from '../../../protocol/simulate/world.ts'
import type { LabJob, StartedJob, Workload } from './workload.ts'

/** An hour of the workload, in virtual time. */
const HOUR_MS = 60_000
const EPOCH_MS = 1_800_000_000_000
const PEER_OPTIONS = {
  hash,
  dayMs: 24 * HOUR_MS,
  terms: { leaseTtlMs: 600_000, renewEveryMs: 200_000, retentionMs: 60_000 }
}
const FORGET_AFTER_MS = PEER_OPTIONS.terms.retentionMs + 10_000
const SKIPPED_TIMERS = /\/(beat|watch|places)\b/
/** How many jobs of a sweep are queued at a time. */
const SWEEP_WINDOW = 4
/** A job that has not started by then has starved. */
const MAX_HOURS = 6 * 7 * 24

/** Throws if a job fails or starves. */
export function runSwarm(workload: Workload, seed: number): StartedJob[] {
  return new Lab(workload, seed).run()
}

class Lab {
  readonly #workload: Workload
  readonly #kernel = new Kernel()
  readonly #network: Network
  readonly #providers: PeerId[]
  readonly #drivers = new Map<PeerId, Driver<PeerState, PeerRecord>>()
  readonly #queued = new Map<JobId, LabJob>()
  /** For each user with sweeps, the jobs that are not queued yet. */
  readonly #backlogs: Map<number, LabJob[]>
  readonly #started: StartedJob[] = []

  constructor(workload: Workload, seed: number) {
    const rng = createRng(seed)
    this.#workload = workload
    this.#network = new Network(this.#kernel, rng.fork('network'))
    this.#providers = workload.machines.map((_, index) => `p${index}`)
    this.#backlogs = new Map(workload.sweepUsers.map((user) => [user, []]))
    const peers = [...this.#providers, ...new Set(workload.jobs.map(requesterOf))]
    for (const [index, self] of peers.entries()) this.#addNode(self, workload.machines[index] ?? 0, rng.fork(self))
  }

  run(): StartedJob[] {
    const { jobs, hours, isEndless } = this.#workload
    for (const job of jobs) this.#kernel.after(virtualMs(job.submittedAt), () => this.#submit(job))
    this.#kernel.runUntil(virtualMs(isEndless ? hours : MAX_HOURS), () => this.#started.length === jobs.length)
    const waiting = jobs.length - this.#started.length
    if (!isEndless && waiting > 0) fail(`${waiting} jobs never started`)
    return this.#started
  }

  #submit(job: LabJob): void {
    const backlog = this.#backlogs.get(job.user)
    const queued = [...this.#queued.values()].filter(({ user }) => user === job.user)
    if (backlog !== undefined && queued.length >= SWEEP_WINDOW) return void backlog.push(job)
    const trace = `t${this.#started.length + this.#queued.size}`
    const id = jobIdOf(hash, requesterOf(job), trace)
    this.#queued.set(id, job)
    this.#command(requesterOf(job), { type: 'submitJob', job: id, trace, spec: specOf(job) })
  }

  #onEvent(self: PeerId, event: SwarmEvent): void {
    const { job: id = '' } = event
    if (event.event === 'job:started') {
      const job = this.#queued.get(id) ?? fail(`${id} started twice`)
      this.#queued.delete(id)
      this.#started.push({ ...job, startedAt: this.#kernel.now / HOUR_MS })
      const next = this.#backlogs.get(job.user)?.shift()
      if (next !== undefined) this.#submit(next)
    } else if (event.event === 'job:ended') {
      if (event['cause'] !== EndCause.succeeded) fail(`a job failed: ${JSON.stringify(event)}`)
      this.#kernel.after(FORGET_AFTER_MS, () => this.#command(self, { type: 'forgetJob', job: id }))
    }
  }

  #command(peer: PeerId, command: Command): void {
    this.#drivers.get(peer)?.input({ type: 'command', command })
  }

  #addNode(self: PeerId, gpus: number, rng: Rng): void {
    const stateMachine = createPeer({
      ...PEER_OPTIONS,
      self,
      commitDigest: ({ body }) => `${body.job}/${body.attempt}`
    })
    const driver: Driver<PeerState, PeerRecord> = new Driver({
      stateMachine,
      state: stateMachine.initial(),
      clock: () => ({ monoMs: 1 + this.#kernel.now, wallMs: EPOCH_MS + this.#kernel.now, rng }),
      store: () => driver.written(),
      world: this.#effectRunner(self, rng, (input) => driver.input(input))
    })
    this.#drivers.set(self, driver)
    this.#network.nodes.set(self, {
      up: true,
      receive: ({ message, via }) => driver.input({ type: 'message', message, via }),
      unreachable: ({ to }) => fail(`${to} is unreachable`)
    })
    const units = Array.from({ length: gpus }, (_, index) => unitOf(`${self}:${index}`))
    const settings = { ...settingsOf(self, gpus > 0, units), priceMicroPerGpuHour: 0 }
    this.#command(self, { type: 'setProvider', settings })
    driver.input({ type: 'report', report: { type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true } })
  }

  #effectRunner(self: PeerId, rng: Rng, input: (input: Input) => void): (effect: Effect) => void {
    const kernel = this.#kernel
    const network = this.#network
    const timers = new Map<string, Scheduled>()
    const world = new World(
      self,
      {
        kernel,
        network,
        rng,
        fail,
        providers: () => this.#providers,
        programs: new Map(),
        faulty: () => false,
        areApart: () => false
      },
      (report) => input({ type: 'report', report })
    )
    return (effect) => {
      if (effect.type === 'send') {
        const issuedAt = EPOCH_MS + kernel.now
        const message = { from: self, issuedAt, expiresAt: issuedAt + effect.ttlMs, body: effect.body }
        network.send({ from: self, to: effect.to, message, via: 'direct' })
      } else if (effect.type === 'setTimer' || effect.type === 'clearTimer') {
        const { key } = effect
        const previous = timers.get(key)
        if (previous !== undefined) kernel.cancel(previous)
        if (effect.type === 'clearTimer' || SKIPPED_TIMERS.test(key)) timers.delete(key)
        else
          timers.set(
            key,
            kernel.after(effect.afterMs, () => input({ type: 'timer', key }))
          )
      } else if (effect.type === 'emit') this.#onEvent(self, effect.event)
      else world.handle(effect)
    }
  }
}

function specOf({ nodes, gpus: count, hours, limitHours }: LabJob): JobSpec {
  const spec = gangSpec(nodes, [String(virtualMs(hours)), '0'])
  const gpus = { models: ['a100'], minMemoryGb: 0, maxMemoryGb: 0, count }
  return { ...spec, needs: { ...spec.needs, gpus, termMs: virtualMs(limitHours) }, waitMs: virtualMs(MAX_HOURS) }
}

function requesterOf({ user }: LabJob): PeerId {
  return `r${user}`
}

function virtualMs(hours: number): number {
  return Math.round(hours * HOUR_MS)
}

function fail(message: string): never {
  throw new Error(message)
}
