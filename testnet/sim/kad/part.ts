/** The Kademlia component (`Part`) of a simulation run, with routing tables, lookups, provider records and attacks. */
import type { Part, World } from '../part.ts'
import type { Change, Request } from '../scenario/modules.ts'
import { Purpose, Stream } from '../math/random.ts'
import { nodeCount, type Scenario } from '../scenario/scenario.ts'
import { type Attack, Adversaries, attackOf } from './adversary.ts'
import type { LookupResult } from './lookup-result.ts'
import { KadMeasures } from './measures.ts'
import { KAD_STREAM, Members } from './members.ts'
import { KAD_KINDS, KadNetwork } from './network.ts'
import { KAD_DHT, type KadOptions } from '../scenario/kad-options.ts'
import { Publisher, PUBLISHER_KINDS } from './publisher.ts'
import { SPARE_BUCKETS } from './tables.ts'
import { Maintenance } from './maintenance.ts'
import { DHT_METRICS } from '../metrics/dht.ts'

const FIRST_PUBLISHER_EVENT = KAD_KINDS
const LOOKUP_EVENT = KAD_KINDS + PUBLISHER_KINDS
const REFRESH_EVENT = LOOKUP_EVENT + 1
const PROBE_TABLES_EVENT = LOOKUP_EVENT + 2
const PROBE_ATTACK_EVENT = LOOKUP_EVENT + 3

/** The purposes of lookups. A tag's low bits hold the purpose, and the other bits a record or call number. */
const FOR_WORKLOAD = 0
const FOR_JOIN = 1
const FOR_PUBLICATION = 2
const FOR_RECORD = 3
const FOR_ATTACK = 4
const FOR_CALLER = 5
const PURPOSE_BITS = 3
const PURPOSE_MASK = (1 << PURPOSE_BITS) - 1

/** The kind of trace value ("fact") for a finished lookup. The value is the nearest peer found. */
const FOUND = 201
/** How many times the tables and an attack's target are probed during the measured phase. */
const TABLE_PROBES = 8
const ATTACK_PROBES = 400
/** A node's memory use in `Members` and `KadNetwork`, excluding its table and ID. */
const NODE_OVERHEAD_BYTES = 320

/** The methods take the run's node indices, while `network`, `members` and `publisher` use DHT peer indices. */
export class KadPart implements Part {
  readonly name = 'kad'
  readonly metrics = DHT_METRICS
  readonly kinds = LOOKUP_EVENT + 4
  readonly kindNames = [
    'request',
    'answer',
    'timeout',
    'publish',
    'store',
    'stored',
    'probe',
    'seek',
    'look',
    'refresh',
    'tables',
    'attack'
  ]
  readonly factNames = { found: FOUND }
  /** Called at the end of every look-up, for any purpose. */
  onLookup: (result: LookupResult) => void = () => {}
  #baseOptions: Partial<KadOptions>
  #world!: World
  #network!: KadNetwork
  #members!: Members
  #measures!: KadMeasures
  #publisher!: Publisher
  #adversaries: Adversaries | undefined
  #attack: Attack | undefined
  #firstKind = 0
  /** The identity of each node's current peer. */
  #identities = new Int32Array(0)
  #maintenance!: Maintenance
  #probeStream!: Stream
  #responders = new Map<number, number[]>()
  #callbacks = new Map<number, (found: number[]) => void>()
  /** The number of `lookup` calls so far. Each call's number is the key of its callback. */
  #calls = 0

  /** @param base defaults for the options that the scenario's `protocol.kad` does not set @default KAD_DHT */
  constructor(base: Partial<KadOptions> = KAD_DHT) {
    this.#baseOptions = base
  }

  /** The model. Only available after `start`. */
  get network(): KadNetwork {
    return this.#network
  }

  get members(): Members {
    return this.#members
  }

  get measures(): KadMeasures {
    return this.#measures
  }

  /** The records of the workload. */
  get publisher(): Publisher {
    return this.#publisher
  }

  get attack(): Attack | undefined {
    return this.#attack
  }

