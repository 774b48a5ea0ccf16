/**
 * The subset of STUN (RFC 8489) that nodes use: binding requests and responses, with the attributes of RFC 5780 for NAT
 * behavior discovery. STUN and WireGuard differ in their first bytes, so they can share a port.
 *
 * It deviates in two ways. Requests shorter than `REQUEST_BYTES` get no reply, which excludes most standard clients.
 * And only the port of OTHER-ADDRESS is the server's: its IP address is the client's, and is ignored.
 */
import { isIP } from 'node:net'
import type { Endpoint } from '../../../protocol/messages/messages.ts'

const BINDING_REQUEST = 0x0001
const BINDING_REPLY = 0x0101
const COOKIE = 0x2112a442
const HEADER_BYTES = 20
const ID_BYTES = 12

const Attribute = { changeRequest: 0x0003, xorMapped: 0x0020, padding: 0x0026, otherAddress: 0x802c } as const
/** The CHANGE-REQUEST flag that asks for a reply from the alternate port. */
const CHANGE_PORT = 2

/** Requests are padded to the size of the largest reply (two IPv6 addresses), to prevent amplification attacks. */
export const REQUEST_BYTES = 68

export interface StunRequest {
  id: Uint8Array
  /** Whether to reply from the alternate port, which tests the NAT's filtering. */
  fromOtherPort: boolean
}

export interface StunReply {
  id: Uint8Array
  /** The address from which the request came. */
  mapped: Endpoint
  /** The server's alternate port. */
  otherPort: number | undefined
}

/** Encodes a request with an id of 12 random bytes. */
export function encodeRequest({ id, fromOtherPort }: StunRequest): Buffer {
  const change = attribute(Attribute.changeRequest, Buffer.from([0, 0, 0, fromOtherPort ? CHANGE_PORT : 0]))
  const padding = attribute(Attribute.padding, Buffer.alloc(REQUEST_BYTES - HEADER_BYTES - change.length - 4))
  return message(BINDING_REQUEST, id, [change, padding])
}

/** Decodes a request. Undefined for anything else, and for one that is shorter than its reply could be. */
export function decodeRequest(bytes: Uint8Array): StunRequest | undefined {
  const decoded = decode(bytes, BINDING_REQUEST)
  if (decoded === undefined || bytes.length < REQUEST_BYTES) return undefined
  const change = decoded.attributes.get(Attribute.changeRequest)
  return { id: decoded.id, fromOtherPort: change?.length === 4 && ((change[3] ?? 0) & CHANGE_PORT) !== 0 }
}

/** Encodes the reply to a request that came from `mapped`. `otherPort` is the server's alternate port. */
export function encodeReply({ id, mapped, otherPort }: StunReply): Buffer {
  const other = otherPort === undefined ? [] : [attribute(Attribute.otherAddress, encodeStunAddress(mapped, otherPort))]
  return message(BINDING_REPLY, id, [
    attribute(Attribute.xorMapped, applyXorMask(encodeStunAddress(mapped, mapped.port), id)),
    ...other
  ])
}

/** Decodes a reply. Undefined for anything else. */
export function decodeReply(bytes: Uint8Array): StunReply | undefined {
  const decoded = decode(bytes, BINDING_REPLY)
  const mapped = decoded?.attributes.get(Attribute.xorMapped)
  if (decoded === undefined || mapped === undefined) return undefined
  const endpoint = readAddress(applyXorMask(mapped, decoded.id))
  if (endpoint === undefined) return undefined
  const other = decoded.attributes.get(Attribute.otherAddress)
  const otherPort = other === undefined || other.length < 4 ? undefined : other.readUInt16BE(2)
  return { id: decoded.id, mapped: endpoint, otherPort }
}

function message(type: number, id: Uint8Array, attributes: Buffer[]): Buffer {
  const body = Buffer.concat(attributes)
  const header = Buffer.alloc(HEADER_BYTES)
  header.writeUInt16BE(type, 0)
  header.writeUInt16BE(body.length, 2)
  header.writeUInt32BE(COOKIE, 4)
  header.set(id, 8)
  return Buffer.concat([header, body])
}

function attribute(type: number, value: Buffer): Buffer {
  const head = Buffer.alloc(4)
  head.writeUInt16BE(type, 0)
  head.writeUInt16BE(value.length, 2)
  return Buffer.concat([head, value])
}

function decode(bytes: Uint8Array, type: number): { id: Buffer; attributes: Map<number, Buffer> } | undefined {
  const data = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (data.length < HEADER_BYTES || data.readUInt16BE(0) !== type || data.readUInt32BE(4) !== COOKIE) return undefined
  const attributes = new Map<number, Buffer>()
  for (let offset = HEADER_BYTES; offset + 4 <= data.length; ) {
    const length = data.readUInt16BE(offset + 2)
    if (offset + 4 + length > data.length) return undefined
    attributes.set(data.readUInt16BE(offset), data.subarray(offset + 4, offset + 4 + length))
    // Values are padded to a multiple of 4 bytes.
    offset += 4 + Math.ceil(length / 4) * 4
  }
  return { id: data.subarray(8, 8 + ID_BYTES), attributes }
}

/** Encodes an IP address and `port` in STUN's MAPPED-ADDRESS format. */
export function encodeStunAddress({ address }: Endpoint, port: number): Buffer {
  const isIpv6 = isIP(address) === 6
  const value = Buffer.alloc(isIpv6 ? 20 : 8)
  value[1] = isIpv6 ? 2 : 1
  value.writeUInt16BE(port, 2)
  value.set(isIpv6 ? ipv6Bytes(address) : address.split('.').map(Number), 4)
  return value
}

/** Applies or removes the XOR-MAPPED-ADDRESS mask, which stops NATs from rewriting the address in the payload. */
function applyXorMask(value: Buffer, id: Uint8Array): Buffer {
  const mask = Buffer.alloc(4 + ID_BYTES)
  mask.writeUInt32BE(COOKIE, 0)
  mask.set(id, 4)
  return Buffer.from(value.map((byte, i) => (i < 2 ? byte : byte ^ (mask[i < 4 ? i - 2 : i - 4] ?? 0))))
}

/** Decodes an address in STUN's MAPPED-ADDRESS format. */
export function readAddress(value: Buffer): Endpoint | undefined {
  const port = value.length < 4 ? 0 : value.readUInt16BE(2)
  const bytes = value.subarray(4)
  if (value[1] === 1 && bytes.length === 4) return { address: bytes.join('.'), port }
  if (value[1] !== 2 || bytes.length !== 16) return undefined
  const groups = Array.from({ length: 8 }, (_, i) => bytes.readUInt16BE(i * 2).toString(16)).join(':')
  return { address: new URL(`http://[${groups}]`).hostname.slice(1, -1), port }
}

/** The 16 bytes of an IPv6 address. The zone ID (`%eth0`) of a link-local address is ignored. */
function ipv6Bytes(address: string): number[] {
  const [head = '', tail] = new URL(`http://[${address.replace(/%.*/, '')}]`).hostname.slice(1, -1).split('::')
  const groups = (text: string): number[] =>
    text === '' ? [] : text.split(':').map((group) => Number.parseInt(group, 16))
  const headGroups = groups(head)
  const tailGroups = groups(tail ?? '')
  const all = [
    ...headGroups,
    ...Array.from({ length: 8 - headGroups.length - tailGroups.length }, () => 0),
    ...tailGroups
  ]
  return all.flatMap((group) => [group >> 8, group & 255])
}
