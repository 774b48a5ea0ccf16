/** A provider's signed statement that it has deleted a job (protocol/README.md, "Deletion"). It is a claim, not a proof. */
import * as z from 'zod'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { tryParseJson } from '../../core/text/json.ts'
import { createVerify } from '../../network/p2p/identity.ts'
import { TransferError, TransferErrorCode } from './errors.ts'

/** Domain separator: distinguishes these signatures from all others made with the same key. */
const SIGNED_PREFIX = 'swarm/deletion/1/'
const DIGEST = z.string().regex(DIGEST_PATTERN)

const REMAINING = z.object({
  /**
   * `data`: a dataset, image or stored result, identified by its manifest. `environment`: identified by its lock file.
   */
  kind: z.enum(['data', 'environment']),
  digest: DIGEST,
  /**
   * Why the content remains. `other-requester`: another requester has it too, which is permanent. `in-use`: a job is
   * using it, so retry after that job ends.
   */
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
  /** The manifests listed in the request. */
  digests: z.array(DIGEST),
  remaining: z.array(REMAINING)
})
/** States that the provider has deleted all data of the job and of `digests`, except for receipts and `remaining`. */
export type DeletionStatement = z.infer<typeof STATEMENT>

const SIGNED = z.object({ text: z.string(), signature: z.base64() })
/** The statement as the JSON text that was signed, for storage and export. */
export type SignedDeletion = z.infer<typeof SIGNED>

export interface DeletionScope {
  job: JobId
  /** Manifests of the job's datasets, image and stored results. */
  digests: readonly Digest[]
}

export type DeletionResponse =
  | { status: 'deleted'; statement: DeletionStatement; signed: SignedDeletion }
  /** A lease is still running, its result is not acknowledged, or the deletion is still in progress. Retry later. */
  | { status: 'not-yet'; reason: string }

export function signDeletion(statement: DeletionStatement, sign: Sign): SignedDeletion {
  const text = JSON.stringify(statement)
  return { text, signature: Buffer.from(sign(Buffer.from(SIGNED_PREFIX + text))).toString('base64') }
}

/** Returns the statement if it is well-formed and signed by the provider that it names. */
export function verifyDeletion(signed: SignedDeletion, verify: Verify = createVerify()): DeletionStatement | undefined {
  const statement = STATEMENT.safeParse(tryParseJson(signed.text)).data
  const signature = Buffer.from(signed.signature, 'base64')
  return statement && verify(statement.provider, Buffer.from(SIGNED_PREFIX + signed.text), signature)
    ? statement
    : undefined
}

/** Sends one deletion request, and checks that the returned statement matches it. */
export async function requestDeletion(
  sendRequest: () => Promise<unknown>,
  request: DeletionScope & { provider: PeerId; requester: PeerId }
): Promise<DeletionResponse> {
  let response: unknown
  try {
    response = await sendRequest()
  } catch (error) {
    if (error instanceof TransferError && error.code === TransferErrorCode.busy)
      return { status: 'not-yet', reason: error.message }
    throw error
  }
  const signed = SIGNED.safeParse(response).data
  const statement = signed && verifyDeletion(signed)
  const fields = ['provider', 'requester', 'job', 'digests'] as const
  if (signed && statement && fields.every((field) => String(statement[field]) === String(request[field])))
    return { status: 'deleted', statement, signed }
  throw new TransferError(
    TransferErrorCode.failed,
    `${request.provider} sent no valid statement that it deleted ${request.job}`
  )
}
