/** Checks a directory for passwords before it is uploaded, and reads only the files that have changed since the last check. */
import { relative, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import { CacheEntry } from '../../core/cache-entry.ts'
import { scan } from '../../files/data/scan.ts'
import type { Included, IncludingJob } from '../../files/archive/include/included.ts'
import { swarmVersion } from '../../core/installation.ts'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import { passwordWarnings } from '../../files/archive/passwords.ts'
import { selectEntries } from '../../files/archive/select.ts'
import { type Repository, uploadRoot } from '../../files/archive/upload-root.ts'

const CleanFiles = z.array(z.tuple([z.string(), z.string()]))

/** @param without paths that are not uploaded */
export async function checkForPasswords(
  workingDir: string,
  without: readonly string[],
  {
    env = process.env,
    nowAt = Date.now(),
    repository,
    included
  }: { included?: Included; repository?: Repository | undefined; env?: NodeJS.ProcessEnv; nowAt?: number } = {}
): Promise<string[]> {
  const dir = uploadRoot(workingDir, { repository })
  // Ignore errors here: the node reports files that cannot be packed.
  const selection = await selectEntries(dir, {
    maxEntries: ARCHIVE_LIMITS.maxEntries,
    without,
    repository,
    included
  }).catch(() => undefined)
  // The version is part of the cache key, because another version may look for other secrets.
  const cache = new CacheEntry('password-checks', [resolve(dir), swarmVersion()], CleanFiles, env)
  const previouslyClean = (await cache.read()) ?? []
  const clean = new Map(previouslyClean)
  const warnings = await passwordWarnings(dir, selection?.entries ?? [], { clean, nowAt })
  if (!isDeepStrictEqual([...clean], previouslyClean)) await cache.write([...clean])
  return warnings
}

/** Checks the included paths that travel as datasets, which the node does not search. */
export async function checkLargePaths(dir: string, { data = [] }: IncludingJob): Promise<string[]> {
  const sets = data.filter(({ placeIn }) => placeIn !== undefined)
  const found = await Promise.all(sets.map(({ path = '', except }) => scan(path, false, false, except).catch(() => [])))
  const files = found.flat().map(({ file, stamp }) => ({ path: relative(dir, file), sizeBytes: stamp.sizeBytes }))
  return await passwordWarnings(dir, files)
}
