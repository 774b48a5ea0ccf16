/**
 * The mesh of a lease: a WireGuard tunnel for each pair of members. The member with the smaller SHA-256 of its peer id
 * initiates it. The head is the member that runs Ray's head node.
 */
import type { MeshMember } from '../../effects.ts'
import type { Report } from '../../inputs.ts'
import type {
  Commit,
  MessageOf,
  PathHints,
  PeerId,
  TunnelAnswer,
  TunnelOffer,
  Member
} from '../../messages/messages.ts'
import type { LeaseRow, MemberState, Tunnel } from '../state.ts'
import { isLive, isRunning, LeasePhase } from '../lease-phases.ts'
import { timerKey, type Transition } from '../transition.ts'
import { type TunnelEvent, TunnelPhase, TUNNEL_TRANSITIONS } from '../gang-phases.ts'

/**
 * Caps the TunnelOffers buffered until this member can answer. They can be early because members get the Commit at
 * different times.
 */
const MAX_EARLY_OFFERS = 64
/** The length of a preshared key and of the Ray token. */
const SECRET_BYTES = 32
const NO_TOKEN = new Uint8Array(0)

/** The WireGuard keys and device now exist. The sandbox may still be starting. */
export function onPrepared(transition: Transition, row: LeaseRow, report: Report & { type: 'prepared' }): void {
  const { lease } = row
  if (transition.member(lease).prepared !== undefined || (row.phase !== LeasePhase.held && !isLive(row.phase))) return
  const { publicKey, endpoints } = report
  transition.updateMember(lease, { prepared: { publicKey, endpoints, ...pathHints(report) } })
  transition.span(row, 'sandbox', row.heldMono)
}

/**
 * Once the member is leased and prepared: joins the mesh, offers its tunnels, and answers offers that came too early.
 */
export function settleMesh(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  const { prepared, joinedMono, earlyOffers: early, commitBytes } = transition.member(lease)
  if (row?.commit === undefined || row.phase !== LeasePhase.leased || !prepared || joinedMono !== undefined) return
  const { members, head } = row.commit
  const { self } = transition.options
  const meshMembers = members.map(meshMember)
  const commitField = commitBytes === undefined ? {} : { commit: commitBytes }
  transition.effects.push({
    type: 'joinMesh',
    lease,
    epoch: row.epoch,
    self,
    members: meshMembers,
    head,
    ...commitField
  })
  const token = head === self ? { token: transition.at.rng.bytes(SECRET_BYTES) } : {}
  transition.updateMember(lease, { joinedMono: transition.at.monoMs, earlyOffers: {}, ...token })
  addTunnels(transition, lease, members)
  for (const offer of Object.values(early)) onTunnelOffer(transition, row, offer)
}

export function meshMember({ peer, index, name, replaces }: Member): MeshMember {
  return { peer, index, name, ...(replaces === undefined ? {} : { replaces }) }
}

/** Starts setting up a tunnel to each of these members that is not lost. */
export function addTunnels(transition: Transition, lease: string, members: readonly Member[]): void {
  const { lost, tunnels } = transition.member(lease)
  const others = members.filter(({ peer }) => peer !== transition.options.self && !lost.includes(peer))
  const added = Object.fromEntries(others.map(({ peer }) => [peer, newTunnel(transition, peer)]))
  transition.updateMember(lease, { tunnels: { ...tunnels, ...added } })
  for (const { peer, initiate } of Object.values(added)) if (initiate) sendOffer(transition, lease, peer)
}

function newTunnel(transition: Transition, peer: PeerId): Tunnel {
  const initiate = transition.compareHashes(transition.options.self, peer) < 0
  const presharedKey = initiate ? transition.at.rng.bytes(SECRET_BYTES) : NO_TOKEN
  return { peer, phase: initiate ? TunnelPhase.offering : TunnelPhase.waiting, initiate, presharedKey }
}

