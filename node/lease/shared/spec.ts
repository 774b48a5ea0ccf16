/** The rules for `--shared`. */
import { posix } from 'node:path'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { survivesLosses } from '../../../protocol/messages/roster.ts'
import { pathsOverlap } from '../../machine/privileged/host/within.ts'
import { mountPath, parseVolumes } from '../volumes/spec.ts'

export const MAX_SHARED_DIRS = 16
/** A relative path that stays inside. Neither `~` nor variables are expanded. */
export const INNER_DIR: RegExp = /^(?![/~$]|(.*\/)?\.\.(\/|$))[^\0-\x1f]{1,1024}$/

interface SharingJob {
  needs: Pick<Requirements, 'sync' | 'minNodes'>
  shared?: string | readonly string[] | undefined
  volume?: string | readonly string[] | undefined
}

/** The normalized directories, without those that lie in another one. */
export function sharedDirs(given: SharingJob['shared'] = []): string[] {
  const dirs = [...new Set([given].flat().map((dir) => posix.join(dir, '.')))]
  return dirs.filter((dir) => !dirs.some((other) => dir.startsWith(`${other}/`)))
}

/** Why a job cannot share its directories, and what to do. */
export function sharedProblem({ needs, shared, volume }: SharingJob): [problem: string, fix: string] | undefined {
  const outside = [shared ?? []].flat().find((dir) => !INNER_DIR.test(dir))
  if (outside !== undefined)
    return [`--shared ${JSON.stringify(outside)} is not inside the working directory`, 'use a relative path, like out']
  const dirs = sharedDirs(shared)
  if (dirs.length > MAX_SHARED_DIRS)
    return [`a job can have at most ${MAX_SHARED_DIRS} shared directories`, 'share a directory that contains them']
  if (dirs.includes('.'))
    return [
      '--shared cannot share the whole working directory',
      'have the program write into a subdirectory, and share that: --shared out'
    ]
  if (dirs.length > 0 && survivesLosses(needs))
    return [
      '--sync local with --min-nodes outlives any provider, but a shared directory ends with the lead',
      'remove --shared or --min-nodes'
    ]
  for (const { name, path } of parseVolumes(volume)) {
    const dir = dirs.find((each) => pathsOverlap(mountPath(each), mountPath(path)))
    if (dir !== undefined) return [`--shared ${dir} and volume ${name}:${path} overlap`, 'give each its own directory']
  }
  return undefined
}
