/** What a step of a migration works with. */
import type { Sign } from '../../../protocol/messages/envelope.ts'
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import type { Config } from '../../core/config/index.ts'
import type { Section } from '../../core/store/database.ts'
import { entrySlices } from '../../core/store/slices.ts'
import type { Store } from '../../core/store/store.ts'
import type { VerifyOptions } from '../receipts/verify.ts'

export interface Migration extends VerifyOptions {
  dataDir: string
  /** Whether no node has run in this directory, so that its files were written for this release. */
  isFirstStart: boolean
  /** The settings that the starting node has already read. A step that converts one updates it here. */
  settings: Pick<Config, 'hours'>
  store: Store
  sign: Sign
  /** This machine's units. */
  units: readonly UnitOffer[]
  wallMs: number
}

/**
 * Converts one kind of stored data. It runs again after a crash, and beside a new store, so it must leave converted
 * data as it is. It skips what is damaged, which the usual reader then reports.
 */
export type Step = (migration: Migration) => Promise<void>

/** How many records of the store a step holds in memory. */
export const RECORDS_PER_SLICE = 500

export function keysBelow(prefix: string) {
  return { gt: prefix, lt: `${prefix}~`, highWaterMarkBytes: 2 ** 20 }
}

/**
 * Reads a JSON record and converts it. Returns undefined if damage has changed its syntax or its shape, since one such
 * record must not keep a node from starting.
 */
export function convertRecord<T, R>(bytes: Uint8Array, convert: (record: T) => R): R | undefined {
  try {
    return convert(JSON.parse(Buffer.from(bytes).toString()) as T)
  } catch {
    return undefined
  }
}

/** Converts the JSON records with this prefix, and writes those that have changed. */
export async function rewriteRecords<T>(section: Section, prefix: string, convert: (record: T) => T): Promise<void> {
  for await (const slice of entrySlices(section, RECORDS_PER_SLICE, keysBelow(prefix))) {
    const changes = slice.flatMap(([key, bytes]) => {
      const record = convertRecord(bytes, convert)
      if (record === undefined) return []
      const value = Buffer.from(JSON.stringify(record))
      return value.equals(bytes) ? [] : { type: 'put' as const, key, value }
    })
    await section.batch(changes)
  }
}
