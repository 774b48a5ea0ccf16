/**
 * Simulates a small market of data-parallel training jobs in virtual time. A job's members wait for each other after
 * each step.
 */
import { outcomeOf } from '../messages/make.ts'
import { jobIdOf } from '../job-id.ts'
import type { LogLine } from '../checker/checker.ts'
import type { JobSpec } from '../job-spec.ts'
import type { Hash } from '../messages/envelope.ts'
import { EndCause, type PeerId } from '../messages/messages.ts'
import { createRng } from '../rng.ts'
import { Kernel } from './kernel.ts'
import { Network } from './network.ts'
import { SimNode } from './node.ts'
import { gangSpec, providerSettings } from './scenario.ts'

const MINUTE = 60_000
/** A step's compute time on an ordinary provider, and the time to exchange gradients. */
const COMPUTE_MS = 500
const EXCHANGE_MS = 50
const REPORT_EVERY_MS = 10_000
const SAVE_EVERY_MS = 2 * MINUTE
const LOAD_MS = 20_000
/** Longer than any job takes. The simulation itself ends the programs. */
const LONGEST_MS = 24 * 60 * MINUTE

export interface TrainingMarket {
  hash: Hash
  seed: number
  providers: number
  /** How many providers run at `slowSpeed` without advertising it. */
  slow: number
  slowSpeed: number
  jobs: number
  nodes: number
  steps: number
  replaceSlow: boolean
}

export interface TrainingResult {
  /** Mean time from the submission to the end of a job. */
  meanMs: number
  replaced: number
  succeeded: number
}

/** The same market always gives the same result. */
export function runTraining(market: TrainingMarket): TrainingResult {
  return new Market(market).run()
}

class Market {
  readonly #market: TrainingMarket
  readonly #kernel = new Kernel()
  readonly #nodes = new Map<PeerId, SimNode>()
  readonly #slow: ReadonlySet<PeerId>
  /** Each job's last checkpointed step, and its number of checkpoints. */
  readonly #saved = new Map<string, { step: number; changes: number }>()
  readonly #submittedAt = new Map<string, number>()
  readonly #result: TrainingResult = { meanMs: 0, replaced: 0, succeeded: 0 }
  #ended = 0

  constructor(market: TrainingMarket) {
    this.#market = market
    const rng = createRng(market.seed)
    const network = new Network(this.#kernel, rng.fork('network'))
    network.faults = { dropPerMille: 0, duplicatePerMille: 0, slowPerMille: 0, slowMs: 0 }
    const providers = Array.from({ length: market.providers }, (_, at) => `p${at}`)
    const order = rng.fork('slow')
    this.#slow = new Set(
      providers
        .map((peer) => ({ peer, at: order.below(1_000_000) }))
        .sort((a, b) => a.at - b.at)
        .slice(0, market.slow)
        .map(({ peer }) => peer)
    )
    const fail = (message: string): never => {
      throw new Error(message)
    }
    const programs = new Map<string, PeerId>()
    for (const self of [...providers, 'r']) {
      const options = {
        kernel: this.#kernel,
        network,
        rng: rng.fork(`node ${self}`),
        skewMs: 0,
        driftPpm: 0,
        freeze: false,
        networkNodes: 0,
        fail,
        log: (line: LogLine) => this.#onLogLine(line),
        peer: { hash: market.hash, commitDigest: () => 'digest' },
        settings: providerSettings(self, self !== 'r'),
        world: {
          kernel: this.#kernel,
          network,
          rng: rng.fork(`world ${self}`),
          programs,
          fail,
          providers: () => providers,
          faulty: () => false,
          areApart: () => false
        }
      }
      this.#nodes.set(self, new SimNode(self, options))
    }
    for (const node of this.#nodes.values()) this.#kernel.after(0, () => node.start())
    const arrivals = rng.fork('arrivals')
    for (let number = 0; number < market.jobs; number++)
      this.#kernel.after(1_000 + arrivals.below(30 * MINUTE), () => this.#submit(number))
  }

  run(): TrainingResult {
    this.#kernel.runUntil(LONGEST_MS, () => this.#ended === this.#market.jobs)
    this.#result.meanMs /= this.#market.jobs
    return this.#result
  }

  #submit(number: number): void {
    const { hash, nodes, replaceSlow } = this.#market
    const trace = `trace ${number}`
    const job = jobIdOf(hash, 'r', trace)
    const baseSpec = gangSpec(nodes, [String(LONGEST_MS)])
    const needs = { ...baseSpec.needs, minNodes: nodes, termMs: LONGEST_MS }
    const spec: JobSpec = { ...baseSpec, needs, waitMs: LONGEST_MS, replaceSlow }
    this.#submittedAt.set(job, this.#kernel.now)
    this.#nodes.get('r')?.input({ type: 'command', command: { type: 'submitJob', job, trace, spec } })
  }

