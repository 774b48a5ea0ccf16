/**
 * Persists the latest signed transaction of the wallet. It is saved before it is sent, so that a restart resends the
 * same bytes. For a refund or withdrawal, its `takesFrom` is the ID of the channel that the funds leave.
 */
import { readState, writeState } from '../state/state-files.ts'
import type { Stored } from '../state/schemas.ts'

export type SignedTransaction = NonNullable<SavedTransactionState['signed']>
export type SavedTransactionState = Stored<'transaction'>

export class LastTransaction {
  readonly #file: string | undefined
  /** In-memory state, used when there is no file or the last write failed. */
  #unwritten: SavedTransactionState | undefined

  constructor(file: string | undefined) {
    this.#file = file
  }

  /** Reads the file each time, because a client created before a settings change may have written it. */
  read(): SavedTransactionState {
    if (this.#unwritten !== undefined) return this.#unwritten
    if (this.#file === undefined) return {}
    return readState<SavedTransactionState>(this.#file, 'wallet-transaction.json') ?? {}
  }

  write(saved: SavedTransactionState): void {
    if (this.#file !== undefined) writeState(this.#file, saved)
    this.#unwritten = this.#file === undefined ? saved : undefined
  }

  /** Like `write`, but falls back to memory, because a full disk must not block a claim. */
  tryWrite(saved: SavedTransactionState): void {
    try {
      this.write(saved)
    } catch {
      this.#unwritten = saved
    }
  }
}
