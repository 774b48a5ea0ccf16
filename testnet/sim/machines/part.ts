/**
 * Runs Swarm's real protocol state machine (`protocol/peer.ts`) for thousands of nodes, on top of models of gossip, the
 * directory, the network and sandboxes. A node's state machine is created when the first message or job reaches it.
 * Until then the node is only an advert and a subscription.
 */
import type { Violation } from '../../../protocol/checker/checker.ts'
import type { Effect } from '../../../protocol/effects.ts'
import type { JobId, Message, PeerId } from '../../../protocol/messages/messages.ts'
import type { Kernel } from '../kernel.ts'
import type { Part, World } from '../part.ts'
import type { Change, Request } from '../scenario/modules.ts'
import { Purpose } from '../math/random.ts'
import type { Scenario } from '../scenario/scenario.ts'
import type { JobRow } from '../workload/job-row.ts'
import { drawRoles, type Role } from './adversaries.ts'
import { Announcer } from './announcer.ts'
import { JOB_TRACE_CODES, JobMetrics } from './job-metrics.ts'
import { Presence } from './presence.ts'
import { type Directory, HolderDirectory } from './directory.ts'
import { lookUpProviders, reportNeighbors } from './lookup.ts'
import { HOARD_EVERY_MS, Hoarding } from './hoarding.ts'
import { DeferredActions } from './deferred-actions.ts'
import { describe, LineLog } from './log.ts'
import { memoryBytes } from './memory.ts'
import type { MachineModels } from './models.ts'
import type { Host, MachineNode } from './node.ts'
import { Offers } from './offers.ts'
import { PastRuns } from './past-runs.ts'
import { Peers } from './peers.ts'
import { Prices } from './prices.ts'
import { Messenger } from './messenger.ts'
import { Programs } from './programs.ts'
import { type OnGossip, type PubSub, TreePubSub } from './pubsub.ts'
import { submitJob } from './submitter.ts'
import { TimerTable } from './timers.ts'
import { JOB_METRICS } from '../metrics/metrics.ts'
import { type JobRequest, JobSource } from './job-source.ts'
import type { Later } from './kad-walks.ts'

/** The kinds of kernel event that this component handles, as offsets from its first kind. */
const MESSAGE = 0
const TIMER = 1
const JOURNAL_WRITTEN = 2
const DEFERRED = 3
const UNREACHABLE = 4
const ADVERT_TICK = 5
const GOSSIP = 6
const JOB_ARRIVAL = 7
const HOARD_ROUND = 8
const FORGET_PUBLICATION = 9
const EVENT_KIND_NAMES = [
  'message',
  'timer',
  'written',
  'later',
  'unreachable',
  'tick',
  'gossip',
  'arrival',
  'hoard',
  'forget'
]

/** The simulator component that runs Swarm's nodes. */
export class MachinesPart implements Part, Host {
  readonly name = 'machines'
  readonly metrics = JOB_METRICS
  readonly kinds = EVENT_KIND_NAMES.length
  readonly kindNames = EVENT_KIND_NAMES
  /** The named event codes that this component mixes into the trace hash. */
  readonly factNames = JOB_TRACE_CODES
  transitions = 0
  world!: World
  timers!: TimerTable
  log!: LineLog
  adverts!: Announcer
  programs!: Programs
  #models: MachineModels
  #firstKind = 0
  #offers!: Offers
  #peers!: Peers
  #messenger!: Messenger
  #jobMetrics!: JobMetrics
  #directory!: Directory
  #tree: TreePubSub | undefined
  #presence!: Presence
  #source!: JobSource
  #hoarding!: Hoarding
  #roles = new Map<number, Role>()
  #deferred!: DeferredActions
  #later: Later = (afterMs, callback) => this.#deferred.schedule(afterMs, undefined, callback)
  /**
   * The kernel event handle of each hoarder's next round. A hoarder is an adversary that reserves GPUs and never uses
   * them.
   */
  #nextHoardEvents = new Map<number, number>()
  #violations: Violation[] = []
  /** The job history from which requesters learn provider speeds. Undefined if programs are equally fast everywhere. */
  #pastRuns: PastRuns | undefined
  /** Nodes that offer GPUs when the run begins. */
  #providers: number[] = []
  /** Undefined if prices are fixed. */
  #prices: Prices | undefined

  constructor(models: MachineModels = {}) {
    this.#models = models
  }

  get kernel(): Kernel {
    return this.world.kernel
  }

  /** The number of nodes whose state machine has been created. */
  get machines(): number {
    return this.#peers.machines
  }

