/**
 * Runs a scenario at level R: Swarm's nodes on real libp2p, in virtual time. It uses the simulator's scenarios, churn
 * schedules and metric names, so that results are comparable. Import this file only after the virtual clock and the
 * seeded randomness are installed, as `main.ts` does. Other code should use `run.ts`.
 */
import { scheduleOf } from '../sim/scenario/schedule.ts'
import type { Schedule } from '../sim/churn/schedule.ts'
import { KAD_DHT } from '../sim/scenario/kad-options.ts'
import { Offers } from '../sim/machines/offers.ts'
import { Collector } from '../sim/metrics/collector.ts'
import { AccessLinks } from '../sim/net/links.ts'
import { Partitions } from '../sim/net/partitions.ts'
import { createLatency, type Placement, placeNodes } from '../sim/scenario/placement.ts'
import { Purpose, Stream } from '../sim/math/random.ts'
import { durationMs, type FaultSpec, measuredFromMs, nodeCount, type Scenario } from '../sim/scenario/scenario.ts'
import { arrivals, type JobsSpec } from '../sim/workload/jobs.ts'
import type { VirtualClock } from './clock.ts'
import { GossipWatch } from './gossip-watch.ts'
import { measureLookup } from './lookup-watch.ts'
import { VirtualMachines, type VirtualMachinesOptions } from './machines.ts'
import { VirtualNetwork, type VirtualNode } from './network.ts'
import { VirtualError, type VirtualOptions, type VirtualResult } from './result.ts'
import { Wire } from './wire.ts'

/** The interval between the starts of the nodes that are initially online. */
const STAGGER_MS = 100
/** Time between two measurements of routing tables and meshes. */
const PROBE_INTERVAL_MS = 10_000

/** Runs a scenario to its end. @throws VirtualError if real nodes cannot run the scenario */
export async function simulateVirtual(
  scenario: Scenario,
  seed: number,
  clock: VirtualClock,
  options: VirtualOptions = {}
): Promise<VirtualResult> {
  const run = new VirtualRun(scenario, seed, clock, options)
  await run.start()
  const endMs = durationMs(scenario)
  const stepMs = Math.min(5_000, Math.max(1_000, endMs / 100))
  while (clock.now < endMs) {
    await clock.runTo(Math.min(endMs, clock.now + stepMs))
    const { user, system } = process.cpuUsage()
    options.onProgress?.(clock.now, endMs, (user + system) / 1000)
  }
  return run.finish()
}

class VirtualRun {
  #scenario: Scenario
  #seed: number
  #clock: VirtualClock
  #metrics: Collector
  #schedule: Schedule
  #partitions: Partitions
  #wire: Wire
  #network: VirtualNetwork
  #gossip: GossipWatch
  #stateMachines: VirtualMachines | undefined
  #failures: string[] = []
  #k: number
  #sentBefore = new Float64Array()
  #receivedBefore = new Float64Array()

