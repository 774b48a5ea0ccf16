/** Rewrites numbers with a decimal comma, or with separators between thousands, as JavaScript reads them. */

export const DECIMAL_MARKS = ['point', 'comma'] as const
export type DecimalMark = (typeof DECIMAL_MARKS)[number]

/** A number's whole part, its decimals and its exponent. */
const NUMBER: Record<DecimalMark, RegExp> = {
  point: /^(-?(?:[1-9]\d{0,2}(?:[,'’\s]\d{3})+|\d+))(?:\.(\d+))?(e[+-]?\d+)?$/i,
  comma: /^(-?(?:[1-9]\d{0,2}(?:[.'’\s]\d{3})+|\d+))(?:,(\d+))?(e[+-]?\d+)?$/i
}

/** The mark that the numbers of a file show, as `0,5` does. Undefined if they show none, or both. */
export function decimalMarkOf(cells: readonly string[]): DecimalMark | undefined {
  const shown = DECIMAL_MARKS.filter((mark) =>
    cells.some((cell) => DECIMAL_MARKS.every((each) => NUMBER[each].test(cell) === (each === mark)))
  )
  return shown.length === 1 ? shown[0] : undefined
}

/**
 * A number with a decimal point and nothing between thousands. Other text is returned as it is.
 * @param mark decides whether `3,600` and `3.600` mean 3.6 or 3600
 * @returns undefined if the number is ambiguous
 */
export function plainNumber(cell: string, mark: DecimalMark | undefined): string | undefined {
  const point = withMark(cell, 'point')
  const comma = withMark(cell, 'comma')
  if (point === undefined || comma === undefined || point === comma) return point ?? comma ?? cell
  return mark && { point, comma }[mark]
}

function withMark(cell: string, mark: DecimalMark): string | undefined {
  const [, whole, decimals = '0', exponent = ''] = NUMBER[mark].exec(cell) ?? []
  return whole && `${whole.replaceAll(/[^-\d]/g, '')}.${decimals}${exponent}`
}
