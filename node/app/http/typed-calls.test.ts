import test from 'ava'
import { hc } from 'hono/client'
import type { Api } from './app.ts'
import type { ApiClient } from './client.ts'
import { typedCalls } from './typed-calls.ts'

const { signal } = new AbortController()

const CALLS: Record<string, (client: ApiClient) => Promise<unknown>> = {
  'no arguments': async (client) => await client.status.$get(),
  'a signal': async (client) => await client.status.$get(undefined, { init: { signal } }),
  'a parameter': async (client) => await client.maps[':map'].$delete({ param: { map: 'größe 1' } }),
  'a query': async (client) => await client.events.$get({ query: { job: 'a&b=c d', sinceAt: undefined } }),
  'a body': async (client) => await client.jobs[':job'].result.$post({ param: { job: 'j-1' }, json: { output: '/é' } })
}

for (const [name, call] of Object.entries(CALLS))
  test(`a call with ${name} makes the request that Hono's client makes`, async (t) => {
    const seen: unknown[] = []
    const send = async (url: unknown, init: RequestInit = {}): Promise<Response> => {
      const request = new Request(String(url), init)
      const { pathname, search } = new URL(request.url)
      const headers = [...request.headers]
      const body = await request.text()
      seen.push({ method: request.method, pathname, search, headers, body, hasSignal: init.signal === signal })
      return new Response()
    }
    await call(hc<Api>('http://localhost', { fetch: send }).v1)
    await call(typedCalls(send, ['v1']) as ApiClient)
    t.is(seen.length, 2)
    t.deepEqual(seen[1], seen[0])
  })
