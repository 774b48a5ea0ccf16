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
import { encodeStunAddress, readAddress } from './stun-wire.ts'

/** The probe protocol's version, sent as `paths` in TunnelOffer and TunnelAnswer. */
export const PATHS_VERSION = 1

/**
 * Distinguishes probes from other traffic on the port: WireGuard datagrams begin with 1 to 4 and three zeros, and STUN
 * datagrams with 0 or 1.
 */
const MAGIC = Buffer.from([0x53, 0x57, 0x50, PATHS_VERSION])
const PING = 1
const PONG = 2
const RELAYS = 3

const TYPE_OFFSET = 4
const PUBLIC_OFFSET = 5
const TAG_OFFSET = 6
const ID_OFFSET = 14
const HELD_OFFSET = 22
const ADDRESS_OFFSET = 26
const LIST_OFFSET = 46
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
  /** The sender's NAT-mapped endpoint, if it is known. */
  own?: Endpoint
  /** Length of the datagram. */
  bytes: number
}

export interface Pong extends Probe {
  type: 'pong'
  /** How long the sender delayed this pong, in µs. */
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
        .subarray(0, ID_OFFSET - TAG_OFFSET)
    }
  }
  const initiator = keyOf('initiator')
  const responder = keyOf('responder')
  return isInitiator ? { send: initiator, receive: responder } : { send: responder, receive: initiator }
}

/** Encodes a ping, padded to `bytes`. */
export function encodePing(key: ProbeKey, ping: Omit<Ping, 'type' | 'bytes'>, bytes = PROBE_BYTES): Buffer {
  const data = Buffer.alloc(Math.max(bytes, PROBE_BYTES))
  if (ping.own !== undefined) data.set(invertBits(encodeStunAddress(ping.own, ping.own.port)), ADDRESS_OFFSET)
  return addHeaderAndMac(key, PING, ping, data)
}

export function encodePong(key: ProbeKey, pong: Omit<Pong, 'type'>): Buffer {
  const { heldUs, mapped } = pong
  const data = Buffer.alloc(PROBE_BYTES)
  data.writeUInt32BE(Math.min(Math.round(heldUs), 0xffffffff), HELD_OFFSET)
  data.set(invertBits(encodeStunAddress(mapped, mapped.port)), ADDRESS_OFFSET)
  return addHeaderAndMac(key, PONG, pong, data)
}

/** Encodes the first relays of a list, as many as fit. */
export function encodeRelays(key: ProbeKey, relays: readonly RelayPoint[]): Buffer {
  const list = wire.RelayList.encode({ relays: relays.slice(0, MAX_RELAYS) }).finish()
  const data = Buffer.alloc(PROBE_BYTES + list.length)
  data.set(list, LIST_OFFSET)
  return addHeaderAndMac(key, RELAYS, { id: Buffer.alloc(HELD_OFFSET - ID_OFFSET), isPublic: false }, data)
}

/** The tag of a probe. Undefined for any other datagram. */
export function tagOf(data: Buffer): string | undefined {
  if (data.length < PROBE_BYTES || MAGIC.compare(data, 0, MAGIC.length) !== 0) return undefined
  return data.toString('latin1', TAG_OFFSET, ID_OFFSET)
}

/** Decodes a probe. Undefined if its MAC does not match this key. */
export function decodeProbe(key: ProbeKey, data: Buffer): Ping | Pong | RelayUpdate | undefined {
  const macOffset = data.length - MAC_BYTES
  if (!timingSafeEqual(macOf(key, data.subarray(0, macOffset)), data.subarray(macOffset))) return undefined
  if (data[TYPE_OFFSET] === RELAYS)
    return { type: 'relays', relays: decodeRelays(data.subarray(LIST_OFFSET, macOffset)) }
  const probe = { id: Buffer.from(data.subarray(ID_OFFSET, HELD_OFFSET)), isPublic: data[PUBLIC_OFFSET] === 1 }
  const address = invertBits(data.subarray(ADDRESS_OFFSET, PROBE_BYTES - MAC_BYTES))
  const endpoint = readAddress(address[1] === IPV4 ? address.subarray(0, IPV4_BYTES) : address)
  if (data[TYPE_OFFSET] === PING) {
    return { type: 'ping', ...probe, bytes: data.length, ...(endpoint === undefined ? {} : { own: endpoint }) }
  }
  if (data[TYPE_OFFSET] !== PONG || data.length !== PROBE_BYTES || endpoint === undefined) return undefined
  return { type: 'pong', ...probe, heldUs: data.readUInt32BE(HELD_OFFSET), mapped: endpoint }
}

/** Decodes a relay list, and keeps the relays with a valid address. Empty if the list is malformed. */
function decodeRelays(list: Uint8Array): RelayPoint[] {
  try {
    const { relays } = wire.RelayList.toObject(wire.RelayList.decode(list), { defaults: true }) as RelayUpdate
    return relays.slice(0, MAX_RELAYS).filter(({ address, port }) => isIP(address) !== 0 && port > 0 && port <= 0xffff)
  } catch {
    return []
  }
}

function addHeaderAndMac(key: ProbeKey, type: number, { id, isPublic }: Probe, data: Buffer): Buffer {
  data.set(MAGIC)
  data[TYPE_OFFSET] = type
  data[PUBLIC_OFFSET] = isPublic ? 1 : 0
  data.set(key.tag, TAG_OFFSET)
  data.set(id, ID_OFFSET)
  const macOffset = data.length - MAC_BYTES
  data.set(macOf(key, data.subarray(0, macOffset)), macOffset)
  return data
}

function macOf({ secret }: ProbeKey, data: Uint8Array): Buffer {
  return createHmac('sha256', secret).update(data).digest().subarray(0, MAC_BYTES)
}

function invertBits(data: Buffer): Buffer {
  return Buffer.from(data.map((byte) => 255 - byte))
}
