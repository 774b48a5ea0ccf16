/**
 * Describes why a job ended. A job that this node stops at a spending limit has the cause `unpaid`, although it is
 * billed.
 */
import { EndCause, type Outcome } from '../../../protocol/messages/messages.ts'
import { ownValue } from '../../../protocol/own-value.ts'
import { OBSTACLES } from '../../../protocol/requester/payment/obstacles.ts'

type JobEnding = Pick<Outcome, 'cause' | 'detail' | 'peer'>

/** Maps the message of each reason why a job cannot be paid (`OBSTACLES`) to the name of the limit that was reached. */
const LIMITS = [
  [OBSTACLES.maxCost, '--max-cost'],
  [OBSTACLES.limit, 'the monthly limit'],
  [OBSTACLES.deposits, 'the monthly limit'],
  [OBSTACLES.trust, "the provider's allowance"]
] as const

/** The name of the spending limit at which this node stopped the job, if it did. */
export function reachedLimit({ cause, detail, peer }: JobEnding): string | undefined {
  if (cause !== EndCause.unpaid || peer !== '') return undefined
  // Compare only up to the semicolon, because the advice after it may include a provider's name.
  return LIMITS.find(([text]) => detail.startsWith(text.replace(/;.*/, '')))?.[1]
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
export function causeName(cause: string): string {
  return ownValue(CAUSE_NAMES, cause) ?? cause.replaceAll('-', ' ')
}

/** `failed`, or `stopped at --max-cost` */
export function causeText(end: JobEnding): string {
  const limit = reachedLimit(end)
  return limit === undefined ? causeName(end.cause) : `stopped at ${limit}`
}
