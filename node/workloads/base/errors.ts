/** Errors of workloads. Each kind of workload has its own codes, such as `ERR_MAP_UNKNOWN`. */
import { SwarmError } from '../../../protocol/errors.ts'
import { NodeErrorCode } from '../../core/errors.ts'

/** Each kind's display names and CLI command. The kind also names its state file, such as `map.json`. */
export const KIND_LABELS = {
  study: { one: 'study', all: 'studies', command: 'tune' },
  map: { one: 'map', all: 'maps', command: 'map' },
  steps: { one: 'pipeline', all: 'pipelines', command: 'pipeline' },
  service: { one: 'service', command: 'serve' },
  batch: { one: 'batch', command: 'serve' },
  job: { one: 'fine-tuning job', command: 'serve' },
  file: { one: 'file', command: 'serve' }
}
export type WorkloadKind = keyof typeof KIND_LABELS

export function removalHint(kind: WorkloadKind, name: string): string {
  return `repair it and restart the node, or remove it and stop any of its jobs with \`swarm ${KIND_LABELS[kind].command} remove ${name}\``
}

export type WorkloadFault =
  | 'UNKNOWN'
  /** A workload with this name exists, and has a different configuration. */
  | 'DIFFERS'
  | 'RUNNING'
  | 'OVER'
  | 'DAMAGED'
  /** A map's input does not exist, or is not a valid input. */
  | 'INPUT'
  /** A pipeline's dependencies are invalid: there is a cycle, or a step name is unknown or duplicated. */
  | 'ORDER'
  | 'KEY_UNKNOWN'
  | 'KEY_TAKEN'
  | 'NAME_TAKEN'
  /** The LAN listen address cannot be opened. */
  | 'ADDRESS'

/** A workload request that cannot be executed. The message tells the user what to do. */
export class WorkloadError extends SwarmError {
  constructor(kind: WorkloadKind, fault: WorkloadFault, message: string, options?: ErrorOptions) {
    super(`${kind[0]?.toUpperCase()}${kind.slice(1)}Error`, `ERR_${kind.toUpperCase()}_${fault}`, message, options)
  }
}

/** Codes of errors that come from a stopping node, whose store may already be closed. */
const STOPPING_ERROR_CODES = [NodeErrorCode.stopping, 'LEVEL_DATABASE_NOT_OPEN']

/** Whether an error or one of its causes comes from a node that is stopping. */
export function isStopping(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  return STOPPING_ERROR_CODES.includes((error as NodeJS.ErrnoException).code ?? '') || isStopping(error.cause)
}
