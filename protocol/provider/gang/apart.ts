/**
 * Members that cannot be joined: their tunnel is open on both sides, and nothing arrives through it. The attempt then
 * ends before the start, so nothing is billed, and its outcome names the pair.
 */
import { LOST_ALL_MS, RESPONDER_TUNNEL_MS, TUNNEL_MS } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import { type Commit, EndCause, type PeerId } from '../../messages/messages.ts'
import { endLease } from '../lease/ending.ts'
import { failBeforeStart } from './gang.ts'
import { isSlow } from './slow.ts'
import { TunnelPhase } from '../gang-phases.ts'
import { LeasePhase } from '../lease-phases.ts'
import type { LeaseRow } from '../state.ts'
import type { Turn } from '../turn.ts'

/** What a node says about the cause is cut to this length, because it travels in several messages. */
const MAX_REASON_CHARS = 200

/** Ends the attempt if a tunnel has been open for too long without a packet. Called every second. */
export function checkTunnels(turn: Turn, row: LeaseRow): void {
  if (row.phase !== LeasePhase.leased) return
  const { monoMs } = turn.at
  const silent = Object.values(turn.member(row.lease).tunnels).find(({ peer, phase, initiate, openMono = monoMs }) => {
    const usualMs = initiate ? TUNNEL_MS : RESPONDER_TUNNEL_MS
    return phase === TunnelPhase.open && monoMs - openMono >= (isSlow(turn, row.lease, peer) ? LOST_ALL_MS : usualMs)
  })
  if (silent !== undefined) endApart(turn, row, silent.peer, '')
}

/** The node has no path left to try. */
export function onTunnelFailed(turn: Turn, row: LeaseRow, report: Report & { type: 'tunnelFailed' }): void {
  const { peer, reason } = report
  const tunnel = turn.member(row.lease).tunnels[peer]
  if (row.phase !== LeasePhase.leased || tunnel === undefined || tunnel.phase === TunnelPhase.up)
    return turn.emitDropped('tunnelFailed', 'the tunnel is up or no longer needed', { peer, job: row.job })
  endApart(turn, row, peer, reason)
}

/** Begins to count anew how long tunnels are silent, because this process stood still. */
export function restartTunnelClocks(turn: Turn, lease: string): void {
  const { tunnels } = turn.member(lease)
  const waiting = Object.values(tunnels).filter(({ phase }) => phase === TunnelPhase.open)
  if (waiting.length === 0) return
  const changed = Object.fromEntries(waiting.map((tunnel) => [tunnel.peer, { ...tunnel, openMono: turn.at.monoMs }]))
  turn.updateMember(lease, { tunnels: { ...tunnels, ...changed } })
}

/** The lead hears of it from the LeaseEnd, unless this member is the lead. */
function endApart(turn: Turn, row: LeaseRow, peer: PeerId, reason: string): void {
  const { self } = turn.options
  const cause = EndCause.notStarted
  const detail = describePair(row.commit, self, peer, reason.slice(0, MAX_REASON_CHARS))
  const gang = turn.gang(row.lease)
  if (gang !== undefined) failBeforeStart(turn, gang, { cause, detail, apart: peer }, self)
  endLease(turn, row, cause, detail, { apart: peer })
}

/**
 * `udp between amber-newt and navy-finch: UDP is blocked at navy-finch`. The names are in the order of the Commit, so
 * that both members say the same. Whoever reads the reason is elsewhere, so its `here` becomes this member's name.
 */
function describePair(commit: Commit | undefined, self: PeerId, peer: PeerId, reason: string): string {
  const nameOf = (one: PeerId): string => commit?.members.find((member) => member.peer === one)?.name || one
  const pair = commit?.members.map((member) => member.peer).filter((one) => one === self || one === peer) ?? []
  const why = reason.replaceAll(/\bhere\b/g, `at ${nameOf(self)}`)
  return `udp between ${pair.map(nameOf).join(' and ')}${why === '' ? '' : `: ${why}`}`
}
