/**
 * Requests between nodes: a key selects the service, and each side sends one line of JSON. The connection authenticates
 * both peer IDs. `../peer-services/table.ts` lists the keys.
 */
import type { Duplex } from 'node:stream'
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { encodeJsonLine, readOneLine } from './one-line.ts'

const TIMEOUT_MS = 10_000

export type ConnectionHandler = (connection: Duplex) => void

export interface PeerRequest<Response> {
  peer: PeerId
  key: string
  /** Absent if the key says it all. */
  body?: object
  /** The schema of the response, and its size limit. */
  schema: z.ZodType<Response>
  maxChars?: number
  timeoutMs?: number
  signal?: AbortSignal
  /** Sees the connection after the response. If it returns true, the caller has taken it over and must close it. */
  keep?: (response: Response, connection: Duplex) => boolean
}

/**
 * @throws TransferError if the peer cannot be reached or refuses the key, SyntaxError or ZodError if its response is
 * invalid, and Error if it sends none in time
 */
export async function askPeer<Response>(
  client: Pick<TransferClient, 'service'>,
  request: PeerRequest<Response>
): Promise<Response> {
  const { peer, key, body, schema, maxChars, timeoutMs = TIMEOUT_MS, signal: stop, keep } = request
  const timeout = AbortSignal.timeout(timeoutMs)
  const signal = stop === undefined ? timeout : AbortSignal.any([stop, timeout])
  signal.throwIfAborted()
  const connection = await client.service(peer, key, signal)
  connection.on('error', () => {})
  try {
    signal.throwIfAborted()
    if (body !== undefined) connection.write(encodeJsonLine(body))
    const response = schema.parse(await readOneLine(connection, signal, maxChars))
    if (keep?.(response, connection) !== true) connection.destroy()
    return response
  } catch (error) {
    connection.destroy()
    throw error
  }
}

export interface Responder<Request> {
  /** The schema of the request, and its size limit. Absent if the caller sends no line. */
  schema?: z.ZodType<Request>
  maxChars?: number
  respond: (request: Request, from: PeerId) => object | Promise<object>
}

/** The other side of `askPeer`. An invalid request, or an error in `respond`, resets the connection. */
export function respondTo<Request>(from: PeerId, { schema, maxChars, respond }: Responder<Request>): ConnectionHandler {
  const serve = async (connection: Duplex): Promise<void> => {
    const request = schema?.parse(await readOneLine(connection, AbortSignal.timeout(TIMEOUT_MS), maxChars))
    const response = await respond(request as Request, from)
    connection.resume().end(encodeJsonLine(response))
  }
  return (connection) => {
    connection.on('error', () => {})
    serve(connection).catch((error: Error) => connection.destroy(error))
  }
}
