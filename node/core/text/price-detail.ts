/** The detail of a refusal with the code `price`, in the user's words. The API keeps the protocol's. */
import { CREDITS } from '../../../protocol/payment/money.ts'
import { obstacleIn } from '../../../protocol/requester/payment/obstacles.ts'
import { decimalOf, formatAmount, parseAmount } from './money.ts'

export interface PriceRefusal {
  example: string
  /** Absent if the job has no limit, and in the views of nodes up to 0.5.0. */
  limitUnit?: string | undefined
}

/** The prices per GPU hour in a refusal of a price that is simply too high. */
export function excessIn(example: string): { allowedMicro: number; priceMicro: number } | undefined {
  const match = /^(?:p|maxP)riceMicroPerGpuHour: asked (\d{1,15}), have (\d{1,15})$/.exec(example)
  return match === null ? undefined : { allowedMicro: Number(match[1]), priceMicro: Number(match[2]) }
}

/** Why a provider cannot be paid, in one text. Undefined if its price is simply too high. */
export function obstacleText({ example, limitUnit }: PriceRefusal): string | undefined {
  const obstacle = obstacleIn(example, limitUnit)
  // The user has to decide about the new price. Other details change while a job waits, and would repeat the message.
  const detail = example.startsWith('ceiling:') ? priceDetail(example) : ''
  return detail === '' ? obstacle : `${obstacle} (${detail})`
}

/** @returns empty if the explanation says it all */
export function priceDetail(example: string, limitUnit?: string): string {
  const [, field = '', asked = '', have = ''] = /^(\w+): (?:asked (.*), )?have (.*)$/.exec(example) ?? []
  const excess = excessIn(example)
  if (excess !== undefined) {
    // Adverts are compared only in credits.
    const unit = field === 'maxPriceMicroPerGpuHour' ? CREDITS : limitUnit
    return `it asks ${inUnit(excess.priceMicro, unit)} per GPU hour, and the job allows ${inUnit(excess.allowedMicro, unit)}`
  }
  switch (field) {
    case 'ceiling':
      return `it asks ${withAmount(have)} per GPU hour, and the ceiling is ${withAmount(asked)}`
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
      return `the job needs ${withAmount(asked)}, and ${withAmount(have)} is left`
    case 'gpuCheck':
      return `benchmark: ${have}`
    default:
      return ''
  }
}

function inUnit(micro: number, unit: string | undefined): string {
  return unit === undefined ? decimalOf(micro) : formatAmount(micro, unit === CREDITS ? undefined : unit)
}

function chainText(who: string, chain: string): string {
  return chain === '' || chain === 'none' ? `${who} has no wallet for this currency` : `${who} uses the chain ${chain}`
}

/** Formats the amount at the start of `0.4 USD (less with a shorter --grace)`. Rounding could make a need equal the rest. */
function withAmount(text: string): string {
  return text.replace(/^[\d.]+ [A-Z]+/, (exact) => {
    const amount = parseAmount(exact)
    return amount === undefined ? exact : formatAmount(amount.micro, amount.currency)
  })
}
