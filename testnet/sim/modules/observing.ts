/** Runs a user's observer module, which can see which nodes are online and record custom metrics. */
import type { Collector } from '../metrics/collector.ts'
import type { Part, World } from '../part.ts'
import type { Change } from '../scenario/modules.ts'
import type { Observer, ObserverView } from '../scenario/modules.ts'

const DEFAULT_INTERVAL_MS = 60_000

/**
 * The simulator component for the observer. It is registered last, so that it sees each change after the other
 * components.
 */
export class ObserverPart implements Part {
  readonly name = 'observer'
  readonly kinds = 1
  readonly kindNames = ['observe']
  #observer: Observer
  #collector: Collector
  #world!: World
  #view!: ObserverView
  #firstKind = 0

  constructor(observer: Observer, collector: Collector) {
    this.#observer = observer
    this.#collector = collector
    collector.declare(observer.metrics)
  }

  start(world: World, firstKind: number): void {
    this.#world = world
    this.#firstKind = firstKind
    const collector = this.#collector
    this.#view = {
      get nowMs() {
        return world.kernel.now
      },
      nodes: world.nodes,
      isOnline: (node) => world.online[node] === 1,
      count: (name, by) => collector.count(name, by),
      sample: (name, value) => collector.sample(name, value),
      series: (name, value) => collector.series(name, value)
    }
    if (this.#observer.observe !== undefined) world.kernel.at(0, firstKind)
    const { onMessage, onLookup, onDecision } = this.#observer
    if (onMessage !== undefined) world.watch.message = (seen) => onMessage(this.#view, seen)
    if (onLookup !== undefined) world.watch.lookup = (seen) => onLookup(this.#view, seen)
    if (onDecision !== undefined) world.watch.decision = (node, text) => onDecision(this.#view, node, text)
  }

  handle(): void {
    this.#observer.observe?.(this.#view)
    this.#world.kernel.after(Math.max(1, Math.round(this.#observer.everyMs ?? DEFAULT_INTERVAL_MS)), this.#firstKind)
  }

  onChange(node: number, change: Change): void {
    this.#observer.onChange?.(this.#view, node, change)
  }

  finish(): void {}
}
