import { errorsNamed } from '../../protocol/errors.ts'

export const DeputyErrorCode = {
  /** The user has no deputy, or the host has none of this name. */
  unknown: 'ERR_DEPUTY_UNKNOWN',
  refused: 'ERR_DEPUTY_REFUSED',
  unreachable: 'ERR_DEPUTY_UNREACHABLE',
  /** The deputy no longer keeps a job's result. */
  deleted: 'ERR_DEPUTY_DELETED',
  /** An upload exceeds the deputy's quota. */
  full: 'ERR_DEPUTY_FULL'
} as const
export type DeputyErrorCode = (typeof DeputyErrorCode)[keyof typeof DeputyErrorCode]

/** The message says what to do next. */
export class DeputyError extends errorsNamed<DeputyErrorCode>('DeputyError') {}
