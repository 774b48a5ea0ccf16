/**
 * The wire format of path probes between two members of a job. A pong reports the ping's source address. Both carry a
 * MAC whose key is derived from the tunnel's preshared key. They are sent from the tunnel's own port, so they use the
 * same NAT mapping as WireGuard.
 *
 * | bytes | ping | pong |
 * |---|---|---|
 * | 4 | `SWP` and the version | the same |
 * | 1 | 1 | 2 |
 * | 1 | 1 if the sender has a public address of its own, 0 if it is behind NAT | the same |
 * | 8 | tag of the pair and direction | the same |
 * | 8 | id, random | id of the ping |
 * | 4 | 0 | how long the pong was held back, µs |
 * | 20 | the sender's NAT-mapped address, or zeros | the address from which the ping came |
 * | | zero padding, for MTU probes | |
 * | 16 | MAC | MAC |
 *
 * Addresses use STUN's format with all bits inverted, because some NATs rewrite addresses in payloads.
 *
 * Type 3 carries the sender's current relays, and gets no reply. Its fields from the id to the address are zero,
 * followed by a `RelayList` of `proto/swarm.proto` and the MAC.
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto'
import { isIP } from 'node:net'
import { wire } from '../../../proto/wire.ts'
import type { Endpoint, RelayPoint } from '../../../protocol/messages/messages.ts'
import { plainAddress, readAddress } from './stun-wire.ts'

/** The probe protocol's version, sent as `paths` in TunnelOffer and TunnelAnswer. */
export const PATHS_VERSION = 1

/** WireGuard's datagrams begin with 1 to 4 and three zeros, and STUN's with 0 or 1. */
const MAGIC = Buffer.from([0x53, 0x57, 0x50, PATHS_VERSION])
const PING = 1
const PONG = 2
const RELAYS = 3

const TYPE_AT = 4
const PUBLIC_AT = 5
const TAG_AT = 6
const ID_AT = 14
const HELD_AT = 22
const ADDRESS_AT = 26
const LIST_AT = 46
const MAC_BYTES = 16
/** STUN's family code for IPv4, and the encoded length of such an address. */
const IPV4 = 1
const IPV4_BYTES = 8

/** Keeps a relay list within the minimum MTU. */
const MAX_RELAYS = 12

/** The size of a pong and of the smallest ping. They are equal to prevent amplification. */
export const PROBE_BYTES = 62

/** A pair has one key per direction, so that a probe cannot be reflected back to its sender. */
export interface ProbeKeys {
  send: ProbeKey
  receive: ProbeKey
}

export interface ProbeKey {
  secret: Uint8Array
  /** Tells the receiver which key to use. */
  tag: Buffer
}

interface Probe {
  id: Buffer
  /** Whether the sender has a public address of its own. */
  isPublic: boolean
}

export interface Ping extends Probe {
  type: 'ping'
  /** The address at which others see the sender, if it knows that. */
  own?: Endpoint
  /** Length of the datagram. */
  bytes: number
}

export interface Pong extends Probe {
  type: 'pong'
  heldUs: number
  /** The address from which the ping came. */
  mapped: Endpoint
}

/** The sender's current relays, lowest RTT first. */
export interface RelayUpdate {
  type: 'relays'
  relays: RelayPoint[]
}

/** Derives the keys of a pair from the preshared key of its tunnel. */
export function probeKeys(presharedKey: Uint8Array, isInitiator: boolean): ProbeKeys {
  const keyOf = (from: string): ProbeKey => {
    const secret = createHmac('sha256', presharedKey).update(`swarm/paths/v${PATHS_VERSION}/${from}`).digest()
    return {
      secret,
      tag: createHash('sha256')
        .update(secret)
        .digest()
        .subarray(0, ID_AT - TAG_AT)
    }
  }
  const initiator = keyOf('initiator')
  const responder = keyOf('responder')
  return isInitiator ? { send: initiator, receive: responder } : { send: responder, receive: initiator }
}

