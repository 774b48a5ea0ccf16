/** Parses the durations, sizes, rates and fractions in a scenario file: `2h`, `1 kB`, `50Mbit`, `15%`. */

const MS_PER_UNIT: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  min: 60_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000
}
const BYTES_PER_UNIT: Readonly<Record<string, number>> = {
  B: 1,
  kB: 1e3,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30
}
const BITS_PER_SECOND_PER_UNIT: Readonly<Record<string, number>> = { kbit: 1e3, Mbit: 1e6, Gbit: 1e9 }

/** `2h`, `1.5 min`. */
export const TIME_PATTERN = /^\d+(\.\d+)? ?(ms|s|min|m|h|d)$/
/** `1 kB`, `512B`, `1MiB`. */
export const SIZE_PATTERN = /^\d+(\.\d+)? ?(B|kB|KB|MB|GB|KiB|MiB|GiB)$/
/** `50Mbit`, `1 Gbit`, `50Mbit/s`, `unlimited`. */
export const RATE_PATTERN = /^(unlimited|\d+(\.\d+)? ?(kbit|Mbit|Gbit)(\/s)?)$/
/** `15%`, `0.5 %`. */
export const PERCENT_PATTERN = /^\d+(\.\d+)? ?%$/

/** Parses a duration, rounded to milliseconds. Returns NaN if `text` is invalid. */
export function timeMs(text: string): number {
  return Math.round(parseWithUnit(text, MS_PER_UNIT))
}

/** Parses a duration in milliseconds, or returns Infinity for `never`. */
export function timeOrNeverMs(text: string): number {
  return text === 'never' ? Infinity : timeMs(text)
}

/** Parses a size in bytes. Returns NaN if `text` is invalid. */
export function sizeBytes(text: string): number {
  return Math.round(parseWithUnit(text, BYTES_PER_UNIT))
}

/**
 * Parses a rate in bytes per millisecond (1 Mbit/s is 125). Returns Infinity for `unlimited`, and NaN if `text` is
 * invalid.
 */
export function bytesPerMs(text: string): number {
  return text === 'unlimited' ? Infinity : parseWithUnit(text.replace('/s', ''), BITS_PER_SECOND_PER_UNIT) / 8000
}

/** Converts a number or a percentage to a fraction from 0 to 1. */
export function parseFraction(value: string | number): number {
  return typeof value === 'number' ? value : Number(value.replace('%', '').trim()) / 100
}

function parseWithUnit(text: string, units: Readonly<Record<string, number>>): number {
  const [, digits, unit = ''] = /^(\d+(?:\.\d+)?) ?([A-Za-z]+)$/.exec(text) ?? []
  return digits === undefined ? Number.NaN : Number(digits) * (units[unit] ?? Number.NaN)
}
