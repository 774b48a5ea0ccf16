/** Formats a job's cost: the notes on a paid plan, and the sum of its receipts. */
import { costMicro, TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import type { PlanRow } from '../../../protocol/requester/job.ts'
import { formatAmount, formatTotal } from '../../core/text/money.ts'
import { plain } from '../format/text.ts'
import { HOUR_MS, listed } from '../format/units.ts'
import type { ReceiptJson } from '../schema/receipts.ts'
import { billedGraceMs, FREE_GRACE_MS } from '../../../protocol/fit/paid-grace.ts'
import { GRACE_MS } from '../../../protocol/limits.ts'
import { formatDuration } from '../../core/text/duration.ts'
import { paysForText } from '../format/cost.ts'
import { budgetDurationMs } from '../../jobs/costs/lasting.ts'
import { MAX_UNPAID_MS } from '../../../protocol/payment/channel.ts'
import type { PlannedRange } from '../../../protocol/requester/payment/prices.ts'
import type { LogEvent } from '../../core/events/events.ts'

type BilledAmount = Pick<ReceiptJson, 'amountMicro' | 'payment'>

/** A `job:planned` event. */
type PlannedEvent = Partial<LogEvent>

/** Sums amounts by currency, such as `0.40 USD and 2 credits`. */
export function totalCost(amounts: readonly BilledAmount[], format = formatTotal): string {
  const billed = amounts.filter(({ amountMicro, payment }) => amountMicro > 0 || payment !== undefined)
  const sums = [...Map.groupBy(billed, ({ payment }) => payment?.currency)].map(([currency, currencyAmounts]) => {
    const micro = currencyAmounts.reduce((sum, { amountMicro }) => sum + amountMicro, 0)
    return format(micro, currency)
  })
  return sums.length === 0 ? formatAmount(0) : listed(sums)
}

/**
 * The cost notes under a plan. Empty if its providers are free. Rows that are not members are spare providers.
 * @param isElastic whether the job restarts after losing a provider (`--min-nodes`)
 */
export function costLines(rows: readonly PlanRow[], isElastic: boolean, planned: PlannedEvent = {}): string[] {
  const members = rows.filter(({ role }) => role === 'member')
  const paid = members.filter(({ payment }) => payment !== undefined)
  // A price ceiling has its own line, which already covers replacements.
  const spares = planned['isPriceCeiling'] === true ? [] : spareLines(rows, Math.min(...members.map(hourlyMoney)))
  if (paid.length === 0 && members.every(({ priceMicroPerGpuHour }) => priceMicroPerGpuHour === 0)) return spares
  const runMs = Math.max(...members.map(({ expected }) => expected?.ms ?? 0))
  const total = runMs === 0 ? '' : `, about ${costFor(members, runMs)} for the estimated run time`
  const testTokenNote = paid[0]?.payment?.currency === TEST_CURRENCY ? ' (test tokens, without value)' : ''
  const cost = `cost: ${hourlyCost(members)} per hour${total}${testTokenNote}`
  if (paid.length === 0) return [cost, ...spares]
  return [
    cost,
    ...paid.map((row) => paymentLine(row, paid, planned)),
    ...graceLines(paid),
    ...spares,
    ...offlineLines(paid, isElastic, planned['range'] !== undefined)
  ]
}

/** The size and highest cost of a job that autoscales. */
export function rangeLines(planned: PlannedEvent): string[] {
  const range = planned['range'] as PlannedRange | undefined
  if (range === undefined) return []
  const { maxNodes, termMs, highestCost, isLimit } = range
  const size = `autoscaling: up to ${maxNodes} providers while Ray has pending work`
  if (highestCost.length === 0) return [size]
  const amounts = (ms: number, format: typeof formatAmount): string =>
    highestCost
      .map(({ microPerHour, currency }) => format(costMicro(microPerHour, ms), currency && plain(currency)))
      .join(' or ')
  return [
    size,
    `highest cost${isLimit ? '' : ' at current prices'}: ${amounts(HOUR_MS, formatAmount)} per hour with ${maxNodes} providers, ${amounts(termMs, formatTotal)} for the --max-time of ${formatDuration(termMs)}`
  ]
}

/**
 * Explains what happens to a paid job while this machine is offline. `advanceMs` is the run time that is paid for in
 * advance.
 */
function offlineLines(paid: readonly PlanRow[], isElastic: boolean, isRange: boolean): string[] {
  const { advanceMs, graceMs } = paid[0] ?? {}
  if (advanceMs !== undefined) {
    const minutes = Math.floor((advanceMs - billedGraceMs(graceMs) - 1) / 60_000)
    const rest = isElastic ? '; the rest of --max-cost is kept for restarts, and needs this machine' : ''
    return [
      `once started, the job is paid for its first ${formatDuration(minutes * 60_000)} even if this machine is offline${rest}`,
      `${costFor(paid, advanceMs)} of your monthly limit is reserved for that; only the time used is billed`,
      ...paid
        .filter(({ maxUnsignedMs = Infinity }) => maxUnsignedMs < advanceMs)
        .map(
          ({ name, maxUnsignedMs = 0 }) =>
            `${plain(name)} stops the job earlier if this machine is offline for ${formatDuration(maxUnsignedMs)}`
        )
    ]
  }
  const consequence = isElastic ? 'the job restarts when it is back' : 'the job fails; with --min-nodes it restarts'
  return [
    `keep this machine online: if it sleeps, as a closed laptop does, paid leases end within a minute and ${consequence}`,
    `to leave the job unattended, ${isRange ? 'submit it from an always-on machine with `swarm --on HOST`' : unattendedAdvice(paid)}`
  ]
}

function unattendedAdvice(paid: readonly PlanRow[]): string {
  const blocker = paid.find((row) => row.payment?.chain !== undefined)
  if (blocker === undefined)
    return paid[0]?.maxCostMicro === undefined
      ? `give it a cost limit, like \`swarm run --max-cost 5${plain(paid[0]?.payment?.currency ?? '')}\``
      : 'raise --max-cost'
  return `submit it from an always-on machine with \`swarm --on HOST\`, because ${plain(blocker.name)} is paid through a channel`
}

/** Explains the grace period, which a program gets to exit after it is told to stop, and how it is billed. */
function graceLines(paid: readonly PlanRow[]): string[] {
  const graceMs = paid[0]?.graceMs || GRACE_MS
  const grace = formatDuration(graceMs)
  const free = formatDuration(FREE_GRACE_MS)
  const billedMs = billedGraceMs(graceMs)
  const needsNode = paid[0]?.advanceMs === undefined
  if (billedMs === 0)
    return [
      `grace period: ${grace}${needsNode ? ', or less if this machine is offline' : ''}; a longer --grace is billed beyond ${free}`
    ]
  return [
    `grace period: ${grace}, or less if ${needsNode ? 'this machine is offline or ' : ''}a provider's --max-grace (default: 5m) is shorter; time used beyond ${free} is billed, and ${costFor(paid, billedMs)} is reserved for it`
  ]
}

function hourlyCost(rows: readonly PlanRow[]): string {
  return costFor(rows, HOUR_MS, formatAmount)
}

function costFor(rows: readonly PlanRow[], ms: number, format = formatTotal): string {
  return totalCost(
    rows.map((row) => ({
      ...row,
      amountMicro: costMicro(row.priceMicroPerGpuHour, row.units.length * Math.round(ms))
    })),
    format
  )
}

/** The hourly price in money, or 0 for credits. A node pays in only one currency, so these values are comparable. */
function hourlyMoney({ payment, priceMicroPerGpuHour, units }: PlanRow): number {
  return payment === undefined ? 0 : priceMicroPerGpuHour * units.length
}

/**
 * Warns if a replacement could cost more. Any provider in the plan can replace a member without a new plan being shown.
 */
function spareLines(rows: readonly PlanRow[], cheapestMicro: number): string[] {
  const [mostExpensive] = rows.filter(({ role }) => role !== 'member').sort((a, b) => hourlyMoney(b) - hourlyMoney(a))
  if (mostExpensive === undefined || hourlyMoney(mostExpensive) <= cheapestMicro) return []
  return [
    `if a provider declines, its replacement may cost up to ${hourlyCost([mostExpensive])} per hour; see --max-price`
  ]
}

const LIMIT_TEXTS = {
  limit: 'the rest of your monthly limit (`swarm limit`)',
  trust: 'the rest of its allowance (`swarm trust`)',
  deposits: 'what other deposits leave of your monthly limit (`swarm wallet`)'
}

function paymentLine(row: PlanRow, paid: readonly PlanRow[], planned: PlannedEvent): string {
  const { name, payment, depositMicro = 0 } = row
  const deposit =
    depositMicro === 0
      ? 'from an earlier deposit'
      : `with a deposit of about ${formatTotal(depositMicro, payment?.currency)} plus fees`
  const paymentMethod =
    payment?.chain === undefined
      ? 'bills you in a statement'
      : `is paid on the chain ${plain(payment.chain)}, ${deposit}`
  return `${plain(name)} ${paymentMethod}${stopText(row, paid, planned)}`
}

/** Says which spending limit would stop the job first, and when. */
function stopText(row: PlanRow, paid: readonly PlanRow[], { attempt = 1 }: PlannedEvent): string {
  const { payment, allowance, maxCostMicro, graceMs } = row
  const jobMicroPerHour = paid.reduce((sum, each) => sum + hourlyMoney(each), 0)
  // A job is stopped early enough that the remaining money covers its shutdown.
  const reservedMs = MAX_UNPAID_MS + billedGraceMs(graceMs)
  const maxCostMs = budgetDurationMs(maxCostMicro ?? Infinity, jobMicroPerHour, reservedMs)
  const isShared = allowance?.by === 'limit'
  const allowanceMs = budgetDurationMs(
    allowance?.micro ?? Infinity,
    isShared ? jobMicroPerHour : hourlyMoney(row),
    reservedMs
  )
  if (maxCostMicro !== undefined && maxCostMs <= allowanceMs) {
    // After the first attempt, the plan does not say how much of --max-cost is left, so omit the duration.
    const when = attempt === 1 ? `, which ${paysForText(maxCostMs)}` : ''
    return `; the job stops before ${formatAmount(maxCostMicro, payment?.currency)}, its --max-cost${when}`
  }
  if (allowance === undefined) return ''
  return `; the job stops before ${formatTotal(allowance.micro, payment?.currency)}, ${LIMIT_TEXTS[allowance.by]}, which ${paysForText(allowanceMs)}`
}
