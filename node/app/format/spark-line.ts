/** Draws values as a line of small bars: `▁▃▇███▅`. */

const BARS = '▁▂▃▄▅▆▇█'
/** For terminals without UTF-8. */
const ASCII_BARS = '_.:-=+*#'

/** @param maxValue the value of the highest bar */
export function sparkLine(
  values: ReadonlyArray<number | null>,
  maxValue: number,
  width: number,
  isUtf8 = hasUtf8()
): string {
  const bars = isUtf8 ? BARS : ASCII_BARS
  const valuesPerColumn = Math.max(1, values.length / width)
  const columns = Array.from({ length: Math.min(width, values.length) }, (_, column) => {
    const samples = values
      .slice(Math.floor(column * valuesPerColumn), Math.ceil((column + 1) * valuesPerColumn))
      .filter((value) => value !== null)
    if (samples.length === 0) return ' '
    const mean = samples.reduce((sum, value) => sum + value, 0) / samples.length
    return bars[Math.min(bars.length - 1, Math.floor((mean / maxValue) * bars.length))] ?? ' '
  })
  return columns.join('')
}

/** The first of these variables that is set takes precedence, as in the C library. */
export function hasUtf8(env: NodeJS.ProcessEnv = process.env): boolean {
  const locale = [env['LC_ALL'], env['LC_CTYPE'], env['LANG']].find((value) => value !== undefined && value !== '')
  return /utf-?8/i.test(locale ?? '')
}
