/** Setting types for network addresses. */
import { isIPv4, isIPv6 } from 'node:net'
import * as z from 'zod'
import { PEER_ID } from '../text/peer-id.ts'
import { type Kind, list } from './kinds.ts'

const WEBSOCKET = /(?<=\/tcp\/\d+)(\/tls)?\/ws(?=\/|$)/

/** Whether this node's transports support a multiaddr. `needsPeer` also requires a trailing peer ID. */
export function isAddress(value: string, needsPeer: boolean): boolean {
  const [empty, net, host = '', tcp, port = '', p2p, peer = '', ...rest] = value.replace(WEBSOCKET, '').split('/')
  const hosts: Record<string, boolean> = {
    ip4: isIPv4(host),
    ip6: isIPv6(host),
    dns: isHostName(host),
    dns4: isHostName(host),
    dns6: isHostName(host)
  }
  if (empty !== '' || net === undefined || hosts[net] !== true || tcp !== 'tcp' || rest.length > 0) return false
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535) return false
  return p2p === undefined ? !needsPeer : p2p === 'p2p' && PEER_ID.test(peer)
}

/** The relayed address of a node behind NAT: the relay's address, followed by the node's peer ID. */
function isRelayedAddress(value: string): boolean {
  const [relay = '', peer = '', ...rest] = value.split('/p2p-circuit/p2p/')
  return rest.length === 0 && PEER_ID.test(peer) && isAddress(relay, true)
}

/** A `/dnsaddr` multiaddr: a DNS name whose TXT records list addresses. */
function isAddressList(value: string): boolean {
  const [empty, net, host = '', p2p, peer = '', ...rest] = value.split('/')
  if (empty !== '' || net !== 'dnsaddr' || !isHostName(host) || rest.length > 0) return false
  return p2p === undefined || (p2p === 'p2p' && PEER_ID.test(peer))
}

function isHostName(host: string): boolean {
  return (
    host.length <= 253 && /^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.?$/i.test(host)
  )
}

/** Addresses to listen on or to announce. */
export const addresses: Kind<string[]> = list(
  z.string().refine((value) => isAddress(value, false)),
  'addresses like /ip4/0.0.0.0/tcp/4101, /ip6/::/tcp/4101 or /dns/gpu.example.org/tcp/4101, separated by commas (TCP, or WebSockets with /ws or /tls/ws at the end)',
  'ADDR,…'
)

/** Addresses of bootstrap nodes. The peer ID identifies the node expected at each address. */
export const peerAddresses: Kind<string[]> = list(
  z.string().refine((value) => isAddress(value, true) || isRelayedAddress(value) || isAddressList(value)),
  "addresses with a peer ID, like /ip4/192.0.2.7/tcp/4101/p2p/12D3KooW…, or a DNS name that resolves to a list of them, like /dnsaddr/example.org, separated by commas (the other node's `swarm start` prints its own)",
  'ADDR,…'
)

/** Addresses of name servers. */
export const nameServers: Kind<string[]> = list(
  z.string().refine((value) => isIPv4(value) || isIPv6(value)),
  'addresses like 9.9.9.9, separated by commas',
  'ADDR,…'
)

function isEndpoint(value: string): boolean {
  const port = Number(/^[a-z0-9][a-z0-9.-]{0,252}:(\d{1,5})$/i.exec(value)?.[1])
  return port >= 1 && port <= 65_535
}

/** A list of `HOST:PORT` endpoints. */
export const endpoints: Kind<string[]> = list(
  z.string().refine((value) => isEndpoint(value)),
  'a host and a port like 192.0.2.7:6881, separated by commas',
  'HOST:PORT,…'
)
