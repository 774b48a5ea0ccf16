/**
 * A run's fingerprint: a 64-bit hash over everything that happened, in order. Two runs that differ anywhere have
 * different hashes.
 */

const float = new Float64Array(1)
const words = new Uint32Array(float.buffer)

/** A rolling hash over events and facts. */
export class TraceHash {
  #a = 0x243f6a88
  #b = 0x85a308d3 | 0

  /** Adds a kernel event. */
  event(atMs: number, kind: number, node: number, a: number, b: number): void {
    this.#addWord(kind)
    this.#addWord(node)
    this.#addWord(a)
    this.#addWord(b)
    this.#addTime(atMs)
  }

  /** Adds a fact: an outcome that a simulator component reports. `value` can be any number. */
  fact(atMs: number, kind: number, node: number, value: number): void {
    this.#addWord(~kind)
    this.#addWord(node)
    float[0] = value === 0 ? 0 : value
    this.#addWord(words[0] as number)
    this.#addWord(words[1] as number)
    this.#addTime(atMs)
  }

  /** The hash so far as 16 hexadecimal digits. More can be added afterwards. */
  digest(): string {
    const hex = (word: number): string => (finish(word) >>> 0).toString(16).padStart(8, '0')
    return hex(this.#a ^ (this.#b >>> 7)) + hex(this.#b)
  }

  /** Adds a time in integer ms, which may exceed 2^32. */
  #addTime(atMs: number): void {
    const high = Math.floor(atMs / 4_294_967_296)
    this.#addWord(atMs - high * 4_294_967_296)
    if (high !== 0) this.#addWord(high)
  }

  #addWord(word: number): void {
    let a = Math.imul(this.#a ^ word, 0x9e3779b1)
    a = (a << 15) | (a >>> 17)
    const b = Math.imul(this.#b + a, 0x85ebca6b)
    this.#a = a
    this.#b = ((b << 13) | (b >>> 19)) ^ word
  }
}

/** The final mixing step of MurmurHash3. */
function finish(word: number): number {
  let h = word
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}
