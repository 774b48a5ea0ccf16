import { errorsNamed } from '../../../protocol/errors.ts'

export const PackageErrorCode = {
  /** The release has no package of this name. */
  unknown: 'ERR_APT_UNKNOWN',
  /** The mirror is unreachable, or its response is invalid. */
  mirror: 'ERR_APT_MIRROR'
} as const
export type PackageErrorCode = (typeof PackageErrorCode)[keyof typeof PackageErrorCode]

/** The requested packages are unavailable. The message says what to do. */
export class PackageError extends errorsNamed<PackageErrorCode>('PackageError') {}
