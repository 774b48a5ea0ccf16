/** An amount as a command's argument: `5USD`, or `5 usd`, which a shell splits in two. */

export const CURRENCY_ARGUMENT = ['[currency]', 'the currency, if it is written as a separate word'] as const

/** Undefined if there are no words. The space stays, so that `5 0USD` is no amount. */
export function amountIn(words: ReadonlyArray<string | undefined>): string | undefined {
  const given = words.filter((word) => word !== undefined)
  return given.length === 0 ? undefined : given.join(' ')
}
