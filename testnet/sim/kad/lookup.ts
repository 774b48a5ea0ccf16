/**
 * The running Kademlia lookups: chooses the peer that each queries next, and collects its result.
 *
 * Each lookup has a block of memory in `Candidates`, with a header and the peers that it has learned of (its
 * candidates). A `number` is a candidate's index in that block, and a rank is its position in order of distance. With
 * the `resiliency` option, a lookup starts its final step once that many of the closest candidates have responded.
 */
import { copyIntoLarger } from './arrays.ts'
import { ANSWERED, ASKED, Candidates, FAILED, NEW } from './candidates.ts'
import { FARTHEST, distanceFraction } from './ids.ts'
import type { LookupResult } from './lookup-result.ts'
import type { KadOptions } from '../scenario/kad-options.ts'
import type { Candidate, LookupView } from '../scenario/modules.ts'

/** Word offsets of a lookup's fields in its block header. */
const NODE = 0
const TARGET = 1
const TAG = 2
/** Incremented whenever the slot is reused, to distinguish its lookups. */
const GENERATION = 3
const IS_OPEN = 4
const PENDING_REQUESTS = 5
const FINISHED_REQUESTS = 6
const TIMEOUTS = 7
/** The length of the longest chain of responses so far. */
const WALK_DEPTH = 8
/**
 * 0 until the final step, in which the lookup queries only the rest of the k closest and ignores newly returned peers.
 * From then on, the size of that closest set.
 */
const FINAL_STEP_SIZE = 9
/** The offset of the start time. It is counted in doubles, which take two words each. */
const BEGAN_MS = 5
/** The distance limit. Farther candidates are neither queried nor included in the result. */
const DISTANCE_LIMIT = 12

/** Names of `NEW`, `ASKED`, `ANSWERED` and `FAILED`. */
const STATES: readonly Candidate['state'][] = ['new', 'asked', 'answered', 'failed']

/** The lookups, indexed by slot. Slots are reused. */
export class LookupPool {
  #k: number
  #alpha: number
  /** Whether the lookup also queries candidates beyond the k closest while closer requests are pending. */
  #queriesBeyondPending: boolean
  #paths: number
  #resiliency: number
  /** Whether look-ups have one path and no `resiliency`, so they end when the k closest have answered. */
  #isSimple: boolean
  #freeSlots: number[] = []
  #slots = 0
  #capacity = 0
  #candidates: Candidates
  /** Number of words in the block of a look-up. */
  #words: number
  /** The number of pending requests, indexed by lookup and path. */
  #pendingByPath = new Uint8Array(0)

  constructor({ k, alpha, asks, disjointPaths, resiliency, peerTimes }: KadOptions) {
    this.#k = k
    this.#alpha = alpha
    this.#queriesBeyondPending = asks === 'answered'
    this.#paths = Math.max(1, Math.min(k, disjointPaths))
    this.#resiliency = resiliency
    this.#isSimple = this.#paths === 1 && resiliency === Infinity
    // Use the maximum size for disjoint paths, which need all queried candidates, and for measured peer times, where
    // many farther peers are queried while a close one is slow. Otherwise leave room for the k closest plus some failed
    // ones.
    const size = this.#paths > 1 || peerTimes !== undefined ? 255 : Math.min(255, 3 * k + 10)
    // A candidate with 2k closer ones is hardly ever queried: unless most of those fail, k of them respond first.
    this.#candidates = new Candidates(size, this.#queriesBeyondPending && this.#isSimple ? 2 * k : size)
    this.#words = this.#candidates.words
  }

