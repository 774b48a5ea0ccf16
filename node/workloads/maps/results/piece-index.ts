/** Finds pieces by their keys. A `Map` of a million keys would take 100 MB. */
const FREE = -1

export class PieceIndex {
  readonly #keys: BigUint64Array
  readonly #table: Int32Array

  constructor(keys: BigUint64Array) {
    this.#keys = keys
    this.#table = new Int32Array(2 ** Math.ceil(Math.log2(2 * keys.length + 2))).fill(FREE)
    for (const [piece, key] of keys.entries()) {
      let at = this.#placeOf(key)
      while (this.#table[at] !== FREE) at = this.#after(at)
      this.#table[at] = piece
    }
  }

  /** The first piece with this key that suits. */
  find(key: bigint, suits: (piece: number) => boolean): number | undefined {
    for (let at = this.#placeOf(key); this.#table[at] !== FREE; at = this.#after(at)) {
      const piece = this.#table[at] ?? FREE
      if (this.#keys[piece] === key && suits(piece)) return piece
    }
    return undefined
  }

  #placeOf(key: bigint): number {
    return Number(key & BigInt(this.#table.length - 1))
  }

  #after(at: number): number {
    return (at + 1) % this.#table.length
  }
}
