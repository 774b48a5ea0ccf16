/** Reads an amount from command arguments: `5USD`, or `5 usd`, which the shell splits into two. */

export const CURRENCY_ARGUMENT = ['[currency]', 'the currency, if it is written as a separate word'] as const

/**
 * Joins the arguments, or returns undefined if there are none. The space is kept, so that `5 0USD` is not read as
 * `50USD`.
 */
export function amountIn(words: ReadonlyArray<string | undefined>): string | undefined {
  const parts = words.filter((word) => word !== undefined)
  return parts.length === 0 ? undefined : parts.join(' ')
}
