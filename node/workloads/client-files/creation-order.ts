/**
 * OpenAI's `created_at` has a resolution of one second, which is too coarse for sorting. So records also store
 * milliseconds.
 */

let lastMs = 0

/** The current time in ms, increased if necessary so that it is strictly increasing within this process. */
export function nextCreatedMs(): number {
  lastMs = Math.max(Date.now(), lastMs + 1)
  return lastMs
}

/** A record's creation time in ms. Records from 0.3.0 have only `created_at`. */
export function createdMsOf(createdMs: number | undefined, { created_at }: { created_at: number }): number {
  return createdMs ?? created_at * 1000
}