  constructor(
    scenario: Scenario,
    seed: number,
    clock: VirtualClock,
    { numbers, floodPublish, silent }: VirtualOptions
  ) {
    this.#scenario = scenario
    this.#seed = seed
    this.#clock = clock
    const nodes = nodeCount(scenario)
    const now = (): number => clock.now
    const placement = placeNodes(scenario, seed)
    if (placement.relay.includes(1))
      throw new VirtualError(
        `${scenario.name}: nodes behind routers need relays, which level R does not have; use level S`
      )
    this.#schedule = scheduleOf(scenario, seed, { regions: placement.region })
    this.#metrics = new Collector(durationMs(scenario), now)
    this.#partitions = new Partitions(nodes, seed)
    const { loss, latency } = scenario.network
    this.#wire = new Wire({
      nodes,
      now,
      ...(silent === undefined ? {} : { silent }),
      latency: createLatency(latency, placement.region, seed),
      links: new AccessLinks(placement.upBytesPerMs, placement.downBytesPerMs),
      loss: { part: loss, stream: new Stream(seed, Purpose.latency, nodes) },
      isCut: (from, to) => this.#partitions.hasActivePartition && this.#partitions.isCut(from, to)
    })
    this.#k = scenario.protocol.kad.k ?? KAD_DHT.k
    this.#gossip = new GossipWatch({
      network: () => this.#network,
      metrics: this.#metrics,
      now,
      sizeBytes: scenario.workload.gossip?.sizeBytes ?? 0,
      floodPublish: floodPublish ?? false
    })
    this.#network = new VirtualNetwork({
      wire: this.#wire,
      seed,
      bootstraps: Math.min(3, nodes),
      numbers: { kBucketSize: this.#k, ...numbers },
      onNode: (node) => {
        if (this.#stateMachines === undefined) this.#gossip.tap.watch(node)
      },
      onStarted: (node) => {
        if (this.#stateMachines === undefined) this.#gossip.tap.listen(node)
        else this.#stateMachines.start(node)
      },
      onStopping: (node) => this.#stateMachines?.stop(node)
    })
    this.#stateMachines = createStateMachines(scenario, { metrics: this.#metrics, now, placement })
  }

  /** Sets timers for everything that will happen. Nodes start when the clock runs. */
  async start(): Promise<void> {
    const { phases, faults, workload } = this.#scenario
    for (const [index, node] of this.#schedule.online.entries())
      this.#runAt(index * STAGGER_MS, () => void this.#network.start(node).catch(this.#onFailure))
    for (const event of this.#schedule.events)
      this.#runAt(event.t, () => {
        this.#metrics.count(COUNTERS[event.event])
        this.#network.apply(event, this.#onFailure)
      })
    const partitionFaults = faults.filter((fault): fault is PartitionFault => fault.kind === 'partition')
    for (const [index, { atMs, forMs, part }] of partitionFaults.entries()) {
      this.#runAt(atMs, () => this.#partitions.begin(index, part))
      this.#runAt(atMs + forMs, () => this.#partitions.end(index))
    }
    this.#runAt(measuredFromMs(this.#scenario), () => this.#beginMeasuring())
    const { lookups, gossip, jobs } = workload
    if (jobs !== undefined) this.#submitAll(jobs, phases.initMs)
    if (lookups !== undefined)
      for (let node = 0; node < this.#schedule.nodes; node++)
        this.#poisson(phases.initMs, lookups.everyMs, node, (stream) => this.#lookup(node, stream))
    if (gossip !== undefined) this.#poisson(phases.initMs, gossip.everyMs, -1, (stream) => this.#publish(stream))
    this.#scheduleProbe()
  }

  /** Collects the result. `order` is a hash over all deliveries, and `arrivals` is their number. */
  finish(): VirtualResult {
    this.#gossip.finish()
    for (let node = 0; node < this.#schedule.nodes; node++) {
      this.#metrics.sample('bytes_sent', (this.#wire.sent[node] as number) - (this.#sentBefore[node] ?? 0))
      this.#metrics.sample('bytes_received', (this.#wire.received[node] as number) - (this.#receivedBefore[node] ?? 0))
    }
    const up = this.#network.up
    const totalConnections = up.reduce((sum, { libp2p }) => sum + libp2p.getPeers().length, 0)
    return {
      seed: this.#seed,
      metrics: this.#metrics.values(),
      order: this.#wire.order,
      timers: this.#clock.fired,
      arrivals: this.#wire.arrivals,
      endedMs: this.#clock.now,
      online: up.length,
      connections: totalConnections / Math.max(1, up.length),
      failures: this.#failures,
      violations: this.#stateMachines?.end() ?? []
    }
  }

  readonly #onFailure = (error: Error): void => {
    this.#failures.push(`at ${this.#clock.now} ms: ${error.message}`)
  }

  #runAt(ms: number, run: () => void): void {
    setTimeout(run, Math.max(1, ms - this.#clock.now))
  }

  #beginMeasuring(): void {
    this.#metrics.isMeasuring = true
    this.#sentBefore = this.#wire.sent.slice()
    this.#receivedBefore = this.#wire.received.slice()
  }

  /** Calls `run` at the times of a Poisson process with its own random stream. */
  #poisson(fromMs: number, everyMs: number, node: number, run: (stream: Stream) => void): void {
    const stream = new Stream(this.#seed, Purpose.workload, node)
    const scheduleNext = (at: number): void => {
      const next = at + Math.max(1, Math.round(stream.exponential() * everyMs))
      this.#runAt(next, () => {
        run(stream)
        scheduleNext(next)
      })
    }
    scheduleNext(fromMs)
  }

  #lookup(nodeIndex: number, stream: Stream): void {
    const key = `target ${stream.uint32()}`
    const node = this.#network.nodes[nodeIndex]
    if (node === undefined || !this.#network.isOnline(node)) return
    const limitMs = this.#scenario.protocol.kad.lookupTimeoutMs ?? KAD_DHT.lookupTimeoutMs
    const now = (): number => this.#clock.now
    void measureLookup(node, key, { network: this.#network, metrics: this.#metrics, now, k: this.#k, limitMs })
  }

  #publish(stream: Stream): void {
    const { up } = this.#network
    const node = up[stream.below(Math.max(1, up.length))]
    if (node !== undefined) void this.#gossip.publish(node, this.#metrics.isMeasuring).catch(this.#onFailure)
  }

  #submitAll(jobs: JobsSpec, fromMs: number): void {
    const stream = new Stream(this.#seed, Purpose.workload, this.#schedule.nodes)
    const endMs = durationMs(this.#scenario)
    for (const atMs of arrivals(jobs, new Stream(this.#seed, Purpose.workload, this.#schedule.nodes + 1))) {
      if (fromMs + atMs >= endMs) break
      this.#runAt(fromMs + atMs, () => this.#stateMachines?.submit(this.#network.up, stream))
    }
  }

  #scheduleProbe(): void {
    this.#runAt(this.#clock.now + PROBE_INTERVAL_MS, () => {
      const { up } = this.#network
      this.#metrics.series('nodes_online', up.length)
      const degrees = up.map((node) => this.#probe(node))
      if (degrees.length > 0)
        this.#metrics.series('mesh_degree_mean', degrees.reduce((sum, each) => sum + each, 0) / degrees.length)
      this.#scheduleProbe()
    })
  }

  #probe(node: VirtualNode): number {
    const degree = this.#gossip.tap.meshSizeOf(node)
    this.#metrics.sample('mesh_degree', degree)
    this.#metrics.sample('table_entries', node.libp2p.services.dht.routingTable.size)
    return degree
  }
}

