/** An RPC endpoint on loopback whose responses a test chooses. */
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import type { ExecutionContext } from 'ava'

/** Returns the result, throws the error, or uses `response` itself and returns undefined. */
export type Handler = (method: string, params: unknown[], response: ServerResponse) => unknown

export async function startEndpoint(t: ExecutionContext, handle: Handler): Promise<string> {
  const server = createServer((request, response) => {
    void json(request)
      .then(async (body) => {
        const { method, params } = body as { method: string; params: unknown[] }
        const result: unknown = await handle(method, params, response)
        if (result !== undefined) response.end(JSON.stringify({ result }))
      })
      .catch((error: unknown) => response.end(JSON.stringify({ error: { message: (error as Error).message } })))
  }).listen(0, '127.0.0.1')
  t.teardown(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
