/**
 * Computes a path's version: one string that identifies its type and content. It is `f` (or `x` if executable) plus a
 * file's SHA-256, `l` plus a symlink's target, or `d` for a directory. `_swarm_dev/tree.py` uses the same format.
 */
import { createHash } from 'node:crypto'
import { type BigIntStats, constants, lstatSync } from 'node:fs'
import { open, readlink } from 'node:fs/promises'
import { nameOf } from '../../../files/archive/byte-names.ts'
import { isGone } from '../../../files/archive/select.ts'

export const ABSENT_VERSION = ''
export const DIRECTORY_VERSION = 'd'
const BLOCK_BYTES = 256 << 10

export function isFileVersion(version: string): boolean {
  return /^[fx]/.test(version)
}

export function lstatIfExists(file: string | Buffer): BigIntStats | undefined {
  try {
    return lstatSync(file, { bigint: true })
  } catch (error) {
    if (isGone(error)) return undefined
    throw error
  }
}

export async function versionOf(file: string | Buffer, info = lstatIfExists(file)): Promise<string> {
  try {
    if (info?.isSymbolicLink()) return `l${nameOf(await readlink(file, { encoding: 'buffer' }))}`
    if (!info?.isFile()) return info?.isDirectory() ? DIRECTORY_VERSION : ABSENT_VERSION
    const hash = createHash('sha256')
    for await (const block of blocksOf(file, Number(info.size))) hash.update(block)
    return `${(info.mode & 0o100n) === 0n ? 'f' : 'x'}${hash.digest('hex')}`
  } catch (error) {
    if (isGone(error)) return ABSENT_VERSION
    throw error
  }
}

/** Reads at most `sizeBytes`, so that a growing log still matches its version. */
export async function* blocksOf(file: string | Buffer, sizeBytes: number): AsyncGenerator<Buffer> {
  await using handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  for (let remainingBytes = sizeBytes; remainingBytes > 0; ) {
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(Math.min(remainingBytes, BLOCK_BYTES)))
    if (bytesRead === 0) return
    remainingBytes -= bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}
