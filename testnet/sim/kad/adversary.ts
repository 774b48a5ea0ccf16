/**
 * Attacks on DHT lookups. Adversarial peers have IDs near a target, return only each other in responses, and withhold
 * their records. In a Sybil attack they generate `tries` random IDs and use those closest to the target. In an eclipse
 * attack they choose IDs adjacent to their victim's.
 */
import { pow } from '../../../protocol/math.ts'
import { Purpose, Stream } from '../math/random.ts'
import type { AdversarySpec } from '../scenario/scenario.ts'
import { KAD_STREAM } from './members.ts'
import type { Peers } from './peers.ts'

/** An attack on the look-ups of a run. */
export interface Attack {
  kind: 'sybil' | 'eclipse'
  /** The adversarial nodes. They keep their ids. */
  nodes: readonly number[]
  target: number
}

/** Draws the distances to a target of the `count` closest of `tries` random ids, in ascending order. */
export function closestDistances(count: number, tries: number, stream: Stream): number[] {
  const distances: number[] = []
  let position = 0
  for (let remaining = tries; remaining > tries - count; remaining--) {
    // Sample the minimum of `remaining` uniform numbers between `position` and 1.
    position += (1 - position) * (1 - pow(stream.uniform(), 1 / remaining))
    distances.push(Math.min(4_294_967_295, Math.floor(position * 4_294_967_296)))
  }
  return distances
}

/**
 * Returns a scenario's attack and the DHT IDs of the nodes involved (`placed`), or undefined if there is no attack.
 * @param keyOf returns a record's key, given its index
 * @param idOf returns the ID of an eclipse attack's victim
 */
export function attackOf(
  adversaries: readonly AdversarySpec[],
  nodes: number,
  seed: number,
  keyOf: (number: number) => number,
  idOf: (node: number) => number
): { attack: Attack; placed: Map<number, number> } | undefined {
  const spec = adversaries.find((each) => each.kind === 'sybil' || each.kind === 'eclipse')
  if (spec === undefined || (spec.kind !== 'sybil' && spec.kind !== 'eclipse')) return undefined
  const stream = new Stream(seed, Purpose.adversary, KAD_STREAM)
  const isEclipse = spec.kind === 'eclipse'
  const adversaryCount = isEclipse ? spec.identities : Math.round(spec.part * nodes)
  const victim = isEclipse ? spec.victim % nodes : -1
  const eligible = Array.from({ length: nodes }, (_, node) => node).filter((node) => node !== victim)
  const chosen = stream.shuffle(eligible).slice(0, adversaryCount)
  const target = isEclipse ? idOf(victim) : keyOf(spec.target)
  const tries = isEclipse ? Infinity : Math.max(chosen.length, spec.tries ?? chosen.length)
  const distances = isEclipse ? chosen.map((_, i) => i + 1) : closestDistances(chosen.length, tries, stream)
  const placed = new Map(chosen.map((node, i) => [node, (target ^ (distances[i] as number)) >>> 0]))
  if (isEclipse) placed.set(victim, target)
  return { attack: { kind: spec.kind, nodes: chosen, target }, placed }
}

/** The adversarial peers of a run, and their responses. */
export class Adversaries {
  /** 1 for adversarial peers. */
  readonly adversarial: Uint8Array
  #peers: Peers
  #members: number[]
  #k: number

  constructor(peers: Peers, members: readonly number[], k: number) {
    this.#peers = peers
    this.#members = [...members]
    this.#k = k
    this.adversarial = new Uint8Array(peers.count)
    for (const peer of members) this.adversarial[peer] = 1
  }

  /** Whether a peer is adversarial. Peers that were added later are not. */
  has(peer: number): boolean {
    return this.adversarial[peer] === 1
  }

  /**
   * Writes an adversarial peer's response to `into`: the adversarial peers closest to the target. Returns their count,
   * or -1 for an honest peer.
   */
  answer(peer: number, target: number, into: Int32Array): number {
    if (this.adversarial[peer] !== 1) return -1
    const { ids, alive } = this.#peers
    const distance = (each: number): number => ((ids[each] as number) ^ target) >>> 0
    let count = 0
    for (const each of this.#members) {
      if (each === peer || alive[each] === 0) continue
      let insertAt = count
      if (count === this.#k) {
        if (distance(each) >= distance(into[count - 1] as number)) continue
        insertAt = count - 1
      } else count++
      for (; insertAt > 0 && distance(into[insertAt - 1] as number) > distance(each); insertAt--)
        into[insertAt] = into[insertAt - 1] as number
      into[insertAt] = each
    }
    return count
  }
}
