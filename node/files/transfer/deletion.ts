/** A provider's signed statement that it has deleted a job (protocol/README.md, "Deletion"). It is a claim, not a proof. */
import * as z from 'zod'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { valueIn } from '../../core/text/json.ts'
import { createVerify } from '../../network/p2p/identity.ts'
import { TransferError, TransferErrorCode } from './errors.ts'

/** Keeps these signatures apart from all others that the same key makes. */
const SIGNED_PREFIX = 'swarm/deletion/1/'
const DIGEST = z.string().regex(DIGEST_PATTERN)

const REMAINING = z.object({
  /** `data`: a dataset, image or kept result, by its manifest. `environment`: by its lock. */
  kind: z.enum(['data', 'environment']),
  digest: DIGEST,
  /** `other-requester` is final. `in-use` ends when the job that uses it does, so ask again. */
  reason: z.enum(['other-requester', 'in-use'])
})
/** Content of the job that the provider still has. */
export type Remaining = z.infer<typeof REMAINING>

const STATEMENT = z.object({
  provider: z.string(),
  requester: z.string(),
  job: z.string(),
  /** The provider's wall clock, in ms. */
  deletedAt: z.int().min(0).max(8.64e15),
  /** The manifests that the request named. */
  digests: z.array(DIGEST),
  remaining: z.array(REMAINING)
})
/** The provider has nothing of the job and of `digests` any more, except for receipts and `remaining`. */
export type DeletionStatement = z.infer<typeof STATEMENT>

const SIGNED = z.object({ text: z.string(), signature: z.base64() })
/** The statement as the JSON text that was signed, for storage and export. */
export type SignedDeletion = z.infer<typeof SIGNED>

export interface ForgetScope {
  job: JobId
  /** Manifests of the job's datasets, image and kept results. */
  digests: readonly Digest[]
}

export type ForgetAnswer =
  | { status: 'deleted'; statement: DeletionStatement; signed: SignedDeletion }
  /** A lease still runs, its result is not acknowledged, or the deletion takes longer. Ask again. */
  | { status: 'not-yet'; reason: string }
  /** The provider runs 0.3.0 or older. */
  | { status: 'unsupported' }

export function signDeletion(statement: DeletionStatement, sign: Sign): SignedDeletion {
  const text = JSON.stringify(statement)
  return { text, signature: Buffer.from(sign(Buffer.from(SIGNED_PREFIX + text))).toString('base64') }
}

/** The statement, if it is well-formed and signed by the provider that it names. */
export function openDeletion(signed: SignedDeletion, verify: Verify = createVerify()): DeletionStatement | undefined {
  const statement = STATEMENT.safeParse(valueIn(signed.text)).data
  const signature = Buffer.from(signed.signature, 'base64')
  return statement && verify(statement.provider, Buffer.from(SIGNED_PREFIX + signed.text), signature)
    ? statement
    : undefined
}

/** Sends one request, and checks that the statement answers exactly that request. */
export async function askToForget(
  ask: () => Promise<unknown>,
  asked: ForgetScope & { provider: PeerId; requester: PeerId }
): Promise<ForgetAnswer> {
  let answer: unknown
  try {
    answer = await ask()
  } catch (error) {
    if (!(error instanceof TransferError)) throw error
    if (error.code === TransferErrorCode.busy) return { status: 'not-yet', reason: error.message }
    if (error.code === TransferErrorCode.badRequest && /\bkind\b/.test(error.message)) return { status: 'unsupported' }
    throw error
  }
  const signed = SIGNED.safeParse(answer).data
  const statement = signed && openDeletion(signed)
  const fields = ['provider', 'requester', 'job', 'digests'] as const
  if (signed && statement && fields.every((field) => String(statement[field]) === String(asked[field])))
    return { status: 'deleted', statement, signed }
  throw new TransferError(
    TransferErrorCode.failed,
    `${asked.provider} sent no valid statement that it deleted ${asked.job}`
  )
}
