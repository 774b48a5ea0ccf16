/**
 * The server-side codec for circuit relay v2 (libp2p/specs, relay/circuit-v2.md). `@libp2p/circuit-relay-v2` provides
 * the client, but does not export its codec.
 */
import protobuf from 'protobufjs/minimal.js'
import { decoded } from '../errors.ts'

/** Clients use this protocol to request a reservation or a circuit from a relay. */
export const HOP_PROTOCOL = '/libp2p/circuit/relay/0.2.0/hop'
/** A relay uses this protocol to open a circuit to its target. */
export const STOP_PROTOCOL = '/libp2p/circuit/relay/0.2.0/stop'
/**
 * Circuits per peer and relay, inbound and outbound. Each takes one of a connection's 256 streams. libp2p's default of
 * 64 would stop a requester from contacting a hundred providers behind NAT.
 */
export const MAX_RELAYED = 200
/** A request has two peer ids and some addresses. */
export const MAX_RELAY_MESSAGE_BYTES = 4096

export const RelayStatus = {
  ok: 100,
  reservationRefused: 200,
  resourceLimitExceeded: 201,
  permissionDenied: 202,
  connectionFailed: 203,
  noReservation: 204,
  malformedMessage: 400,
  unexpectedMessage: 401
} as const
export type RelayStatus = (typeof RelayStatus)[keyof typeof RelayStatus]

export type HopRequest = { type: 'reserve' } | { type: 'connect'; peer: Uint8Array } | { type: 'unknown' }

const HOP = { reserve: 0, connect: 1, status: 2 } as const
const STOP = { connect: 0, status: 1 } as const
/** Protobuf wire types, which form the low three bits of a tag. */
const TAG = { varint: 0, bytes: 2 } as const
const tag = (field: number, type: number): number => (field << 3) | type

/** Decodes a request. Throws `MessageError` if it is malformed. `peer` is the multihash of a peer id. */
export function decodeHopRequest(bytes: Uint8Array): HopRequest {
  const fields = decoded(() => readFields(bytes))
  const type = fields.get(1)
  const peer = fields.get(2)
  if (type === HOP.reserve) return { type: 'reserve' }
  if (type !== HOP.connect || !(peer instanceof Uint8Array)) return { type: 'unknown' }
  const id = decoded(() => readFields(peer)).get(1)
  return id instanceof Uint8Array ? { type: 'connect', peer: id } : { type: 'unknown' }
}

/** Encodes a hop status reply. `reservation.expire` is in Unix seconds. */
export function encodeHopStatus(
  status: RelayStatus,
  reservation?: { expire: number; addrs: Uint8Array[] }
): Uint8Array {
  const writer = protobuf.Writer.create().uint32(tag(1, TAG.varint)).int32(HOP.status)
  if (reservation !== undefined) {
    writer.uint32(tag(3, TAG.bytes)).fork()
    writer.uint32(tag(1, TAG.varint)).uint64(reservation.expire)
    for (const address of reservation.addrs) writer.uint32(tag(2, TAG.bytes)).bytes(address)
    writer.ldelim()
  }
  return writer.uint32(tag(5, TAG.varint)).int32(status).finish()
}

/** Encodes the stop request for an incoming circuit. `from` is the source peer's multihash. */
export function encodeStopConnect(from: Uint8Array): Uint8Array {
  const writer = protobuf.Writer.create().uint32(tag(1, TAG.varint)).int32(STOP.connect)
  writer.uint32(tag(2, TAG.bytes)).fork().uint32(tag(1, TAG.bytes)).bytes(from).ldelim()
  return writer.finish()
}

/** Whether the peer takes the connection. Throws `MessageError` if the answer is malformed. */
export function isStopAccepted(bytes: Uint8Array): boolean {
  const fields = decoded(() => readFields(bytes))
  return fields.get(1) === STOP.status && fields.get(4) === RelayStatus.ok
}

/** The last value of each field that is a number or bytes. */
function readFields(bytes: Uint8Array): Map<number, number | Uint8Array> {
  const reader = protobuf.Reader.create(bytes)
  const fields = new Map<number, number | Uint8Array>()
  while (reader.pos < reader.len) {
    const head = reader.uint32()
    if ((head & 7) === TAG.varint) fields.set(head >>> 3, reader.int32())
    else if ((head & 7) === TAG.bytes) fields.set(head >>> 3, reader.bytes())
    else reader.skipType(head & 7)
  }
  return fields
}
