/** Warnings about what the members saw a program do, which can make its result wrong although it exits with 0. */
import { EndCause, MAX_DATABASE_CHARS, MAX_DATABASES } from '../../protocol/messages/end.ts'
import { endKey, gangOf, type Job } from '../../protocol/requester/job.ts'
import type { JobRecord } from '../files/transfer/job-files.ts'
import type { JobView } from './job.ts'

/** Providers choose the names. */
const printable = (path: string): string => path.slice(0, MAX_DATABASE_CHARS).replaceAll(/\p{C}/gu, '?')

export function hazardsOf(job: Job, { appendedTo = [] }: Pick<JobRecord, 'appendedTo'> = {}): JobView['hazards'] {
  // Earlier attempts count, since a restart restores their files.
  const paths = new Set(Object.values(job.ends).flatMap(({ end }) => end.observed?.databases ?? []))
  const hazards: JobView['hazards'] = [...paths].slice(0, MAX_DATABASES).map((reported) => {
    const path = printable(reported)
    const warning = `several providers wrote to the SQLite file ${path}, so it may have lost rows: locks do not cross providers. Give each its own file`
    return { code: 'shared-sqlite', path, warning }
  })
  for (const path of appendedTo.map(printable)) {
    const warning = path.endsWith('/')
      ? `rows may repeat in ${path}, where Ray Data has appended to the files of an earlier attempt. Pass mode="overwrite" to its write call`
      : `rows may repeat in ${path}: several providers appended to their copies of it after a restart. Give each its own file`
    hazards.push({ code: 'repeated-rows', path, warning })
  }
  const ends = gangOf(job)?.members.map(({ peer }) => job.ends[endKey(job.attempt, peer)]?.end) ?? []
  // A program that failed or was stopped may not have come so far.
  const hasSucceeded = job.outcome?.cause === EndCause.succeeded
  if (hasSucceeded && ends.length > 1 && ends.every((end) => end?.observed?.launchedAlone)) {
    const warning = `the ${ends.length} providers never connected to each other, so each launcher ran alone. Remove single-node settings such as --standalone, and keep PYTHONPATH. If this is intended, pass --env WORLD_SIZE=1`
    hazards.push({ code: 'never-connected', warning })
  }
  return hazards.length === 0 ? undefined : hazards
}
