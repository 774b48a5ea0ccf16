/** Computes the minimal configuration changes between two sets of WireGuard peers. */
import type { UapiLines } from './uapi.ts'
import type { TunnelPeer } from '../verbs.ts'

/** Seconds between keep-alives of the initiator. NATs forget a UDP mapping after 30 s. */
const KEEPALIVE_SECONDS = 25

/** A peer's key as the userspace API writes it: 64 hex characters. */
export function hexKey(key: Uint8Array): string {
  return Buffer.from(key).toString('hex')
}

/**
 * The lines of WireGuard's userspace API that turn `before` into `after`. Unchanged peers are left alone, because
 * setting them again would drop their session. A peer that needs an immediate handshake is removed and added again,
 * because WireGuard itself retries only after 5 s. Allowed IPs are never removed individually: older versions of
 * wireguard-go cannot do that.
 */
export function peerLines(before: TunnelPeer[], after: TunnelPeer[]): UapiLines {
  const oldPeers = new Map(before.map((peer) => [hexKey(peer.publicKey), peer]))
  const lines: UapiLines = []
  for (const key of oldPeers.keys()) {
    if (!after.some((peer) => hexKey(peer.publicKey) === key)) lines.push(`public_key=${key}`, 'remove=true')
  }
  for (const peer of after) {
    const oldPeer = oldPeers.get(hexKey(peer.publicKey))
    if (oldPeer !== undefined && isSamePeer(oldPeer, peer)) continue
    if (oldPeer !== undefined && needsHandshake(oldPeer, peer))
      lines.push(`public_key=${hexKey(peer.publicKey)}`, 'remove=true')
    lines.push(...linesOf(peer))
  }
  return lines
}

function linesOf(peer: TunnelPeer): UapiLines {
  const lines = [`public_key=${hexKey(peer.publicKey)}`]
  if (peer.presharedKey !== undefined) lines.push(`preshared_key=${hexKey(peer.presharedKey)}`)
  lines.push('replace_allowed_ips=true', ...peer.allowedIps.map((cidr) => `allowed_ip=${cidr}`))
  if (peer.endpoint !== undefined) lines.push(`endpoint=${endpointText(peer.endpoint)}`)
  if (isInitiator(peer)) lines.push(`persistent_keepalive_interval=${KEEPALIVE_SECONDS}`)
  return lines
}

/**
 * Whether an existing peer needs a new handshake. If the node chooses the peer's network `path`, the endpoint is
 * virtual and can change during a session, so only a new `handshake` value counts.
 */
function needsHandshake(before: TunnelPeer, after: TunnelPeer): boolean {
  return after.path === undefined ? !isSameEndpoint(before, after) : before.handshake !== after.handshake
}

/** Whether this side starts the handshake, which its first keep-alive triggers. */
function isInitiator({ endpoint, path, handshake }: TunnelPeer): boolean {
  return path === undefined ? endpoint !== undefined : handshake !== undefined
}

/** `1.2.3.4:51820` or `[fd00::1]:51820`. */
export function endpointText({ address, port }: { address: string; port: number }): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`
}

function isSamePeer(a: TunnelPeer, b: TunnelPeer): boolean {
  const psk = (peer: TunnelPeer): string => (peer.presharedKey === undefined ? '' : hexKey(peer.presharedKey))
  return (
    isSameEndpoint(a, b) &&
    a.handshake === b.handshake &&
    psk(a) === psk(b) &&
    [...a.allowedIps].sort().join() === [...b.allowedIps].sort().join()
  )
}

function isSameEndpoint(a: TunnelPeer, b: TunnelPeer): boolean {
  return a.endpoint?.address === b.endpoint?.address && a.endpoint?.port === b.endpoint?.port
}
