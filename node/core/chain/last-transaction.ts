/**
 * Persists the latest signed transaction of the wallet. It is saved before it is sent, so that a restart resends the
 * same bytes. For a refund or withdrawal, its `takesFrom` is the ID of the channel that the funds leave.
 */
import { existsSync, readFileSync } from 'node:fs'
import * as z from 'zod'
import { replaceFileSync } from '../disk/replace-file.ts'
import { tryParseJson } from '../text/json.ts'

const Quantity = z.string().regex(/^0x[\da-f]+$/)

const Signed = z.object({
  chainId: z.number(),
  from: z.string(),
  nonce: Quantity,
  maxFeePerGas: Quantity,
  hash: z.string(),
  bytes: z.string(),
  signedAt: z.number(),
  /** The block in which it was mined, or else the block at which it was prepared. */
  block: Quantity.optional(),
  takesFrom: z.string().optional()
})

const SavedTransactionState = z.object({
  signed: Signed.optional(),
  /**
   * The hash of a transfer whose command exited without reporting the outcome, so that the user might repeat it by
   * mistake.
   */
  unreportedTransfer: z.string().optional()
})

export type SignedTransaction = z.infer<typeof Signed>
export type SavedTransactionState = z.infer<typeof SavedTransactionState>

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
    if (this.#file === undefined || !existsSync(this.#file)) return {}
    return SavedTransactionState.safeParse(tryParseJson(readFileSync(this.#file, 'utf8'))).data ?? {}
  }

  write(saved: SavedTransactionState): void {
    if (this.#file !== undefined) replaceFileSync(this.#file, `${JSON.stringify(saved, null, 2)}\n`)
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
