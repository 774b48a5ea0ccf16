/** Why a job ended, for people. A job that this node stops at a limit has the cause `unpaid`, although it is billed. */
import { EndCause, type Outcome } from '../../../protocol/messages/messages.ts'
import { OBSTACLES } from '../../../protocol/requester/payment/obstacles.ts'

type End = Pick<Outcome, 'cause' | 'detail' | 'peer'>

const LIMITS = [
  [OBSTACLES.maxCost, '--max-cost'],
  [OBSTACLES.limit, 'the monthly limit'],
  [OBSTACLES.deposits, 'the monthly limit'],
  [OBSTACLES.trust, "the provider's allowance"]
] as const

export function reachedLimit({ cause, detail, peer }: End): string | undefined {
  if (cause !== EndCause.unpaid || peer !== '') return undefined
  // The advice after the semicolon may name a provider.
  return LIMITS.find(([text]) => detail.startsWith(text.replace(/;.*/, '')))?.[1]
}

/** `failed`, or `stopped at --max-cost` */
export function causeText(end: End): string {
  const limit = reachedLimit(end)
  return limit === undefined ? end.cause : `stopped at ${limit}`
}
