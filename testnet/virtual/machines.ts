/**
 * Runs Swarm's protocol on real libp2p nodes in virtual time. Each node has a real state machine and interpreter (which
 * runs the state machine's effects), a journal that survives its crashes, and a fake sandbox that only waits as long as
 * real work would take. The invariant checker reads all event logs. Job metrics use the same names as in the simulator.
 */
import { createHash } from 'node:crypto'
import { EventLog, type LogEvent } from '../../node/core/events/events.ts'
import { createMetrics } from '../../node/core/events/prometheus.ts'
import { Interpreter, type JournalPort } from '../../node/network/interpreter/interpreter.ts'
import { createVerify } from '../../node/network/p2p/identity.ts'
import { subscriptionTopics } from '../../protocol/advert/keys.ts'
import { createChecker, type Violation } from '../../protocol/checker/checker.ts'
import { bodyDigest, sealEnvelope } from '../../protocol/messages/envelope.ts'
import type { JournalRecord } from '../../protocol/state-machine.ts'
import type { ProviderSettings } from '../../protocol/provider-settings.ts'
import type { Message, Signed } from '../../protocol/messages/messages.ts'
import { createPeer, type PeerRecord, type PeerState } from '../../protocol/peer.ts'
import { JOURNAL_MS } from '../sim/machines/times.ts'
import type { Recorder } from '../sim/metrics/recorder.ts'
import type { Stream } from '../sim/math/random.ts'
import { drawPlan, type JobsSpec, jobIdentifiers, specOf } from '../sim/workload/jobs.ts'
import { NETWORK, type VirtualNode } from './network.ts'
import { VirtualSandbox } from './sandbox.ts'

/** Options of `VirtualMachines`. */
export interface VirtualMachinesOptions {
  metrics: Recorder
  /** Virtual time in ms. */
  now: () => number
  jobs: JobsSpec
  /** A node's provider settings. `offering` is false for pure requesters. */
  settingsOf: (node: VirtualNode) => ProviderSettings
}

/** A journal in memory. Appending takes as long as on a disk. */
class Journal implements JournalPort {
  seq = 0
  readonly records: PeerRecord[] = []

  append(records: readonly JournalRecord[]): Promise<void> {
    this.seq++
    return new Promise((resolve) => {
      setTimeout(() => {
        this.records.push(...(records as readonly PeerRecord[]))
        resolve()
      }, JOURNAL_MS)
    })
  }
}

type PeerInterpreter = Interpreter<PeerState, PeerRecord>

interface RunningMachine {
  interpreter: PeerInterpreter
  offering: boolean
}

/** The state machines of all nodes. */
export class VirtualMachines {
  #options: VirtualMachinesOptions
  #running = new Map<VirtualNode, RunningMachine>()
  /** Journals by peer id, including offline peers. */
  #journals = new Map<string, Journal>()
  #submittedAt = new Map<string, number>()
  #durationMs = new Map<string, number>()
  /** The job events already counted. Only the first time that a job is leased or started is measured. */
  #counted = new Set<string>()
  #checker = createChecker()
  #verify = createVerify()
  #nextJobNumber = 0

  constructor(options: VirtualMachinesOptions) {
    this.#options = options
  }

