/**
 * Scales map values to positions in a plot, and choose the axis ticks. Each maps the values `low` to `high` onto the
 * positions `from` to `to`.
 */

/** The scale of one axis. */
export interface Scale {
  /** The position of a value, in plot coordinates. */
  at(value: number): number
  ticks: number[]
  low: number
  high: number
}

/** A linear scale with about `count` ticks. With `round`, it is widened to end at round numbers. */
export function linear(low: number, high: number, from: number, to: number, round = true, count = 5): Scale {
  const span = high > low ? high - low : Math.max(1, Math.abs(high))
  const step = niceStep(span / count)
  const [first, last] = round
    ? [Math.floor(low / step) * step, Math.ceil((high > low ? high : low + span) / step) * step]
    : [low, low + span]
  const ticks: number[] = []
  for (let i = Math.ceil(first / step - 1e-9); i * step <= last + step * 1e-9; i++)
    ticks.push(Number((i * step).toPrecision(12)))
  return { at: (value) => from + ((value - first) / (last - first)) * (to - from), ticks, low: first, high: last }
}

/** A logarithmic scale. Values at or below 0 have no logarithm and are placed at the lower end. */
export function logarithmic(low: number, high: number, from: number, to: number): Scale {
  const logLow = Math.log10(low)
  const logHigh = Math.log10(Math.max(high, low * 1.001))
  const at = (value: number): number =>
    from + (Math.max(0, Math.log10(Math.max(value, low)) - logLow) / (logHigh - logLow)) * (to - from)
  const mantissas = logHigh - logLow < 1.5 ? [1, 2, 5] : logHigh - logLow < 4 ? [1, 3] : [1]
  const ticks: number[] = []
  for (let power = Math.floor(logLow); power <= Math.ceil(logHigh); power++) {
    for (const mantissa of mantissas) {
      const tick = mantissa * 10 ** power
      if (tick >= low * 0.999 && tick <= high * 1.001) ticks.push(tick)
    }
  }
  return { at, ticks, low, high }
}

/** The smallest step of 1, 2 or 5 times a power of ten that is not below `raw`. */
function niceStep(raw: number): number {
  const power = 10 ** Math.floor(Math.log10(raw))
  const mantissa = raw / power
  return (mantissa <= 1 ? 1 : mantissa <= 2 ? 2 : mantissa <= 5 ? 5 : 10) * power
}

const HOUR = 3_600_000
/** Steps between the ticks of a time axis, in ms. */
const TIME_STEPS = [
  1,
  2,
  5,
  10,
  20,
  50,
  100,
  200,
  500,
  1000,
  2000,
  5000,
  10_000,
  15_000,
  30_000,
  60_000,
  120_000,
  300_000,
  600_000,
  900_000,
  1_800_000,
  HOUR,
  2 * HOUR,
  3 * HOUR,
  6 * HOUR,
  12 * HOUR,
  24 * HOUR,
  48 * HOUR,
  96 * HOUR,
  168 * HOUR,
  336 * HOUR
]

/** A linear scale for times, with ticks at whole seconds, minutes, hours or days. */
export function timeline(lowMs: number, highMs: number, from: number, to: number): Scale {
  const span = Math.max(1, highMs - lowMs)
  const step = TIME_STEPS.find((each) => span / each <= 7) ?? span / 6
  const ticks: number[] = []
  for (let tick = Math.ceil(lowMs / step) * step; tick <= highMs; tick += step) ticks.push(tick)
  return { at: (value) => from + ((value - lowMs) / span) * (to - from), ticks, low: lowMs, high: highMs }
}
