/** The audit trail's record of one job. */
import type { Digest, JobId } from '../../../protocol/messages/messages.ts'
import { type Job, memberOf } from '../../../protocol/requester/job.ts'
import type { JobRecord } from '../../files/transfer/job-files.ts'
import type { Holder } from './holder.ts'

export interface TrailEntry {
  job: JobId
  name: string
  endedAt: number | undefined
  datasets: Array<{ name: string; digest?: Digest }>
  /** The manifest digests of the job's datasets and image. */
  digests: Digest[]
  /** The providers that were awarded the job, and so could have received its content. */
  holders: Holder[]
  /** The job is older than the audit trail, so it may have had more holders. */
  isFromHistory: boolean
  isDeletionRequested: boolean
  /** Whether the result stored on the provider may be deleted: it has been downloaded, and no pipeline step needs it. */
  isResultReleased?: boolean
  /** The directory of that result's latest download. */
  downloadedTo?: string
  /** When the provider reported that it no longer has that result. */
  resultGoneAt?: number | undefined
  /** Deletion waits for the other trials of this study, which reuse the job's environment and data. */
  awaitedStudy?: string | undefined
}

/**
 * Merges the protocol's state of a job into its entry. Idempotent.
 * @param at the `fromAt` time for new holders
 */
export function withJob(
  previous: TrailEntry | undefined,
  job: Job,
  record: JobRecord | undefined,
  at: number
): TrailEntry {
  const holders = new Map(previous?.holders.map((holder) => [holder.peer, holder]))
  const gangs = Object.values(job.gangs)
  const awards = [
    ...gangs.flatMap(({ attempt, members }) => members.map(({ peer, name }) => ({ peer, name, attempt }))),
    ...job.awards.map((peer) => ({ peer, name: '', attempt: job.attempt }))
  ]
  for (const { peer, name, attempt } of awards) {
    const row = job.plan.find((each) => each.peer === peer)
    const existing = holders.get(peer)
    holders.set(peer, {
      peer,
      name: row?.name ?? name,
      region: row?.region ?? '',
      fromAt: at,
      relation: row?.relation ?? 'unknown',
      ...(existing === undefined && row?.attestedImage !== undefined && { attestedImage: row.attestedImage }),
      ...(row?.isNetworkMember && { isNetworkMember: true }),
      ...existing,
      role: gangs.some((gang) => memberOf(gang, peer) !== undefined) ? 'member' : 'spare',
      attempts: [...new Set([...(existing?.attempts ?? []), attempt])]
    })
  }
  const content = contentOf(record)
  const entry: TrailEntry = {
    job: job.job,
    name: job.spec.name,
    ...content,
    isFromHistory: job.plan.some(({ relation }) => relation === undefined),
    isDeletionRequested: job.spec.needs.forget === true,
    ...(previous ?? { awaitedStudy: record?.origin?.study }),
    endedAt: job.endedAt,
    holders: [...holders.values()]
  }
  return withDatasets(entry, content.datasets)
}

/**
 * Adds datasets to an entry. A job can gain datasets after it was awarded to providers, for example through `swarm job
 * copy` or a batch.
 */
export function withDatasets(entry: TrailEntry, datasets: TrailEntry['datasets']): TrailEntry {
  const added = datasets.filter(({ name }) => !entry.datasets.some((existing) => existing.name === name))
  return { ...entry, datasets: [...entry.datasets, ...added] }
}

export function contentOf(record: JobRecord | undefined): Pick<TrailEntry, 'datasets' | 'digests'> {
  const { data = [], datasets = [], image } = record ?? {}
  const indirect = datasets.filter(({ name }) => !data.some((set) => set.name === name))
  return {
    datasets: [
      ...data.map(({ name, manifest }) => ({ name, digest: manifest.sha256 })),
      ...indirect.map(({ name }) => ({ name }))
    ],
    digests: [...data, ...(image === undefined ? [] : [image])].map(({ manifest }) => manifest.sha256)
  }
}
