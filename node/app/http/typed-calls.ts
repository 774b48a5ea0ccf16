/**
 * A lightweight implementation of Hono's typed client, for calls like `client.jobs[':job'].$get({ param })`. Hono's own
 * creates a `Headers` object, which makes Node load all of `fetch`: a fifth of a short command's run time.
 */
import type { NodeRequest, NodeResponse } from './unix-fetch.ts'

const JSON_TYPE = { 'content-type': 'application/json' }

interface Arguments {
  param?: Readonly<Record<string, string>>
  query?: Readonly<Record<string, string | readonly string[] | undefined>>
  json?: unknown
}

interface Options {
  init?: Pick<NodeRequest, 'signal'>
}

type Send = (url: string, request: NodeRequest) => Promise<NodeResponse>

/**
 * Each property access adds a path segment, and the last one is the HTTP method. The caller casts the result to Hono's
 * client type.
 */
export function typedCalls(send: Send, segments: readonly string[] = []): unknown {
  const call = async ({ param = {}, query = {}, json }: Arguments = {}, { init }: Options = {}) => {
    const method = (segments.at(-1) ?? '').replace('$', '').toUpperCase()
    const path = segments.slice(0, -1).map((segment) => (segment.startsWith(':') ? param[segment.slice(1)] : segment))
    const search = new URLSearchParams()
    for (const [name, values = []] of Object.entries(query))
      for (const value of [values].flat()) search.append(name, value)
    const content = json === undefined ? {} : { body: JSON.stringify(json), headers: JSON_TYPE }
    const url = `http://localhost/${path.filter(Boolean).join('/')}?${search.toString()}`
    return await send(url, { method, ...content, ...init })
  }
  // Hide `then`, so that an async function can return a client without it being treated as a promise.
  return new Proxy(call, {
    get: (_, key) => (typeof key === 'string' && key !== 'then' ? typedCalls(send, [...segments, key]) : undefined)
  })
}
