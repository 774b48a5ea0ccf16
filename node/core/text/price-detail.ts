/**
 * When a provider and a job do not match for reasons of price or payment, the protocol reports a `price` refusal with
 * raw fields, which the API returns unchanged. This file turns them into a user-facing message.
 */
import { CREDITS } from '../../../protocol/payment/money.ts'
import { obstacleIn } from '../../../protocol/requester/payment/obstacles.ts'
import { decimalOf, formatAmount, parseAmount } from './money.ts'
import type { MismatchFields, RefusalExample } from '../../../protocol/fit/mismatch.ts'

const NO_FIELDS: MismatchFields = { field: '', asked: '', have: '' }

export interface PriceRefusal extends RefusalExample {
  /** The currency of the job's limit. Absent if the job has none. */
  limitUnit?: string | undefined
}

/** The allowed and actual prices per GPU hour in a refusal. Undefined unless the price was simply too high. */
export function priceExcess(refusal: RefusalExample): { allowedMicro: number; priceMicro: number } | undefined {
  const { field, asked, have } = refusal.mismatch ?? NO_FIELDS
  const isPrice = field === 'priceMicroPerGpuHour' || field === 'maxPriceMicroPerGpuHour'
  if (!isPrice || ![asked, have].every((micro) => /^\d{1,15}$/.test(micro))) return undefined
  return { allowedMicro: Number(asked), priceMicro: Number(have) }
}

/** Explains why a provider cannot be paid. Undefined if its price is simply too high. */
export function obstacleText(refusal: PriceRefusal): string | undefined {
  const obstacle = obstacleIn(refusal, refusal.limitUnit)
  // Include the detail only for a price ceiling, where the user must decide on the new price. Other details change
  // while a job waits, so the message would be repeated.
  const detail = refusal.mismatch?.field === 'ceiling' ? priceDetail(refusal) : ''
  return detail === '' ? obstacle : `${obstacle} (${detail})`
}

/** @returns '' if the general explanation needs no detail */
export function priceDetail(refusal: PriceRefusal): string {
  const { field, asked, have } = refusal.mismatch ?? NO_FIELDS
  const excess = priceExcess(refusal)
  if (excess !== undefined) {
    // Adverts are compared only in credits.
    const unit = field === 'maxPriceMicroPerGpuHour' ? CREDITS : refusal.limitUnit
    return `it asks ${formatInCurrency(excess.priceMicro, unit)} per GPU hour, and the job allows ${formatInCurrency(excess.allowedMicro, unit)}`
  }
  switch (field) {
    case 'ceiling':
      return `it asks ${formatLeadingAmount(have)} per GPU hour, and the ceiling is ${formatLeadingAmount(asked)}`
    case 'currency':
      return /^[A-Z]+$/.test(asked) ? `your monthly limit is in ${asked}` : ''
    case 'limitUnit':
      return `its price is in ${have}, and the job's limit in ${asked || CREDITS}`
    case 'chain':
      return `${chainText('it', have)}, and ${chainText('this node', asked)}`
    case 'limit':
    case 'maxCost':
    case 'advance':
    case 'trust':
    case 'deposits':
      return `the job needs ${formatLeadingAmount(asked)}, and ${formatLeadingAmount(have)} is left`
    case 'gpuCheck':
      return `benchmark: ${have}`
    default:
      return ''
  }
}

function formatInCurrency(micro: number, unit: string | undefined): string {
  return unit === undefined ? decimalOf(micro) : formatAmount(micro, unit === CREDITS ? undefined : unit)
}

function chainText(who: string, chain: string): string {
  return chain === '' || chain === 'none' ? `${who} has no wallet for this currency` : `${who} uses the chain ${chain}`
}

/**
 * Formats the amount at the start of a text such as `0.4 USD (less with a shorter --grace)`. It is not rounded, or the
 * needed and remaining amounts could look equal.
 */
function formatLeadingAmount(text: string): string {
  return text.replace(/^[\d.]+ [A-Z]+/, (exact) => {
    const amount = parseAmount(exact)
    return amount === undefined ? exact : formatAmount(amount.micro, amount.currency)
  })
}
