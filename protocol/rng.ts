/** Random numbers that only depend on a seed. */

/**
 * A seeded random generator. It is passed in, and forked by label so that an additional draw in one place does not
 * change the draws in another.
 */
export interface Rng {
  /** Uniform integer in [0, 2^32). */
  uint32(): number
  /** Uniform integer in [0, below). */
  below(below: number): number
  bytes(length: number): Uint8Array
  fork(label: string): Rng
}

const MIXING_ROUNDS = 12

/**
 * The sfc32 generator (small fast counter, tested with PractRand) with a state of four words. It discards its first 12
 * outputs at the first draw, so a fork that is never used costs nothing.
 */
export class Sfc32 {
  #a: number
  #b: number
  #d: number
  #isMixed = false
  protected c: number

  constructor(a: number, b: number, c: number, d = 1) {
    this.#a = a | 0
    this.#b = b | 0
    this.c = c | 0
    this.#d = d | 0
  }

  /** Uniform in [0, 2^32). */
  uint32(): number {
    if (!this.#isMixed) {
      this.#isMixed = true
      for (let round = 0; round < MIXING_ROUNDS; round++) this.#next()
    }
    return this.#next() >>> 0
  }

  /** Uniform integer in [0, below). */
  below(below: number): number {
    return Math.floor((this.uint32() / 4_294_967_296) * below)
  }

  bytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.uint32() >>> 24)
  }

  #next(): number {
    const out = (this.#a + this.#b + this.#d) | 0
    this.#d = (this.#d + 1) | 0
    this.#a = this.#b ^ (this.#b >>> 9)
    this.#b = (this.c + (this.c << 3)) | 0
    this.c = (this.c << 21) | (this.c >>> 11)
    this.c = (this.c + out) | 0
    return out
  }
}

/** The 32-bit FNV-1a hash of a label. It is good enough to separate streams, but is not cryptographic. */
export function labelHash(label: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < label.length; i++) hash = Math.imul(hash ^ label.charCodeAt(i), 0x01000193)
  return hash
}

/** Creates a generator from a seed of one or four 32-bit words. Its methods can be called unbound. */
export function createRng(seed: number | [number, number, number, number]): Rng {
  const source = typeof seed === 'number' ? new Sfc32(seed, 0x9e3779b9, 0x243f6a88) : new Sfc32(...seed)
  const uint32 = (): number => source.uint32()
  return {
    uint32,
    below: (below) => source.below(below),
    bytes: (length) => source.bytes(length),
    fork: (label) => createRng([uint32(), labelHash(label), uint32(), uint32()])
  }
}
