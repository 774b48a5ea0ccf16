/** The requests about project keys that one node sends to another. */
import * as z from 'zod'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { askPeer } from '../peer-requests/request.ts'
import type { Machine } from '../people/people.ts'
import { PassSchema } from './grant.ts'

export const PROJECT_KEY = 'project'
/** The interval of the periodic check, which enforces the projects' hours and presents passes again. */
export const CHECK_INTERVAL_MS = 10_000
/**
 * How often the pass is presented again, so that a machine that restarted or was offline accepts the project's jobs
 * again.
 */
const PASS_RENEWAL_MS = 5 * 60_000

/**
 * The message with which a project's owner revokes its key. `withdraw` is the project's ID. The connection
 * authenticates the sender.
 */
const RevocationSchema = z.object({ withdraw: z.string(), endsAt: z.int() })
export type Revocation = z.infer<typeof RevocationSchema>

export const ProjectRequestSchema = z.union([RevocationSchema, PassSchema])
export type ProjectRequest = z.infer<typeof ProjectRequestSchema>

const ResponseSchema = z.object({ why: z.string().optional() })

/** A machine's response to this node's pass. `why` is the reason if it refused. */
export interface PassResponse {
  at: number
  why?: string | undefined
}

export interface Sender {
  p2p: Pick<P2p, 'learn'>
  client: Pick<TransferClient, 'service'>
}

export function isPassDue(response: PassResponse | undefined, monoMs: number): boolean {
  if (response === undefined) return true
  return monoMs > response.at + (response.why === undefined ? PASS_RENEWAL_MS : CHECK_INTERVAL_MS)
}

/** Sends a pass or a revocation. @returns the reason for a refusal or failure, or undefined on success */
export async function sendRequest(
  { p2p, client }: Sender,
  { peer, addrs }: Machine,
  body: ProjectRequest
): Promise<string | undefined> {
  try {
    if (addrs.length > 0) p2p.learn(peer, addrs)
    const { why } = await askPeer(client, { peer, key: PROJECT_KEY, body, schema: ResponseSchema })
    return why?.slice(0, 200)
  } catch {
    return 'a machine cannot be reached'
  }
}
