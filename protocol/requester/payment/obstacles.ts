/** Why a lease cannot be paid, and what the user can do. The keys are the fields of refusals with the code `price`. */
import { type Requirements, ReasonCode, type Reason } from '../../messages/messages.ts'
import { CREDITS } from '../../payment/money.ts'
import type { RefusalExample } from '../../fit/mismatch.ts'
import { ownValue } from '../../own-value.ts'

export const OBSTACLES = Object.freeze({
  currency:
    'the price is in USD, which this job may not spend; that needs a monthly limit such as `swarm limit 50USD`, and any --max-price or --budget in the same currency',
  limitUnit:
    "the price is in another unit than the job's cost limit; give --max-price, --budget or --max-cost in that unit, such as 0.50USD, or a plain number for credits",
  chain:
    'there is no way to pay the provider; become friends to get a statement, or run `swarm wallet setup` for its chain if it has one',
  statement: 'the provider would send a statement, but is not your friend; accept that by naming it with --only',
  ceiling:
    'the price is above the ceiling, which is the highest price at the submission; to accept it, stop and submit again, or set --max-price',
  limit: 'too little is left of the monthly limit; see and raise it with `swarm limit`',
  maxCost: "too little is left of the job's --max-cost; run it again with a higher one",
  advance: 'too little is left of the monthly limit to reserve --max-cost; lower that, or raise `swarm limit`',
  trust: "too little is left of the provider's allowance; raise it with `swarm trust PEER AMOUNT`",
  deposits:
    'the rest of the monthly limit is in deposits for other providers; run `swarm wallet withdraw`, or raise `swarm limit`',
  withdrawal: 'your deposit for the provider is being withdrawn; `swarm wallet` shows when that ends',
  gpuCheck: "the provider's GPU has not passed this node's benchmark; see `swarm trust`"
})

export type Obstacle = keyof typeof OBSTACLES

/** The currency (or credits) of a job's own cost limits. Undefined if it has none. */
export function limitUnitOf({
  limitUnit,
  maxPriceMicroPerGpuHour
}: Pick<Requirements, 'limitUnit' | 'maxPriceMicroPerGpuHour'>): string | undefined {
  return limitUnit ?? (maxPriceMicroPerGpuHour > 0 ? CREDITS : undefined)
}

/** Explains a `price` refusal. Undefined if the price was simply too high. */
export function obstacleIn(refusal: RefusalExample, limitUnit?: string): string | undefined {
  const { field = '', have = '' } = refusal.mismatch ?? {}
  const currency = /^[A-Z]{3,8}$/.test(have) ? have : 'USD'
  // A job with a limit in credits offers no money, whatever the monthly limit is.
  if (limitUnit === CREDITS && field === 'currency')
    return `the price is in ${currency}, but a plain number in --max-price, --budget or --max-cost means credits; add the currency, like 0.50${currency}, and have a monthly limit in it`
  return ownValue<string>(OBSTACLES, field)?.replaceAll('USD', currency)
}

const LIMIT_CODES: Partial<Record<Obstacle, ReasonCode>> = {
  maxCost: ReasonCode.maxCost,
  limit: ReasonCode.monthlyLimit,
  advance: ReasonCode.monthlyLimit,
  deposits: ReasonCode.monthlyLimit,
  trust: ReasonCode.allowance
}

/** An obstacle as the reason for a job's end, with the peer filled in so that its command can be copied. */
export function unpaidReason(obstacle: Obstacle, peer = 'PEER'): Reason {
  return { detail: OBSTACLES[obstacle].replace('PEER', peer), reasonCode: LIMIT_CODES[obstacle] }
}