/** Encodes a ping, padded to `bytes`. */
export function encodePing(key: ProbeKey, ping: Omit<Ping, 'type' | 'bytes'>, bytes = PROBE_BYTES): Buffer {
  const data = Buffer.alloc(Math.max(bytes, PROBE_BYTES))
  if (ping.own !== undefined) data.set(inverted(plainAddress(ping.own, ping.own.port)), ADDRESS_AT)
  return sealed(key, PING, ping, data)
}

export function encodePong(key: ProbeKey, pong: Omit<Pong, 'type'>): Buffer {
  const { heldUs, mapped } = pong
  const data = Buffer.alloc(PROBE_BYTES)
  data.writeUInt32BE(Math.min(Math.round(heldUs), 0xffffffff), HELD_AT)
  data.set(inverted(plainAddress(mapped, mapped.port)), ADDRESS_AT)
  return sealed(key, PONG, pong, data)
}

/** Encodes the first relays of a list, as many as fit. */
export function encodeRelays(key: ProbeKey, relays: readonly RelayPoint[]): Buffer {
  const list = wire.RelayList.encode({ relays: relays.slice(0, MAX_RELAYS) }).finish()
  const data = Buffer.alloc(PROBE_BYTES + list.length)
  data.set(list, LIST_AT)
  return sealed(key, RELAYS, { id: Buffer.alloc(HELD_AT - ID_AT), isPublic: false }, data)
}

/** The tag of a probe. Undefined for any other datagram. */
export function tagOf(data: Buffer): string | undefined {
  if (data.length < PROBE_BYTES || MAGIC.compare(data, 0, MAGIC.length) !== 0) return undefined
  return data.toString('latin1', TAG_AT, ID_AT)
}

/** Decodes a probe. Undefined if it was not made with this key. */
export function decodeProbe(key: ProbeKey, data: Buffer): Ping | Pong | RelayUpdate | undefined {
  const macAt = data.length - MAC_BYTES
  if (!timingSafeEqual(macOf(key, data.subarray(0, macAt)), data.subarray(macAt))) return undefined
  if (data[TYPE_AT] === RELAYS) return { type: 'relays', relays: relaysIn(data.subarray(LIST_AT, macAt)) }
  const probe = { id: Buffer.from(data.subarray(ID_AT, HELD_AT)), isPublic: data[PUBLIC_AT] === 1 }
  const address = inverted(data.subarray(ADDRESS_AT, PROBE_BYTES - MAC_BYTES))
  const endpoint = readAddress(address[1] === IPV4 ? address.subarray(0, IPV4_BYTES) : address)
  if (data[TYPE_AT] === PING) {
    return { type: 'ping', ...probe, bytes: data.length, ...(endpoint === undefined ? {} : { own: endpoint }) }
  }
  if (data[TYPE_AT] !== PONG || data.length !== PROBE_BYTES || endpoint === undefined) return undefined
  return { type: 'pong', ...probe, heldUs: data.readUInt32BE(HELD_AT), mapped: endpoint }
}

/** The relays of a list that have a usable address. None if the list is malformed. */
function relaysIn(list: Uint8Array): RelayPoint[] {
  try {
    const { relays } = wire.RelayList.toObject(wire.RelayList.decode(list), { defaults: true }) as RelayUpdate
    return relays.slice(0, MAX_RELAYS).filter(({ address, port }) => isIP(address) !== 0 && port > 0 && port <= 0xffff)
  } catch {
    return []
  }
}

function sealed(key: ProbeKey, type: number, { id, isPublic }: Probe, data: Buffer): Buffer {
  data.set(MAGIC)
  data[TYPE_AT] = type
  data[PUBLIC_AT] = isPublic ? 1 : 0
  data.set(key.tag, TAG_AT)
  data.set(id, ID_AT)
  const macAt = data.length - MAC_BYTES
  data.set(macOf(key, data.subarray(0, macAt)), macAt)
  return data
}

function macOf({ secret }: ProbeKey, data: Uint8Array): Buffer {
  return createHmac('sha256', secret).update(data).digest().subarray(0, MAC_BYTES)
}

function inverted(data: Buffer): Buffer {
  return Buffer.from(data.map((byte) => 255 - byte))
}
