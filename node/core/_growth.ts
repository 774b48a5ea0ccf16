/** Detects quadratic time on a machine of any speed, by comparing the CPU time at two input sizes. */

/** One large input is compared with this many small ones of the same total size. */
const PARTS = 16
/** The ratio is 1 for linear time, and `PARTS` for quadratic time. */
const MAX_RATIO = 6
/** The compiler or a garbage collection can distort one measurement, so all of these must agree. */
const REPETITIONS = 4
/** Quadratic time is harmless up to this input length. Smaller costs also cannot be measured reliably. */
const HARMLESS_LENGTH = 8192

let harmlessUs: number | undefined

/**
 * Other work in this thread would be counted, so use it in a `test.serial`.
 * @param run processes an input whose length is proportional to `size`
 */
export async function growsQuadratically(run: (size: number) => unknown, maxSize: number): Promise<boolean> {
  harmlessUs ??= await cpuUs(() => /\w+!/.test('a'.repeat(HARMLESS_LENGTH)))
  const smallSize = Math.floor(maxSize / PARTS)
  for (let i = 0; i < REPETITIONS; i++) {
    const largeUs = await cpuUs(() => run(smallSize * PARTS))
    if (largeUs <= harmlessUs) return false
    if (largeUs <= MAX_RATIO * (await cpuUs(() => run(smallSize), PARTS))) return false
  }
  return true
}

async function cpuUs(run: () => unknown, times = 1): Promise<number> {
  const before = process.threadCpuUsage()
  for (let i = 0; i < times; i++) await run()
  const { user, system } = process.threadCpuUsage(before)
  return user + system
}
