/** Opens a connection into a running job, with an HTTP upgrade request on the node's Unix socket. */
import type { Duplex } from 'node:stream'
import { tokenHeaders } from './api-token.ts'
import { errorFromResponse } from './client.ts'
import { ATTACH_PROTOCOL, PROVIDER_HEADER } from '../schema/attach.ts'
import { request, nodeUnreachableError } from './unix-fetch.ts'

/** An open connection, and the name of the provider at its other end. */
export interface Attached {
  socket: Duplex
  provider: string
}

/**
 * @param query the program to start, and optionally the member's rank
 * @throws NodeAnswerError if the node refuses; NodeUnreachableError if no node is running
 */
export async function attach(
  socketPath: string,
  job: string,
  query: { program: 'shell' | 'ssh' | 'stdin'; rank?: string }
): Promise<Attached> {
  return await upgrade(socketPath, `/v1/jobs/${job}/attach?${new URLSearchParams(query).toString()}`)
}

/** @throws NodeAnswerError if the node refuses; NodeUnreachableError if no node is running */
export async function upgrade(socketPath: string, path: string, timeoutMs?: number): Promise<Attached> {
  const { promise, resolve, reject } = Promise.withResolvers<Attached>()
  const headers = { connection: 'Upgrade', upgrade: ATTACH_PROTOCOL, ...tokenHeaders(socketPath) }
  const upgradeRequest = request({ socketPath, path, headers, agent: false })
  upgradeRequest.on('error', (cause) => reject(nodeUnreachableError(socketPath, cause)))
  upgradeRequest.on('response', (response) => {
    const parts: Buffer[] = []
    response.on('data', (part: Buffer) => parts.push(part))
    response.on('end', () => {
      const { statusCode = 500, headers: responseHeaders } = response
      const text = async (): Promise<string> => Buffer.concat(parts).toString('utf8')
      void errorFromResponse({
        status: statusCode,
        text,
        headers: new Headers(responseHeaders as Record<string, string>)
      }).then(reject)
    })
  })
  upgradeRequest.on('upgrade', (response, socket, head) => {
    if (head.length > 0) socket.unshift(head)
    resolve({ socket, provider: decodeURIComponent(String(response.headers[PROVIDER_HEADER] ?? '')) })
  })
  upgradeRequest.end()
  const deadline = timeoutMs === undefined ? undefined : setTimeout(() => upgradeRequest.destroy(), timeoutMs)
  return await promise.finally(() => clearTimeout(deadline))
}
