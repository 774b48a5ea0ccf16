/** Why something does not fit a job. */
import type { RefusalCode } from '../messages/messages.ts'

/** Fields of a Refusal. `asked` and `have` are display text, such as `40GB..80GB` and `24GB`. */
export interface Mismatch {
  code: RefusalCode
  field: string
  asked: string
  have: string
}

export type MismatchFields = Omit<Mismatch, 'code'>

/** One refusal as a sentence and as fields. It has no fields if the refusal named none. */
export interface RefusalExample {
  example: string
  mismatch?: MismatchFields
}

export function mismatch(code: RefusalCode, field: string, asked: unknown, have: unknown): Mismatch {
  return { code, field, asked: String(asked), have: String(have) }
}
