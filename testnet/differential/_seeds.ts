/** Seeds for the differential tests: a few fixed ones in CI, and random ones for as long as a developer asks. */
import { randomInt } from 'node:crypto'
import type { ExecutionContext } from 'ava'

/** Time for the last seed of a long run to finish. */
const GRACE_MS = 10 * 60_000

/**
 * Yields the seeds that a test runs, and logs each one.
 * - `DIFFERENTIAL_SEED=17` runs that seed alone.
 * - `DIFFERENTIAL_MINUTES=10` runs random seeds for that long.
 * - Otherwise the test runs the seeds in `quick`.
 */
export function* seeds(t: ExecutionContext, quick: number[]): Generator<number> {
  for (const seed of chooseSeeds(t, quick)) {
    t.log(`DIFFERENTIAL_SEED=${seed}`)
    yield seed
  }
}

function* chooseSeeds(t: ExecutionContext, quick: number[]): Generator<number> {
  const seed = numberIn('DIFFERENTIAL_SEED')
  const minutes = numberIn('DIFFERENTIAL_MINUTES')
  if (seed !== undefined) yield seed
  else if (minutes === undefined) yield* quick
  else {
    const end = Date.now() + minutes * 60_000
    t.timeout(minutes * 60_000 + GRACE_MS)
    do yield randomInt(2 ** 31)
    while (Date.now() < end)
  }
}

function numberIn(variable: string): number | undefined {
  const text = process.env[variable]
  if (text === undefined || text === '') return undefined
  if (!(Number(text) >= 0)) throw new Error(`${variable} must be a number of 0 or more, not '${text}'`)
  return Number(text)
}
