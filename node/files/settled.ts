/** The rule for all caches of what files contain: an equal stamp proves equal content only if the file had settled when it was read. */
import { type Stats, statfsSync } from 'node:fs'

/**
 * A file modified less than this long before it was read can change again without getting a new timestamp: within one
 * clock tick (git's "racy" files), or through a memory map until the kernel writes the page back, after about 35 s.
 */
export const SETTLE_MS = 60_000
/** ext4, XFS, Btrfs, ZFS, F2FS and overlayfs. Others have no real ctime, another machine's clock, or cached attributes. */
const RELIABLE_FS_TYPES = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0x794c7630]

/** For files that are read after `nowAt`. Unlike `hasSettled`, it trusts only file systems with reliable stamps. */
export function createSettledCheck(nowAt: number): (file: string | Buffer, info: Stats) => boolean {
  const isReliableByDevice = new Map<number, boolean>()
  return (file, info) => {
    const { dev, ctimeMs } = info
    // `statfs` follows links, and a dangling one says nothing about the disk.
    if (!isReliableByDevice.has(dev) && !info.isSymbolicLink()) isReliableByDevice.set(dev, hasReliableStamps(file))
    return isReliableByDevice.get(dev) === true && hasSettled(ctimeMs, nowAt)
  }
}

/** Whether a file is so old at `nowAt` that a later change gives it a new timestamp. */
export function hasSettled(ctimeMs: number, nowAt: number): boolean {
  return ctimeMs < nowAt - SETTLE_MS
}

function hasReliableStamps(file: string | Buffer): boolean {
  try {
    return process.platform === 'linux' && RELIABLE_FS_TYPES.includes(statfsSync(file).type)
  } catch {
    return false
  }
}
