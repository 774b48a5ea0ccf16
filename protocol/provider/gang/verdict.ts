/** In fault-tolerant training, the lead distinguishes lost members from program failures (README, section 9.6). */
import { VERDICT_MS } from '../../limits.ts'
import { outcomeOf } from '../../messages/make.ts'
import { EndCause, type Outcome, type PeerId } from '../../messages/messages.ts'
import { isOriginal, isReplacement } from '../../messages/roster.ts'
import { GangPhase } from '../gang-phases.ts'
import { isRunning } from '../lease-phases.ts'
import { endLease } from '../lease/ending.ts'
import { syncOf } from '../lease/sync.ts'
import type { Gang, LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'
import { presentMembers } from '../lease/drop-out.ts'
import { onMemberLost } from './finish.ts'
import { decideOutcome } from './gang.ts'
import { inspectOrDecide } from './inspection.ts'
import { canContinueWithout, lossesOf } from './losses.ts'

export function settleTraining(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  const gang = transition.gang(lease)
  if (row === undefined || !isRunning(row.phase) || gang?.phase !== GangPhase.running || gang.held !== undefined) return
  const { excluded, isMajority } = largestPartition(transition, row, gang)
  const { disputeMono: previousDisputeMono } = transition.member(lease)
  // Since when some training processes have excluded others. A minority's report is accepted only after `VERDICT_MS`.
  const disputeMono = excluded.length === 0 ? undefined : (previousDisputeMono ?? transition.at.monoMs)
  if (disputeMono !== previousDisputeMono) transition.updateMember(lease, { disputeMono })
  const isSettled = isMajority || isOverdue(transition, lease, disputeMono)
  const lost = excluded.find((peer) => isSettled || hasFailed(gang, peer)) ?? failedReplacement(transition, row, gang)
  if (lost === undefined) return excluded.length === 0 ? judgeExits(transition, row, gang) : undefined
  declareLost(transition, row, gang, lost)
  settleTraining(transition, lease)
}

/**
 * The members that the largest partition of training processes has excluded. `left` is the size of a partition. Ties go
 * to the lowest rank.
 */
function largestPartition(
  transition: Transition,
  row: LeaseRow,
  gang: Gang
): { excluded: PeerId[]; isMajority: boolean } {
  const present = presentMembers(transition, row)
  // A replacement leaves by itself when training ends.
  const counted = present.filter((each) => isOriginal(each) || exitOf(gang, each.peer) === undefined)
  const [partition] = present
    .filter(isOriginal)
    .map(({ peer }) => syncOf(transition, row.lease, peer))
    .map(({ lost, left }) => ({ left, excluded: lost.filter((peer) => counted.some((each) => each.peer === peer)) }))
    .filter(({ excluded }) => excluded.length > 0)
    .sort((a, b) => b.left - a.left)
  return { excluded: partition?.excluded ?? [], isMajority: 2 * (partition?.left ?? 0) > present.length }
}

function failedReplacement(transition: Transition, row: LeaseRow, gang: Gang): PeerId | undefined {
  const neverJoined = (peer: PeerId): boolean =>
    exitOf(gang, peer) !== undefined && !syncOf(transition, row.lease, peer).started
  return presentMembers(transition, row).find(
    (each) => !isOriginal(each) && (hasFailed(gang, each.peer) || neverJoined(each.peer))
  )?.peer
}

function declareLost(transition: Transition, row: LeaseRow, gang: Gang, peer: PeerId): void {
  const exit = exitOf(gang, peer)
  const detail =
    exit === undefined
      ? 'the others lost its training process'
      : `its process ended: ${exit.detail || `exit code ${exit.exitCode}`}`
  const isOutOfMemory = exit?.cause === EndCause.outOfMemory && !isReplacement(gang.commit, peer)
  const cause = isOutOfMemory ? EndCause.outOfMemory : EndCause.providerLost
  if (peer === transition.options.self && canContinueWithout(transition, gang, peer, cause))
    endLease(transition, row, EndCause.released, detail)
  else onMemberLost(transition, gang, peer, cause, detail)
}

/**
 * Decides the outcome from the exits of the remaining original members. After a failure it waits for the other members,
 * which may still report the failed one as lost.
 */
function judgeExits(transition: Transition, row: LeaseRow, gang: Gang): void {
  const peers = presentMembers(transition, row)
    .filter(isOriginal)
    .map(({ peer }) => peer)
  const exits = gang.exits?.filter(({ peer }) => peers.includes(peer)) ?? []
  const failure = exits.find(({ peer }) => hasFailed(gang, peer))
  if (exits.length < peers.length && !isOverdue(transition, row.lease, failure?.mono)) return
  if (failure !== undefined) return onProgramFailure(transition, gang, failure.outcome)
  const rankZeroPeer = gang.commit.members[0]?.peer ?? ''
  const hasWeights = peers.some((peer) => peer === rankZeroPeer || syncOf(transition, row.lease, peer).savedBy === peer)
  const originalCount = gang.commit.members.filter(isOriginal).length
  const outcome = hasWeights
    ? outcomeOf(
        EndCause.succeeded,
        `on ${peers.length === originalCount ? 'all' : `${peers.length} of`} ${originalCount} members`
      )
    : outcomeOf(EndCause.providerLost, 'it had rank 0, and no other provider saved the weights', rankZeroPeer)
  decideOutcome(transition, gang, outcome)
}

/**
 * Handles a program failure. If a member was lost earlier, the loss may have caused the failure, so the job restarts.
 */
function onProgramFailure(transition: Transition, gang: Gang, failure: Outcome): void {
  const loss = lossesOf(gang).findLast(({ peer }) => !isReplacement(gang.commit, peer))
  if (loss === undefined) return inspectOrDecide(transition, gang, failure)
  const detail = `the program failed without it (${failure.detail})`
  decideOutcome(transition, gang, outcomeOf(EndCause.providerLost, detail, loss.peer, failure.lastLines))
}

/**
 * Whether `VERDICT_MS` has passed. Measures at the last heartbeat tick, so that a duplicate message cannot trigger a
 * decision (I9).
 */
function isOverdue(transition: Transition, lease: string, sinceMono = Infinity): boolean {
  return transition.member(lease).beatMono - sinceMono >= VERDICT_MS
}

function exitOf(gang: Gang, peer: PeerId): Outcome | undefined {
  return gang.exits?.find((exit) => exit.peer === peer)?.outcome
}

function hasFailed(gang: Gang, peer: PeerId): boolean {
  return (exitOf(gang, peer)?.cause ?? EndCause.succeeded) !== EndCause.succeeded
}
