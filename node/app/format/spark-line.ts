/** Draws values as a line of small bars: `▁▃▇███▅`. */

const BARS = '▁▂▃▄▅▆▇█'
/** For terminals without UTF-8. */
const ASCII_BARS = '_.:-=+*#'

/** @param most the value of the highest bar */
export function sparkLine(
  values: ReadonlyArray<number | null>,
  most: number,
  width: number,
  isUtf8 = hasUtf8()
): string {
  const bars = isUtf8 ? BARS : ASCII_BARS
  const size = Math.max(1, values.length / width)
  const columns = Array.from({ length: Math.min(width, values.length) }, (_, at) => {
    const told = values.slice(Math.floor(at * size), Math.ceil((at + 1) * size)).filter((value) => value !== null)
    if (told.length === 0) return ' '
    const mean = told.reduce((sum, value) => sum + value, 0) / told.length
    return bars[Math.min(bars.length - 1, Math.floor((mean / most) * bars.length))] ?? ' '
  })
  return columns.join('')
}

/** The first of these variables that is set decides, as in the C library. */
export function hasUtf8(env: NodeJS.ProcessEnv = process.env): boolean {
  const locale = [env['LC_ALL'], env['LC_CTYPE'], env['LANG']].find((value) => value !== undefined && value !== '')
  return /utf-?8/i.test(locale ?? '')
}
