/**
 * Detects two members that cannot connect: their tunnel is open on both sides, but no packet arrives. The attempt then
 * ends unbilled before it starts, and its outcome names the pair.
 */
import { LOST_ALL_MS, RESPONDER_TUNNEL_MS, TUNNEL_MS } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import { type Commit, EndCause, type PeerId, ReasonCode } from '../../messages/messages.ts'
import { endLease } from '../lease/ending.ts'
import { failBeforeStart } from './gang.ts'
import { isSlow } from './slow.ts'
import { TunnelPhase } from '../gang-phases.ts'
import { LeasePhase } from '../lease-phases.ts'
import type { LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'

/** The reason is truncated because several size-limited messages carry it. */
const MAX_REASON_CHARS = 200

/** Ends the attempt if a tunnel has been open for too long without a packet. Called every second. */
export function checkTunnels(transition: Transition, row: LeaseRow): void {
  if (row.phase !== LeasePhase.leased) return
  const { monoMs } = transition.at
  const timedOut = Object.values(transition.member(row.lease).tunnels).find(
    ({ peer, phase, initiate, openMono = monoMs }) => {
      const timeoutMs = initiate ? TUNNEL_MS : RESPONDER_TUNNEL_MS
      return (
        phase === TunnelPhase.open &&
        monoMs - openMono >= (isSlow(transition, row.lease, peer) ? LOST_ALL_MS : timeoutMs)
      )
    }
  )
  if (timedOut !== undefined) endUnreachable(transition, row, timedOut.peer, '')
}

/** Called when the node has no network path to the peer left to try. */
export function onTunnelFailed(transition: Transition, row: LeaseRow, report: Report & { type: 'tunnelFailed' }): void {
  const { peer, reason } = report
  const tunnel = transition.member(row.lease).tunnels[peer]
  if (row.phase !== LeasePhase.leased || tunnel === undefined || tunnel.phase === TunnelPhase.up)
    return transition.emitDropped('tunnelFailed', 'the tunnel is up or no longer needed', { peer, job: row.job })
  endUnreachable(transition, row, peer, reason)
}

/** Restarts the tunnel timeouts after this process has stalled. */
export function restartTunnelClocks(transition: Transition, lease: string): void {
  const { tunnels } = transition.member(lease)
  const waiting = Object.values(tunnels).filter(({ phase }) => phase === TunnelPhase.open)
  if (waiting.length === 0) return
  const changed = Object.fromEntries(
    waiting.map((tunnel) => [tunnel.peer, { ...tunnel, openMono: transition.at.monoMs }])
  )
  transition.updateMember(lease, { tunnels: { ...tunnels, ...changed } })
}

/**
 * Ends the lease because `peer` is unreachable, and names it in the `apart` field. A remote lead learns of it from the
 * LeaseEnd.
 */
function endUnreachable(transition: Transition, row: LeaseRow, peer: PeerId, reason: string): void {
  const { self } = transition.options
  const cause = EndCause.notStarted
  const detail = describePair(row.commit, self, peer, reason.slice(0, MAX_REASON_CHARS))
  const why = { detail, reasonCode: ReasonCode.noTunnel }
  const gang = transition.gang(row.lease)
  if (gang !== undefined) failBeforeStart(transition, gang, { cause, ...why, apart: peer }, self)
  endLease(transition, row, cause, why, { apart: peer })
}

/**
 * Returns e.g. `udp between amber-newt and navy-finch: UDP is blocked at navy-finch`. Names are in Commit order, so
 * both members produce the same text. It is read on other machines, so the word "here" in the reason is replaced by
 * this member's name.
 */
function describePair(commit: Commit | undefined, self: PeerId, peer: PeerId, reason: string): string {
  const nameOf = (peerId: PeerId): string => commit?.members.find((member) => member.peer === peerId)?.name || peerId
  const pair = commit?.members.map((member) => member.peer).filter((peerId) => peerId === self || peerId === peer) ?? []
  const reasonText = reason.replaceAll(/\bhere\b/g, `at ${nameOf(self)}`)
  return `udp between ${pair.map(nameOf).join(' and ')}${reasonText === '' ? '' : `: ${reasonText}`}`
}
