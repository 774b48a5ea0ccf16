/** Finds the providers that ran a job's program and returned no files. */
import { EndCause, type Outcome } from '../../../../../protocol/messages/messages.ts'
import { isOriginal } from '../../../../../protocol/messages/roster.ts'
import type { JobMember, JobResult, JobView } from '../../../job.ts'

type Row = JobResult['providers'][number]

const LOST = 'the files that the program wrote there are lost'

/** However a job ends, every member packs an output, even an empty one. If one is not in the result, it was lost. */
export function lostOutputs(view: JobView, outcome: Outcome | undefined, present: readonly Row[]): Row[] {
  // Its backup, if there is one, is already in the result.
  if (view.lastRanOn !== undefined && present.length === 0)
    return view.lastRanOn.map((member) => missingRow(member, `the job ended before it could restart, so ${LOST}`))
  // With --sync, the ranks that remain have the whole model.
  const isSpared = ({ lost, peer }: JobMember): boolean =>
    lost !== undefined && (outcome?.cause === EndCause.succeeded || (view.sync !== undefined && peer !== outcome?.peer))
  return absentMembers(view, present)
    .filter((member) => !isSpared(member))
    .map((member) => missingRow(member, whyAbsent(view, outcome, member)))
}

/** The members that a successful job continued without. Ray does not repeat the tasks that had finished there. */
export function droppedOutputs(view: JobView, { cause }: Outcome, present: readonly Row[]): Row[] {
  if (cause !== EndCause.succeeded || view.sync !== undefined) return []
  return absentMembers(view, present)
    .filter(({ lost }) => lost !== undefined)
    .map((member) => missingRow(member, 'the job continued without it, and any files that tasks wrote there are lost'))
}

function absentMembers({ members, startedAt }: JobView, present: readonly Row[]): JobMember[] {
  if (startedAt === undefined) return []
  return members.filter((member) => isOriginal(member) && !present.some(({ peer }) => peer === member.peer))
}

function whyAbsent({ mayGetFiles }: JobView, outcome: Outcome | undefined, { unkept }: JobMember): string {
  if (unkept !== undefined) return `its node could not store the files that the program wrote: ${unkept}`
  if (outcome?.cause === EndCause.succeeded)
    return 'its node stopped before packing the files that the program wrote there'
  return mayGetFiles === true ? 'its files have not arrived, and are lost if it has crashed' : LOST
}

function missingRow({ peer, name }: Pick<JobMember, 'peer' | 'name'>, reason: string): Row {
  return { peer, name, folder: '', sizeBytes: 0, missing: true, reason }
}
