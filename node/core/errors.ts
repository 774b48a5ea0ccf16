/** Errors of a running node, as its HTTP API and the command line show them. */
import { errorsNamed } from '../../protocol/errors.ts'

/**
 * Codes of `NodeError`. The less obvious ones:
 * - `machineKept`: a machine cannot be forgotten, because it is online, or belongs to the user or a friend.
 * - `notConfirmable`: the job is not waiting for its plan to be confirmed.
 * - `notExtended`: the job's time limit was not raised.
 * - `notQueued`: the job has no wait that can be extended.
 * - `notReplaceable`: a provider of the job cannot be replaced.
 * - `overLimit`: the work can never fit a managed network's limit on GPUs or time.
 * - `noPort`: a port of the job cannot be reached.
 */
export const NodeErrorCode = {
  jobUnknown: 'ERR_JOB_UNKNOWN',
  jobNotRunning: 'ERR_JOB_NOT_RUNNING',
  jobNotEnded: 'ERR_JOB_NOT_ENDED',
  /** A job that this one depends on did not succeed. */
  earlierFailed: 'ERR_EARLIER_JOB',
  logGone: 'ERR_LOG_GONE',
  notConfirmable: 'ERR_NOT_CONFIRMABLE',
  notExtended: 'ERR_NOT_EXTENDED',
  notQueued: 'ERR_NOT_QUEUED',
  notReplaceable: 'ERR_NOT_REPLACEABLE',
  overLimit: 'ERR_OVER_LIMIT',
  inPlaceRefused: 'ERR_IN_PLACE_REFUSED',
  limitRefused: 'ERR_LIMIT_REFUSED',
  rangeRefused: 'ERR_RANGE_REFUSED',
  reclaimRefused: 'ERR_RECLAIM_REFUSED',
  sharedRefused: 'ERR_SHARED_REFUSED',
  syncRefused: 'ERR_SYNC_REFUSED',
  totalRefused: 'ERR_TOTAL_REFUSED',
  volumeRefused: 'ERR_VOLUME_REFUSED',
  volumeUnknown: 'ERR_VOLUME_UNKNOWN',
  machineUnknown: 'ERR_MACHINE_UNKNOWN',
  machineKept: 'ERR_MACHINE_KEPT',
  sourceMissing: 'ERR_SOURCE_MISSING',
  outputBlocked: 'ERR_OUTPUT_BLOCKED',
  diskFull: 'ERR_DISK_FULL',
  stopping: 'ERR_NODE_STOPPING',
  noDashboard: 'ERR_NO_DASHBOARD',
  noPort: 'ERR_NO_PORT',
  notAttached: 'ERR_NOT_ATTACHED',
  failed: 'ERR_NODE_FAILED'
} as const
export type NodeErrorCode = (typeof NodeErrorCode)[keyof typeof NodeErrorCode]

/** A request that this node cannot carry out. The message says what to do next. */
export class NodeError extends errorsNamed<NodeErrorCode>('NodeError') {}
