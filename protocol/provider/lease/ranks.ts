/** Assigns ranks and starts a member's process in `perNode` jobs, where every member runs the command. */
import type { Commit, PeerId } from '../../messages/messages.ts'
import type { Gang, LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'

/**
 * A member's zero-based position in the signed member list. The member that runs Ray's head is first, so it has rank 0.
 * A replacement has the rank of the member that it replaces.
 */
export function rankOf(commit: Commit, peer: PeerId): number {
  const position = commit.members.findIndex((member) => member.peer === peer)
  return commit.members[position]?.replaces ?? position
}

/** Starts this member's own process. The caller has just journalled Started, so this happens once (I7). */
export function startRank(transition: Transition, { lease, epoch, requester }: LeaseRow | Gang, commit: Commit): void {
  const rank = rankOf(commit, transition.options.self)
  transition.effects.push({ type: 'startProgram', lease, epoch, command: commit.command, requester, rank })
}

/** The `rank` field for process events. It is set only if every member runs a process. */
export function rankField(transition: Transition, commit: Commit): { rank?: number } {
  return commit.perNode ? { rank: rankOf(commit, transition.options.self) } : {}
}
