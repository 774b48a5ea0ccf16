/**
 * Builds the section of a job's summary about `--sync`, which synchronizes DistributedDataParallel training across
 * providers.
 */
import { gangOf, type Job } from '../../../protocol/requester/job.ts'
import type { JobView } from '../job.ts'
import { type JobRecord, onlyInBucket } from '../../files/transfer/job-files.ts'
import { hasGivenUp, MAX_FAILED_RECRUITS } from '../../../protocol/requester/running/recruit.ts'

export function syncView(job: Job, record: JobRecord | undefined): Pick<JobView, 'sync'> {
  const { sync: mode } = job.spec.needs
  if (mode === undefined) return {}
  const { started = false, notes = [] } = gangOf(job)?.sync ?? {}
  return {
    sync: {
      mode,
      started,
      notes: [
        ...notes,
        ...(started ? [...membershipNotes(job), ...finalWeightsNotes(job, record)] : noEffectNotes(job))
      ]
    }
  }
}

function membershipNotes(job: Job): string[] {
  const gang = gangOf(job)
  if (gang?.commit === undefined) return []
  const lines = gang.members.flatMap(({ peer, name, replaces, hasJoined }, rank) => {
    const loss = gang.lost?.[peer]
    const joined = hasJoined ? [`${name} joined as the replacement for rank ${replaces}`] : []
    const why = loss?.detail ? `: ${loss.detail}` : ''
    return loss === undefined ? joined : [...joined, `continued without ${name} (rank ${replaces ?? rank})${why}`]
  })
  return hasGivenUp(gang)
    ? [...lines, `no more replacements are tried after ${MAX_FAILED_RECRUITS} that have not joined`]
    : lines
}

function finalWeightsNotes({ result }: Job, record: JobRecord | undefined): string[] {
  const row = record?.unpacked.find(({ peer, missing }) => peer === result?.sync?.savedBy && !missing)
  return row === undefined
    ? []
    : [`the final weights are in ${row.folder || onlyInBucket(record) || `the result that is stored on ${row.name}`}`]
}

function noEffectNotes(job: Job): string[] {
  const gang = gangOf(job)
  if (job.outcome === undefined || gang?.startedAt === undefined) return []
  const when = Object.values(job.gangs).some(({ sync }) => sync?.started) ? ' in the last attempt' : ''
  const why = gang.members.length === 1 ? 'ran on one provider' : 'did not train with DistributedDataParallel'
  return [`--sync had no effect${when}: the program ${why}`]
}
