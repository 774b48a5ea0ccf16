/** Formats the table cells of the job and workload list, for the terminal and the dashboard. */
import { RefusalCode } from '../../../protocol/messages/messages.ts'
import type { JobView } from '../../jobs/job.ts'
import { isMapWorker } from '../../jobs/parent.ts'
import { isWorkload, type Row } from '../../workloads/list/page.ts'
import { isActive, type WorkloadRow } from '../../workloads/list/rows.ts'
import { plain } from './text.ts'
import { duration } from './units.ts'
import { currentMembers } from './members.ts'

const PROGRESS_NOUNS = { service: 'replicas', map: 'pieces', study: 'trials', pipeline: 'steps' } as const

/** `40/100 pieces, 2 failed` */
export function progressText({ kind, progress }: WorkloadRow): string {
  if (progress === undefined) return ''
  const { done, failed, total } = progress
  return `${done}/${total} ${PROGRESS_NOUNS[kind]}${failed === 0 ? '' : `, ${failed} failed`}`
}

export function commandOf(row: Row): string[] {
  return isWorkload(row) ? row.command : (row.typedCommand ?? row.command)
}

/** A placeholder for rows without a user command: pipelines and map workers. */
export function commandPlaceholder(row: Row): string | undefined {
  if (isWorkload(row)) return row.steps && plain(`(steps: ${row.steps.join(', ')})`)
  return isMapWorker(row) ? '(map worker)' : undefined
}

/**
 * The outcome to show for a stopped map worker. A map stops workers that it no longer needs, so this is their normal
 * end.
 */
export function workerEndText(job: JobView): string | undefined {
  if (!isMapWorker(job) || job.outcome?.cause !== 'stopped') return undefined
  return job.startedAt === undefined ? 'not needed' : 'released'
}

/** Why a job that is in no queue still waits, if a provider's owner has refused it or its user. */
export function ownerRefusalText({ phase, waiting, funnel }: JobView): string | undefined {
  if (phase !== 'waiting' || waiting !== undefined) return undefined
  const refusal = funnel.refusals.find(({ code }) => code === RefusalCode.notAllowed)
  if (refusal === undefined) return undefined
  const owners = refusal.count === 1 ? 'the owner of a machine' : `the owners of ${refusal.count} machines`
  return `another provider, because ${owners} refused ${refusal.mismatch?.field === 'job' ? 'this job' : 'your jobs'}`
}

/** `waiting, 2 of 4 in queue`. Each provider has its own queue, so the places of two jobs may not compare. */
export function queuedText(job: JobView): string | undefined {
  if (ownerRefusalText(job) !== undefined) return 'waiting, refused by owner'
  const { phase, waiting } = job
  if (phase !== 'waiting' || waiting === undefined) return undefined
  const { queue, busy, closed, outdated } = waiting
  if (outdated !== undefined && outdated.length >= busy) return 'waiting for swarm update'
  if (queue?.gpuLimit !== undefined) return 'waiting, at GPU limit'
  if (queue?.place !== undefined) return `waiting, ${queue.place} of ${queue.jobs} in queue`
  if (queue !== undefined) return `waiting, ${queue.jobs} in queue`
  if (closed !== undefined && closed.paused + closed.outsideHours === busy)
    return closed.outsideHours === 0 ? 'waiting, providers paused' : 'waiting, providers closed'
  return busy > 0 ? 'waiting, providers busy' : undefined
}

export function providersOf(row: Row): string[] {
  return isWorkload(row) ? row.providers : currentMembers(row).map(({ name }) => name)
}

/**
 * How long a job has run; for a workload, the time since its submission. Empty if that is unknown, or the job has not
 * started.
 */
export function elapsedText(row: Row): string {
  if (isWorkload(row) && row.endedAt === undefined && !isActive(row)) return ''
  const startedAt = isWorkload(row) ? row.submittedAt : row.startedAt
  return startedAt === undefined ? '' : duration(Math.max(0, (row.endedAt ?? Date.now()) - startedAt))
}
