/** With `perNode` every member runs the command: the rank of a member, and the start of its process. */
import type { Commit, PeerId } from '../../messages/messages.ts'
import type { Gang, LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'

/** A member's place in the signed list, from 0. The head is the first, so it has rank 0. */
export function rankOf(commit: Commit, peer: PeerId): number {
  const place = commit.members.findIndex((member) => member.peer === peer)
  return commit.members[place]?.replaces ?? place
}

/** Starts this member's own process. The caller has just journalled Started, so this happens once (I7). */
export function startRank(transition: Transition, { lease, epoch, requester }: LeaseRow | Gang, commit: Commit): void {
  const rank = rankOf(commit, transition.options.self)
  transition.effects.push({ type: 'startProgram', lease, epoch, command: commit.command, requester, rank })
}

/** The rank for events about a process, if there is more than one. */
export function rankField(transition: Transition, commit: Commit): { rank?: number } {
  return commit.perNode ? { rank: rankOf(commit, transition.options.self) } : {}
}
