/** The requests about project keys that one node sends to another. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { encodeJsonLine, readOneLine } from '../one-line.ts'
import type { Machine } from '../people/people.ts'
import type { Pass } from './grant.ts'

/** Selects this protocol in a `service` request between nodes. Versions without projects refuse it. */
export const SERVICE_KEY = 'project'
export const REQUEST_TIMEOUT_MS = 10_000
/** The interval of the periodic check, which enforces the projects' hours and retries pending messages. */
export const CHECK_INTERVAL_MS = 10_000
/**
 * How often the pass is presented again, so that a machine that restarted or was offline accepts the project's jobs
 * again.
 */
const PASS_RENEWAL_MS = 5 * 60_000
export const UNREACHABLE = 'a machine cannot be reached'

/**
 * The message with which a project's owner revokes its key. `withdraw` is the project's ID. The connection
 * authenticates the sender.
 */
export interface Revocation {
  withdraw: PeerId
  endsAt: number
}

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
  request: Pass | Revocation
): Promise<string | undefined> {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
  try {
    if (addrs.length > 0) p2p.learn(peer, addrs)
    const connection = await client.service(peer, SERVICE_KEY, signal)
    connection.on('error', () => {})
    connection.write(encodeJsonLine(request))
    const { why } = (await readOneLine(connection, signal)) as { why?: unknown }
    connection.end()
    return typeof why === 'string' ? why.slice(0, 200) : undefined
  } catch (error) {
    const isUnsupported = error instanceof TransferError && error.code === TransferErrorCode.refused
    return isUnsupported ? 'a machine has an older version of Swarm' : UNREACHABLE
  }
}
