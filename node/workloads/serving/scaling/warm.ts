/** Predictive scaling (`--warm`): the hours in which a service keeps a replica ready, in its user's local time. */
import { type HourRange, hoursAt, type HoursView, parseHours } from '../../../core/offering/hours.ts'
import { wallClockAt } from '../../../core/offering/wall-clock.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../core/text/duration.ts'
import type { ServiceSetup } from '../setup.ts'

/** An hour stays warm until it has passed again a week later. One more hour allows for daylight saving time. */
const MEMORY_MS = 7 * DAY_MS + 2 * HOUR_MS
/** A measured startup time can include a long wait for a provider. */
const MAX_LEAD_MS = 15 * MINUTE_MS
const EVERY_DAY = [0, 1, 2, 3, 4, 5, 6]
const WEEK_MINUTES = 7 * 24 * 60

export type WarmPlan = Pick<ServiceSetup, 'warm' | 'usedHours' | 'timeZone'>

/** Records a request. Returns undefined if its hour is already known, so that there is at most one write per hour. */
export function withUsedHour({ usedHours = [], timeZone }: WarmPlan, requestAt: number): number[] | undefined {
  const hourAt = startOfHour(requestAt, timeZone)
  if (usedHours.includes(hourAt)) return undefined
  return [...usedHours.filter((at) => hourOf(at, timeZone) !== hourOf(hourAt, timeZone)), hourAt]
}

/** The warm hours of a week, as far as they are known now. */
export function warmHoursPerWeek(plan: WarmPlan, nowAt: number): number {
  const minutes = new Set<number>()
  for (const { days, fromMinute, toMinute } of rangesOf(plan, nowAt))
    for (const day of days)
      for (let minute = fromMinute; minute < toMinute; minute++) minutes.add((day * 24 * 60 + minute) % WEEK_MINUTES)
  return minutes.size / 60
}

/** Evaluates a service's warm hours. The scaler asks every second, so the result is cached for the current hour. */
export class WarmHours {
  #cached: (WarmPlan & { hours: HoursView; fromAt: number; toAt: number }) | undefined

  at({ warm, usedHours, timeZone }: WarmPlan, nowAt: number): HoursView {
    if (warm === undefined) return { isOpen: false }
    const cached = this.#cached
    const isSamePlan = cached?.warm === warm && cached.usedHours === usedHours && cached.timeZone === timeZone
    if (isSamePlan && cached.fromAt <= nowAt && nowAt < cached.toAt) return cached.hours
    const ranges = rangesOf({ warm, usedHours, timeZone }, nowAt)
    const hours = ranges.length === 0 ? { isOpen: false } : hoursAt(ranges, nowAt, timeZone)
    const toAt = Math.min(hours.untilAt ?? Infinity, startOfHour(nowAt, timeZone) + HOUR_MS)
    this.#cached = { warm, usedHours, timeZone, hours, fromAt: nowAt, toAt }
    return hours
  }

  /** Whether a replica should run now. It starts one startup time early, to be ready when the hours begin. */
  isDue(plan: WarmPlan, nowAt: number, startMs: number): boolean {
    const { isOpen, untilAt = Infinity } = this.at(plan, nowAt)
    return isOpen || untilAt - nowAt <= Math.min(startMs, MAX_LEAD_MS)
  }
}

/** Empty if no hour is warm. */
function rangesOf({ warm, usedHours = [], timeZone }: WarmPlan, nowAt: number): HourRange[] {
  if (warm === 'auto')
    return usedHours
      .filter((at) => nowAt - at < MEMORY_MS)
      .map((at) => hourOf(at, timeZone))
      .map((hour) => dailyRange(hour, hour + 1))
  const ranges = warm === undefined ? undefined : parseHours(warm)
  return ranges?.length === 0 ? [dailyRange(0, 24)] : (ranges ?? [])
}

function dailyRange(fromHour: number, toHour: number): HourRange {
  return { days: EVERY_DAY, fromMinute: fromHour * 60, toMinute: toHour * 60 }
}

function hourOf(at: number, timeZone: string | undefined): number {
  return wallClockAt(at, timeZone).getUTCHours()
}

function startOfHour(at: number, timeZone: string | undefined): number {
  return at - (wallClockAt(at, timeZone).getTime() % HOUR_MS)
}
