/** Parses external JSON that is stored or forwarded, and rejects integers that would be silently rounded. */
import { SwarmError } from '../../../protocol/errors.ts'

export class RoundedNumberError extends SwarmError {
  constructor(digits: string) {
    super('RoundedNumberError', 'ERR_ROUNDED_NUMBER', `${digits} has too many digits for a number; put it in quotes`)
  }
}

/** TypeScript's types do not yet include the reviver's third argument, which has a number's source text. */
type Reviver = (this: unknown, key: string, value: unknown) => unknown

/** @throws RoundedNumberError for an integer that JavaScript cannot represent exactly; SyntaxError for invalid JSON */
export function parseExactly(text: string): unknown {
  const check = (_key: string, value: unknown, { source = '' }: { source?: string }): unknown => {
    if (typeof value === 'number' && /^-?\d{16,}$/.test(source) && BigInt(value) !== BigInt(source))
      throw new RoundedNumberError(source)
    return value
  }
  return JSON.parse(text, check as Reviver) as unknown
}
