/**
 * The calls of Hono's typed client, such as `client.jobs[':job'].$get({ param })`. Hono's own implementation makes a `Headers`
 * object, for which Node loads its whole `fetch`: a fifth of the time of a short command.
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

/** Each property adds a segment to the path, and the last one is the method. The caller gives the result Hono's type. */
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
  // Without `then`, an async function can return a client.
  return new Proxy(call, {
    get: (_, key) => (typeof key === 'string' && key !== 'then' ? typedCalls(send, [...segments, key]) : undefined)
  })
}
