/**
 * Heartbeats between the lead (`commit.driver`), the other members and the requester, and how the lead detects lost
 * members (README, section 9). A `Gang` is the lead's state for the attempt.
 */
import { HEARTBEAT_EVERY_MS, LEAD_HEARD_MS, LOST_ALL_MS, LOST_FORMING_MS, LOST_MS, STALLED_MS } from '../../limits.ts'
import { contentionField } from '../bidding/contention.ts'
import { EndCause, type MessageOf, type PeerId, ReasonCode, type Heartbeat } from '../../messages/messages.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { LeasePhase } from '../lease-phases.ts'
import { timerKey, type Transition } from '../transition.ts'
import { checkTunnels, restartTunnelClocks } from './apart.ts'
import { findNeverStarted } from './exits.ts'
import { onMemberLost } from './finish.ts'
import { sendLatest } from './gang.ts'
import { inspectionField } from './inspection.ts'
import { leavingField } from '../hours.ts'
import { shouldKillImmediately } from '../lease/drop-out.ts'
import { canContinueWithout, isLost, sendMemberList, isJoining } from './losses.ts'
import { epochOf } from '../lease/mesh.ts'
import { notePreparing, preparingField } from './preparing.ts'
import { isSlow } from './slow.ts'
import { rankOf } from '../lease/ranks.ts'
import { GangPhase } from '../gang-phases.ts'
import { sendSyncStatus } from '../lease/sync.ts'
import { givesUpField, outageLimitMs } from './outage.ts'
import { stopReason } from '../../messages/owner-stop.ts'

const SYNC_EVERY_BEATS = 5

/** Sends one round of heartbeats. Then the lead checks for silent members, and every member checks its tunnels. */
export function onHeartbeatTimer(transition: Transition, row: LeaseRow): void {
  const { lease, commit } = row
  if (commit === undefined || row.phase === LeasePhase.ended) return
  const { beats, beatMono } = transition.member(lease)
  const { monoMs } = transition.at
  const stalled = monoMs - beatMono > STALLED_MS
  const started = row.startedMono !== undefined
  transition.updateMember(lease, { beatMono: monoMs, beats: started ? beats + 1 : 0 })
  if (stalled) {
    resetHeartbeatTimeouts(transition, lease)
    restartTunnelClocks(transition, lease)
  }
  const isLead = commit.driver === transition.options.self
  // Whether a failed program's sandbox is being kept for debugging.
  const isInspected = transition.gang(lease)?.held !== undefined
  const toRequester = started
    ? beats % 2 === 1 || isInspected
    : isLead && preparingField(transition, row).preparing !== undefined
  for (const peer of heartbeatTargets(transition, row, toRequester)) sendHeartbeat(transition, row, peer)
  if (beats % SYNC_EVERY_BEATS === 1) sendSyncStatus(transition, row)
  transition.setTimer(timerKey('beat', lease), HEARTBEAT_EVERY_MS)
  const gang = transition.gang(lease)
  if (gang !== undefined && gang.outcome === undefined) checkHeartbeatTimeouts(transition, gang)
  checkTunnels(transition, transition.row(lease) ?? row)
}

/**
 * The lead sends to all remaining members, and they send to the lead. After Started, every second heartbeat also goes
 * to the requester. Before that, only the lead sends to it, while an environment is being built.
 */
function heartbeatTargets(transition: Transition, row: LeaseRow, toRequester: boolean): PeerId[] {
  const { self } = transition.options
  const { driver = self, members = [] } = row.commit ?? {}
  const gang = transition.gang(row.lease)
  const others = members.map(({ peer }) => peer).filter((peer) => peer !== self && !(gang && isLost(gang, peer)))
  const mesh = driver === self ? others : [driver]
  return [...new Set(toRequester ? [...mesh, row.requester] : mesh)]
}

