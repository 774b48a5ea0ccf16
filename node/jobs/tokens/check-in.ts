/**
 * A machine that joins with a token checks in with its owner: first with the token's key, and from then on with the pass that
 * it got for it. The owner answers with her friends and bans, and prompts a check-in when they change. The connection proves
 * each side's peer id.
 */
import { hash } from 'node:crypto'
import type { Duplex } from 'node:stream'
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type Roster, RosterSchema } from '../../core/config/membership.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { EvidenceSchema } from '../attestation/evidence/schema.ts'
import { oneLine, readOneLine } from '../people/one-line.ts'

/** In place of the key of an invitation. Versions without tokens refuse them. */
export const CHECK_IN = 'token-check-in'
export const PROMPT = 'token-prompt'

export const CHECK_IN_MS = 15_000
const ANSWER_MS = 10_000
/** Room for the most machines that friends can have. */
const MAX_ANSWER_CHARS = 8 * 2 ** 20
/** Room for the most providers that a pool can have. */
export const MAX_CHECK_IN_CHARS = 2 ** 15

export const MAX_PROBLEM_CHARS = 200

const Count = z.uint32()
/** A nonce for a TPM quote. */
const Challenge = z.string().max(128).optional()
const PoolViewSchema = z.object({
  max: Count,
  starting: Count,
  idle: Count,
  busy: Count,
  stopping: Count,
  providers: z.array(z.string().max(128)),
  pending: z.string().exactOptional(),
  problem: z.string().exactOptional(),
  retryInMs: z.number().min(0).exactOptional()
})

export const CheckInSchema = z.object({
  token: z.string(),
  key: z.string().optional(),
  pass: z.string().optional(),
  name: z.string().max(64),
  addrs: z.array(z.string()),
  /** The digest of the roster that the machine has. */
  roster: z.string().optional(),
  isLeaving: z.boolean().optional(),
  pool: PoolViewSchema.optional(),
  poolOf: z.string().max(128).optional(),
  /** The answer to a challenge: a TPM quote, or why the machine has none. */
  evidence: z.union([EvidenceSchema, z.object({ problem: z.string().max(MAX_PROBLEM_CHARS) })]).optional()
})
export type CheckIn = z.infer<typeof CheckInSchema>

export const AnswerSchema = z.union([
  z.object({
    pass: z.string().max(128),
    roster: RosterSchema.optional(),
    /** Why the token admits no new machine. */
    closed: z.string().max(300).optional(),
    challenge: Challenge
  }),
  z.object({ refusal: z.string().max(300), isFinal: z.boolean(), challenge: Challenge })
])
export type Answer = z.infer<typeof AnswerSchema>

export function rosterDigest({ name, own, friends, banned }: Roster): string {
  return hash('sha256', JSON.stringify([name, own, friends, banned]))
}

/** Sends one line, and reads one. */
export async function ask(
  client: Pick<TransferClient, 'service'>,
  { peer, key, body }: { peer: PeerId; key: string; body: object },
  stop: AbortSignal
): Promise<unknown> {
  const signal = AbortSignal.any([stop, AbortSignal.timeout(ANSWER_MS)])
  const connection = await client.service(peer, key, signal)
  connection.on('error', () => {})
  connection.write(oneLine(body))
  return await readOneLine(connection, signal, MAX_ANSWER_CHARS).finally(() => connection.resume().end())
}

/** The other side of `ask`. */
export function answering(
  answer: (body: unknown) => object | Promise<object>,
  maxChars?: number
): (connection: Duplex) => void {
  return (connection) => {
    connection.on('error', () => {})
    readOneLine(connection, AbortSignal.timeout(ANSWER_MS), maxChars)
      .then(answer)
      .then((body) => connection.resume().end(oneLine(body)))
      .catch((error: Error) => connection.destroy(error))
  }
}

/** No envelope of a message begins like this, so no other signature can serve as a pass. */
export function passBytes(token: string, peer: PeerId): Uint8Array {
  return Buffer.from(`swarm/token-pass/1/${token}/${peer}`)
}