/** Sends a TunnelOffer, and retransmits it until it is answered. */
export function sendOffer(transition: Transition, lease: string, peer: PeerId): void {
  const row = transition.row(lease)
  const { tunnels, prepared } = transition.member(lease)
  const tunnel = tunnels[peer]
  if (row === undefined || !isLive(row.phase) || tunnel?.phase !== TunnelPhase.offering || !prepared) return
  const { job, attempt, epoch } = row
  const { presharedKey } = tunnel
  const token = ownToken(transition, row)
  transition.send(peer, { type: 'tunnelOffer', job, attempt, epoch, ...prepared, presharedKey, token })
  transition.scheduleRepeat(timerKey('offer', lease, peer))
}

/**
 * At the responder: opens the tunnel, and sends TunnelAnswer once the peer is configured on the WireGuard device. A
 * repeated offer is answered again.
 */
export function onTunnelOffer(transition: Transition, row: LeaseRow, message: MessageOf<'tunnelOffer'>): void {
  const { from, body } = message
  const { lease } = row
  const state = transition.member(lease)
  if (state.joinedMono === undefined) return bufferEarlyOffer(transition, row, message)
  const tunnel = state.tunnels[from]
  if (!isLive(row.phase) || tunnel === undefined || tunnel.initiate || body.epoch !== epochOf(row.commit, from))
    return transition.drop(from, body, 'not from the pair’s initiator under its epoch')
  if (isOpen(tunnel.phase)) return resendAnswer(transition, row, tunnel)
  if (advanceTunnel(transition, lease, tunnel, 'offered', body.presharedKey)) openTunnel(transition, row, from, body)
}

/** A repeated offer means that the initiator has not opened its side yet, so the packet timeout restarts. */
function resendAnswer(transition: Transition, row: LeaseRow, tunnel: Tunnel): void {
  if (tunnel.phase === TunnelPhase.open)
    replaceTunnel(transition, row.lease, { ...tunnel, openMono: transition.at.monoMs })
  sendAnswer(transition, row, tunnel.peer)
}

function bufferEarlyOffer(transition: Transition, row: LeaseRow, message: MessageOf<'tunnelOffer'>): void {
  const { earlyOffers: early } = transition.member(row.lease)
  if (row.phase !== LeasePhase.held && row.phase !== LeasePhase.leased) return
  if (Object.keys(early).length >= MAX_EARLY_OFFERS && early[message.from] === undefined) return
  transition.updateMember(row.lease, { earlyOffers: { ...early, [message.from]: message } })
}

/** At the initiator: the responder is ready, so this side of the tunnel can open. */
export function onTunnelAnswer(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'tunnelAnswer'>): void {
  const tunnel = transition.member(row.lease).tunnels[from]
  if (!isLive(row.phase) || !tunnel?.initiate || body.epoch !== epochOf(row.commit, from))
    return transition.drop(from, body, 'not from the pair’s responder under its epoch')
  if (!advanceTunnel(transition, row.lease, tunnel, 'answered', tunnel.presharedKey)) return
  transition.clearTimer(timerKey('offer', row.lease, from))
  openTunnel(transition, row, from, body)
}

/** Opens a tunnel with the exchanged keys. Addresses and allowed-ips come only from the signed member list. */
function openTunnel(transition: Transition, row: LeaseRow, peer: PeerId, body: TunnelOffer | TunnelAnswer): void {
  const { lease, epoch, commit } = row
  const { tunnels, token } = transition.member(lease)
  const isHead = commit?.head === peer
  if (isHead && token === undefined && body.token.length > 0) transition.updateMember(lease, { token: body.token })
  const index = commit?.members.find((member) => member.peer === peer)?.index ?? 0
  const { initiate = false, presharedKey = NO_TOKEN } = tunnels[peer] ?? {}
  const spec = {
    peer,
    index,
    publicKey: body.publicKey,
    presharedKey,
    endpoints: body.endpoints,
    initiate,
    isHead,
    ...pathHints(body)
  }
  transition.effects.push({ type: 'openTunnel', lease, epoch, peer: spec })
}

