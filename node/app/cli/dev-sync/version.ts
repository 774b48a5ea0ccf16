/** What a path holds, as one string. `_swarm_dev/tree.py` describes the format. */
import { createHash } from 'node:crypto'
import { type BigIntStats, constants, lstatSync } from 'node:fs'
import { open, readlink } from 'node:fs/promises'
import { nameOf } from '../../../files/archive/byte-names.ts'
import { isGone } from '../../../files/archive/select.ts'

export const ABSENT = ''
export const FOLDER = 'd'
const BLOCK_BYTES = 256 << 10

export function isFile(version: string): boolean {
  return /^[fx]/.test(version)
}

export function infoOf(file: string | Buffer): BigIntStats | undefined {
  try {
    return lstatSync(file, { bigint: true })
  } catch (error) {
    if (isGone(error)) return undefined
    throw error
  }
}

export async function versionOf(file: string | Buffer, info = infoOf(file)): Promise<string> {
  try {
    if (info?.isSymbolicLink()) return `l${nameOf(await readlink(file, { encoding: 'buffer' }))}`
    if (!info?.isFile()) return info?.isDirectory() ? FOLDER : ABSENT
    const hash = createHash('sha256')
    for await (const block of blocksOf(file, Number(info.size))) hash.update(block)
    return `${(info.mode & 0o100n) === 0n ? 'f' : 'x'}${hash.digest('hex')}`
  } catch (error) {
    if (isGone(error)) return ABSENT
    throw error
  }
}

/** Stops at the given size, so that a growing log still matches its version. */
export async function* blocksOf(file: string | Buffer, sizeBytes: number): AsyncGenerator<Buffer> {
  await using handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  for (let left = sizeBytes; left > 0; ) {
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(Math.min(left, BLOCK_BYTES)))
    if (bytesRead === 0) return
    left -= bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}
