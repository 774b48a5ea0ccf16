/** The member list of an attempt that can change: the original members by rank, then those that were added. */
import { type Commit, type Member, type PeerId, type Requirements, type Loss, ReasonCode } from './messages.ts'

type RosterEntry = Pick<Member, 'peer' | 'replaces'>

/** Whether the job's training continues when any one member is lost (README, section 9.6). */
export function survivesLosses({ sync, minNodes }: Pick<Requirements, 'sync' | 'minNodes'>): boolean {
  return sync === 'local' && minNodes > 0
}

export function mostNodes({ nodes, maxNodes }: Pick<Requirements, 'nodes' | 'maxNodes'>): number {
  return maxNodes ?? nodes
}

/** Whether Ray workers may be added to the running job, to grow it or to replace lost ones (README, section 9.7). */
export function addsWorkers(
  needs: Pick<Requirements, 'nodes' | 'maxNodes' | 'minNodes' | 'perNode' | 'ray' | 'features'>
): boolean {
  const hasFixedRanks = needs.perNode || needs.features?.includes('mpi') === true
  return !hasFixedRanks && needs.ray !== 'none' && mostNodes(needs) > (needs.minNodes || needs.nodes)
}

/** Whether the member left because it was idle. The lead has its files. */
export function isReturned(loss: Pick<Loss, 'reasonCode'> | undefined): boolean {
  return loss?.reasonCode === ReasonCode.idle
}

/** Whether a loss concerns the lease with this epoch, and not an earlier one of the same provider. */
export function isLossOf(loss: Pick<Loss, 'lostEpoch'>, epoch: number | undefined): boolean {
  return loss.lostEpoch === undefined || loss.lostEpoch === epoch
}

/** Adds members. One that joins again takes the place of its earlier entry. */
export function withMembers<M extends RosterEntry>(members: readonly M[], added: readonly M[]): M[] {
  return [...new Map([...members, ...added].map((member) => [member.peer, member])).values()]
}

export function isOriginal({ replaces }: RosterEntry): boolean {
  return replaces === undefined
}

/** The peer's position among the replacements, from 1. It is 0 for any other peer. */
export function replacementNumber(members: readonly RosterEntry[], peer: PeerId): number {
  return members.filter((each) => !isOriginal(each)).findIndex((each) => each.peer === peer) + 1
}

export function isReplacement(list: { members: readonly RosterEntry[] } | undefined, peer: PeerId): boolean {
  return replacementNumber(list?.members ?? [], peer) > 0
}

/** The latest member of each rank, lost or not. */
export function byRank<M extends RosterEntry>(members: readonly M[]): M[] {
  return [...new Map(members.map((member, position) => [member.replaces ?? position, member])).values()]
}

/**
 * Whether training can continue without `peer`. An original member must remain, because no replacement can finish it.
 */
export function canSpare(present: readonly RosterEntry[], peer: PeerId, minNodes: number): boolean {
  const remaining = present.filter((member) => member.peer !== peer)
  return remaining.length >= minNodes && remaining.some(isOriginal)
}

export function revisionOf(commit: Commit | undefined): number {
  return commit?.amendment?.revision ?? 0
}

/** The members of an amendment that are new, or have joined again. */
export function addedMembers(previous: Commit, next: Commit): Member[] {
  return next.members.filter(({ index }, position) => index !== previous.members[position]?.index)
}