/** A `count` of 0 means that this member has not started yet. Only a higher one confirms Started. */
function sendHeartbeat(transition: Transition, row: LeaseRow, to: PeerId): void {
  const { job, attempt, epoch } = row
  const { beats: count, stored, checkpointAttempt } = transition.member(row.lease)
  const statusFields = { ...(stored === undefined ? {} : { stored }), ...preparingField(transition, row) }
  const { settings } = transition.state.live
  const requesterFields =
    to !== row.requester
      ? {}
      : {
          ...(checkpointAttempt !== undefined && { checkpointAttempt }),
          ...inspectionField(transition, row),
          ...hearsLeadField(transition, row),
          ...givesUpField(transition, row),
          ...demandFields(transition, row),
          ...(count > 0 && contentionField(transition, row)),
          ...(settings && leavingField(settings, transition.at.wallMs))
        }
  const stopCode = row.ending?.reasonCode
  const leadFields =
    to === row.commit?.driver && stopsAllRanks(transition, row)
      ? ({ stopping: true, ...(stopCode && { stopCode }) } as const)
      : {}
  transition.send(to, {
    type: 'heartbeat',
    job,
    attempt,
    epoch,
    count,
    ...statusFields,
    ...requesterFields,
    ...leadFields
  })
}

function demandFields(transition: Transition, { lease }: LeaseRow): Pick<Heartbeat, 'nodesWanted' | 'endsInMs'> {
  const { nodesWanted } = transition.member(lease)
  if (!nodesWanted) return {}
  const { leasesEndAt } = transition.state.live.settings ?? {}
  if (leasesEndAt === undefined) return { nodesWanted }
  return { nodesWanted, endsInMs: Math.max(0, Math.floor(leasesEndAt - transition.at.wallMs)) }
}

/**
 * Notifies the lead that this rank is stopping. The other ranks need their SIGTERM now, because after this rank exits
 * they would fail in their next collective operation.
 */
export function announceStop(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  if (row?.commit !== undefined && stopsAllRanks(transition, row)) sendHeartbeat(transition, row, row.commit.driver)
}

/**
 * Whether this member's provider is stopping gracefully in a `perNode` job, so that the lead must stop the other ranks
 * too.
 */
function stopsAllRanks(transition: Transition, row: LeaseRow): boolean {
  const { commit, ending } = row
  if (commit?.perNode !== true || commit.driver === transition.options.self || ending?.usage === undefined) return false
  return ending.cause === EndCause.withdrawn && !shouldKillImmediately(transition, row, ending.cause, false)
}

function onMemberStopping(transition: Transition, gang: Gang, peer: PeerId, stopCode?: string): void {
  if (gang.phase !== GangPhase.running || isLost(gang, peer)) return
  if (canContinueWithout(transition, gang, peer, EndCause.withdrawn)) return
  transition.updateMember(gang.lease, { stopping: peer })
  onMemberLost(transition, gang, peer, EndCause.withdrawn, stopReason(stopCode))
}

/**
 * Tells the requester that this member still hears from the lead, which may be working although its link to the
 * requester is down.
 */
function hearsLeadField(transition: Transition, { lease, commit }: LeaseRow): { hearsLead?: true } {
  const { driver = transition.options.self } = commit ?? {}
  const heardMonoMs = transition.member(lease).heard[driver]
  const isHeard = heardMonoMs !== undefined && transition.at.monoMs - heardMonoMs <= LEAD_HEARD_MS
  return driver !== transition.options.self && isHeard ? { hearsLead: true } : {}
}

function checkHeartbeatTimeouts(transition: Transition, gang: Gang): void {
  const { lease, commit, ends } = gang
  const { self } = transition.options
  const others = commit.members
    .map(({ peer }) => peer)
    .filter((peer) => peer !== self && ends[peer] === undefined && !isLost(gang, peer))
  const { heard, cutOff } = transition.member(lease)
  const sinceLastMessageMs = (peer: PeerId): number => transition.at.monoMs - (heard[peer] ?? transition.at.monoMs)
  const silent = others.filter((peer) => sinceLastMessageMs(peer) >= silenceLimitMs(transition, gang, peer))
  const allSilent = others.length > 1 && silent.length === others.length
  if (allSilent !== cutOff) transition.updateMember(lease, { cutOff: allSilent })
  if (cutOff && !allSilent) return resetHeartbeatTimeouts(transition, lease)
  const [first] = silent
  const neverStarted = findNeverStarted(transition, gang)
  if (neverStarted !== undefined)
    return onMemberLost(
      transition,
      gang,
      neverStarted,
      EndCause.runtimeFailed,
      `rank ${rankOf(commit, neverStarted)} did not start its process`
    )
  if (first === undefined || (allSilent && silent.some((peer) => sinceLastMessageMs(peer) < LOST_ALL_MS))) return
  for (const peer of silent) {
    const currentGang = transition.gang(lease)
    if (currentGang === undefined || currentGang.outcome !== undefined) return
    onMemberLost(transition, currentGang, peer, EndCause.providerLost, {
      detail: `silent for ${Math.round(sinceLastMessageMs(peer) / 1000)} s`,
      reasonCode: ReasonCode.silent
    })
  }
}