  /** The total number of event log lines so far. */
  get lines(): number {
    return this.log.lines
  }

  start(world: World, firstKind: number): void {
    this.world = world
    this.#firstKind = firstKind
    const { onLine } = this.#models
    this.timers = new TimerTable(world.kernel, firstKind + TIMER)
    this.log = new LineLog(world.kernel, {
      onLine: (line, node) => {
        this.#jobMetrics.add(line, node)
        this.#prices?.add(line, node)
        if (line.event === 'job:ended') this.#recordPastRun(node, line.job as JobId)
        world.note(node, () => describe(line))
        onLine?.(line, node)
      },
      onQuietLine: (line, node) => {
        world.note(node, () => describe(line()))
        onLine?.(line(), node)
      }
    })
    this.#deferred = new DeferredActions(world.kernel, firstKind + DEFERRED)
    this.#roles = drawRoles(world)
    this.#source = new JobSource(world, this.#roles)
    const { speeds } = this.#source
    if (speeds !== undefined) this.#pastRuns = new PastRuns()
    this.programs = new Programs(this, world.metrics, speeds)
    this.#offers = new Offers(world)
    this.#peers = new Peers(this, this.#offers, this.#roles, this.#models)
    this.#startModels(firstKind)
    const nodes = {
      nodeOf: (id: PeerId) => this.#peers.nodeOf(id),
      awaySince: (node: number) => this.#presence.awaySince(node)
    }
    this.#jobMetrics = new JobMetrics(world, this.programs, nodes, this.#later)
    this.#hoarding = new Hoarding(this, this.#directory, this.#offers)
    this.#providers = Array.from({ length: world.nodes }, (_, node) => node).filter((node) => this.#offers.kindOf(node))
    this.#startPrices()
    for (let node = 0; node < world.nodes; node++) {
      this.#presence.begin(node)
      this.#runHoardRound(node)
    }
    this.#scheduleArrival()
  }

  /** Dispatches a kernel event. `a` and `b` are its two numeric arguments, whose meaning depends on the kind. */
  handle(kind: number, node: number, a: number, b: number): void {
    switch (kind) {
      case MESSAGE:
        return this.#messenger.arrive(node, a)
      case TIMER:
        return this.#peers.existingMachine(node)?.fire(a)
      case JOURNAL_WRITTEN:
        return this.#onJournalWritten(node, a)
      case DEFERRED:
        return this.#deferred.fire(a)
      case UNREACHABLE:
        return this.#messenger.unreachable(node, a)
      case ADVERT_TICK:
        return this.adverts.handle(node, a)
      case GOSSIP:
        return this.#tree?.handle(node, a, b)
      case JOB_ARRIVAL:
        this.#submit()
        return this.#scheduleArrival()
      case HOARD_ROUND:
        return this.#runHoardRound(node)
      case FORGET_PUBLICATION:
        return this.#messenger.forget(a)
    }
  }

  onChange(node: number, change: Change): void {
    this.#directory.onChange(node, change)
    if (change === 'hang' || change === 'resume') this.#jobMetrics.onHang(node, change === 'hang')
    this.#presence.change(node, change)
    this.#prices?.onChange(node, change)
    if (change === 'up') this.#runHoardRound(node)
  }

  onPartition(isCut: boolean): void {
    this.#jobMetrics.onPartition(isCut)
  }

  onMeasure(): void {
    this.#jobMetrics.onMeasure()
  }

  finish(): void {
    this.#jobMetrics.finish(this.#providers)
    this.#violations = this.log.end()
  }

  /** The number of jobs that ended in the measured phase, by cause. */
  ends(): ReadonlyMap<string, number> {
    return this.#jobMetrics.ends
  }

  jobs(): JobRow[] {
    return this.#jobMetrics.table.rows
  }

  violations(): Violation[] {
    return this.#violations
  }

  request(request: Request): boolean {
    return request.kind === 'job' && this.#submit(request)
  }

  bytesFor(scenario: Scenario): number {
    return memoryBytes(scenario)
  }

  send(from: MachineNode, to: PeerId, body: Message, ttlMs: number): void {
    this.#messenger.send(from, to, body, ttlMs)
  }

  sendToAll(from: MachineNode, to: readonly PeerId[], body: Message, ttlMs: number): void {
    this.#messenger.sendToAll(from, to, body, ttlMs)
  }

  publish(from: MachineNode, topics: readonly string[], body: Message, ttlMs: number): void {
    this.#messenger.publish(from, topics, body, ttlMs)
  }

