/** Opens a connection into a running job over the node's unix socket, as an HTTP request that is upgraded. */
import type { Duplex } from 'node:stream'
import { tokenHeaders } from './api-token.ts'
import { failure } from './client.ts'
import { ATTACH_PROTOCOL, PROVIDER_HEADER } from '../schema/attach.ts'
import { request, unreachable } from './unix-fetch.ts'

/** An open connection, and the name of the provider at its other end. */
export interface Attached {
  socket: Duplex
  provider: string
}

/**
 * @param query `program` and, if it is given, `rank`
 * @throws NodeAnswerError if the node refuses; NodeUnreachableError if there is none
 */
export async function attach(
  socketPath: string,
  job: string,
  query: { program: 'shell' | 'ssh'; rank?: string }
): Promise<Attached> {
  const { promise, resolve, reject } = Promise.withResolvers<Attached>()
  const path = `/v1/jobs/${job}/attach?${new URLSearchParams(query).toString()}`
  const headers = { connection: 'Upgrade', upgrade: ATTACH_PROTOCOL, ...tokenHeaders(socketPath) }
  const asked = request({ socketPath, path, headers, agent: false })
  asked.on('error', (cause) => reject(unreachable(socketPath, cause)))
  asked.on('response', (response) => {
    const parts: Buffer[] = []
    response.on('data', (part: Buffer) => parts.push(part))
    response.on('end', () => {
      const { statusCode = 500, headers: given } = response
      const text = async (): Promise<string> => Buffer.concat(parts).toString('utf8')
      void failure({ status: statusCode, text, headers: new Headers(given as Record<string, string>) }).then(reject)
    })
  })
  asked.on('upgrade', (response, socket, head) => {
    if (head.length > 0) socket.unshift(head)
    resolve({ socket, provider: decodeURIComponent(String(response.headers[PROVIDER_HEADER] ?? '')) })
  })
  asked.end()
  return await promise
}
