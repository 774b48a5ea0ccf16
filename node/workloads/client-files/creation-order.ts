/** OpenAI's `created_at` has whole seconds, which cannot order a list. So records also keep a finer time. */

let lastMs = 0

/** The time, and later than any that this process has given out. */
export function nextCreatedMs(): number {
  lastMs = Math.max(Date.now(), lastMs + 1)
  return lastMs
}

/** Records of 0.3.0 have only the seconds. */
export function createdMsOf(createdMs: number | undefined, { created_at }: { created_at: number }): number {
  return createdMs ?? created_at * 1000
}
