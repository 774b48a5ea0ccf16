/** Snapshots of the state, so that a start only replays the last few thousand records of the journal. */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { deserialize } from 'node:v8'
import { crc32 } from 'node:zlib'
import { FIRST_HASH, sequenceKey } from './entry.ts'
import { type Database, type Section, writeSynced } from './database.ts'
import type { Journal, JournalPosition } from './journal.ts'
import { serializeInSlices } from './serialize.ts'

/** A state, and the position in the journal that it belongs to. */
export interface Snapshot<S> {
  position: JournalPosition
  state: S
}

/** The reducer that applies records to the state. Its functions are pure, like `StateMachine.apply`. */
export interface Fold<S> {
  initial: () => S
  apply: (state: S, record: unknown) => S
  /** Applies many records at once, like `StateMachine.applyAll`. */
  applyAll?: (state: S, records: readonly unknown[]) => S
}

/** Applies records in order, with `applyAll` if there is one. */
export function foldAll<S>(fold: Fold<S>, state: S, records: readonly unknown[]): S {
  return fold.applyAll?.(state, records) ?? records.reduce<S>((folded, record) => fold.apply(folded, record), state)
}

/** Encodes a snapshot, prefixed with its CRC-32. Yields to the event loop between passes over the bytes. */
async function encode(snapshot: Snapshot<unknown>): Promise<Buffer> {
  const slices = await serializeInSlices(snapshot)
  let checksum = 0
  for (const slice of slices) {
    checksum = crc32(slice, checksum)
    await yieldToEventLoop()
  }
  const head = Buffer.alloc(4)
  head.writeUInt32BE(checksum, 0)
  const bytes = Buffer.concat([head, ...slices])
  await yieldToEventLoop()
  return bytes
}

/** Undefined if it is damaged. */
export function decodeSnapshot<S>(bytes: Uint8Array): Snapshot<S> | undefined {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const isIntact = view.length > 4 && view.readUInt32BE(0) === crc32(view.subarray(4))
  return isIntact ? (deserialize(view.subarray(4)) as Snapshot<S>) : undefined
}

/**
 * The newest valid snapshot. If one is damaged, the one before it is used; the journal still has the entries after
 * that.
 */
export async function latestSnapshot<S>(section: Section, fold: Fold<S>): Promise<Snapshot<S>> {
  for await (const [, bytes] of section.iterator({ reverse: true })) {
    const snapshot = decodeSnapshot<S>(bytes)
    if (snapshot !== undefined) return snapshot
  }
  return { position: { seq: 0, hash: FIRST_HASH }, state: fold.initial() }
}

/**
 * Writes a snapshot, and deletes the snapshots and journal entries that are older than the snapshot at sequence number
 * `previous`.
 */
export async function writeSnapshot(
  db: Database,
  section: Section,
  journal: Journal,
  snapshot: Snapshot<unknown>,
  previous: number
): Promise<void> {
  const { seq } = snapshot.position
  await writeSynced(db, [{ type: 'put', sublevel: section, key: sequenceKey(seq), value: await encode(snapshot) }])
  await section.clear({ lt: sequenceKey(previous) })
  await journal.forget(previous)
}

/**
 * The store entries for a snapshot that replaces all history. It is stored twice, since there is no older snapshot to
 * fall back to.
 */
export async function soleSnapshot(snapshot: Snapshot<unknown>): Promise<Array<[key: string, value: Buffer]>> {
  const key = sequenceKey(snapshot.position.seq)
  const value = await encode(snapshot)
  // Both keys parse as the same number.
  return [key, `${key}.0`].map((each) => [each, value])
}

/** Writes a snapshot, and deletes all older snapshots and journal entries. */
export async function replaceHistory(
  db: Database,
  section: Section,
  journal: Journal,
  snapshot: Snapshot<unknown>
): Promise<void> {
  const { seq } = snapshot.position
  await writeSynced(
    db,
    (await soleSnapshot(snapshot)).map(([key, value]) => ({ type: 'put', sublevel: section, key, value }))
  )
  await section.clear({ lt: sequenceKey(seq) })
  await journal.forget(seq)
}
