/** Tracks which peers were chosen to hold each DHT provider record, which peers do hold it, and until when. */

/** Settings of a `RecordBook`. */
export interface RecordBookOptions {
  keys: Uint32Array
  /** The number of peers that a record is sent to. */
  k: number
  validityMs: number
}

/** The records of a run, by index. Their holders are DHT peers. */
export class RecordBook {
  readonly keys: Uint32Array
  readonly k: number
  readonly validityMs: number
  /** When each record was first published, or -1 if it has not been. */
  readonly publishedMs: Float64Array
  /** The number of holders chosen at each record's first publication. */
  readonly chosenCount: Uint8Array
  #chosen: Int32Array
  /** 1 for each chosen holder that stored the record. */
  #didStore: Uint8Array
  #maxHolders: number
  #holder: Int32Array
  #storedAtMs: Float64Array

  constructor({ keys, k, validityMs }: RecordBookOptions) {
    this.keys = keys
    this.k = k
    this.validityMs = validityMs
    this.publishedMs = new Float64Array(keys.length).fill(-1)
    this.chosenCount = new Uint8Array(keys.length)
    this.#chosen = new Int32Array(keys.length * k)
    this.#didStore = new Uint8Array(keys.length * k)
    // Later publications may choose other holders, so leave room for three times as many.
    this.#maxHolders = 3 * k
    this.#holder = new Int32Array(keys.length * this.#maxHolders).fill(-1)
    this.#storedAtMs = new Float64Array(keys.length * this.#maxHolders)
  }

  /** The number of records. */
  get count(): number {
    return this.keys.length
  }

  /** Saves the holders chosen at the first publication, and returns true. Returns false for later publications. */
  choose(record: number, peers: ArrayLike<number>, nowMs: number): boolean {
    if (this.publishedMs[record] !== -1) return false
    this.publishedMs[record] = nowMs
    this.chosenCount[record] = peers.length
    this.#chosen.set(peers, record * this.k)
    return true
  }

  /** Notes that a peer has stored a record, possibly again. If the holder list is full, replaces its oldest entry. */
  markStored(record: number, peer: number, nowMs: number): void {
    const chosen = record * this.k
    for (let i = chosen; i < chosen + (this.chosenCount[record] as number); i++)
      if (this.#chosen[i] === peer) this.#didStore[i] = 1
    const first = record * this.#maxHolders
    let entry = first
    for (let i = first; i < first + this.#maxHolders; i++) {
      if (this.#holder[i] === peer || this.#holder[i] === -1) {
        entry = i
        break
      }
      if ((this.#storedAtMs[i] as number) < (this.#storedAtMs[entry] as number)) entry = i
    }
    this.#holder[entry] = peer
    this.#storedAtMs[entry] = nowMs
  }

  /** Whether a peer holds a record that is still valid. */
  holds(record: number, peer: number, nowMs: number): boolean {
    const first = record * this.#maxHolders
    for (let i = first; i < first + this.#maxHolders && this.#holder[i] !== -1; i++)
      if (this.#holder[i] === peer) return nowMs - (this.#storedAtMs[i] as number) < this.validityMs
    return false
  }

  /** The number of holders of the first publication that are online. */
  active(record: number, alive: Uint8Array): number {
    return this.#countChosen(record, (peer, didStore) => didStore && alive[peer] === 1)
  }

  /** The number of peers that stored the record at its first publication. */
  countInitialStores(record: number): number {
    return this.#countChosen(record, (_, didStore) => didStore)
  }

  /** How many of the first `length` of `peers` were chosen at the first publication. */
  inDegree(record: number, peers: Int32Array, length: number): number {
    return this.#countChosen(record, (peer) => peers.indexOf(peer) !== -1 && peers.indexOf(peer) < length)
  }

  /** The number of online peers that hold the record, excluding those that withhold it. */
  keeping(record: number, alive: Uint8Array, nowMs: number, hides: (peer: number) => boolean = () => false): number {
    const first = record * this.#maxHolders
    let count = 0
    for (let i = first; i < first + this.#maxHolders && this.#holder[i] !== -1; i++) {
      const peer = this.#holder[i] as number
      if (alive[peer] === 1 && nowMs - (this.#storedAtMs[i] as number) < this.validityMs && !hides(peer)) count++
    }
    return count
  }

  #countChosen(record: number, predicate: (peer: number, didStore: boolean) => boolean): number {
    const first = record * this.k
    let count = 0
    for (let i = first; i < first + (this.chosenCount[record] as number); i++)
      if (predicate(this.#chosen[i] as number, this.#didStore[i] === 1)) count++
    return count
  }
}