  bytesFor(scenario: Scenario): number {
    const nodes = nodeCount(scenario)
    const k = scenario.protocol.kad.k ?? KAD_DHT.k
    const buckets = Math.ceil(Math.log2(Math.max(2, nodes))) + SPARE_BUCKETS
    const records = scenario.workload.records?.count ?? 0
    return (
      nodes * (buckets * (4 * Math.max(k, this.#baseOptions.bucketPlaces ?? k) + 1) + NODE_OVERHEAD_BYTES) +
      records * k * 42
    )
  }

  start(world: World, firstKind: number): void {
    const { scenario, nodes, seed, kernel } = world
    this.#world = world
    this.#firstKind = firstKind
    this.#probeStream = new Stream(seed, Purpose.probe, KAD_STREAM)
    const keyStream = new Stream(seed, Purpose.workload, KAD_STREAM - 1)
    const keys = Uint32Array.from({ length: scenario.workload.records?.count ?? 0 }, () => keyStream.uint32())
    const attackPlan = attackOf(
      scenario.adversaries,
      nodes,
      seed,
      (key) => keys[key] ?? new Stream(seed, Purpose.adversary, KAD_STREAM - 1 - key).uint32(),
      (node) => new Stream(seed, Purpose.adversary, KAD_STREAM - 1 - node).uint32()
    )
    const members = new Members(nodes, seed, attackPlan?.placed)
    this.#members = members
    this.#attack = attackPlan?.attack
    const kad = { ...this.#baseOptions, ...scenario.protocol.kad }
    const { peers } = members
    const adversaries =
      attackPlan === undefined
        ? undefined
        : new Adversaries(
            peers,
            attackPlan.attack.nodes.map((node) => members.peerOf[node] as number),
            kad.k ?? KAD_DHT.k
          )
    this.#adversaries = adversaries
    const churningNodes = new Set(world.schedule?.events.map(({ node }) => node))
    this.#network = new KadNetwork({
      kernel,
      ids: peers,
      firstKind,
      kad,
      send: (from, to, bytes, isReply) => {
        const sender = members.nodeOf[from] as number
        const receiver = members.nodeOf[to] as number
        // kad-dht opens a stream for each request.
        if (isReply) world.wire?.stream(receiver, sender)
        return world.deliver(sender, receiver, bytes, 'dht', isReply)
      },
      onLookup: (result) => this.#onLookup(result),
      stream: new Stream(seed, Purpose.latency, KAD_STREAM),
      rules: world.modules.lookup?.(),
      nodeOf: (peer) => members.nodeOf[peer] as number,
      isSteady: (peer) => !churningNodes.has(members.nodeOf[peer] as number),
      ...(keys.length === 0
        ? {}
        : {
            holds: (tag, peer): boolean =>
              (tag & PURPOSE_MASK) === FOR_RECORD && this.#publisher.servesRecord(tag >> PURPOSE_BITS, peer)
          }),
      ...(adversaries === undefined
        ? {}
        : { falseAnswer: (peer, target, into): number => adversaries.answer(peer, target, into) })
    })
    this.#maintenance = new Maintenance(world, this.#network, members, firstKind + REFRESH_EVENT)
    this.#measures = new KadMeasures(world.metrics, this.#network.tables)
    this.#publisher = new Publisher({
      world,
      network: this.#network,
      members,
      firstKind: firstKind + FIRST_PUBLISHER_EVENT,
      hides: (peer) => adversaries?.has(peer) === true,
      seek: (peer, target, record, isPublication) =>
        this.#network.lookup(peer, target, tagOf(isPublication ? FOR_PUBLICATION : FOR_RECORD, record)),
      keys
    })
    this.#identities = Int32Array.from(world.identity)
    this.#maintenance.start()
    this.#schedule()
  }

  handle(kind: number, node: number, a: number, b: number): void {
    if (kind < KAD_KINDS) this.#network.handle(this.#firstKind + kind, node, a, b)
    else if (kind === LOOKUP_EVENT) this.#startWorkloadLookup(node)
    else if (kind === REFRESH_EVENT) this.#maintenance.refresh(node)
    else if (kind < LOOKUP_EVENT) this.#publisher.handle(kind - FIRST_PUBLISHER_EVENT, node, a, b)
    else if (kind === PROBE_TABLES_EVENT) this.#measures.probeTables(this.#probeStream)
    else this.#probeAttack()
  }

  onChange(node: number, change: Change): void {
    const { identity } = this.#world
    let peer = this.#members.peerOf[node] as number
    if (change === 'resume') this.#network.join(peer)
    else if (change !== 'up') this.#network.leave(peer)
    else {
      const isNew = identity[node] !== this.#identities[node]
      if (isNew) {
        peer = this.#members.rotate(node)
        this.#network.tables.grow()
        this.#identities[node] = identity[node] as number
      }
      this.#network.join(peer)
      this.#maintenance.renew(peer)
      // Look up the peer's own ID, so that its neighbours learn of it, like kad-dht's query-self.
      this.#network.lookup(peer, this.#network.peers.ids[peer] as number, FOR_JOIN)
    }
  }

  finish(): void {
    this.#publisher.finish()
  }

