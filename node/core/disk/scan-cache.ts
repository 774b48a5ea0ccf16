/**
 * Lets the parts of one submission share what they read from a project. Nothing is kept beyond that, because a node
 * describes many jobs, and the files change in between.
 */
import { AsyncLocalStorage } from 'node:async_hooks'

const scans = new AsyncLocalStorage<Map<string, Promise<unknown>>>()

/** Runs `work` with a new cache, unless the caller has one already. */
export function withScanCache<T>(work: () => T): T {
  return scans.run(scans.getStore() ?? new Map(), work)
}

/** Within `withScanCache`, scans once for each key. Callers must not change the result. */
export async function cachedScan<T>(key: readonly string[], scan: () => Promise<T>): Promise<T> {
  const cache = scans.getStore()
  const name = key.join('\0')
  const result = (cache?.get(name) as Promise<T> | undefined) ?? scan()
  cache?.set(name, result)
  return await result
}