function silenceLimitMs(transition: Transition, gang: Gang, peer: PeerId): number {
  const usualMs = gang.started === undefined || isJoining(transition, gang, peer) ? LOST_FORMING_MS : LOST_MS
  return Math.max(isSlow(transition, gang.lease, peer) ? LOST_ALL_MS : usualMs, outageLimitMs(transition, gang, peer))
}

/** Restarts all heartbeat timeouts, because this peer itself was cut off or stalled. */
function resetHeartbeatTimeouts(transition: Transition, lease: string): void {
  const { heard } = transition.member(lease)
  transition.updateMember(lease, {
    heard: Object.fromEntries(Object.keys(heard).map((peer) => [peer, transition.at.monoMs]))
  })
}

/**
 * Messages that a requester sends only after it has learned of the start. Other members confirm the start with the
 * `count` in their heartbeats.
 */
const START_CONFIRMING_MESSAGES: ReadonlySet<string> = new Set(['heartbeat', 'leaseRenew', 'resultAck'])

/**
 * Records that a message arrived from a peer of this attempt. Some of the requester's messages also confirm Started or
 * the outcome.
 */
export function noteHeard(transition: Transition, row: LeaseRow, from: PeerId, type: string): void {
  const { lease, commit, requester } = row
  if (from !== requester && epochOf(commit, from) === undefined) return
  const gang = transition.gang(lease)
  // After the start, a Ready may be a delayed duplicate, so it does not prove liveness. Heartbeats do that instead.
  if (type === 'ready' && gang?.started !== undefined) return
  // A node that is back without the attempt refuses its messages.
  if (type === 'refusal' && commit?.terms.outageMs !== undefined) return
  const { heard, confirmed, answered } = transition.member(lease)
  transition.updateMember(lease, { heard: { ...heard, [from]: transition.at.monoMs } })
  if (from !== requester || gang === undefined) return
  const isMember = epochOf(commit, from) !== undefined
  const confirmsStart =
    from !== transition.options.self &&
    !isMember &&
    gang.started !== undefined &&
    !confirmed.includes(from) &&
    START_CONFIRMING_MESSAGES.has(type)
  if (confirmsStart) transition.updateMember(lease, { confirmed: [...confirmed, from] })
  const confirmsOutcome =
    gang.outcome !== undefined && (type === 'release' || type === 'leaseEndAck' || type === 'resultAck')
  if (confirmsOutcome && !answered) transition.updateMember(lease, { answered: true })
}

/**
 * A heartbeat shows that a member is alive and whether it has started. It must carry the epoch of the member's grant.
 */
export function onHeartbeat(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'heartbeat'>): void {
  const gang = transition.gang(row.lease)
  const epoch = epochOf(row.commit, from)
  if (epoch !== undefined && epoch !== body.epoch && from !== row.requester)
    return transition.drop(from, body, 'another epoch')
  if (epoch === undefined && from !== row.requester) return transition.drop(from, body, 'not of this attempt')
  if (from !== transition.options.self && epoch !== undefined) notePreparing(transition, row, body)
  if (from === row.requester && body.unitsInUse !== undefined && transition.state.live.isPrivate === true)
    transition.updateMember(row.lease, { unitsInUse: body.unitsInUse })
  // After an outage, the lead may still be waiting for a lease that ended long ago.
  const hasMissedEnd =
    from === row.commit?.driver && row.commit.terms.outageMs !== undefined && !row.acked.includes(from)
  if (hasMissedEnd && gang === undefined && row.end !== undefined) transition.send(from, row.end)
  if (gang === undefined) return
  const { confirmed } = transition.member(row.lease)
  const confirms = body.count > 0 && gang.started !== undefined && !confirmed.includes(from)
  if (confirms) transition.updateMember(row.lease, { confirmed: [...confirmed, from] })
  if (body.stopping === true && epoch !== undefined) onMemberStopping(transition, gang, from, body.stopCode)
  if (gang.outcome === undefined && isLost(gang, from) && from !== gang.requester)
    return sendMemberList(transition, gang, from)
  if (gang.phase === GangPhase.closed && gang.ends[from] === undefined && from !== gang.requester)
    sendLatest(transition, gang, from)
}
