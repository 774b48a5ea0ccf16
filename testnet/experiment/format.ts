/** Formats numbers, times and metrics' names for tables and reports. */

/** Four significant digits, with thousands separators: `12,340`, `0.9987`, `1.2 M`. */
export function formatNumber(value: number | null): string {
  if (value === null || !Number.isFinite(value)) return '–'
  const magnitude = Math.abs(value)
  if (magnitude >= 1e9) return `${toFourDigits(value / 1e9)} G`
  if (magnitude >= 1e6) return `${toFourDigits(value / 1e6)} M`
  if (magnitude >= 1e4) return Math.round(value).toLocaleString('en-US')
  if (magnitude !== 0 && magnitude < 1e-3) return value.toExponential(2)
  return toFourDigits(value)
}

/** A short form for axis ticks: `0.5`, `12k`, `3.4M`. */
export function formatTick(value: number): string {
  const magnitude = Math.abs(value)
  if (magnitude >= 1e9) return `${Number((value / 1e9).toPrecision(4))}G`
  if (magnitude >= 1e6) return `${Number((value / 1e6).toPrecision(4))}M`
  if (magnitude >= 1e4) return `${Number((value / 1e3).toPrecision(4))}k`
  return String(Number(value.toPrecision(4)))
}

/**
 * Formats a point in a run's time, such as `90 min`, `4 h` or `2 d`. The unit depends only on the run's length,
 * `spanMs`, so all times in a run share it.
 */
export function formatMoment(ms: number, spanMs: number): string {
  const [unit, name] =
    spanMs > 4 * 86_400_000
      ? [86_400_000, 'd']
      : spanMs > 2 * 3_600_000
        ? [3_600_000, 'h']
        : spanMs > 2 * 60_000
          ? [60_000, 'min']
          : [1000, 's']
  return `${Number((ms / (unit as number)).toFixed(2))} ${name}`
}

/** A time span in its two largest units: `4 h 30 min`, `2 d`, `1.5 s`. */
export function formatSpan(ms: number): string {
  const parts = [
    [86_400_000, 'd'],
    [3_600_000, 'h'],
    [60_000, 'min'],
    [1000, 's']
  ] as const
  const first = parts.findIndex(([unit]) => ms >= unit)
  const [unit, name] = parts[first] ?? [1, 'ms']
  const rest = ms % unit
  const next = parts[first + 1]
  if (next === undefined || rest < next[0]) return `${Number((ms / unit).toFixed(next === undefined ? 2 : 0))} ${name}`
  return `${Math.floor(ms / unit)} ${name} ${Math.floor(rest / next[0])} ${next[1]}`
}

/** The display unit for values up to `maxValue`. Long durations get a larger unit. Divide values by `factor`. */
export function displayUnit(unit: string, maxValue: number): { unit: string; factor: number } {
  if (unit !== 'ms') return { unit: unit === '1' ? '' : unit, factor: 1 }
  if (maxValue > 4 * 3_600_000) return { unit: 'h', factor: 3_600_000 }
  if (maxValue > 4 * 60_000) return { unit: 'min', factor: 60_000 }
  return maxValue > 10_000 ? { unit: 's', factor: 1000 } : { unit, factor: 1 }
}

/** A metric's name in words: `table_stale` becomes `table stale`. */
export function metricTitle(metric: string): string {
  return metric.replaceAll('_', ' ').replace('/', ': ')
}

function toFourDigits(value: number): string {
  return String(Number(value.toPrecision(4)))
}