interface StateMachineDependencies extends Pick<VirtualMachinesOptions, 'metrics' | 'now'> {
  placement: Placement
}

/**
 * Creates the state machines, which are needed only if the workload has jobs.
 * @throws VirtualError if the workload also has gossip, since its messages are job offers that providers would bid on
 */
function createStateMachines(
  scenario: Scenario,
  { metrics, now, placement }: StateMachineDependencies
): VirtualMachines | undefined {
  const { jobs, gossip } = scenario.workload
  if (jobs === undefined) return undefined
  if (gossip !== undefined)
    throw new VirtualError(
      `${scenario.name}: at level R the messages of workload.gossip are job offers, which providers would answer; remove workload.gossip or workload.jobs`
    )
  const { classOf, region, udp } = placement
  const offers = new Offers({ scenario, classOf, region, udp, hasRouters: false })
  return new VirtualMachines({
    metrics,
    now,
    jobs,
    settingsOf: ({ place, keys }) => offers.settingsOf(place, keys.peer)
  })
}

type PartitionFault = Extract<FaultSpec, { kind: 'partition' }>

/** The counter metric for each kind of churn event. */
const COUNTERS = {
  up: 'node_arrivals',
  leave: 'node_leaves',
  crash: 'node_crashes',
  hang: 'node_hangs',
  resume: 'node_resumes'
} as const
