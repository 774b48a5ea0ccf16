/** Formats the queue, for the terminal and the dashboard. */
import { MINUTE_MS } from '../../core/text/duration.ts'
import { maxTimeFlag } from '../../core/text/waiting-for-busy.ts'
import type { NetworkQueue, QueueJob, QueueMachine } from '../../jobs/machine-schema.ts'
import { machineName, peerText } from './machines.ts'
import { count, duration, shortPeer } from './units.ts'

const UNKNOWN_TEXTS = {
  offline: 'offline',
  'no-answer': 'no answer yet',
  outdated: 'older version of Swarm',
  'not-shared': 'status not shared'
}

export const YIELDING_NOTE = "yielding: a map's worker, which returns its GPUs to jobs that go before it"

export const LIMITED_NOTE = 'at limit: the job waits until its user holds fewer GPUs; see `swarm network limit`'

export function userText(job: QueueJob): string {
  if (job.own !== undefined) return 'you'
  const name = peerText(nameOf(job)).trim()
  return /^(?:you|anonymous)$/i.test(name) ? `"${name}"` : name || 'anonymous'
}

/** For a narrow column. The quotes still mark an unverified name, and the totals show it in full. */
export function shortUserText(job: QueueJob): string {
  return userText(job).replace(/^(".*") \(unverified, …\w+\)$/, '$1')
}

/** A verified name goes before the one that the user chose, because an owner bans by it. */
function nameOf({ user, member, hosted }: QueueJob): string {
  if (member !== undefined) return member
  if (hosted === undefined) return user ?? ''
  return (hosted.isVerified ? hosted.user : user || hosted.user) ?? shortPeer(hosted.requester)
}

export function stateText({ state, isReserved, isYielding, isLimited, needsConfirmation }: QueueJob): string {
  if (needsConfirmation === true) return 'to confirm'
  if (isYielding === true) return 'yielding'
  if (isLimited === true) return 'at limit'
  return isReserved ? 'reserved' : state
}

export interface UserTotal extends Record<QueueJob['state'], { jobs: number; gpus: number }> {
  /** As in the rows: `you`, a name, or `anonymous` for all unnamed jobs. */
  user: string
}

/** Who holds the most GPUs comes first. */
export function userTotals({ jobs }: NetworkQueue): UserTotal[] {
  const totals = Array.from(
    Map.groupBy(jobs, (job) => personText(job, jobs)),
    ([user, rows]) => {
      const totalOf = (state: QueueJob['state']): UserTotal['running'] => {
        const some = rows.filter((row) => row.state === state)
        return { jobs: some.length, gpus: some.reduce((sum, { gpus }) => sum + gpus, 0) }
      }
      return { user, running: totalOf('running'), waiting: totalOf('waiting') }
    }
  )
  return totals.sort((a, b) => b.running.gpus - a.running.gpus || a.user.localeCompare(b.user))
}

/**
 * This node knows a person better where it submitted or hosts her job. Her other rows have the same member, or else the
 * same shown name.
 */
function personText(job: QueueJob, jobs: readonly QueueJob[]): string {
  const isKnownHere = ({ own, hosted }: QueueJob): boolean => own !== undefined || hosted !== undefined
  if (job.member !== undefined)
    return jobs.some(({ own, member }) => own !== undefined && member === job.member) ? 'you' : userText(job)
  if (isKnownHere(job) || job.user === undefined) return userText(job)
  const [name, another] = new Set(jobs.filter((each) => isKnownHere(each) && each.user === job.user).map(userText))
  return name !== undefined && another === undefined ? name : userText(job)
}

/** `2 jobs, 5 GPUs`, or empty. */
export function totalText({ jobs, gpus }: UserTotal['running']): string {
  if (jobs === 0) return ''
  return gpus === 0 ? count(jobs, 'job') : `${count(jobs, 'job')}, ${count(gpus, 'GPU')}`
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

/** Which time limit would start now: for the first of the user's jobs that has one, or else for a new job that needs one. */
export function backfillHints({ jobs, machines }: NetworkQueue): string[] {
  for (const { own, gpus, backfillMs } of jobs) {
    const flag = maxTimeFlag(backfillMs)
    if (own && flag)
      return [`idle ${gpus > 0 ? 'GPUs' : 'cores'} are reserved; ${peerText(own.name)} would start now with ${flag}`]
  }
  if (machines.some(({ hasFreeGpu }) => hasFreeGpu)) return []
  const longestFirst = machines.toSorted((a, b) => (b.backfillMs ?? 0) - (a.backfillMs ?? 0))
  return longestFirst.slice(0, 1).flatMap((machine) => {
    const flag = maxTimeFlag(machine.backfillMs)
    return flag ? `idle GPUs on ${machineName(machine)} are reserved; a one-GPU job would start now with ${flag}` : []
  })
}

export function confirmationHints({ jobs }: NetworkQueue): string[] {
  return jobs.flatMap(({ own, needsConfirmation }) =>
    own && needsConfirmation ? `to confirm the plan of ${peerText(own.name)}: swarm job wait ${peerText(own.job)}` : []
  )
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
