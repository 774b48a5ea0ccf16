/**
 * Computes a path's version: one string that identifies its type and content. It is `f` (or `x` if executable) plus a
 * file's SHA-256, `l` plus a symlink's target, or `d` for a directory. `_swarm_dev/tree.py` uses the same format.
 */
import { createHash } from 'node:crypto'
import { type BigIntStats, constants, lstatSync } from 'node:fs'
import { pacer } from '../../../core/disk/file-calls.ts'
import { isGone } from '../../../files/archive/select.ts'
import { nativePath, targetOf } from '../../../files/tree/disk.ts'
import { chunksOf } from '../../remote/joined-files.ts'

export const ABSENT_VERSION = ''
export const DIRECTORY_VERSION = 'd'

/** Shared by all calls, so that a scan of many small files yields too. */
const pause = pacer()

export function isFileVersion(version: string): boolean {
  return /^[fx]/.test(version)
}

export function lstatIfExists(file: string | Buffer): BigIntStats | undefined {
  try {
    return lstatSync(file, { bigint: true, throwIfNoEntry: false })
  } catch (error) {
    if (isGone(error)) return undefined
    throw error
  }
}

export async function versionOf(file: string, info = lstatIfExists(nativePath(file))): Promise<string> {
  try {
    if (info?.isSymbolicLink()) return `l${targetOf(file)}`
    if (!info?.isFile()) return info?.isDirectory() ? DIRECTORY_VERSION : ABSENT_VERSION
    const hash = createHash('sha256')
    for (const block of blocksOf(file, Number(info.size))) {
      hash.update(block)
      await pause()
    }
    return `${(info.mode & 0o100n) === 0n ? 'f' : 'x'}${hash.digest('hex')}`
  } catch (error) {
    if (isGone(error)) return ABSENT_VERSION
    throw error
  }
}

/** Reads at most `sizeBytes`, so that a growing log still matches its version. */
export function blocksOf(path: string, sizeBytes: number): Generator<Buffer> {
  return chunksOf({ path, maxBytes: sizeBytes }, constants.O_NOFOLLOW)
}