  #onLogLine({ event, node, job = '', attempt = 0, ...line }: LogLine): void {
    if (event === 'program:started') this.#train(node, job, attempt)
    if (event === 'job:replacing') this.#result.replaced++
    if (event !== 'job:ended' || node !== 'r') return
    this.#ended++
    this.#result.meanMs += this.#kernel.now - (this.#submittedAt.get(job) ?? 0)
    if (line['cause'] === EndCause.succeeded) this.#result.succeeded++
  }

  /** Trains from the last checkpoint until all steps are done or the lead's lease ends. */
  #train(lead: PeerId, job: string, attempt: number): void {
    const lease = `${job}/${attempt}`
    const nodes = (this.#nodes.get(lead)?.state.provider.table.gangs[lease]?.commit.members ?? []).flatMap(
      ({ peer }) => this.#nodes.get(peer) ?? []
    )
    const computeMs = ({ self }: SimNode): number => COMPUTE_MS / (this.#slow.has(self) ? this.#market.slowSpeed : 1)
    const stepMs = EXCHANGE_MS + Math.max(...nodes.map(computeMs))
    const { steps } = this.#market
    const saved = this.#saved.get(job) ?? { step: 0, changes: 0 }
    this.#saved.set(job, saved)
    const firstStep = saved.step
    const startAt = this.#kernel.now + LOAD_MS
    const stepNow = (): number => Math.min(steps, firstStep + Math.floor((this.#kernel.now - startAt) / stepMs))
    const epochOf = ({ state }: SimNode): number | undefined => {
      const row = state.provider.table.leases[lease]
      return row?.phase === 'running' ? row.epoch : undefined
    }
    const repeatWhileRunning = (ms: number, act: (node: SimNode, epoch: number) => void, members: SimNode[]): void => {
      this.#kernel.after(ms, () => {
        const running = members.filter((node) => epochOf(node) !== undefined)
        for (const node of running) act(node, epochOf(node) as number)
        if (running.length === members.length) repeatWhileRunning(ms, act, members)
      })
    }
    const leads = nodes.filter(({ self }) => self === lead)
    this.#kernel.after(LOAD_MS, () => {
      repeatWhileRunning(
        REPORT_EVERY_MS,
        (node, epoch) => {
          const metrics = { compute_s: computeMs(node) / 1_000, steps }
          node.input({ type: 'report', report: { type: 'reported', lease, epoch, metrics, step: stepNow() } })
        },
        nodes
      )
      repeatWhileRunning(
        SAVE_EVERY_MS,
        (node, epoch) => {
          Object.assign(saved, { step: stepNow(), changes: saved.changes + 1 })
          node.input({ type: 'report', report: { type: 'stored', lease, epoch, changes: saved.changes } })
        },
        leads
      )
    })
    this.#kernel.after(LOAD_MS + (steps - firstStep) * stepMs, () => {
      const outcome = outcomeOf(EndCause.succeeded, '')
      for (const node of leads) {
        const epoch = epochOf(node)
        if (epoch !== undefined)
          node.input({ type: 'report', report: { type: 'programExited', lease, epoch, outcome } })
      }
    })
  }
}
