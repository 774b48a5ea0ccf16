/** Dispatches the requests of a user's workload module to the simulator's components, each at its scheduled time. */
import type { Part, World } from '../part.ts'
import { Purpose, Stream } from '../math/random.ts'
import { durationMs } from '../scenario/scenario.ts'
import { ModuleError } from '../scenario/module-error.ts'
import type { TimedRequest, WorkloadModule } from '../scenario/modules.ts'

/** Tries each component (`Part`) in order. A request that none of them handles is an error. */
export class RequestsPart implements Part {
  readonly name = 'workload'
  readonly kinds = 1
  readonly kindNames = ['request']
  #parts: readonly Part[]
  #module: WorkloadModule
  #requests!: Iterator<TimedRequest>
  #world!: World
  #firstKind = 0
  #nextRequest: TimedRequest | undefined

  constructor(parts: readonly Part[], module: WorkloadModule) {
    this.#parts = parts
    this.#module = module
  }

  start(world: World, firstKind: number): void {
    this.#world = world
    this.#firstKind = firstKind
    const { nodes, seed, scenario } = world
    const streams = new Map<number, Stream>()
    // The module has its own streams, so it does not change the draws of the scenario's workload.
    const stream = (node = -1): Stream => {
      const nodeStream = streams.get(node) ?? new Stream(seed, Purpose.workload, -3_000_000 - node)
      streams.set(node, nodeStream)
      return nodeStream
    }
    this.#requests = this.#module({ nodes, durationMs: durationMs(scenario), stream })[Symbol.iterator]()
    this.#scheduleNext()
  }

  handle(_kind: number, node: number): void {
    const request = this.#nextRequest as TimedRequest
    if (this.#world.online[node] === 1 && !this.#parts.some((part) => part.request?.(request) === true))
      throw new ModuleError(
        `the workload module asks for '${request.kind}', and no part of this run does that: name it in the scenario's workload too`
      )
    this.#scheduleNext()
  }

  onChange(): void {}
  finish(): void {}

  #scheduleNext(): void {
    const { value, done } = this.#requests.next() as IteratorResult<TimedRequest, undefined>
    if (done === true || value.atMs > durationMs(this.#world.scenario)) return
    const { atMs, node } = value
    const previousMs = this.#nextRequest?.atMs ?? 0
    if (!(Number.isSafeInteger(atMs) && atMs >= previousMs))
      throw new ModuleError(
        `the workload module asks at ${atMs} ms after ${previousMs} ms; whole ms in ascending order are accepted`
      )
    if (!(Number.isSafeInteger(node) && node >= 0 && node < this.#world.nodes))
      throw new ModuleError(`the workload module asks for node ${node}; nodes go from 0 to ${this.#world.nodes - 1}`)
    this.#nextRequest = value
    this.#world.kernel.at(atMs, this.#firstKind, node)
  }
}
