import { errorsNamed } from '../../../protocol/errors.ts'

export const ArchiveErrorCode = {
  /** The folder to pack is missing, is not a folder, or changed while it was read. */
  source: 'ERR_ARCHIVE_SOURCE',
  tooLarge: 'ERR_ARCHIVE_TOO_LARGE',
  /** The file does not match its digest. */
  digest: 'ERR_ARCHIVE_DIGEST',
  /** The file is not a zstd-compressed tar archive, or is truncated. */
  damaged: 'ERR_ARCHIVE_DAMAGED',
  /** An entry escapes the directory, or is not a file, directory or link. */
  unsafe: 'ERR_ARCHIVE_UNSAFE',
  /** The archive cannot be unpacked to this destination. */
  destination: 'ERR_ARCHIVE_DESTINATION',
  /** There is not enough disk space for the archive. */
  diskFull: 'ERR_DISK_FULL'
} as const
export type ArchiveErrorCode = (typeof ArchiveErrorCode)[keyof typeof ArchiveErrorCode]

/** An archive could not be created or unpacked. No partial result is left. */
export class ArchiveError extends errorsNamed<ArchiveErrorCode>('ArchiveError') {}
