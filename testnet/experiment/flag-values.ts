/** Parses the fields and values that `--set` and `--param` give. */
import { parse } from 'yaml'
import { UsageError } from '../../node/app/command/errors.ts'
import type { SweepValue } from './cells.ts'

/** Splits `FIELD=TEXT` at its first `=`. @throws UsageError */
export function fieldAndText(pair: string, flag: string): [field: string, text: string] {
  const at = pair.indexOf('=')
  if (at > 0) return [pair.slice(0, at), pair.slice(at + 1)]
  throw new UsageError(`${flag}: '${pair}' is not accepted; use FIELD=VALUE, like protocol.kad.k=8`)
}

/**
 * The values of a comma-separated list. Commas within brackets or quotes do not count: `weibull(0.6, 1h),weibull(0.6,
 * 4h)` are two values.
 */
export function valuesOf(text: string, flag: string): SweepValue[] {
  const texts = ['']
  let depth = 0
  let quote = ''
  for (const sign of text) {
    const last = texts.length - 1
    if (sign === ',' && depth === 0 && quote === '') {
      texts.push('')
      continue
    }
    if (quote !== '') quote = sign === quote ? '' : quote
    else if (/["']/.test(sign) && texts[last]?.trim() === '') quote = sign
    else if (/[([{]/.test(sign)) depth++
    else if (/[)\]}]/.test(sign)) depth = Math.max(0, depth - 1)
    texts[last] += sign
  }
  return texts.map((each) => valueOf(each, flag))
}

/**
 * One value as the scenario file would have it: `8` is a number, `true` a boolean, everything else text, with or
 * without quotes.
 * @throws UsageError
 */
export function valueOf(given: string, flag: string): SweepValue {
  const text = given.trim()
  const isQuoted = /^["']/.test(text)
  try {
    const value: unknown = parse(text)
    const isPlain = typeof value === 'number' || typeof value === 'boolean' || (isQuoted && typeof value === 'string')
    return isPlain ? (value as SweepValue) : text
  } catch (cause) {
    if (!isQuoted) return text
    const next = 'close its quotes, or leave them out'
    throw new UsageError(`${flag}: ${text} is not accepted; ${next}`, '', { cause })
  }
}
