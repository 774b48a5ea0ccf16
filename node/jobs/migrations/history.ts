/** Gives the jobs in the history the fields that were once derived from their sentences and times. */
import { EndCause } from '../../../protocol/messages/messages.ts'
import type { HistoryEntry } from '../history/history.ts'
import type { JobView } from '../job.ts'
import { type Migration, rewriteRecords } from './migration.ts'
import { currentExample, currentReason } from './protocol-texts.ts'

export async function convertHistory({ store }: Pick<Migration, 'store'>): Promise<void> {
  await rewriteRecords<HistoryEntry>(store.history, 'at/', (entry) => ({ ...entry, view: currentView(entry.view) }))
}

function currentView(view: JobView): JobView {
  const { outcome, members, funnel, startedAt } = view
  return {
    ...view,
    // Only a dry run succeeds without starting a program.
    ...(outcome?.cause === EndCause.succeeded && startedAt === undefined && { dryRun: true }),
    outcome: outcome && currentReason(outcome),
    members: members.map(currentMember),
    funnel: { ...funnel, refusals: funnel.refusals.map(currentExample) }
  }
}

function currentMember(member: JobView['members'][number]): JobView['members'][number] {
  const { lost, formerStays } = member
  return {
    ...member,
    ...(lost && { lost: currentReason(lost) }),
    ...(formerStays && { formerStays: formerStays.map((stay) => ({ ...stay, lost: currentReason(stay.lost) })) })
  }
}
