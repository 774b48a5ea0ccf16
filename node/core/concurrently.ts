import pMap from 'p-map'

/**
 * Processes several items at a time. After a failure it starts no new ones. Unlike `pMap`, it rejects only once the
 * running ones have finished, so that the caller can clean up or retry.
 */
export async function forEachConcurrently<T>(
  items: Iterable<T>,
  concurrency: number,
  work: (item: T, index: number) => Promise<void>
): Promise<void> {
  const failures: unknown[] = []
  const attempt = async (item: T, index: number): Promise<void> => {
    if (failures.length === 0) await work(item, index).catch((error: unknown) => failures.push(error))
  }
  await pMap(items, attempt, { concurrency })
  if (failures.length > 0) throw failures[0]
}
