/**
 * Limits for archives. They apply to received archives, and also to locally packed ones so that other nodes accept
 * them.
 */

const MIB = 1024 * 1024

/** Limits for one archive, by default `ARCHIVE_LIMITS`. */
export interface ArchiveLimits {
  /** Size of the compressed file. */
  maxBytes: number
  /** Size of the tar stream: a zstd frame of a few KiB can contain terabytes. */
  maxUnpackedBytes: number
  /** Number of files, links and folders, including implicit parent folders. Each costs an inode. */
  maxEntries: number
}

/** 512 MiB packed, 8 times that unpacked, and 100,000 entries. A large Python environment has half as many. */
export const ARCHIVE_LIMITS: Readonly<ArchiveLimits> = Object.freeze({
  maxBytes: 512 * MIB,
  maxUnpackedBytes: 4096 * MIB,
  maxEntries: 100_000
})

/** Limits for an archive of a known size: in proportion to it, but at least the defaults. */
export function limitsFor(sizeBytes: number): Pick<ArchiveLimits, 'maxBytes' | 'maxUnpackedBytes'> {
  const maxBytes = Math.max(ARCHIVE_LIMITS.maxBytes, sizeBytes)
  return { maxBytes, maxUnpackedBytes: (ARCHIVE_LIMITS.maxUnpackedBytes / ARCHIVE_LIMITS.maxBytes) * maxBytes }
}

/**
 * The maximum length of a path and of a path component. Both fit the limits of all file systems, even after a node's
 * directory is prepended.
 */
export const MAX_PATH_BYTES = 1024
export const MAX_NAME_BYTES = 255

/**
 * Largest zstd window as a power of two: 16 MiB. It limits how much memory an archive can make this node allocate;
 * `zstd -19` needs half of it.
 */
export const WINDOW_LOG_MAX = 24

/** `536870912` becomes `512 MiB`. */
export function formatMib(bytes: number): string {
  const mib = bytes / MIB
  return `${mib >= 10 || Number.isInteger(mib) ? Math.round(mib) : mib.toFixed(1)} MiB`
}
