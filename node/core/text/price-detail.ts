/** The detail of a refusal with the code `price`, in the user's words. The API keeps the protocol's. */
import { CREDITS } from '../../../protocol/payment/money.ts'
import { decimalOf, formatAmount, parseAmount } from './money.ts'

/** @returns empty if the explanation says it all */
export function priceDetail(example: string): string {
  const [, field = '', asked = '', have = ''] = /^(\w+): (?:asked (.*), )?have (.*)$/.exec(example) ?? []
  switch (field) {
    case 'priceMicroPerGpuHour':
    case 'maxPriceMicroPerGpuHour':
      return /^\d{1,15} \d{1,15}$/.test(`${asked} ${have}`)
        ? `it asks ${decimalOf(Number(have))} per GPU hour, and the job allows ${decimalOf(Number(asked))}`
        : ''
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
