/** The wallet's newest signed transaction. It is saved before it is sent, so that a restart sends the same bytes. */
import { existsSync, readFileSync } from 'node:fs'
import * as z from 'zod'
import { replaceFileSync } from '../disk/replace-file.ts'
import { valueIn } from '../text/json.ts'

const Quantity = z.string().regex(/^0x[\da-f]+$/)

const Signed = z.object({
  chainId: z.number(),
  from: z.string(),
  nonce: Quantity,
  maxFeePerGas: Quantity,
  hash: z.string(),
  bytes: z.string(),
  signedAt: z.number(),
  /** The block that has it, or else the one at which it was planned. */
  block: Quantity.optional(),
  takesFrom: z.string().optional()
})

const Saved = z.object({
  signed: Signed.optional(),
  /** The hash of a transfer whose command ended without an outcome, so that its user may repeat it by mistake. */
  unreportedTransfer: z.string().optional()
})

export type Signed = z.infer<typeof Signed>
export type Saved = z.infer<typeof Saved>

export class LastTransaction {
  readonly #file: string | undefined
  /** What is not in the file. */
  #unwritten: Saved | undefined

  constructor(file: string | undefined) {
    this.#file = file
  }

  /** Reads the file each time, because the client of earlier settings may have written it. */
  read(): Saved {
    if (this.#unwritten !== undefined) return this.#unwritten
    if (this.#file === undefined || !existsSync(this.#file)) return {}
    return Saved.safeParse(valueIn(readFileSync(this.#file, 'utf8'))).data ?? {}
  }

  write(saved: Saved): void {
    if (this.#file !== undefined) replaceFileSync(this.#file, `${JSON.stringify(saved, null, 2)}\n`)
    this.#unwritten = this.#file === undefined ? saved : undefined
  }

  /** A full disk must not prevent a claim. */
  tryWrite(saved: Saved): void {
    try {
      this.write(saved)
    } catch {
      this.#unwritten = saved
    }
  }
}
