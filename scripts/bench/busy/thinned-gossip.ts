/**
 * Gossip with a cheap warm-up. Filling 10,000 providers through the mesh would take a billion messages, so until
 * `untilMs` an offer reaches only a few idle and a few busy subscribers. The mesh is maintained all the while.
 */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import type { OnGossip, PubSub } from '../../../testnet/sim/machines/pubsub.ts'
import { Purpose } from '../../../testnet/sim/math/random.ts'
import type { World } from '../../../testnet/sim/part.ts'

const RECEIVERS = { idle: 8, busy: 8 }
const STREAM_ID = -998

export class ThinnedGossip implements PubSub {
  /** The offers that were published in the measured phase. */
  offers = 0
  readonly #world: World
  readonly #mesh: PubSub
  readonly #onOffer: OnGossip
  readonly #untilMs: number
  readonly #topics: Array<readonly string[]> = []
  readonly #states: Array<keyof typeof RECEIVERS> = []
  readonly #pending: Array<{ topics: readonly string[]; token: number }> = []
  readonly #order: number[]

  constructor(world: World, mesh: PubSub, onOffer: OnGossip, untilMs: number) {
    this.#world = world
    this.#mesh = mesh
    this.#onOffer = onOffer
    this.#untilMs = untilMs
    this.#order = world.stream(Purpose.workload, STREAM_ID).shuffle([...world.online.keys()])
  }

  subscribe(node: number, topics: readonly string[]): void {
    this.#topics[node] = topics
    this.#states[node] = 'idle'
    this.#mesh.subscribe(node, topics)
  }

  unsubscribe(node: number): void {
    this.#topics[node] = []
    this.#mesh.unsubscribe(node)
  }

  publish(from: number, topics: readonly string[], bytes: number, token: number): void {
    if (this.#world.measuring) this.offers++
    if (this.#world.kernel.now < this.#untilMs) this.#pending.push({ topics, token })
    else this.#mesh.publish(from, topics, bytes, token)
  }

  neighbors(node: number, topics: readonly string[]): number[] {
    return this.#mesh.neighbors(node, topics)
  }

  onLine({ event }: LogLine, node: number): void {
    if (event === 'lease:granted') this.#states[node] = 'busy'
    if (event === 'lease:ended') this.#states[node] = 'idle'
  }

  /** Delivers the warm-up's offers since the last call. */
  flush(): void {
    const { nodes } = this.#world
    for (const { topics, token } of this.#pending.splice(0)) {
      const left = { ...RECEIVERS }
      const first = this.#world.stream(Purpose.workload, STREAM_ID).below(nodes)
      for (let step = 0; step < nodes && left.idle + left.busy > 0; step++) {
        const node = this.#order[(first + step) % nodes] as number
        const state = this.#states[node] ?? 'busy'
        if (left[state] === 0 || !this.#topics[node]?.some((topic) => topics.includes(topic))) continue
        left[state]--
        this.#onOffer(node, token)
      }
    }
  }
}
