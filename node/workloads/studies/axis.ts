/** Scales and ticks for a study's plot. A scale is logarithmic if the values span too wide a range for a linear one. */

export interface Axis {
  /** Returns the coordinate of a value. */
  at: (value: number) => number
  ticks: Array<{ value: number; label: string }>
}

/** If the largest value is more than this many times the smallest, and both are positive, the scale is logarithmic. */
const LOG_RATIO = 30
/** The approximate number of ticks on an axis. */
const TARGET_TICKS = 5

/** A scale for these values between two coordinates, with a little space at both ends. */
export function axisOf(values: readonly number[], from: number, to: number): Axis {
  const finite = values.filter((value) => Number.isFinite(value))
  const min = finite.length === 0 ? 0 : Math.min(...finite)
  const max = finite.length === 0 ? 1 : Math.max(...finite)
  return min > 0 && max / min > LOG_RATIO ? logAxis(min, max, from, to) : linearAxis(min, max, from, to)
}

/** A logarithmic scale with the given ticks, for training steps and ASHA rungs. */
export function rungAxis(ticks: readonly number[], from: number, to: number): Axis {
  const low = Math.log(ticks[0] ?? 1)
  const high = Math.log(ticks.at(-1) ?? 1)
  const span = high - low || 1
  const at = (value: number): number => from + ((Math.log(Math.max(value, 1e-12)) - low) / span) * (to - from)
  return { at, ticks: ticks.map((value) => ({ value, label: String(value) })) }
}

/** A linear scale of integers. */
export function countAxis(first: number, last: number, from: number, to: number): Axis {
  const span = Math.max(1, last - first)
  const interval = Math.max(1, Math.round(tickInterval(span)))
  const at = (value: number): number => from + ((value - first) / span) * (to - from)
  const ticks = []
  for (let value = Math.ceil(first / interval) * interval; value <= last; value += interval)
    ticks.push({ value, label: String(value) })
  return { at, ticks }
}

function linearAxis(min: number, max: number, from: number, to: number): Axis {
  const margin = (max - min || Math.abs(max) || 1) * 0.06
  const low = min - margin
  const high = max + margin
  const interval = tickInterval(high - low)
  const at = (value: number): number => from + ((value - low) / (high - low)) * (to - from)
  const ticks = []
  for (let tick = Math.ceil(low / interval); tick * interval <= high; tick++)
    ticks.push({ value: tick * interval, label: label(tick * interval) })
  return { at, ticks }
}

function logAxis(min: number, max: number, from: number, to: number): Axis {
  const low = Math.log10(min) - 0.05
  const high = Math.log10(max) + 0.05
  const at = (value: number): number =>
    from + ((Math.log10(Math.max(value, min / 2)) - low) / (high - low)) * (to - from)
  const ticks = []
  for (let power = Math.floor(low); power <= high; power++)
    for (const digit of high - low > 3 ? [1] : [1, 2, 5]) {
      const value = digit * 10 ** power
      if (Math.log10(value) >= low && Math.log10(value) <= high) ticks.push({ value, label: label(value) })
    }
  return { at, ticks }
}

/** The distance between ticks: 1, 2 or 5 times a power of ten. */
function tickInterval(span: number): number {
  const raw = span / TARGET_TICKS
  const power = 10 ** Math.floor(Math.log10(raw))
  return ([1, 2, 5, 10].find((digit) => digit * power >= raw) ?? 10) * power
}

function label(value: number): string {
  return String(Number(value.toPrecision(3)))
}
