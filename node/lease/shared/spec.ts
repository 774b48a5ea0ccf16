/** The rules for `--shared`, and which jobs see one directory without it. */
import { posix } from 'node:path'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { survivesLosses } from '../../../protocol/messages/roster.ts'
import { pathsOverlap } from '../../machine/privileged/host/within.ts'
import { mountPath, parseVolumes } from '../volumes/spec.ts'

export const MAX_SHARED_DIRS = 16

/** A relative path that stays inside. Neither `~` nor variables are expanded. */
export const INNER_DIR: RegExp = /^(?![/~$]|(.*\/)?\.\.(\/|$))[^\0-\x1f]{1,1024}$/

/** Stands for the project and the home. */
export const EVERYTHING = '.'
/** Gives each provider its own copy. */
export const NOTHING = 'none'

interface SharingJob {
  needs: Pick<Requirements, 'sync' | 'minNodes'>
  shared?: string | readonly string[] | undefined
  volume?: string | readonly string[] | undefined
}

/** The normalized directories, without those that lie in another one. */
export function sharedDirs(given: SharingJob['shared'] = []): string[] {
  const dirs = [...new Set([given].flat().flatMap((dir) => (dir === NOTHING ? [] : posix.join(dir, '.'))))]
  if (dirs.includes(EVERYTHING)) return [EVERYTHING]
  return dirs.filter((dir) => !dirs.some((other) => dir.startsWith(`${other}/`)))
}

/** Why a job cannot share its directories, and what to do. */
export function sharedProblem({ needs, shared, volume }: SharingJob): [problem: string, fix: string] | undefined {
  const given = [shared ?? []].flat()
  const outside = given.find((dir) => !INNER_DIR.test(dir))
  if (outside !== undefined)
    return [`--shared ${JSON.stringify(outside)} is not inside the working directory`, 'use a relative path, like out']
  const dirs = sharedDirs(shared)
  if (dirs.length > 0 && given.includes(NOTHING))
    return [
      '--shared none excludes other values of --shared',
      'remove it, or write ./none for a directory of that name'
    ]
  if (dirs.length > MAX_SHARED_DIRS)
    return [`a job can have at most ${MAX_SHARED_DIRS} shared directories`, 'share a directory that contains them']
  if (dirs.length > 0 && survivesLosses(needs))
    return [
      '--sync local with --min-nodes outlives any provider, but a shared directory ends with the lead',
      'remove --shared or --min-nodes'
    ]
  for (const { name, path } of parseVolumes(volume)) {
    const dir = dirs.find((each) => each !== EVERYTHING && pathsOverlap(mountPath(each), mountPath(path)))
    if (dir !== undefined) return [`--shared ${dir} and volume ${name}:${path} overlap`, 'give each its own directory']
  }
  return undefined
}
