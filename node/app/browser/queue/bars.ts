/** Where the timeline's bars and ticks lie. It starts now, and is `spanMs` long. */
import { DAY_MS, MINUTE_MS } from '../../../core/text/duration.ts'
import type { NetworkQueue, QueueJob } from '../../../jobs/machine-schema.ts'
import { dateTime } from '../../format/units.ts'

/** A longer bar ends beyond the edge, so that it is visibly cut off. */
const OVERHANG_PCT = 102
const TICKS = 8
/** Keeps labels clear of "now" and of the right edge. */
const TICK_MARGIN_PCT = 7

export interface Bar {
  job: QueueJob
  lane: number
  lanes: number
  leftPct: number
  widthPct: number
}

/** A job has one bar for each run of adjacent GPUs. */
export function barsOn({ at, jobs }: NetworkQueue, peer: string, spanMs: number): Bar[] {
  const percentOf = (time = Infinity): number => Math.min(OVERHANG_PCT, Math.max(0, (100 * (time - at)) / spanMs))
  return jobs.flatMap((job) => {
    const leftPct = job.state === 'running' ? 0 : percentOf(job.startAt)
    if (leftPct >= 100) return []
    const gpus = job.machines.flatMap((machine) => (machine.peer === peer ? machine.gpus : [])).sort((a, b) => a - b)
    const runs = Map.groupBy(gpus, (gpu, index) => gpu - index).values()
    const widthPct = percentOf(job.untilAt) - leftPct
    return Array.from(runs, (run) => ({ job, lane: Math.min(...run), lanes: run.length, leftPct, widthPct }))
  })
}

/** Round local times. Midnight is labelled with the day that begins. */
export function ticksOf(nowAt: number, spanMs: number): Array<{ leftPct: number; label: string }> {
  const stepMs = spanMs / TICKS
  const now = new Date(nowAt)
  const pastSteps = Math.floor(((nowAt - now.getTimezoneOffset() * MINUTE_MS) % DAY_MS) / stepMs)
  return Array.from({ length: TICKS }, (_, index) => {
    const at = new Date(now).setHours(0, 0, 0, (pastSteps + index + 1) * stepMs)
    const time = dateTime(at).slice(11, 16)
    const label = time === '00:00' ? new Date(at).toLocaleDateString('en', { weekday: 'short' }) : time
    return { leftPct: (100 * (at - nowAt)) / spanMs, label }
  }).filter(({ leftPct }) => leftPct > TICK_MARGIN_PCT && leftPct < 100 - TICK_MARGIN_PCT / 2)
}
