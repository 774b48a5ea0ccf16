import { join } from 'node:path'
import { errorsNamed } from '../../../protocol/errors.ts'

export const StoreErrorCode = {
  /** The store was written by a newer version of Swarm. */
  newer: 'ERR_STORE_NEWER',
  /** Another process uses the data folder. */
  locked: 'ERR_STORE_LOCKED',
  /** The store is corrupt, other than by an incomplete last journal entry. It is not repaired automatically. */
  damaged: 'ERR_STORE_DAMAGED',
  /** The folder cannot be created, read or written. */
  access: 'ERR_STORE_ACCESS',
  /** The data directory contains user files with names that a node uses. */
  foreign: 'ERR_STORE_FOREIGN',
  /** A write has failed, and the node must stop. */
  write: 'ERR_STORE_WRITE',
  closed: 'ERR_STORE_CLOSED'
} as const
export type StoreErrorCode = (typeof StoreErrorCode)[keyof typeof StoreErrorCode]

/** An error of the store. The message names the folder and says what to do next. */
export class StoreError extends errorsNamed<StoreErrorCode>('StoreError') {}

/** The database's folder in a data directory. */
export function storeFolder(dataDir: string): string {
  return join(dataDir, 'store')
}

/**
 * The message names only the database's directory, because the rest of the data directory holds the node's identity,
 * friends and bans.
 */
export function damagedStore(dataDir: string | undefined, reason: string, cause?: unknown): StoreError {
  return new StoreError(
    StoreErrorCode.damaged,
    `the database in ${dataDir === undefined ? "the data directory's folder `store`" : storeFolder(dataDir)} is damaged (${reason}). Restore that folder from a backup, or move it away: ` +
      'the node then loses its running jobs, job history, receipts and list of data sets, and keeps its identity, settings, friends and bans. ' +
      'If it uses money, it keeps its wallet, but loses unclaimed earnings and counts its monthly limit from zero',
    { cause }
  )
}

/** The `code` of an error or of its cause, or ''. The `level` package has LevelDB's own code in the cause. */
export function codeOf(error: unknown): string {
  for (let current = error; current instanceof Error; current = current.cause) {
    const code = (current as Error & { code?: unknown }).code
    if (typeof code === 'string' && code !== 'LEVEL_DATABASE_NOT_OPEN') return code
  }
  return ''
}
