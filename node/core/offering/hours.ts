/**
 * The hours in which a machine is offered, in its local time: `22-8`, `mon,wed,fri 8-12`, or `mon-fri 18-8, sat-sun`. A
 * range that passes midnight belongs to the day on which it begins.
 */
import { timestampOf, wallClockAt } from './wall-clock.ts'

/** What `parseHours` accepts, for messages. */
export const HOURS =
  'always, or ranges of hours in local time, like 22-8 or 12:30-14, each optionally preceded by days, as in: mon,wed 8-12 or mon-fri 18-8, sat-sun'

/** The keyword for no restriction. */
const ALWAYS = 'always'

const DAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'] as const
const DAY_MINUTES = 24 * 60
/** A schedule with no gap in this many days counts as always open. */
const HORIZON_DAYS = 8

/**
 * A time range that starts on each of `days` (0 is Sunday). `toMinute` is greater than `fromMinute`, and exceeds 24
 * hours if the range crosses midnight.
 */
export interface HourRange {
  days: readonly number[]
  fromMinute: number
  toMinute: number
}

/** Returns undefined for invalid text, and an empty list if there is no restriction. */
export function parseHours(text: string): HourRange[] | undefined {
  const clean = text.trim().toLowerCase()
  if (clean === '' || clean === ALWAYS) return []
  const ranges = spellOutDays(clean)
    .split(',')
    .map((part) => parseRange(part.trim()))
  return ranges.every((range) => range !== undefined) ? ranges : undefined
}

/**
 * Gives each day of a list its hours: `mon,wed 8-12` becomes `mon 8-12, wed 8-12`. Schedules are stored in this form,
 * which reads in only one way.
 */
export function spellOutDays(text: string): string {
  const parts = text.split(',').map((part) => part.trim())
  let isList = false
  for (let index = parts.length - 2; index >= 0; index--) {
    const [, hours] = /^[a-z-]+\s*(\d.*)$/i.exec(parts[index + 1]!) ?? []
    if (hours === undefined || !/^[a-z-]+$/i.test(parts[index]!)) continue
    parts[index] += ` ${hours}`
    isList = true
  }
  return isList ? parts.join(', ') : text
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

/** A range such as `fri-mon` wraps around the end of the week. */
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

/** Whether the schedule is open at a given time, and until when. Without `untilAt`, it never changes. */
export interface HoursView {
  isOpen: boolean
  untilAt?: number
}

/**
 * Compares timestamps rather than local clock readings, so that the schedule is correct across daylight saving changes:
 * `22-8` lasts 9 hours on one spring night, and 11 on one autumn night.
 * @param timeZone default: this machine's
 */
export function hoursAt(ranges: readonly HourRange[], nowAt: number, timeZone?: string): HoursView {
  if (ranges.length === 0) return { isOpen: true }
  const spans = spansAround(ranges, nowAt, timeZone)
  const current = spans.filter(({ beginsAt, endsAt }) => beginsAt <= nowAt && nowAt < endsAt)
  if (current.length === 0) {
    const next = Math.min(...spans.flatMap(({ beginsAt }) => (beginsAt > nowAt ? [beginsAt] : [])))
    return { isOpen: false, untilAt: next }
  }
  let untilAt = nowAt
  // Merge adjacent ranges: `22-24, 0-8` ends at 8.
  for (const { beginsAt, endsAt } of spans) if (beginsAt <= untilAt) untilAt = Math.max(untilAt, endsAt)
  const horizonAt = localTime(nowAt, HORIZON_DAYS - 1, 0, timeZone)
  return untilAt >= horizonAt ? { isOpen: true } : { isOpen: true, untilAt }
}

/** The schedule's intervals up to the horizon, sorted by start. Includes yesterday's, which may still be open. */
function spansAround(
  ranges: readonly HourRange[],
  nowAt: number,
  timeZone?: string
): Array<{ beginsAt: number; endsAt: number }> {
  const offsets = Array.from({ length: HORIZON_DAYS + 1 }, (_, index) => index - 1)
  return offsets
    .flatMap((offset) => {
      const day = wallClockAt(localTime(nowAt, offset, 0, timeZone), timeZone).getUTCDay()
      return ranges
        .filter(({ days }) => days.includes(day))
        .map(({ fromMinute, toMinute }) => ({
          beginsAt: localTime(nowAt, offset, fromMinute, timeZone),
          endsAt: localTime(nowAt, offset, toMinute, timeZone)
        }))
    })
    .toSorted((a, b) => a.beginsAt - b.beginsAt)
}

/** The timestamp of a local minute of the day, `dayOffset` days after the day of `nowAt`. */
function localTime(nowAt: number, dayOffset: number, minute: number, timeZone?: string): number {
  const now = wallClockAt(nowAt, timeZone)
  return timestampOf(
    Date.UTC(now.getUTCFullYear(), now.getUTCMonth(), now.getUTCDate() + dayOffset, 0, minute),
    timeZone
  )
}