  open(node: number, target: number, tag: number, nowMs: number): number {
    let slot = this.#freeSlots.pop()
    if (slot === undefined) {
      slot = this.#slots++
      if (slot === this.#capacity) this.#grow(Math.max(64, slot + (slot >> 1)))
    }
    const { memory, doubles } = this.#candidates
    const head = slot * this.#words
    const generation = ((memory[head + GENERATION] as number) + 1) & 0x7fffff
    this.#candidates.reset(slot)
    memory[head + GENERATION] = generation
    memory[head + IS_OPEN] = 1
    memory[head + NODE] = node
    memory[head + TARGET] = target
    memory[head + TAG] = tag
    memory[head + DISTANCE_LIMIT] = FARTHEST
    doubles[head / 2 + BEGAN_MS] = nowMs
    if (this.#paths > 1) this.#pendingByPath.fill(0, slot * this.#paths, (slot + 1) * this.#paths)
    return slot
  }

  owner(slot: number): number {
    return this.#candidates.memory[slot * this.#words + NODE] as number
  }

  /** The target as a signed 32-bit number. */
  target(slot: number): number {
    return this.#candidates.memory[slot * this.#words + TARGET] as number
  }

  beganMs(slot: number): number {
    return this.#candidates.doubles[(slot * this.#words) / 2 + BEGAN_MS] as number
  }

  candidate(slot: number, number: number): number {
    return this.#candidates.memory[slot * this.#words + this.#candidates.peer + number] as number
  }

  /** When a request times out. */
  dueMs(slot: number, tag: number): number {
    const { memory, dueAfterMs } = this.#candidates
    return this.beganMs(slot) + (memory[slot * this.#words + dueAfterMs + (tag & 0xff)] as number)
  }

  /** Builds a request's tag from the slot's generation and the candidate's number. */
  tag(slot: number, number: number): number {
    return ((this.#candidates.memory[slot * this.#words + GENERATION] as number) << 8) | number
  }

  /** Whether the lookup is still waiting for the response to a request. */
  isWaiting(slot: number, tag: number): boolean {
    const { memory } = this.#candidates
    const head = slot * this.#words
    return (
      memory[head + GENERATION] === tag >>> 8 &&
      memory[head + IS_OPEN] === 1 &&
      this.#candidates.stateOf(slot, tag & 0xff) === ASKED
    )
  }

  /** The caller's tag, which was passed to `open`. It is unrelated to the request tags that `tag()` builds. */
  purpose(slot: number): number {
    return this.#candidates.memory[slot * this.#words + TAG] as number
  }

  /** Seeds the lookup with the closest peers from its owner's routing table, round-robin across disjoint paths. */
  begin(slot: number, from: Int32Array, distances: Int32Array, length: number): void {
    const owner = this.owner(slot)
    const paths = this.#paths
    for (let path = 0; path < paths; path++)
      this.#candidates.add(slot, owner, from, distances, path, length, paths, 1, path)
  }

  /** Whether the lookup still accepts new candidates from responses. */
  isListening(slot: number): boolean {
    return this.#candidates.memory[slot * this.#words + FINAL_STEP_SIZE] === 0
  }

  /** Adds the peers that candidate `number` returned in its response. */
  learn(slot: number, number: number, from: Int32Array, distances: Int32Array, length: number): void {
    const { memory, bytes, depth, path } = this.#candidates
    const head = slot * this.#words
    const byteOffset = head * 4 + number
    const hops = (bytes[byteOffset + depth] as number) + 1
    this.#candidates.add(
      slot,
      memory[head + NODE] as number,
      from,
      distances,
      0,
      length,
      1,
      hops,
      bytes[byteOffset + path] as number
    )
  }

  /**
   * Marks the next candidate as queried and returns its number, or -1 if none can be queried now. The request times out
   * at `dueMs`.
   */
  next(slot: number, dueMs: number): number {
    const { memory, doubles, dueAfterMs } = this.#candidates
    const head = slot * this.#words
    if (memory[head + FINAL_STEP_SIZE] === 0) {
      if (this.#resiliency !== Infinity && this.#candidates.haveAnswered(slot, this.#resiliency))
        this.#startFinalStep(slot)
      else if ((memory[head + PENDING_REQUESTS] as number) >= this.#alpha * this.#paths) return -1
    }
    const number = this.#nearestNew(slot)
    if (number < 0) return -1
    this.#candidates.ask(slot, number)
    memory[head + dueAfterMs + number] = dueMs - (doubles[head / 2 + BEGAN_MS] as number)
    this.#countWaiting(slot, number, 1)
    return number
  }

  /** The view of a lookup that custom lookup rules receive. */
  view(slot: number, nowMs: number, nodeOf: (peer: number) => number): LookupView {
    const { memory, distance } = this.#candidates
    const head = slot * this.#words
    return {
      target: (memory[head + TARGET] as number) >>> 0,
      k: this.#k,
      alpha: this.#alpha,
      waiting: memory[head + PENDING_REQUESTS] as number,
      sinceMs: nowMs - this.beganMs(slot),
      candidates: Array.from({ length: this.#candidates.count(slot) }, (_, at) => {
        const number = this.#candidates.numberAt(slot, at)
        return {
          node: nodeOf(this.candidate(slot, number)),
          distance: distanceFraction(memory[head + distance + number] as number),
          state: STATES[this.#candidates.stateOf(slot, number)] as Candidate['state']
        }
      })
    }
  }

  /** Marks the candidate at a distance rank as queried, and returns its number. */
  choose(slot: number, rank: number, dueMs: number): number {
    const { memory, doubles, dueAfterMs } = this.#candidates
    const head = slot * this.#words
    const number = this.#candidates.numberAt(slot, rank)
    this.#candidates.ask(slot, number)
    memory[head + dueAfterMs + number] = dueMs - (doubles[head / 2 + BEGAN_MS] as number)
    this.#countWaiting(slot, number, 1)
    return number
  }

  /** Called when a response arrives. Returns the number of the candidate that sent it. */
  answered(slot: number, tag: number): number {
    const { memory, bytes, depth } = this.#candidates
    const head = slot * this.#words
    const number = tag & 0xff
    this.#finishRequest(slot, number)
    this.#candidates.setState(slot, number, ANSWERED)
    const hops = bytes[head * 4 + depth + number] as number
    if (hops > (memory[head + WALK_DEPTH] as number)) memory[head + WALK_DEPTH] = hops
    if (this.#queriesBeyondPending && this.#isSimple) this.#tightenLimit(slot)
    return number
  }

  /** Called when a request times out. Returns its peer, which is not queried again. */
  failed(slot: number, tag: number): number {
    const { memory } = this.#candidates
    const timeouts = slot * this.#words + TIMEOUTS
    this.#finishRequest(slot, tag & 0xff)
    memory[timeouts] = (memory[timeouts] as number) + 1
    this.#candidates.setState(slot, tag & 0xff, FAILED)
    return this.candidate(slot, tag & 0xff)
  }

  /** Whether no request is pending and no candidate is left to query. */
  isDone(slot: number): boolean {
    return this.#candidates.memory[slot * this.#words + PENDING_REQUESTS] === 0 && this.#nearestNew(slot) < 0
  }

  /** The peers within the distance limit that did not respond. */
  failedNear(slot: number): number[] {
    const { memory, distance } = this.#candidates
    const limit = memory[slot * this.#words + DISTANCE_LIMIT] as number
    const numbers = Array.from({ length: this.#candidates.count(slot) }, (_, at) => this.#candidates.numberAt(slot, at))
    return numbers
      .filter(
        (number) =>
          this.#candidates.stateOf(slot, number) === FAILED &&
          (memory[slot * this.#words + distance + number] as number) <= limit
      )
      .map((number) => this.candidate(slot, number))
  }

  /**
   * Ends a lookup, frees its slot and returns its result.
   * @param firstRecordMs copied into the result
   */
  close(slot: number, nowMs: number, complete: boolean, gone: boolean, firstRecordMs: number): LookupResult {
    const { memory, bytes, distance, peer, depth: depths } = this.#candidates
    const head = slot * this.#words
    const count = this.#candidates.count(slot)
    const limit = memory[head + DISTANCE_LIMIT] as number
    const found: number[] = []
    let depth = 0
    let firstDepth = 0
    for (let rank = 0; rank < count && found.length < this.#k; rank++) {
      const number = this.#candidates.numberAt(slot, rank)
      if (this.#candidates.stateOf(slot, number) !== ANSWERED || (memory[head + distance + number] as number) > limit)
        continue
      const hops = bytes[head * 4 + depths + number] as number
      if (found.length === 0) firstDepth = hops
      if (hops > depth) depth = hops
      found.push(memory[head + peer + number] as number)
    }
    memory[head + IS_OPEN] = 0
    this.#freeSlots.push(slot)
    return {
      node: memory[head + NODE] as number,
      target: (memory[head + TARGET] as number) >>> 0,
      tag: memory[head + TAG] as number,
      complete,
      gone,
      ms: nowMs - this.beganMs(slot),
      rpcs: this.#candidates.asks(slot),
      timeouts: memory[head + TIMEOUTS] as number,
      silent: Math.max(0, (memory[head + FINAL_STEP_SIZE] as number) - found.length),
      firstRecordMs,
      depth,
      firstDepth,
      walkDepth: memory[head + WALK_DEPTH] as number,
      rounds: Math.ceil((memory[head + FINISHED_REQUESTS] as number) / this.#alpha),
      found
    }
  }

  #finishRequest(slot: number, number: number): void {
    const { memory } = this.#candidates
    const finished = slot * this.#words + FINISHED_REQUESTS
    this.#countWaiting(slot, number, -1)
    memory[finished] = (memory[finished] as number) + 1
  }

  #countWaiting(slot: number, number: number, delta: number): void {
    const { memory, bytes, path } = this.#candidates
    const head = slot * this.#words
    memory[head + PENDING_REQUESTS] = (memory[head + PENDING_REQUESTS] as number) + delta
    if (this.#paths === 1) return
    const pathIndex = slot * this.#paths + (bytes[head * 4 + path + number] as number)
    this.#pendingByPath[pathIndex] = (this.#pendingByPath[pathIndex] as number) + delta
  }

  /**
   * Starts the final step of a lookup with `resiliency`: queries the k closest all at once, and drops other pending
   * requests.
   */
  #startFinalStep(slot: number): void {
    const { memory } = this.#candidates
    const head = slot * this.#words
    const limit = this.#candidates.farthestOf(slot, this.#k)
    memory[head + FINAL_STEP_SIZE] = Math.max(1, this.#candidates.countLeft(slot, limit))
    memory[head + DISTANCE_LIMIT] = limit
    memory[head + PENDING_REQUESTS] = (memory[head + PENDING_REQUESTS] as number) - this.#candidates.drop(slot, limit)
  }

  /** Once k peers have responded, sets the distance limit to that of the k-th closest of them. */
  #tightenLimit(slot: number): void {
    const { memory } = this.#candidates
    const head = slot * this.#words
    if ((memory[head + FINISHED_REQUESTS] as number) - (memory[head + TIMEOUTS] as number) >= this.#k)
      memory[head + DISTANCE_LIMIT] = this.#candidates.farthestAnswered(slot, this.#k)
  }

  /** The number of the closest candidate that can be queried now, or -1. */
  #nearestNew(slot: number): number {
    const candidates = this.#candidates
    const { memory, distance } = candidates
    const head = slot * this.#words
    const rank = candidates.firstNew(slot)
    if (rank === candidates.count(slot)) return -1
    if (this.#paths > 1) return this.#nearestOnPath(slot, rank)
    const number = candidates.numberAt(slot, rank)
    if ((memory[head + distance + number] as number) > (memory[head + DISTANCE_LIMIT] as number)) return -1
    if (rank < this.#k || this.#queriesBeyondPending || !this.#isSimple) return number
    return candidates.remainingBefore(slot, rank) < this.#k ? number : -1
  }

  /** Like `#nearestNew`, for disjoint paths. Each path has its own pending requests and its own k closest. */
  #nearestOnPath(slot: number, cursor: number): number {
    const candidates = this.#candidates
    const count = candidates.count(slot)
    for (let rank = cursor; rank < count; rank++) {
      const number = candidates.numberAt(slot, rank)
      if (candidates.stateOf(slot, number) !== NEW) continue
      const candidatePath = candidates.bytes[slot * this.#words * 4 + candidates.path + number] as number
      if ((this.#pendingByPath[slot * this.#paths + candidatePath] as number) >= this.#alpha) continue
      if (candidates.answeredBefore(slot, rank, candidatePath) < this.#k) return number
    }
    return -1
  }

  #grow(slots: number): void {
    this.#capacity = slots
    this.#candidates.grow(slots)
    if (this.#paths > 1) this.#pendingByPath = copyIntoLarger(this.#pendingByPath, new Uint8Array(slots * this.#paths))
  }
}