  request(request: Request): boolean {
    if (request.kind === 'record')
      return this.#world.online[request.node] === 1 && this.#publisher.publishFrom(request.node, request.key ?? 0)
    if (request.kind !== 'lookup' || this.#world.online[request.node] === 0) return false
    const target = request.target ?? this.#world.stream(Purpose.workload, request.node).uint32()
    this.#network.lookup(this.#members.peerOf[request.node] as number, target >>> 0, FOR_WORKLOAD)
    return true
  }

  /**
   * Looks up the k nodes closest to a key, for other components. `onFound` receives those that responded, nearest
   * first. Until then, each node that responds is added to `responders`.
   */
  lookup(node: number, target: number, onFound: (nodes: number[]) => void, responders: number[] = []): void {
    const call = this.#calls++ & 0xfffffff
    this.#responders.set(tagOf(FOR_CALLER, call), responders)
    this.#network.onResponse ??= (tag, peer) => this.#responders.get(tag)?.push(this.#members.nodeOf[peer] as number)
    this.#callbacks.set(call, onFound)
    this.#network.lookup(this.#members.peerOf[node] as number, target >>> 0, tagOf(FOR_CALLER, call))
  }

  #schedule(): void {
    const { kernel, nodes, scenario } = this.#world
    const { initMs, transitionMs, measureMs } = scenario.phases
    const { lookups } = scenario.workload
    if (lookups !== undefined && lookups.everyMs < Infinity)
      for (let node = 0; node < nodes; node++) this.#scheduleWorkloadLookup(node, lookups.everyMs)
    const measuredFrom = initMs + transitionMs
    for (let i = 1; i <= TABLE_PROBES; i++)
      kernel.at(measuredFrom + Math.floor((measureMs * i) / (TABLE_PROBES + 1)), this.#firstKind + PROBE_TABLES_EVENT)
    if (this.#attack === undefined) return
    for (let i = 1; i <= ATTACK_PROBES; i++)
      kernel.at(measuredFrom + Math.floor((measureMs * i) / (ATTACK_PROBES + 1)), this.#firstKind + PROBE_ATTACK_EVENT)
  }

  #scheduleWorkloadLookup(node: number, everyMs: number): void {
    const wait = Math.ceil(this.#world.stream(Purpose.workload, node).exponential() * everyMs)
    this.#world.kernel.after(wait, this.#firstKind + LOOKUP_EVENT, node)
  }

  /**
   * Starts a workload lookup. The target is drawn even if the node is offline, so that churn does not change its later
   * lookups.
   */
  #startWorkloadLookup(node: number): void {
    const target = this.#world.stream(Purpose.workload, node).uint32()
    if (this.#world.online[node] === 1) this.#network.lookup(this.#members.peerOf[node] as number, target, FOR_WORKLOAD)
    this.#scheduleWorkloadLookup(node, this.#world.scenario.workload.lookups?.everyMs ?? Infinity)
  }

  #probeAttack(): void {
    const { nodes, online } = this.#world
    const node = this.#probeStream.below(nodes)
    const peer = this.#members.peerOf[node] as number
    if (online[node] === 0 || this.#adversaries?.has(peer) === true) return
    this.#network.lookup(peer, this.#attack?.target ?? 0, FOR_ATTACK)
  }

  #onLookup(result: LookupResult): void {
    const { nodeOf } = this.#members
    const purpose = result.tag & PURPOSE_MASK
    const number = result.tag >> PURPOSE_BITS
    this.#world.trace(
      FOUND,
      nodeOf[result.node] as number,
      result.found.length === 0 ? -1 : (result.found[0] as number)
    )
    this.onLookup(result)
    this.#world.watch.lookup?.({
      node: nodeOf[result.node] as number,
      target: result.target,
      found: result.found.map((peer) => nodeOf[peer] as number),
      ms: result.ms,
      requests: result.rpcs,
      timeouts: result.timeouts
    })
    if (purpose === FOR_WORKLOAD) {
      if (this.#world.measuring) this.#measures.lookup(result)
    } else if (purpose === FOR_PUBLICATION) this.#publisher.onPublicationLookup(number, result)
    else if (purpose === FOR_RECORD) this.#publisher.onRecordLookup(number, result)
    else if (purpose === FOR_ATTACK) this.#recordAttackProbe(result)
    else if (purpose === FOR_CALLER) {
      this.#callbacks.get(number)?.(result.found.map((peer) => nodeOf[peer] as number))
      this.#callbacks.delete(number)
      this.#responders.delete(result.tag)
    }
  }

  #recordAttackProbe({ gone, found, target }: LookupResult): void {
    // Exclude the victim of an eclipse attack, whose ID is the target. The attack is on the peers around it.
    const neighbours = found.filter((peer) => this.#network.peers.ids[peer] !== target)
    if (gone || neighbours.length === 0) return
    const { metrics } = this.#world
    const adversarial = neighbours.filter((peer) => this.#adversaries?.has(peer) === true).length
    metrics.count('eclipse_probes')
    if (adversarial === neighbours.length) metrics.count('eclipse_hits')
    metrics.sample('eclipse_share', adversarial / neighbours.length)
  }
}

function tagOf(purpose: number, number: number): number {
  return (number << PURPOSE_BITS) | purpose
}