/** Omits empty hints, so that messages without any do not grow. */
function pathHints({ relays = [], paths = 0, streams = 0 }: PathHints): PathHints {
  return {
    ...(relays.length > 0 ? { relays } : {}),
    ...(paths > 0 ? { paths } : {}),
    ...(streams > 0 ? { streams } : {})
  }
}

/**
 * The peer is configured on the WireGuard device, so the responder can answer. A fallback to libp2p streams reports
 * this a second time.
 */
export function onTunnelOpen(transition: Transition, row: LeaseRow, peer: PeerId): void {
  const tunnel = transition.member(row.lease).tunnels[peer]
  if (tunnel?.phase === TunnelPhase.open)
    return replaceTunnel(transition, row.lease, { ...tunnel, openMono: transition.at.monoMs })
  if (!isLive(row.phase) || !tunnel || !advanceTunnel(transition, row.lease, tunnel, 'opened', tunnel.presharedKey))
    return
  transition.emit('tunnel:opened', row, { peer })
  if (!tunnel.initiate) sendAnswer(transition, row, peer)
}

/** The first authenticated packet has arrived: the two members reach each other. */
export function onTunnelUp(transition: Transition, row: LeaseRow, peer: PeerId): void {
  const tunnel = transition.member(row.lease).tunnels[peer]
  if (!isLive(row.phase) || !tunnel || !advanceTunnel(transition, row.lease, tunnel, 'packet', tunnel.presharedKey))
    return
  transition.emit('tunnel:up', row, { peer })
  checkMeshed(transition, row)
}

function sendAnswer(transition: Transition, row: LeaseRow, peer: PeerId): void {
  const { prepared } = transition.member(row.lease)
  if (prepared === undefined) return
  const { job, attempt, epoch } = row
  transition.send(peer, { type: 'tunnelAnswer', job, attempt, epoch, ...prepared, token: ownToken(transition, row) })
}

/** The attempt's Ray token if this member is the head. No other member passes it on. */
function ownToken(transition: Transition, row: LeaseRow): Uint8Array {
  return row.commit?.head === transition.options.self ? (transition.member(row.lease).token ?? NO_TOKEN) : NO_TOKEN
}

/** Applies an event to the tunnel's state machine. Returns false if the event has no effect in the current phase. */
function advanceTunnel(
  transition: Transition,
  lease: string,
  tunnel: Tunnel,
  event: TunnelEvent,
  presharedKey: Uint8Array
): boolean {
  const phase = TUNNEL_TRANSITIONS[tunnel.phase][event]
  if (phase === undefined) return false
  const opened = event === 'opened' ? { openMono: transition.at.monoMs } : {}
  replaceTunnel(transition, lease, { ...tunnel, phase, presharedKey, ...opened })
  return true
}

function replaceTunnel(transition: Transition, lease: string, tunnel: Tunnel): void {
  const { tunnels } = transition.member(lease)
  transition.updateMember(lease, { tunnels: { ...tunnels, [tunnel.peer]: tunnel } })
}

function checkMeshed(transition: Transition, row: LeaseRow): void {
  const state = transition.member(row.lease)
  if (state.meshed || !isMeshed(state)) return
  transition.updateMember(row.lease, { meshed: true })
  if (!isRunning(row.phase)) transition.span(row, 'tunnel', state.joinedMono ?? transition.at.monoMs)
}

/** Whether a packet has come from every other member. */
export function isMeshed(state: Readonly<MemberState>): boolean {
  return state.joinedMono !== undefined && Object.values(state.tunnels).every(({ phase }) => phase === TunnelPhase.up)
}

/** Whether the peer is configured on the WireGuard device in this phase. */
export function isOpen(phase: TunnelPhase): boolean {
  return phase === TunnelPhase.open || phase === TunnelPhase.up
}

/** The epoch of a member, from its grant in the signed member list. */
export function epochOf(commit: Commit | undefined, peer: PeerId): number | undefined {
  return commit?.members.find((member) => member.peer === peer)?.grant.body.epoch
}
