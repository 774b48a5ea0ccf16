/** Sends one request to the host of a deputy. */
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { askPeer } from '../../jobs/peer-requests/request.ts'
import type { PeerServices } from '../../jobs/peer-services.ts'
import { type HostRequest, type HostResponse, MAX_LINE_CHARS, ResponseSchema, SERVICE_KEY } from '../wire.ts'

export interface HostReply {
  response: HostResponse
  /** Set once a session was accepted. The caller must close it. */
  session?: Duplex
}

/** @throws Error if the host cannot be reached, or does not respond in time */
export async function askHost(
  services: Pick<PeerServices, 'open'>,
  host: PeerId,
  body: HostRequest,
  limits: { timeoutMs: number; signal?: AbortSignal }
): Promise<HostReply> {
  let session: Duplex | undefined
  const keep = ({ refusal }: HostResponse, connection: Duplex): boolean => {
    if (body.type === 'session' && refusal === undefined) session = connection
    return session !== undefined
  }
  const request = { peer: host, key: SERVICE_KEY, body, schema: ResponseSchema, maxChars: MAX_LINE_CHARS, keep }
  const response = await askPeer({ service: services.open.bind(services) }, { ...request, ...limits })
  return session === undefined ? { response } : { response, session }
}
