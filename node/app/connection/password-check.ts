/** Checks a directory for passwords before it is uploaded, and reads only the files that have changed since the last check. */
import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import { CacheEntry } from '../../core/cache-entry.ts'
import { swarmVersion } from '../../core/installation.ts'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import { passwordWarnings } from '../../files/archive/passwords.ts'
import { selectEntries } from '../../files/archive/select.ts'

const CleanFiles = z.array(z.tuple([z.string(), z.string()]))

/** @param without paths below `dir` that are not uploaded with it */
export async function checkForPasswords(
  dir: string,
  without: readonly string[],
  { env = process.env, nowAt = Date.now() }: { env?: NodeJS.ProcessEnv; nowAt?: number } = {}
): Promise<string[]> {
  // The node reports what cannot be packed.
  const selection = await selectEntries(dir, { maxEntries: ARCHIVE_LIMITS.maxEntries, without }).catch(() => undefined)
  // Another version may look for other secrets.
  const cached = new CacheEntry('password-checks', [resolve(dir), swarmVersion()], CleanFiles, env)
  const before = (await cached.read()) ?? []
  const clean = new Map(before)
  const warnings = await passwordWarnings(dir, selection?.entries ?? [], { clean, nowAt })
  if (!isDeepStrictEqual([...clean], before)) await cached.write([...clean])
  return warnings
}
