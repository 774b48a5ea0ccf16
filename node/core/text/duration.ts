/** Parses and formats durations. */

export const SECOND_MS = 1000
export const MINUTE_MS = 60 * SECOND_MS
export const HOUR_MS = 60 * MINUTE_MS
export const DAY_MS = 24 * HOUR_MS

const UNIT_MS = { d: DAY_MS, h: HOUR_MS, m: MINUTE_MS, s: SECOND_MS, ms: 1 }

/** A number with a unit, as in flags, files and settings. */
export const DURATION = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/

/** `90s` → 90000. Returns NaN for text that is not a duration. */
export function parseDuration(text: string): number {
  const [, amount, unit] = DURATION.exec(text) ?? []
  return Math.round(Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS])
}

/** 90000 → `90s`. Uses the largest unit that divides the value. */
export function formatDuration(ms: number): string {
  const [unit, unitMs] = Object.entries(UNIT_MS).find(([, size]) => ms !== 0 && ms % size === 0) ?? ['ms', 1]
  return `${ms / unitMs}${unit}`
}

/** `0.4 ms`, `0.42 s`, `12.3 s`, `2 min 5 s`, `3 h 20 min` or `2 d 4 h`. */
export function duration(ms: number): string {
  if (ms < 10) return `${Math.round(ms * 10) / 10} ms`
  if (ms < MINUTE_MS) return `${(ms / SECOND_MS).toFixed(ms < 10 * SECOND_MS ? 2 : 1)} s`
  if (ms < HOUR_MS) return formatTwoUnits(ms, MINUTE_MS, 'min', SECOND_MS, 's')
  return ms < DAY_MS
    ? formatTwoUnits(ms, HOUR_MS, 'h', MINUTE_MS, 'min')
    : formatTwoUnits(ms, DAY_MS, 'd', HOUR_MS, 'h')
}

/** Formats an estimate: in whole seconds below two minutes, in minutes below two hours, and otherwise in hours. */
export function roughly(ms: number): string {
  if (ms < 120_000) return `${Math.ceil(ms / 1000)} s`
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`
}

function formatTwoUnits(ms: number, large: number, largeName: string, small: number, smallName: string): string {
  const rest = Math.floor((ms % large) / small)
  return `${Math.floor(ms / large)} ${largeName}${rest === 0 ? '' : ` ${rest} ${smallName}`}`
}
