/** An open-addressing hash table that finds pieces by key. A `Map` with a million keys would take 100 MB. */
const EMPTY_SLOT = -1

export class PieceIndex {
  readonly #keys: BigUint64Array
  readonly #table: Int32Array

  constructor(keys: BigUint64Array) {
    this.#keys = keys
    this.#table = new Int32Array(2 ** Math.ceil(Math.log2(2 * keys.length + 2))).fill(EMPTY_SLOT)
    for (const [piece, key] of keys.entries()) {
      let slot = this.#slotOf(key)
      while (this.#table[slot] !== EMPTY_SLOT) slot = this.#nextSlot(slot)
      this.#table[slot] = piece
    }
  }

  /** The first piece with this key that satisfies the predicate. */
  find(key: bigint, predicate: (piece: number) => boolean): number | undefined {
    for (let slot = this.#slotOf(key); this.#table[slot] !== EMPTY_SLOT; slot = this.#nextSlot(slot)) {
      const piece = this.#table[slot] ?? EMPTY_SLOT
      if (this.#keys[piece] === key && predicate(piece)) return piece
    }
    return undefined
  }

  #slotOf(key: bigint): number {
    return Number(key & BigInt(this.#table.length - 1))
  }

  #nextSlot(slot: number): number {
    return (slot + 1) % this.#table.length
  }
}
