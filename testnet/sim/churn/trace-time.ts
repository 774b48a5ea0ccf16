/** Parses the times in traces: seconds, Unix timestamps and dates. */

/** The units that a header can name, as in `start_ms` or `duration (h)`, with their length in ms. */
const UNITS_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  ms: 1,
  millis: 1,
  milliseconds: 1,
  s: 1_000,
  sec: 1_000,
  secs: 1_000,
  seconds: 1_000,
  min: 60_000,
  mins: 60_000,
  minutes: 60_000,
  h: 3_600_000,
  hr: 3_600_000,
  hrs: 3_600_000,
  hours: 3_600_000,
  d: 86_400_000,
  days: 86_400_000
}

/** Matches common placeholders for a missing value. */
const UNKNOWN = /^(?:|-|na|n\/a|nan|nat|null|none|nil|inf|infinity)$/i
/** Matches a date with an optional time and time zone. The default zone is UTC. */
const DATE =
  /^(\d{4})[-/](\d\d)[-/](\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)?\s*(Z|UTC|GMT|[+-]\d\d:?\d\d)?$/i

/** Splits `event_startTime (ms)` into `event`, `start`, `time` and `ms`. */
export function wordsOf(heading: string): string[] {
  return heading
    .replaceAll(/([a-z])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[^a-z]+/)
    .filter((word) => word !== '')
}

/** The unit at the end of a heading's words, in ms; undefined if there is none. */
export function unitOf(words: readonly string[]): number | undefined {
  const last = words.at(-1) ?? ''
  return words.length > 1 && Object.hasOwn(UNITS_MS, last) ? UNITS_MS[last] : undefined
}

/** Whether a cell marks a missing value. */
export function isUnknown(cell: string): boolean {
  return UNKNOWN.test(cell)
}

/** Whether a cell looks like a time or a number, and not like a heading. */
export function isTime(cell: string): boolean {
  return parseTimestampMs(cell, undefined) !== undefined
}

/**
 * Parses a timestamp in ms. Returns undefined if the cell is not a timestamp.
 * @param unitMs the unit of plain numbers. The default is seconds, or a smaller unit if seconds would give a date after
 * the year 5000.
 */
export function parseTimestampMs(cell: string, unitMs: number | undefined): number | undefined {
  const value = numberOf(cell)
  return value === undefined ? dateMs(cell) : value * (unitMs ?? epochUnitMs(value))
}

/** Whether a cell is a Unix timestamp in a unit smaller than seconds. */
export function isSubSecondEpoch(cell: string): boolean {
  const value = numberOf(cell)
  return value !== undefined && epochUnitMs(value) < 1_000
}

function epochUnitMs(value: number): number {
  const magnitude = Math.abs(value)
  if (magnitude < 1e11) return 1_000
  if (magnitude < 1e14) return 1
  return magnitude < 1e17 ? 1e-3 : 1e-6
}

/** Parses a number. Accepts a decimal comma, unless it could be a thousands separator. */
export function numberOf(cell: string): number | undefined {
  if (cell === '' || /[xob]/i.test(cell)) return undefined
  const value = Number(/^-?\d+,(?!\d{3}$)\d+$/.test(cell) ? cell.replace(',', '.') : cell)
  return Number.isFinite(value) ? value : undefined
}

/** The error message for a number that `mayHaveThousands` flags. */
export const THOUSANDS_SEPARATOR_ERROR = 'may have a point or comma between thousands: write whole numbers, without it'

/**
 * Whether a number may contain a thousands separator: 3,600 means 3600 or 3.6, depending on the locale. In files
 * separated by semicolons, 3.600 is ambiguous too.
 */
export function mayHaveThousands(cell: string, separator: string): boolean {
  return (separator === ';' ? /^\d{1,3}([.,]\d{3})+$/ : /^\d{1,3}(,\d{3})+$/).test(cell)
}

function dateMs(cell: string): number | undefined {
  const match = DATE.exec(cell)
  if (match === null) return undefined
  const [, year, month, day, hour = '00', minute = '00', second = '00', fraction = '0', zone = 'Z'] = match
  const date = `${year}-${month}-${day}`
  const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.slice(-2)}` : 'Z'
  const ms = Date.parse(`${date}T${hour}:${minute}:${second}${offset}`)
  // Reject impossible dates: February 30 would roll over into March.
  const isReal = Number.isFinite(ms) && new Date(Date.parse(`${date}T00:00:00Z`)).toISOString().startsWith(date)
  return isReal ? ms + Number(`0.${fraction}`) * 1_000 : undefined
}
