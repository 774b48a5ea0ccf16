/** Finds the providers that ran a job's program and returned no files. */
import { EndCause, type Outcome } from '../../../../../protocol/messages/messages.ts'
import { isOriginal, isReturned } from '../../../../../protocol/messages/roster.ts'
import type { JobMember, JobResult, JobView } from '../../../job.ts'
import { formerOutputName } from '../../../../../protocol/requester/losses.ts'

type ProviderOutput = JobResult['providers'][number]

const LOST_REASON = 'the files that the program wrote there are lost'

/**
 * Every member packs an output, even an empty one, no matter how the job ends. So an output that is missing from the
 * result was lost.
 */
export function lostOutputs(
  view: JobView,
  outcome: Outcome | undefined,
  receivedOutputs: readonly ProviderOutput[]
): ProviderOutput[] {
  // The job ended between attempts. If it had a backup, `receivedOutputs` would contain it.
  if (view.lastRanOn !== undefined && receivedOutputs.length === 0)
    return view.lastRanOn.map((member) =>
      missingRow(member, `the job ended before it could restart, so ${LOST_REASON}`)
    )
  // With --sync, the surviving ranks have the complete model.
  const isLossTolerated = ({ lost, peer }: JobMember): boolean =>
    lost !== undefined && (outcome?.cause === EndCause.succeeded || (view.sync !== undefined && peer !== outcome?.peer))
  return absentMembers(view, receivedOutputs)
    .filter((member) => !isLossTolerated(member))
    .map((member) => missingRow(member, whyAbsent(view, outcome, member)))
}

/**
 * Returns rows for the lost members that a successful job continued without, and for lost earlier stays. Ray does not
 * rerun the tasks that had finished on them.
 */
export function droppedOutputs(
  view: JobView,
  { cause }: Outcome,
  receivedOutputs: readonly ProviderOutput[]
): ProviderOutput[] {
  const earlierStays = view.members
    .filter((member) =>
      member.formerStays?.some(
        ({ lost, index }) =>
          !isReturned(lost) && !receivedOutputs.some(({ name }) => name === formerOutputName({ ...member, index }))
      )
    )
    .map((member) =>
      missingRow(member, 'it was lost and added again; any files that tasks wrote there before are lost')
    )
  if (cause !== EndCause.succeeded || view.sync !== undefined) return earlierStays
  return absentMembers(view, receivedOutputs)
    .filter(({ lost }) => lost !== undefined)
    .map((member) => missingRow(member, 'the job continued without it, and any files that tasks wrote there are lost'))
    .concat(earlierStays)
}

/** The members of a started job that have no output. A `--sync` replacement or a returned worker needs none. */
function absentMembers({ members, startedAt }: JobView, receivedOutputs: readonly ProviderOutput[]): JobMember[] {
  if (startedAt === undefined) return []
  return members
    .filter((member) => (isOriginal(member) || member.added === 'joined') && !isReturned(member.lost))
    .filter((member) => !receivedOutputs.some(({ peer }) => peer === member.peer))
}

/** Explains a missing output. `unkept` is the reason why the provider could not store it. */
function whyAbsent({ mayGetFiles }: JobView, outcome: Outcome | undefined, { unkept }: JobMember): string {
  if (unkept !== undefined) return `its node could not store the files that the program wrote: ${unkept}`
  if (outcome?.cause === EndCause.succeeded)
    return 'its node stopped before packing the files that the program wrote there'
  return mayGetFiles === true ? 'its files have not arrived, and are lost unless it comes back' : LOST_REASON
}

export function missingRow({ peer, name }: Pick<JobMember, 'peer' | 'name'>, reason: string): ProviderOutput {
  return { peer, name, folder: '', sizeBytes: 0, missing: true, reason }
}
