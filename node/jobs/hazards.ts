/** What the members saw a program do that can make its result wrong, although it exits with 0. */
import { EndCause, MAX_DATABASE_CHARS, MAX_DATABASES } from '../../protocol/messages/end.ts'
import { endKey, gangOf, type Job } from '../../protocol/requester/job.ts'
import type { JobRecord } from '../files/transfer/job-files.ts'
import type { JobView } from './job.ts'

/** Providers choose the names. */
const printable = (path: string): string => path.slice(0, MAX_DATABASE_CHARS).replaceAll(/\p{C}/gu, '?')

/** Why a job that has succeeded counts as failed. Jobs, steps and the clients all decide by this. */
export function failingHazards(job: Pick<JobView, 'hazards'> | undefined): string[] {
  return job?.hazards?.flatMap(({ fails, warning }) => (fails === true ? warning : [])) ?? []
}

export function hazardsOf(
  job: Job,
  { appendedTo = [], strict }: Pick<JobRecord, 'appendedTo' | 'strict'> = {}
): JobView['hazards'] {
  const failure = strict === true && { fails: true }
  // Earlier attempts count, since a restart restores their files.
  const paths = new Set(Object.values(job.ends).flatMap(({ end }) => end.observed?.databases ?? []))
  const hazards: JobView['hazards'] = [...paths].slice(0, MAX_DATABASES).map((reported) => {
    const path = printable(reported)
    const warning = `several providers wrote to the SQLite file ${path}, so it may have lost rows: locks do not cross providers. Give each its own file`
    return { code: 'shared-sqlite', path, warning, ...failure }
  })
  for (const path of appendedTo.map(printable)) {
    const warning = path.endsWith('/')
      ? `rows may repeat in ${path}, where Ray Data has appended to the files of an earlier attempt. Pass mode="overwrite" to its write call`
      : `rows may repeat in ${path}: several providers appended to their copies of it after a restart. Give each its own file`
    hazards.push({ code: 'repeated-rows', path, warning, ...failure })
  }
  const ends = gangOf(job)?.members.map(({ peer }) => job.ends[endKey(job.attempt, peer)]?.end) ?? []
  // A program that failed or was stopped may not have come so far.
  const hasSucceeded = job.outcome?.cause === EndCause.succeeded
  if (hasSucceeded && ends.length > 1 && ends.every((end) => end?.observed?.launchedAlone)) {
    const warning = `the ${ends.length} providers never connected to each other, so each launcher ran alone. Remove single-node settings such as --standalone, and keep PYTHONPATH. If this is intended, pass --env WORLD_SIZE=1`
    // This fails nothing, since a launcher may also start programs that need no process group.
    hazards.push({ code: 'never-connected', warning })
  }
  return hazards.length === 0 ? undefined : hazards
}
