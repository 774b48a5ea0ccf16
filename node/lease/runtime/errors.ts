/** Errors of the runtime. */
import { SwarmError } from '../../../protocol/errors.ts'

/** What can go wrong with a lease's sandbox, Ray node or programs. */
export const RayErrorCode = {
  /** The lease was not prepared, or has been stopped. */
  notPrepared: 'ERR_RAY_NOT_PREPARED',
  /** The sandbox or a Ray component exited. The message includes the last lines of the log. */
  died: 'ERR_RAY_DIED',
  /** The lease exceeded its memory limit. */
  outOfMemory: 'ERR_RAY_OUT_OF_MEMORY',
  /** Ray did not start in time. */
  startTimeout: 'ERR_RAY_START_TIMEOUT',
  /** The packed output is larger than allowed. */
  outputTooLarge: 'ERR_OUTPUT_TOO_LARGE',
  /** The program that packs the output failed. */
  packFailed: 'ERR_PACK_FAILED',
  /** Ray's dashboard did not start. */
  dashboardFailed: 'ERR_DASHBOARD_FAILED'
} as const

/** One of the values of `RayErrorCode`. */
export type RayErrorCode = (typeof RayErrorCode)[keyof typeof RayErrorCode]

/** An error of `RayLease`. */
export class RayError extends SwarmError<RayErrorCode> {
  constructor(code: RayErrorCode, message: string, options?: ErrorOptions) {
    super('RayError', code, message, options)
  }
}
