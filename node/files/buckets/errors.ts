import { errorsNamed } from '../../../protocol/errors.ts'

export const BucketErrorCode = {
  /** The URL, the settings or the credentials are wrong, or the objects cannot be a dataset. */
  refused: 'ERR_BUCKET_REFUSED',
  /** The server cannot be reached, or fails. */
  server: 'ERR_BUCKET_SERVER'
} as const
export type BucketErrorCode = (typeof BucketErrorCode)[keyof typeof BucketErrorCode]

/** A bucket or URL cannot be read or written. The message never contains credentials or a signed URL. */
export class BucketError extends errorsNamed<BucketErrorCode>('BucketError') {}

/** The server does not accept the credentials. */
export class DeniedError extends BucketError {
  constructor(message: string) {
    super(BucketErrorCode.refused, message)
  }
}

export function refused(message: string): BucketError {
  return new BucketError(BucketErrorCode.refused, message)
}

export function bucketServerError(host: string, reason: string): BucketError {
  return new BucketError(BucketErrorCode.server, `${host}: ${reason}; check that server, or try again later`)
}