  lookup(node: MachineNode, effect: Extract<Effect, { type: 'lookup' }>): void {
    const priceOf = (provider: number): number =>
      (this.#peers.existingMachine(provider) ?? this.#offers.kindOf(provider))?.settings.priceMicroPerGpuHour ?? 0
    if (effect.withNeighbors) reportNeighbors(this, this.#messenger.pubsub as PubSub, node, effect)
    lookUpProviders(this, this.#directory, this.#offers, node, effect, priceOf)
  }

  /** Schedules the completion of a node's pending journal writes. */
  wake(node: MachineNode, atMs: number): void {
    this.world.kernel.at(atMs, this.#firstKind + JOURNAL_WRITTEN, node.index, node.life)
  }

  later(node: MachineNode, afterMs: number, callback: () => void): void {
    this.#deferred.schedule(afterMs, node, callback)
  }

  peer(id: PeerId): MachineNode | undefined {
    const node = this.#peers.currentNodeOf(id)
    const machine = node < 0 ? undefined : this.#peers.existingMachine(node)
    return machine?.isAlive === true ? machine : undefined
  }

  peerId(node: number): PeerId {
    return this.#peers.idOf(node)
  }

  machine(node: number): MachineNode {
    return this.#peers.machine(node)
  }

  #startModels(firstKind: number): void {
    const { world } = this
    const onGossip: OnGossip = (node, token) => this.#messenger.onPublication(node, token)
    if (this.#models.pubsub === undefined) this.#tree = new TreePubSub(world, firstKind + GOSSIP, onGossip)
    const pubsub = this.#models.pubsub?.(world, onGossip) ?? (this.#tree as PubSub)
    this.#directory = this.#models.directory?.(world, this.#later) ?? new HolderDirectory(world)
    const hasStateMachine = (node: number): boolean => this.#peers.existingMachine(node)?.isAlive === true
    const keysOf = (node: number): readonly string[] => this.#offers.keysOf(node)
    this.adverts = new Announcer(world, firstKind + ADVERT_TICK, this.#directory, keysOf, hasStateMachine)
    const kinds = {
      message: firstKind + MESSAGE,
      unreachable: firstKind + UNREACHABLE,
      forget: firstKind + FORGET_PUBLICATION
    }
    this.#messenger = new Messenger(world, this.#peers, this.#offers, this.log, kinds)
    this.#messenger.pubsub = pubsub
    this.#messenger.originOf = this.#models.originOf
    this.#messenger.onSend = this.#models.onSend
    this.#messenger.dialMs = this.#models.dialMs
    const { adverts } = this
    const options = {
      host: this,
      peers: this.#peers,
      offers: this.#offers,
      pubsub,
      adverts,
      jobMetrics: () => this.#jobMetrics
    }
    this.#presence = new Presence(options)
  }

  #startPrices(): void {
    const { prices } = this.world.scenario
    if (prices === undefined) return
    const host = {
      machine: (node: number) => this.machine(node),
      later: this.#later,
      withdraw: (node: number) => this.#presence.withdraw(node)
    }
    this.#prices = new Prices(prices, this.world, host, this.#providers)
  }

  #recordPastRun(node: number, job: JobId): void {
    const machine = this.#peers.existingMachine(node)
    if (machine !== undefined) this.#pastRuns?.add(machine, job)
  }

  #runHoardRound(node: number): void {
    if (this.#roles.get(node) !== 'hoarder' || this.world.online[node] === 0) return
    if (this.world.kernel.now > 0) this.#hoarding.round(this.#peers.machine(node))
    const previousEvent = this.#nextHoardEvents.get(node)
    if (previousEvent !== undefined) this.world.kernel.cancel(previousEvent)
    const jitterMs = this.world.stream(Purpose.adversary, node).below(HOARD_EVERY_MS)
    const afterMs = this.world.kernel.now === 0 ? 1 + jitterMs : HOARD_EVERY_MS
    this.#nextHoardEvents.set(node, this.world.kernel.after(afterMs, this.#firstKind + HOARD_ROUND, node))
  }

  #submit(request?: JobRequest): boolean {
    const { table } = this.#jobMetrics
    return submitJob(
      { host: this, directory: this.#directory, source: this.#source, table, pastRuns: this.#pastRuns },
      request
    )
  }

  #scheduleArrival(): void {
    const at = this.#source.nextArrival()
    if (at !== undefined) this.world.kernel.at(at, this.#firstKind + JOB_ARRIVAL)
  }

  #onJournalWritten(node: number, life: number): void {
    const machine = this.#peers.existingMachine(node)
    if (machine?.life === life) machine.written()
  }
}
