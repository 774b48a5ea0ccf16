/**
 * One entry of the journal, with all durable records of one state machine transition. Its layout:
 * 1. CRC-32 (4 bytes) of the sequence number and everything that follows
 * 2. SHA-256 of the previous entry (32 bytes; zeros for the first)
 * 3. the records in V8's structured serialisation, which keeps byte arrays, maps and `undefined`, and can be read by
 *   newer versions of Node
 */
import { hash } from 'node:crypto'
import { deserialize, serialize } from 'node:v8'
import { crc32 } from 'node:zlib'

/** The "previous hash" of a journal's first entry. */
export const FIRST_HASH: Buffer = Buffer.alloc(32)
const HEADER_BYTES = 36

/**
 * Encodes a sequence number as a fixed-width key, so that keys sort numerically. Safe integers have at most 16 digits.
 */
export function sequenceKey(seq: number): string {
  return String(seq).padStart(16, '0')
}

function checksum(seq: number, body: Uint8Array): number {
  return crc32(body, crc32(sequenceKey(seq)))
}

/** Encodes an entry. Also returns its hash, which the next entry has to contain. */
export function encodeEntry(
  seq: number,
  previous: Uint8Array,
  records: readonly unknown[]
): { bytes: Buffer; hash: Buffer } {
  const payload = serialize(records)
  const bytes = Buffer.allocUnsafe(HEADER_BYTES + payload.length)
  bytes.set(previous, 4)
  bytes.set(payload, HEADER_BYTES)
  bytes.writeUInt32BE(checksum(seq, bytes.subarray(4)), 0)
  return { bytes, hash: entryHash(bytes) }
}

/** SHA-256 of an entry with its header. */
export function entryHash(bytes: Uint8Array): Buffer {
  return hash('sha256', bytes, 'buffer')
}

/** Why an entry is not valid: its bytes have changed (`checksum`), or it does not follow the previous one (`chain`). */
export type EntryFault = 'checksum' | 'chain'

/** Checks an entry without decoding it. `previous` is undefined for the first entry that is still kept. */
export function checkEntry(seq: number, bytes: Uint8Array, previous: Uint8Array | undefined): EntryFault | undefined {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (view.length < HEADER_BYTES || view.readUInt32BE(0) !== checksum(seq, view.subarray(4))) return 'checksum'
  return previous !== undefined && view.compare(previous, 0, 32, 4, HEADER_BYTES) !== 0 ? 'chain' : undefined
}

/** Decodes an entry's records. Call `checkEntry` first. */
export function decodeEntry(bytes: Uint8Array): unknown[] {
  return deserialize(bytes.subarray(HEADER_BYTES)) as unknown[]
}
