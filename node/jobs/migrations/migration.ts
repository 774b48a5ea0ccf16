/** What a step of a migration works with. */
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import type { Store } from '../../core/store/store.ts'
import type { VerifyOptions } from '../receipts/verify.ts'

export interface Migration extends VerifyOptions {
  dataDir: string
  store: Store
  /** This machine's units. */
  units: readonly UnitOffer[]
  wallMs: number
}

/**
 * Converts one kind of stored data. It runs again after a crash, and beside a new store, so it must leave converted
 * data as it is. It skips what is damaged, which the usual reader then reports.
 */
export type Step = (migration: Migration) => Promise<void>
