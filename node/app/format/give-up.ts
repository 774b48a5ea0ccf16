/** Warns of jobs whose `--wait` ends before their estimated start, for the terminal and the dashboard. */
import { DAY_MS, formatDuration, HOUR_MS } from '../../core/text/duration.ts'
import type { NetworkQueue } from '../../jobs/machine-schema.ts'
import { peerText } from './machines.ts'
import { relativeTime } from './queue.ts'
import { count } from './units.ts'

/** A sweep may have hundreds of such jobs. */
export const MAX_GIVE_UP_WARNINGS = 3
const MAX_WAIT_MS = 365 * DAY_MS

export interface GiveUpWarning {
  job: string
  text: string
  /** A wait from now that covers the estimate, with at least an hour to spare. */
  waitMs: number
  command: string
}

export function giveUpWarnings({ at, jobs }: NetworkQueue): GiveUpWarning[] {
  return jobs.flatMap(({ own, state, startAt = 0, givesUpAt = Infinity }) => {
    if (own === undefined || state !== 'waiting' || startAt <= Math.max(at, givesUpAt)) return []
    const waitMs = Math.min(MAX_WAIT_MS, (Math.ceil((startAt - at) / HOUR_MS) + 1) * HOUR_MS)
    const name = peerText(own.name) || own.job
    return {
      job: own.job,
      text: `${name} gives up ${relativeTime(Math.max(at, givesUpAt), at)}, before its estimated start ${relativeTime(startAt, at)}`,
      waitMs,
      command: `swarm job extend ${peerText(own.job)} --wait ${formatDuration(waitMs)}`
    }
  })
}

export function giveUpLines(warnings: readonly GiveUpWarning[]): string[] {
  const lines = warnings
    .slice(0, MAX_GIVE_UP_WARNINGS)
    .flatMap(({ text, command }) => [text, `  to keep its place: ${command}`])
  return [...lines, ...moreGiveUpLines(warnings)]
}

export function moreGiveUpLines({ length }: readonly GiveUpWarning[]): string[] {
  const more = length - MAX_GIVE_UP_WARNINGS
  return more > 0 ? [`the same holds for ${count(more, 'more job')}`] : []
}
