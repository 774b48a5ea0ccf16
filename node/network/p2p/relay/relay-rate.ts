/** Bandwidth limits for the circuit relay. */
import { pause } from '../../../core/waiting.ts'

/** The burst size, in milliseconds at the full rate. */
const BURST_MS = 250
/** One circuit gets at most this share of the total, so that one transfer cannot starve the others. */
const CIRCUIT_SHARE = 0.5

/** Waits until `bytes` may be forwarded. Rejects if the signal aborts. */
export type RateLimiter = (bytes: number, signal: AbortSignal) => Promise<void>

/** A token bucket whose balance can go negative. The sender then waits until it is back at zero. */
class Bucket {
  readonly #bytesPerMs: number
  readonly #monoMs: () => number
  #tokens: number
  #updatedAt: number

  constructor(bytesPerMs: number, monoMs: () => number) {
    this.#bytesPerMs = bytesPerMs
    this.#monoMs = monoMs
    this.#tokens = bytesPerMs * BURST_MS
    this.#updatedAt = monoMs()
  }

  /** Takes bytes, and returns for how many ms their sender has to wait. */
  take(bytes: number): number {
    const now = this.#monoMs()
    this.#tokens =
      Math.min(this.#bytesPerMs * BURST_MS, this.#tokens + (now - this.#updatedAt) * this.#bytesPerMs) - bytes
    this.#updatedAt = now
    return Math.max(0, Math.ceil(-this.#tokens / this.#bytesPerMs))
  }
}

/** Returns a factory of per-circuit rate limiters, which share a total of `mbps` Mbit/s. */
export function createRelayRate(mbps: number, monoMs = () => performance.now()): () => RateLimiter {
  const bytesPerMs = (mbps * 1e6) / 8 / 1000
  const totalBucket = new Bucket(bytesPerMs, monoMs)
  return () => {
    const circuitBucket = new Bucket(bytesPerMs * CIRCUIT_SHARE, monoMs)
    return async (bytes, signal) => {
      const waitMs = Math.max(circuitBucket.take(bytes), totalBucket.take(bytes))
      if (waitMs > 0) await pause(waitMs, signal)
    }
  }
}
