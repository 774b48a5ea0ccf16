/**
 * Transfers an archive as a delta against a base, an archive that the provider already has (protocol/README.md,
 * "Incremental uploads"). An archive's listing has a row of checksums for each chunk, and the index has such a row for
 * each page of the listing. The requester sends the index. The provider requests the listing pages that it lacks, and
 * then the chunks that it lacks.
 */
import { createHash } from 'node:crypto'
import { type FileHandle, open } from 'node:fs/promises'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { writeAll } from '../../../core/disk/file-bytes.ts'
import { piecesOf, type Range, readRange } from '../../../core/disk/ranges.ts'
import { lengthOf } from '../../archive/patch/group-list.ts'
import { Bitfield } from '../../blob/bitfield.ts'
import { indexOf, MAX_LISTING_BYTES, partsOf, ROW_BYTES } from './listing.ts'

const PIECE_BYTES = 1 << 20
/** Small enough to arrive on a slow link before the stream counts as stalled. */
export const SENT_PIECE_BYTES: number = 64 * 1024
/** The minimum reusable fraction for a base to be useful. Even unrelated archives share a few bytes. */
const MIN_REUSED_SHARE = 0.05

export interface Channel {
  send(bytes: Uint8Array): Promise<void>
  receive(length: number): Promise<Buffer>
}

/** The requester's side of an exchange. */
export interface Sender {
  /** The size of the listing or, for a patch, of the list of the archive's entry groups (see `patch.ts`). */
  sizeBytes: number
  send: (channel: Channel) => Promise<void>
}

export interface ListedArchive {
  handle: FileHandle
  listing: Buffer
}

export interface ReceivedDelta {
  listing: Buffer
  reusedBytes: number
  /** Whether the file has the archive's SHA-256. Otherwise it is missing or partly wrong. */
  isComplete: boolean
}

/**
 * Consecutive chunks or pages, at offset `at` in the base. If `at` is undefined, the base lacks them and they must be
 * sent.
 */
interface Span {
  at: number | undefined
  /** Their offset in the new file. */
  to: number
  length: number
}

export async function sendDifference(channel: Channel, { handle, listing }: ListedArchive): Promise<void> {
  await sendListing(channel, listing)
  for (const range of await receiveWantedRanges(channel, listing))
    for (const piece of piecesOf(range, SENT_PIECE_BYTES)) await channel.send(await readRange(handle, piece))
}

export async function sendListing(channel: Channel, listing: Buffer): Promise<void> {
  const index = indexOf(listing)
  const length = Buffer.alloc(4)
  length.writeUInt32BE(index.length)
  await channel.send(Buffer.concat([length, index]))
  for (const { at, length } of await receiveWantedRanges(channel, index))
    await channel.send(listing.subarray(at, at + length))
}

/** Reads the peer's bitfield of wanted rows, and returns their merged byte ranges. */
export async function receiveWantedRanges(
  channel: Channel,
  rows: Buffer,
  rowBytes: number = ROW_BYTES
): Promise<Range[]> {
  const count = rows.length / rowBytes
  const wanted = new Bitfield(count, await channel.receive(Math.ceil(count / 8)))
  const ranges: Range[] = []
  for (const { at, length } of [...partsOf(rows, rowBytes)].filter((_, row) => wanted.has(row))) {
    const last = ranges.at(-1)
    if (last !== undefined && last.at + last.length === at) last.length += length
    else ranges.push({ at, length })
  }
  return ranges
}

/**
 * Receives a delta. Without a useful base it fetches only the listing: a full archive is better fetched as a blob,
 * which is resumable.
 */
export async function receiveDifference(
  channel: Channel,
  blob: Blob,
  base: ListedArchive | undefined,
  file: string
): Promise<ReceivedDelta> {
  const baseListing = base?.listing ?? Buffer.alloc(0)
  const listing = await receiveListing(channel, baseListing)
  const { runs: spans, wanted } = compareRows(listing, baseListing)
  if (lengthOf(spans) !== blob.sizeBytes) throw new Error('the listing does not match the size of the archive')
  const reusedBytes = lengthOf(spans.filter(({ at }) => at !== undefined))
  if (base === undefined || reusedBytes < blob.sizeBytes * MIN_REUSED_SHARE) {
    await channel.send(new Bitfield(wanted.length).bytes)
    return { listing, reusedBytes: 0, isComplete: false }
  }
  await channel.send(wanted.bytes)
  await using target = await open(file, 'w+', 0o600)
  // Receive the new parts first, because the stream would time out while a large base is copied.
  for (const { to, length } of spans.filter(({ at }) => at === undefined))
    for (const piece of piecesOf({ at: to, length }, SENT_PIECE_BYTES))
      await writeAll(target, await channel.receive(piece.length), piece.at)
  return { listing, reusedBytes, isComplete: (await fillFrom(base.handle, target, spans)) === blob.sha256 }
}

/** Copies the parts that the base has, and returns the SHA-256 of the whole target. */
async function fillFrom(base: FileHandle, target: FileHandle, spans: readonly Span[]): Promise<string> {
  const hash = createHash('sha256')
  const buffer = Buffer.alloc(PIECE_BYTES)
  for (const { at, to, length } of spans)
    for (const piece of piecesOf({ at: 0, length }, PIECE_BYTES)) {
      const bytes = buffer.subarray(0, piece.length)
      await (at === undefined ? target : base).read(bytes, 0, bytes.length, (at ?? to) + piece.at)
      const writing = at === undefined ? undefined : writeAll(target, bytes, to + piece.at)
      hash.update(bytes)
      await writing
    }
  return hash.digest('hex')
}

export async function receiveListing(channel: Channel, baseListing: Buffer): Promise<Buffer> {
  const indexBytes = (await channel.receive(4)).readUInt32BE()
  if (indexBytes > MAX_LISTING_BYTES) throw new Error('the index of the archive is too large')
  const { runs: spans, wanted } = compareRows(await channel.receive(indexBytes), indexOf(baseListing))
  if (lengthOf(spans) > MAX_LISTING_BYTES) throw new Error('the listing of the archive is too large')
  await channel.send(wanted.bytes)
  const pages: Buffer[] = []
  for (const { at, length } of spans)
    pages.push(at === undefined ? await channel.receive(length) : baseListing.subarray(at, at + length))
  return Buffer.concat(pages)
}

function compareRows(rows: Buffer, baseRows: Buffer): { runs: Span[]; wanted: Bitfield } {
  const baseOffsets = new Map<string, number>()
  for (const { key, at } of partsOf(baseRows)) baseOffsets.set(key, at)
  const wanted = new Bitfield(Math.floor(rows.length / ROW_BYTES))
  const spans: Span[] = []
  let row = 0
  for (const { key, at: to, length } of partsOf(rows)) {
    const last = spans.at(-1)
    const at = baseOffsets.get(key)
    if (at === undefined) wanted.set(row)
    if (last !== undefined && at === (last.at === undefined ? undefined : last.at + last.length)) last.length += length
    else spans.push({ at, to, length })
    row += 1
  }
  return { runs: spans, wanted }
}
