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
 * The maximum number of circuits per peer and relay, inbound and outbound. Each takes one of a connection's 256
 * streams. libp2p's default of 64 would stop a requester from contacting a hundred providers behind NAT.
 */
export const MAX_RELAY_CIRCUITS = 200
/** Enough for a request, which holds two peer IDs and some addresses. */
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
const WIRE_TYPE = { varint: 0, bytes: 2 } as const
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
  const writer = protobuf.Writer.create().uint32(tag(1, WIRE_TYPE.varint)).int32(HOP.status)
  if (reservation !== undefined) {
    writer.uint32(tag(3, WIRE_TYPE.bytes)).fork()
    writer.uint32(tag(1, WIRE_TYPE.varint)).uint64(reservation.expire)
    for (const address of reservation.addrs) writer.uint32(tag(2, WIRE_TYPE.bytes)).bytes(address)
    writer.ldelim()
  }
  return writer.uint32(tag(5, WIRE_TYPE.varint)).int32(status).finish()
}

/** Encodes the stop request for an incoming circuit. `from` is the source peer's multihash. */
export function encodeStopConnect(from: Uint8Array): Uint8Array {
  const writer = protobuf.Writer.create().uint32(tag(1, WIRE_TYPE.varint)).int32(STOP.connect)
  writer.uint32(tag(2, WIRE_TYPE.bytes)).fork().uint32(tag(1, WIRE_TYPE.bytes)).bytes(from).ldelim()
  return writer.finish()
}

/** Whether the peer accepts the circuit. Throws `MessageError` if the response is malformed. */
export function isStopAccepted(bytes: Uint8Array): boolean {
  const fields = decoded(() => readFields(bytes))
  return fields.get(1) === STOP.status && fields.get(4) === RelayStatus.ok
}

/** Returns the last value of each varint or bytes field, keyed by field number. */
function readFields(bytes: Uint8Array): Map<number, number | Uint8Array> {
  const reader = protobuf.Reader.create(bytes)
  const fields = new Map<number, number | Uint8Array>()
  while (reader.pos < reader.len) {
    const fieldTag = reader.uint32()
    if ((fieldTag & 7) === WIRE_TYPE.varint) fields.set(fieldTag >>> 3, reader.int32())
    else if ((fieldTag & 7) === WIRE_TYPE.bytes) fields.set(fieldTag >>> 3, reader.bytes())
    else reader.skipType(fieldTag & 7)
  }
  return fields
}