  /** Starts the state machine of a running node: replays its journal, offers its units and accepts messages. */
  start(node: VirtualNode): void {
    const { now, settingsOf } = this.#options
    const { p2p, keys } = node
    const self = keys.peer
    const hash = (data: Uint8Array): Uint8Array => new Uint8Array(createHash('sha256').update(data).digest())
    const seal = (nested: Signed<Message>): Uint8Array => sealEnvelope(nested, { network: NETWORK, sign: keys.sign })
    const stateMachine = createPeer({
      self,
      hash,
      commitDigest: (commit) => Buffer.from(bodyDigest(commit, hash, seal)).toString('hex')
    })
    const journal = this.#journals.get(self) ?? new Journal()
    this.#journals.set(self, journal)
    const clock = { monoMs: now, wallMs: Date.now }
    const events = new EventLog({ file: undefined, node: self, clock })
    events.subscribe((event) => this.#onEvent(event))
    const sandbox = new VirtualSandbox({
      self,
      report: (report) => interpreter.report(report),
      durationMs: (lease) => this.#durationMs.get(lease.split('/')[0] ?? '') ?? 0
    })
    const interpreter: PeerInterpreter = new Interpreter({
      stateMachine,
      state: stateMachine.applyAll(stateMachine.initial(), journal.records),
      journal,
      network: p2p,
      work: sandbox,
      transfer: sandbox,
      events,
      metrics: createMetrics(),
      clock,
      networkName: NETWORK,
      sign: keys.sign,
      verify: this.#verify,
      onFatal: (error) => {
        throw error
      }
    })
    interpreter.input({ type: 'restarted' })
    p2p.onEnvelope((bytes, from, via) => interpreter.receive(bytes, from, via))
    p2p.onPeerDown((peer) => interpreter.input({ type: 'peerDown', peer }))
    const settings = { ...settingsOf(node), name: self, addrs: p2p.addrs() }
    p2p.subscribe(settings.offering ? subscriptionTopics(settings) : [])
    interpreter.input({ type: 'command', command: { type: 'setProvider', settings } })
    this.#running.set(node, { interpreter, offering: settings.offering })
  }

  /** Stops the state machine of a node that went offline, and keeps its journal. */
  stop(node: VirtualNode): void {
    this.#running.get(node)?.interpreter.stop()
    this.#running.delete(node)
  }

  /** Submits a job from a random online node, preferring pure requesters. */
  submit(onlineNodes: readonly VirtualNode[], stream: Stream): void {
    const requesters = onlineNodes.filter((node) => this.#running.get(node)?.offering === false)
    const candidates = requesters.length > 0 ? requesters : onlineNodes
    const node = candidates[stream.below(Math.max(1, candidates.length))]
    const plan = drawPlan(this.#options.jobs, this.#nextJobNumber++, stream)
    const running = node === undefined ? undefined : this.#running.get(node)
    if (node === undefined || running === undefined) return
    const { job, trace } = jobIdentifiers(node.keys.peer, plan.number)
    this.#durationMs.set(job, plan.durationMs)
    const command = { type: 'submitJob', job, trace, spec: specOf(plan) } as const
    running.interpreter.report({ type: 'networkSize', nodes: node.p2p.networkNodes() })
    running.interpreter.input({ type: 'command', command })
  }

  /** Returns the invariant violations in the event logs. Call it once, at the end. */
  end(): Violation[] {
    return this.#checker.end()
  }

  #onEvent(event: LogEvent): void {
    const { metrics, now } = this.#options
    this.#checker.see(event)
    const { job } = event
    if (job === undefined) return
    const elapsedMs = now() - (this.#submittedAt.get(job) ?? now())
    const isFirst = (milestone: string): boolean => {
      const isNew = this.#submittedAt.has(job) && !this.#counted.has(`${milestone} ${job}`)
      this.#counted.add(`${milestone} ${job}`)
      return isNew
    }
    if (event.event === 'job:submitted') {
      this.#submittedAt.set(job, now())
      metrics.count('offers')
    }
    if (event.event === 'job:leased' && isFirst('leased')) {
      metrics.count('offers_matched')
      metrics.sample('match_time', elapsedMs)
    }
    if (event.event === 'job:started' && isFirst('started')) metrics.sample('start_time', elapsedMs)
    if (event.event !== 'job:ended' || !isFirst('ended')) return
    metrics.count('jobs_ended')
    if (event['cause'] !== 'succeeded') return
    metrics.count('jobs_completed')
    metrics.sample('job_time', elapsedMs)
  }
}
