/** Adds the jobs from before 0.4.0 to the audit trail, which outlives the history. */
import { entrySlices } from '../../core/store/slices.ts'
import { contentOf, type TrailEntry } from '../audit/entry.ts'
import type { Holder } from '../audit/holder.ts'
import { entryChanges } from '../audit/trail.ts'
import type { HistoryEntry } from '../history/history.ts'
import { convertRecord, keysBelow, type Migration, RECORDS_PER_SLICE, rewriteRecords } from './migration.ts'

export async function completeTrail({ store }: Pick<Migration, 'store'>): Promise<void> {
  await rewriteRecords<TrailEntry>(store.audit, 'job/', (entry) => ({
    ...entry,
    holders: entry.holders.map(currentHolder)
  }))
  for await (const slice of entrySlices(store.history, RECORDS_PER_SLICE, keysBelow('at/'))) {
    const jobs = slice.flatMap(([, value]) => convertRecord(value, fromHistory) ?? [])
    const isKnown = await store.audit.hasMany(jobs.map(({ job }) => `job/${job}`))
    const entries = jobs.filter(({ holders }, at) => holders.length > 0 && !isKnown[at])
    await store.audit.batch(entries.flatMap(entryChanges))
  }
}

/** `isUnable` marked a provider whose release could not delete. */
function currentHolder({ isUnable: _, ...holder }: Holder & { isUnable?: boolean }): Holder {
  return holder
}

/** Builds an entry from the job history, which records only the members of a job's last attempt. */
function fromHistory({ view, record }: HistoryEntry): TrailEntry {
  // Skip members that have no lease number (`epoch`). They were only planned, as in a dry run.
  const members = view.members.filter(({ epoch }) => epoch > 0 || view.startedAt !== undefined)
  return {
    job: view.job,
    name: view.name,
    endedAt: view.endedAt,
    ...contentOf(record),
    isFromHistory: true,
    isDeletionRequested: false,
    holders: members.map(({ peer, name, region, relation }) => ({
      peer,
      name,
      region,
      attempts: [view.attempt],
      fromAt: view.submittedAt,
      relation: relation ?? 'unknown',
      role: 'member'
    }))
  }
}
