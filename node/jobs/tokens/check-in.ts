/**
 * The check-in protocol. A machine that joins with a token checks in with its owner, first with the token's key, and
 * afterwards with a pass: the owner's signature over the token ID and the machine's peer ID. The owner responds with
 * its roster of friends and bans, and requests a check-in when the roster changes. The connection authenticates both
 * peer IDs.
 */
import { hash } from 'node:crypto'
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type Roster, RosterSchema } from '../../core/config/membership.ts'
import { EvidenceSchema } from '../attestation/evidence/schema.ts'

export const CHECK_IN_KEY = 'token-check-in'
export const CHECK_IN_PROMPT_KEY = 'token-prompt'

export const CHECK_IN_MS = 15_000
/** Large enough for the maximum number of friends' machines. */
export const MAX_RESPONSE_CHARS = 8 * 2 ** 20
/** Large enough for the maximum number of providers in a pool. */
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

/** A check-in request. `pool` is set if the machine is a pool, and `poolOf` names the pool that started it. */
export const CheckInSchema = z.object({
  token: z.string(),
  key: z.string().optional(),
  pass: z.string().optional(),
  name: z.string().max(64),
  addrs: z.array(z.string()),
  /** The digest of the machine's copy of the roster. */
  roster: z.string().optional(),
  isLeaving: z.boolean().optional(),
  pool: PoolViewSchema.optional(),
  poolOf: z.string().max(128).optional(),
  /** The response to a challenge: a TPM quote, or why the machine has none. */
  evidence: z.union([EvidenceSchema, z.object({ problem: z.string().max(MAX_PROBLEM_CHARS) })]).optional()
})
export type CheckIn = z.infer<typeof CheckInSchema>

export const CheckInResponseSchema = z.union([
  z.object({
    pass: z.string().max(128),
    /** In a managed network: a ticket for the machine's own peer ID, which outlasts the token's. */
    ticket: z.base64url().optional(),
    roster: RosterSchema.optional(),
    /** Why the token admits no new machine. */
    closed: z.string().max(300).optional(),
    challenge: Challenge
  }),
  z.object({ refusal: z.string().max(300), isFinal: z.boolean(), challenge: Challenge })
])
export type CheckInResponse = z.infer<typeof CheckInResponseSchema>

export function rosterDigest({ name, own, friends, banned }: Roster): string {
  return hash('sha256', JSON.stringify([name, own, friends, banned]))
}

/**
 * The bytes that the owner signs to issue a pass. No message envelope has this prefix, so no other signature can be
 * used as a pass.
 */
export function passBytes(token: string, peer: PeerId): Uint8Array {
  return Buffer.from(`swarm/token-pass/1/${token}/${peer}`)
}
