/** Sends one request to the host of a deputy. */
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import type { PeerServices } from '../../jobs/peer-services.ts'
import { encodeJsonLine, readOneLine } from '../../jobs/one-line.ts'
import { type HostRequest, type HostResponse, MAX_LINE_CHARS, ResponseSchema, SERVICE_KEY } from '../wire.ts'

const OLD_RELEASE: HostResponse = { refusal: { code: 'off', message: 'has a release of Swarm without deputies' } }

export interface HostReply {
  response: HostResponse
  /** Set once a session was accepted. The caller must close it. */
  session?: Duplex
}

/** @throws Error if the host cannot be reached, or does not respond before the signal aborts */
export async function askHost(
  services: Pick<PeerServices, 'open'>,
  host: PeerId,
  request: HostRequest,
  signal: AbortSignal
): Promise<HostReply> {
  const connection = await services.open(host, SERVICE_KEY, signal).catch((error: unknown) => {
    if (!(error instanceof TransferError) || error.code !== TransferErrorCode.refused) throw error
  })
  if (connection === undefined) return { response: OLD_RELEASE }
  connection.on('error', () => {})
  try {
    connection.write(encodeJsonLine(request))
    const response = ResponseSchema.parse(await readOneLine(connection, signal, MAX_LINE_CHARS))
    if (request.type === 'session' && response.refusal === undefined) return { response, session: connection }
    connection.end()
    return { response }
  } catch (error) {
    connection.destroy()
    throw error
  }
}
