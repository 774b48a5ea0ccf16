/** Describes the providers of a job whose members change or are cut off. */
import { isReturned } from '../../../protocol/messages/roster.ts'
import { unreachableText } from '../../core/text/unreachable.ts'
import type { JobMember, JobView } from '../../jobs/job.ts'
import { plain } from './text.ts'
import { count, listed } from './units.ts'
import { updateWaitText } from '../../core/text/waiting-for-busy.ts'

type JobSize = Pick<JobView, 'nodes' | 'maxNodes' | 'totalGpus'>

/** What a job asks the network for: `2 providers` or `6 GPUs`. */
export function wantedText({ nodes, totalGpus }: JobSize): string {
  return totalGpus === undefined ? count(nodes, 'provider') : count(totalGpus, 'GPU')
}

/** `2`, `1..8` or `6 GPUs` */
export function nodesText({ nodes, maxNodes, totalGpus }: JobSize): string {
  if (totalGpus !== undefined) return count(totalGpus, 'GPU')
  return maxNodes === undefined ? String(nodes) : `${nodes}..${maxNodes}`
}

/** The members that a job has now, or all that it had once it no longer runs. */
export function currentMembers({ phase, members }: Pick<JobView, 'phase' | 'members'>): JobMember[] {
  return phase === 'running' ? members.filter(({ lost }) => lost === undefined) : members
}

/** Empty for a member that has worked since the start. */
export function memberStateText({ lost, added, unreachableSinceAt }: JobMember): string {
  if (isReturned(lost)) return 'returned'
  if (added === 'not-joined') return 'did not join'
  if (lost !== undefined) return 'lost'
  if (unreachableSinceAt !== undefined) return unreachableText(unreachableSinceAt)
  return added === 'joined' ? 'added' : (added ?? '')
}

/** `ben unreachable for 2 min`, without a name if the job has one provider. Empty if all are reachable. */
export function outageText({ members, unreachableSinceAt, outdatedLead }: JobView): string {
  if (outdatedLead !== undefined) return updateWaitText(plain(outdatedLead))
  const silent = members.filter((member) => member.unreachableSinceAt !== undefined)
  const sinceAt = unreachableSinceAt ?? Math.min(...silent.flatMap((member) => member.unreachableSinceAt ?? []))
  if (sinceAt === Infinity) return ''
  const names = members.length > 1 ? listed(silent.map(({ name }) => plain(name))) : ''
  return `${names} ${unreachableText(sinceAt)}`.trimStart()
}
