/** Formats the queue, for the terminal and the dashboard. */
import { MINUTE_MS } from '../../core/text/duration.ts'
import { maxTimeFlag } from '../../core/text/waiting-for-busy.ts'
import type { NetworkQueue, QueueJob, QueueMachine } from '../../jobs/machine-schema.ts'
import { machineName, peerText } from './machines.ts'
import { count, duration } from './units.ts'

const UNKNOWN_TEXTS = {
  offline: 'offline',
  'no-answer': 'no answer yet',
  outdated: 'older version of Swarm',
  'not-shared': 'status not shared'
}

export function userText({ own, user = '' }: QueueJob): string {
  if (own !== undefined) return 'you'
  const name = peerText(user).trim()
  return /^(?:you|anonymous)$/i.test(name) ? `"${name}"` : name || 'anonymous'
}

/** Why a machine's jobs are unknown, or empty. */
export function unknownText({ unknown }: QueueMachine): string {
  return unknown === undefined ? '' : UNKNOWN_TEXTS[unknown]
}

/** `in 2 h 59 min`, `5 min ago` or `now`. */
export function relativeTime(at: number, nowAt: number): string {
  const ms = Math.round(Math.abs(at - nowAt) / MINUTE_MS) * MINUTE_MS
  if (ms === 0) return 'now'
  return at > nowAt ? `in ${duration(ms)}` : `${duration(ms)} ago`
}

/** Which time limit would start now: for the first of the user's jobs that has one, or else for a new job. */
export function backfillHints({ jobs, machines }: NetworkQueue): string[] {
  for (const { own, gpus, backfillMs } of jobs) {
    const flag = maxTimeFlag(backfillMs)
    if (own && flag)
      return [`idle ${gpus > 0 ? 'GPUs' : 'cores'} are reserved; ${peerText(own.name)} would start now with ${flag}`]
  }
  const longestFirst = machines.toSorted((a, b) => (b.backfillMs ?? 0) - (a.backfillMs ?? 0))
  return longestFirst.slice(0, 1).flatMap((machine) => {
    const flag = maxTimeFlag(machine.backfillMs)
    return flag ? `idle GPUs on ${machineName(machine)} are reserved; a one-GPU job would start now with ${flag}` : []
  })
}

/** What the list lacks. */
export function gapLines({ machines }: NetworkQueue): string[] {
  return [
    ...[...Map.groupBy(machines, unknownText)].flatMap(([reason, same]) =>
      reason === '' ? [] : `the jobs on ${same.map(machineName).join(', ')} are unknown: ${reason}`
    ),
    ...machines.flatMap((machine) =>
      machine.omitted ? `${machineName(machine)} has ${count(machine.omitted, 'more job')} in its queue` : []
    )
  ]
}
