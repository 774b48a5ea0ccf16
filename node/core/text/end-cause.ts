/**
 * Describes why a job ended. A job that this node stops at a spending limit has the cause `unpaid`, although it is
 * billed.
 */
import { EndCause, type Outcome, ReasonCode } from '../../../protocol/messages/messages.ts'
import { ownValue } from '../../../protocol/own-value.ts'
import { isPreemption } from '../../../protocol/messages/owner-stop.ts'

type JobEnding = Pick<Outcome, 'cause' | 'detail' | 'reasonCode' | 'peer'>

const LIMIT_NAMES: Readonly<Record<string, string>> = {
  [ReasonCode.maxCost]: '--max-cost',
  [ReasonCode.monthlyLimit]: 'the monthly limit',
  [ReasonCode.allowance]: "the provider's allowance"
}

export const SEPARATE_GROUPS =
  'a process group or MPI world did not connect all providers, so they worked separately. Remove single-node settings such as --standalone or localhost, start it with torchrun or mpirun, and keep PYTHONPATH. If this is intended, pass --env WORLD_SIZE=1'

/** The name of the spending limit at which this node stopped the job, if it did. */
export function reachedLimit(end: JobEnding): string | undefined {
  return end.cause === EndCause.unpaid && end.peer === '' ? ownValue(LIMIT_NAMES, end.reasonCode ?? '') : undefined
}

const CAUSE_NAMES: Readonly<Record<EndCause, string>> = {
  [EndCause.succeeded]: 'succeeded',
  [EndCause.failed]: 'failed',
  [EndCause.stopped]: 'stopped',
  [EndCause.outOfMemory]: 'out of memory',
  [EndCause.providerLost]: 'provider lost',
  [EndCause.driverLost]: 'main provider lost',
  [EndCause.runtimeFailed]: 'runtime failed',
  [EndCause.withdrawn]: 'provider withdrew',
  [EndCause.termOver]: 'time limit reached',
  [EndCause.lapsed]: 'lease expired',
  [EndCause.unpaid]: 'unpaid',
  [EndCause.restarted]: 'provider restarted',
  [EndCause.released]: 'lease released',
  [EndCause.notStarted]: 'not started',
  [EndCause.noProvider]: 'no provider',
  [EndCause.preparing]: 'setup failed',
  [EndCause.environmentFailed]: 'environment failed',
  [EndCause.dataFailed]: 'dataset transfer failed'
}

/** The display name of a cause. Accepts unknown causes, which may come from an event or a newer version. */
export function causeName(cause: string, reasonCode?: unknown): string {
  if (isPreemption({ reasonCode: String(reasonCode) })) return 'preempted'
  return ownValue(CAUSE_NAMES, cause) ?? cause.replaceAll('-', ' ')
}

/** `failed`, or `stopped at --max-cost` */
export function causeText(end: JobEnding): string {
  const limit = reachedLimit(end)
  return limit === undefined ? causeName(end.cause, end.reasonCode) : `stopped at ${limit}`
}
