/**
 * Applies a run's schedule: node churn, network partitions, and the start of the measured phase. Also records how many
 * nodes are online.
 */
import { bucketMsFor } from './metrics/collector.ts'
import type { Part } from './part.ts'
import type { Change } from './scenario/modules.ts'
import { durationMs, type FaultSpec } from './scenario/scenario.ts'
import type { RunWorld } from './world.ts'
import { NODE_METRICS } from './metrics/nodes.ts'

const CHANGE = 0
const MEASURE = 1
const PARTITION = 2
const HEAL = 3
const COUNT_ONLINE = 4

const CHANGES: readonly Change[] = ['up', 'leave', 'crash', 'hang', 'resume']
const COUNTERS: Readonly<Record<Change, string>> = {
  up: 'node_arrivals',
  leave: 'node_leaves',
  crash: 'node_crashes',
  hang: 'node_hangs',
  resume: 'node_resumes'
}

/** Forwards each change to the other simulator components. */
export interface PopulationListener {
  onChange(node: number, change: Change): void
  onPartition(isCut: boolean): void
  onMeasure(): void
}

/** The first component of every run. */
export class PopulationPart implements Part {
  readonly name = 'churn'
  readonly metrics = NODE_METRICS
  readonly kinds = 5
  readonly kindNames = ['change', 'measure', 'cut', 'heal', 'count']
  #world: RunWorld
  #listener: PopulationListener
  #firstKind = 0
  /** Index of the schedule's next event. */
  #nextEventIndex = 0
  #onlineByClass: number[] = []

  constructor(world: RunWorld, listener: PopulationListener) {
    this.#world = world
    this.#listener = listener
  }

  start(_world: unknown, firstKind: number): void {
    const { kernel, scenario, online, classOf } = this.#world
    this.#firstKind = firstKind
    this.#onlineByClass = scenario.population.map(() => 0)
    for (const [node, isOnline] of online.entries()) this.#addOnline(classOf[node] as number, isOnline)
    const measureAtMs = scenario.phases.initMs + scenario.phases.transitionMs
    if (measureAtMs === 0) this.#world.measure()
    else kernel.at(measureAtMs, firstKind + MEASURE)
    for (const [index, fault] of partitionsOf(scenario.faults).entries()) {
      kernel.at(fault.atMs, firstKind + PARTITION, 0, index)
      kernel.at(fault.atMs + fault.forMs, firstKind + HEAL, 0, index)
    }
    kernel.at(0, firstKind + COUNT_ONLINE)
    this.#scheduleNext()
  }

  handle(kind: number, node: number, a: number, b: number): void {
    switch (kind) {
      case CHANGE:
        return this.#applyChange(node, CHANGES[a] as Change, b)
      case MEASURE:
        this.#world.measure()
        return this.#listener.onMeasure()
      case PARTITION:
        this.#world.partitions.begin(a, partitionsOf(this.#world.scenario.faults)[a]?.part ?? 0)
        return this.#listener.onPartition(true)
      case HEAL:
        this.#world.partitions.end(a)
        return this.#listener.onPartition(false)
      case COUNT_ONLINE:
        return this.#recordOnlineCounts()
    }
  }

  onChange(): void {}

  finish(): void {
    this.#world.traffic.record(this.#world.metrics)
  }

  /** Schedules the next change. Only one is queued in the kernel at a time, to save memory. */
  #scheduleNext(): void {
    const event = this.#world.schedule.events[this.#nextEventIndex++]
    if (event === undefined) return
    this.#world.kernel.at(event.t, this.#firstKind + CHANGE, event.node, CHANGES.indexOf(event.event), event.identity)
  }

  #applyChange(node: number, change: Change, identity: number): void {
    const { online, classOf, metrics } = this.#world
    const isOnline = change === 'up' || change === 'resume' ? 1 : 0
    this.#addOnline(classOf[node] as number, isOnline - (online[node] as number))
    this.#world.wire?.keepAlive(node)
    online[node] = isOnline
    this.#world.identity[node] = identity
    metrics.count(COUNTERS[change])
    this.#listener.onChange(node, change)
    this.#scheduleNext()
  }

  #addOnline(index: number, delta: number): void {
    this.#onlineByClass[index] = (this.#onlineByClass[index] ?? 0) + delta
  }

  #recordOnlineCounts(): void {
    const { metrics, scenario, kernel } = this.#world
    metrics.series(
      'nodes_online',
      this.#onlineByClass.reduce((sum, count) => sum + count, 0)
    )
    if (scenario.population.length > 1)
      for (const [index, { name }] of scenario.population.entries())
        metrics.series(`nodes_online/${name}`, this.#onlineByClass[index] ?? 0)
    const next = kernel.now + bucketMsFor(durationMs(scenario))
    if (next <= durationMs(scenario)) kernel.at(next, this.#firstKind + COUNT_ONLINE)
  }
}

type Partition = Extract<FaultSpec, { kind: 'partition' }>

export function partitionsOf(faults: readonly FaultSpec[]): Partition[] {
  return faults.filter((fault): fault is Partition => fault.kind === 'partition')
}
