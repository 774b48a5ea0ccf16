/** Parses the arguments of `--set` and `--param`. */
import { parse } from 'yaml'
import { UsageError } from '../../node/app/command/errors.ts'
import type { SweepValue } from './cells.ts'

/** Splits `FIELD=TEXT` at its first `=`. @throws UsageError */
export function fieldAndText(pair: string, flag: string): [field: string, text: string] {
  const equalsIndex = pair.indexOf('=')
  if (equalsIndex > 0) return [pair.slice(0, equalsIndex), pair.slice(equalsIndex + 1)]
  throw new UsageError(`${flag}: '${pair}' is not accepted; use FIELD=VALUE, like protocol.kad.k=8`)
}

/**
 * Parses a comma-separated list. Commas inside brackets or quotes do not split: `weibull(0.6, 1h),weibull(0.6, 4h)` is
 * two values.
 */
export function valuesOf(text: string, flag: string): SweepValue[] {
  const texts = ['']
  let depth = 0
  let quote = ''
  for (const char of text) {
    const last = texts.length - 1
    if (char === ',' && depth === 0 && quote === '') {
      texts.push('')
      continue
    }
    if (quote !== '') quote = char === quote ? '' : quote
    else if (/["']/.test(char) && texts[last]?.trim() === '') quote = char
    else if (/[([{]/.test(char)) depth++
    else if (/[)\]}]/.test(char)) depth = Math.max(0, depth - 1)
    texts[last] += char
  }
  return texts.map((each) => valueOf(each, flag))
}

/**
 * Parses one value as in a scenario file: `8` is a number, `true` is a boolean, and everything else is a string, quoted
 * or not.
 * @throws UsageError
 */
export function valueOf(input: string, flag: string): SweepValue {
  const text = input.trim()
  const isQuoted = /^["']/.test(text)
  try {
    const value: unknown = parse(text)
    const isScalar = typeof value === 'number' || typeof value === 'boolean' || (isQuoted && typeof value === 'string')
    return isScalar ? (value as SweepValue) : text
  } catch (cause) {
    if (!isQuoted) return text
    const hint = 'close its quotes, or leave them out'
    throw new UsageError(`${flag}: ${text} is not accepted; ${hint}`, '', { cause })
  }
}
