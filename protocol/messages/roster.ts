/** The member list of a fault-tolerant attempt: the original members by rank, then their replacements. */
import type { Commit, Member, PeerId, Requirements } from './messages.ts'

type RosterEntry = Pick<Member, 'peer' | 'replaces'>

/** Whether the job's training continues when any one member is lost (README, section 9.6). */
export function survivesLosses({ sync, minNodes }: Pick<Requirements, 'sync' | 'minNodes'>): boolean {
  return sync === 'local' && minNodes > 0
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
  return members.filter(isOriginal).map((first, rank) => members.findLast(({ replaces }) => replaces === rank) ?? first)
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
