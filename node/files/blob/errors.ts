import { errorsNamed } from '../../../protocol/errors.ts'

/** Codes of `BlobError`. */
export const BlobErrorCode = {
  /** A manifest is invalid or too large, or lists paths that are not allowed. */
  manifest: 'manifest',
  /** Bytes do not match their digest. The message names the source. */
  digest: 'digest',
  /** No source has a chunk. */
  unavailable: 'unavailable',
  /** The cache is full, and everything in it is in use. */
  cacheFull: 'cache-full',
  /** The disk is full. */
  diskFull: 'disk-full',
  /** A served file no longer matches its manifest. The message names it. */
  changed: 'changed',
  /** The source denies this peer access to the blob. */
  refused: 'refused',
  /** The source does not have the blob. */
  gone: 'gone',
  /** The source is too busy. */
  busy: 'busy',
  /** The connection to the source was interrupted or timed out. */
  cut: 'cut',
  /** A request or reply is not valid. */
  malformed: 'malformed'
} as const
export type BlobErrorCode = (typeof BlobErrorCode)[keyof typeof BlobErrorCode]

/** A problem with a blob. The message names the blob, file or source, and says what to do about it. */
export class BlobError extends errorsNamed<BlobErrorCode>('BlobError') {}

/** The error that a source responds with if it cannot read a blob. */
export function blobReadError(cause: unknown): BlobError {
  return cause instanceof BlobError ? cause : new BlobError(BlobErrorCode.gone, 'the file cannot be read', { cause })
}

/** Whether a retry may succeed, e.g. because a source was unreachable or busy. */
export function isTransient(error: unknown): boolean {
  const codes: BlobErrorCode[] = [BlobErrorCode.cut, BlobErrorCode.busy, BlobErrorCode.unavailable, BlobErrorCode.gone]
  return error instanceof BlobError && codes.includes(error.code)
}

/** Whether the received bytes did not match the manifest. */
export function isDigestMismatch(error: unknown): boolean {
  return error instanceof BlobError && error.code === BlobErrorCode.digest
}

/**
 * Converts a source's failure into the error to report for the fetch. If the fetch was aborted, returns the signal's
 * reason.
 */
export function sourceError(error: unknown, id: string, signal?: AbortSignal): Error {
  if (signal?.aborted === true) return signal.reason as Error
  if (error instanceof BlobError) return error
  const reason = error instanceof Error ? error.message : String(error)
  return new BlobError(BlobErrorCode.cut, `${id}: ${reason}`, { cause: error })
}
