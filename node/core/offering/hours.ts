/**
 * The hours in which a machine is offered, in its local time: `22-8`, `22:30-8`, or `mon-fri 18-8, sat-sun`. A range that
 * passes midnight belongs to the day on which it begins.
 */

/** What `parseHours` accepts, for messages. */
export const HOURS =
  'always, or ranges of hours in local time, like 22-8 or 12:30-14, each optionally preceded by days, as in: mon-fri 18-8, sat-sun'

/** The word that stands for no limit. */
const ALWAYS = 'always'

const DAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'] as const
const DAY_MINUTES = 24 * 60
/** Hours without a gap in this many days have no end. */
const HORIZON_DAYS = 8

/** One range, for each day of the week on which it begins. `to` is larger than `from`, and above 24 h after midnight. */
export interface HourRange {
  days: readonly number[]
  fromMinute: number
  toMinute: number
}

/** Undefined if the text is not accepted. Empty if there is no limit. */
export function parseHours(text: string): HourRange[] | undefined {
  const clean = text.trim().toLowerCase()
  if (clean === '' || clean === ALWAYS) return []
  const ranges = clean.split(',').map((part) => parseRange(part.trim()))
  return ranges.every((range) => range !== undefined) ? ranges : undefined
}

function parseRange(text: string): HourRange | undefined {
  const [, first, last, hours] = /^(?:([a-z]{3})(?:-([a-z]{3}))?)?\s*(\d.*)?$/.exec(text) ?? []
  const days = first === undefined ? [0, 1, 2, 3, 4, 5, 6] : daysBetween(first, last ?? first)
  if (days === undefined || (first === undefined && hours === undefined)) return undefined
  if (hours === undefined) return { days, fromMinute: 0, toMinute: DAY_MINUTES }
  const [from, to, ...rest] = hours.split('-').map(parseMinute)
  if (from === undefined || to === undefined || rest.length > 0 || from === to || from === DAY_MINUTES) return undefined
  return { days, fromMinute: from, toMinute: to > from ? to : to + DAY_MINUTES }
}

/** `fri-mon` passes the end of the week. */
function daysBetween(first: string, last: string): number[] | undefined {
  const [from, to] = [first, last].map((name) => (DAYS as readonly string[]).indexOf(name)) as [number, number]
  if (from === -1 || to === -1) return undefined
  return Array.from({ length: ((to - from + 7) % 7) + 1 }, (_, index) => (from + index) % 7)
}

function parseMinute(text: string): number | undefined {
  const [, hour, minute = '0'] = /^\s*(\d{1,2})(?::([0-5]\d))?\s*$/.exec(text) ?? []
  const minutes = Number(hour) * 60 + Number(minute)
  return minutes <= DAY_MINUTES ? minutes : undefined
}

/** Whether a moment is within the hours, and when that changes. Without `untilAt` it does not. */
export interface HoursView {
  isOpen: boolean
  untilAt?: number
}

/**
 * Looks at real moments and not at the clock's digits, so that the hours also hold on days on which the clock is changed:
 * `22-8` lasts 9 hours in one night of spring and 11 in one of autumn.
 */
export function hoursAt(ranges: readonly HourRange[], nowAt: number): HoursView {
  if (ranges.length === 0) return { isOpen: true }
  const spans = spansAround(ranges, nowAt)
  const current = spans.filter(({ beginsAt, endsAt }) => beginsAt <= nowAt && nowAt < endsAt)
  if (current.length === 0) {
    const next = Math.min(...spans.flatMap(({ beginsAt }) => (beginsAt > nowAt ? [beginsAt] : [])))
    return { isOpen: false, untilAt: next }
  }
  let untilAt = nowAt
  // Ranges that touch are one: `22-24, 0-8` ends at 8.
  for (const { beginsAt, endsAt } of spans) if (beginsAt <= untilAt) untilAt = Math.max(untilAt, endsAt)
  const horizonAt = localTime(nowAt, HORIZON_DAYS - 1, 0)
  return untilAt >= horizonAt ? { isOpen: true } : { isOpen: true, untilAt }
}

/** All ranges from yesterday on, which may still last, in the order of their beginning. */
function spansAround(ranges: readonly HourRange[], nowAt: number): Array<{ beginsAt: number; endsAt: number }> {
  const offsets = Array.from({ length: HORIZON_DAYS + 1 }, (_, index) => index - 1)
  return offsets
    .flatMap((offset) => {
      const day = new Date(localTime(nowAt, offset, 0)).getDay()
      return ranges
        .filter(({ days }) => days.includes(day))
        .map(({ fromMinute, toMinute }) => ({
          beginsAt: localTime(nowAt, offset, fromMinute),
          endsAt: localTime(nowAt, offset, toMinute)
        }))
    })
    .toSorted((a, b) => a.beginsAt - b.beginsAt)
}

/** The moment at which local clocks show this minute of the day, some days after that of `nowAt`. */
function localTime(nowAt: number, dayOffset: number, minute: number): number {
  const now = new Date(nowAt)
  return new Date(now.getFullYear(), now.getMonth(), now.getDate() + dayOffset, 0, minute).getTime()
}
