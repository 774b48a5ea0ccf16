/** Converts between timestamps and the clock of a time zone. Without a zone, it is this machine's. */
import { DAY_MS, MINUTE_MS } from '../text/duration.ts'

/** Creating one takes far longer than using it. */
const formats = new Map<string, Intl.DateTimeFormat>()

export function isTimeZone(name: string): boolean {
  try {
    Intl.DateTimeFormat('en', { timeZone: name })
    return true
  } catch {
    return false
  }
}

/** This machine's zone. Like `Date`, it takes an unknown one for UTC. */
export function localTimeZone(): string {
  const { timeZone = '' }: { timeZone?: string } = new Intl.DateTimeFormat().resolvedOptions()
  return isTimeZone(timeZone) ? timeZone : 'UTC'
}

/** A date whose UTC fields are what the zone's clock shows at this time. */
export function wallClockAt(at: number, timeZone?: string): Date {
  return new Date(at + offsetMsAt(at, timeZone))
}

/** The reverse of `wallClockAt`. As in `Date`, a skipped or repeated reading has the offset from before the change. */
export function timestampOf(wallClock: number, timeZone?: string): number {
  const before = wallClock - offsetMsAt(wallClock - DAY_MS, timeZone)
  const after = wallClock - offsetMsAt(wallClock + DAY_MS, timeZone)
  return [before, after].find((at) => wallClockAt(at, timeZone).getTime() === wallClock) ?? before
}

function offsetMsAt(at: number, timeZone: string | undefined): number {
  if (timeZone === undefined) return -new Date(at).getTimezoneOffset() * MINUTE_MS
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
  formats.set(timeZone, format)
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(at)) ?? []
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS
}
