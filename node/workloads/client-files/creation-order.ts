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
