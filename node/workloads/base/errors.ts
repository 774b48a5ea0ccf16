/** Errors of what has a name and outlives a job. Each kind has codes of its own, such as `ERR_MAP_UNKNOWN`. */
import { SwarmError } from '../../../protocol/errors.ts'
import { NodeErrorCode } from '../../core/errors.ts'

/** The state of each is in a file of this name, such as `map.json`. */
export type WorkloadKind = 'study' | 'map' | 'steps' | 'service' | 'batch' | 'job'

export type WorkloadFault =
  | 'UNKNOWN'
  /** There is one with this name that does something else. */
  | 'DIFFERS'
  | 'RUNNING'
  | 'OVER'
  | 'DAMAGED'
  /** What was named as input of a map is not there, or no input. */
  | 'INPUT'
  /** Steps do not fit together: a circle, or a name that is not there or there twice. */
  | 'ORDER'
  | 'KEY_UNKNOWN'
  | 'KEY_TAKEN'
  | 'NAME_TAKEN'
  /** The address for the local network cannot be opened. */
  | 'ADDRESS'

/** A request that cannot be carried out. The message says what to do. */
export class WorkloadError extends SwarmError {
  constructor(kind: WorkloadKind, fault: WorkloadFault, message: string, options?: ErrorOptions) {
    super(`${kind[0]?.toUpperCase()}${kind.slice(1)}Error`, `ERR_${kind.toUpperCase()}_${fault}`, message, options)
  }
}

/** Codes of errors that come from a stopping node, whose store may already be closed. */
const STOPPING = [NodeErrorCode.stopping, 'LEVEL_DATABASE_NOT_OPEN']

/** Whether an error or one of its causes comes from a node that is stopping. */
export function isStopping(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  return STOPPING.includes((error as NodeJS.ErrnoException).code ?? '') || isStopping(error.cause)
}
