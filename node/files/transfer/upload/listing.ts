/**
 * An archive's listing describes its chunks, and an index describes the pages of the listing. Both consist of 12-byte
 * rows: a length and two CRC-32 values. Checksums suffice, because a rebuilt archive is verified by its SHA-256.
 */
import { createHmac } from 'node:crypto'
import { open } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { SKETCH_SAMPLES, SAMPLE_DIGITS } from '../../../../protocol/messages/held-archives.ts'
import type { Range } from '../../../core/disk/ranges.ts'
import { blockBytes, FRAME_START, isSegmented, RESET } from '../../archive/segments.ts'

export const ROW_BYTES = 12
/** Enough for an archive with the maximum number of entries, and for 64 GiB. */
export const MAX_LISTING_BYTES: number = 12 << 20
const MEAN_PAGE_ROWS = 128
/**
 * An archive is a zstd frame of independently compressed segments (see `segments.ts`), and a chunk ends where its
 * segment ends. A long segment is also split between two zstd blocks of at least this size.
 */
const LARGE_BLOCK_BYTES = 64
const MAX_CHUNK_BYTES = 256 * 1024
/** Holds an unfinished chunk and the longest block that a header can announce. */
const BUFFER_BYTES = 3 << 20
/** The end of `RESET`, the byte sequence that separates two segments. */
const RESET_END = RESET.subarray(RESET.length / 2)

/** Builds an archive's listing. Returns undefined if the archive was not packed in segments. */
export async function listingOf(file: string): Promise<Buffer | undefined> {
  const rows: Buffer[] = []
  await using handle = await open(file)
  const buffer = Buffer.allocUnsafe(BUFFER_BYTES)
  let at = FRAME_START.length
  let carriedBytes = 0
  for (;;) {
    const { bytesRead } = await handle.read(buffer, carriedBytes, buffer.length - carriedBytes)
    const bytes = buffer.subarray(0, carriedBytes + bytesRead)
    if (rows.length === 0 && !isSegmented(bytes)) return undefined
    if (bytesRead === 0) return Buffer.concat([...rows, rowOf(bytes)])
    let from = 0
    for (let length = blockBytes(bytes, at); at + length <= bytes.length; length = blockBytes(bytes, at)) {
      const isAfterReset = at - from >= RESET_END.length && RESET_END.compare(bytes, at - RESET_END.length, at) === 0
      if (isAfterReset || Math.min(length, at - from) >= LARGE_BLOCK_BYTES || at - from >= MAX_CHUNK_BYTES) {
        rows.push(rowOf(bytes.subarray(from, at)))
        from = at
      }
      at += length
    }
    carriedBytes = bytes.copy(buffer, 0, from)
    at -= from
    if (rows.length * ROW_BYTES >= MAX_LISTING_BYTES) return undefined
  }
}

/**
 * Builds the index of a listing. Page boundaries depend on row checksums, so adding or removing a row changes only its
 * own page.
 */
export function indexOf(listing: Buffer): Buffer {
  const rows: Buffer[] = []
  for (let from = 0, end = ROW_BYTES; end <= listing.length; end += ROW_BYTES) {
    if (end < listing.length && listing.readUInt32BE(end - 4) % MEAN_PAGE_ROWS !== 0) continue
    rows.push(rowOf(listing.subarray(from, end)))
    from = end
  }
  return Buffer.concat(rows)
}

function rowOf(bytes: Buffer): Buffer {
  const row = Buffer.allocUnsafe(ROW_BYTES)
  const half = bytes.length >> 1
  row.writeUInt32BE(bytes.length, 0)
  row.writeUInt32BE(crc32(bytes.subarray(0, half)), 4)
  row.writeUInt32BE(crc32(bytes.subarray(half)), 8)
  return row
}

/** Yields the byte range of each row's part. Equal parts have the same key. */
export function* partsOf(rows: Buffer, rowBytes: number = ROW_BYTES): Generator<Range & { key: string }> {
  for (let row = 0, at = 0; row + rowBytes <= rows.length; row += rowBytes) {
    const length = rows.readUInt32BE(row)
    yield { key: rows.toString('latin1', row, row + rowBytes), at, length }
    at += length
  }
}

/**
 * A MinHash of the chunks, weighted by size: the fraction of samples that match approximates the fraction of bytes that
 * two archives share.
 * @param secret keys the hash. The sketch is sent with a job's offer, whose recipients could otherwise test for known
 * files
 */
export function sketchOf(listing: Buffer, secret: Uint8Array): string {
  const view = new DataView(listing.buffer, listing.byteOffset, listing.length)
  return Array.from({ length: SKETCH_SAMPLES }, (_, sample) => {
    let chosen = 0
    let minRank = Infinity
    for (let row = 0; row < listing.length; row += ROW_BYTES) {
      const random = mix(mix(view.getUint32(row + 4) + sample) ^ view.getUint32(row + 8))
      const rank = -Math.log((random + 1) / 2 ** 32) / view.getUint32(row)
      if (rank < minRank) [chosen, minRank] = [row, rank]
    }
    const row = listing.subarray(chosen, chosen + ROW_BYTES)
    return createHmac('sha256', secret).update(Buffer.of(sample)).update(row).digest('hex').slice(0, SAMPLE_DIGITS)
  }).join('')
}

/** The finalizer of MurmurHash3. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return (second ^ (second >>> 16)) >>> 0
}
