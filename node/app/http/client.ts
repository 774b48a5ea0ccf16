/** The command line's client for the API: typed calls over the node's unix socket, which throw on errors. */
import { dirname } from 'node:path'
import type { ClientResponse, hc } from 'hono/client'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Api } from './app.ts'
import type { ErrorBody } from '../schema/errors.ts'
import { FILES_HEADER, fileIdentities } from './grants/same-files.ts'
import { typedCalls } from './typed-calls.ts'
import { type NodeRequest, type NodeResponse, unixRequest } from './unix-fetch.ts'
import { VERSION_HEADER, versionHint } from './version.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { dataDirs } from '../../core/disk/node-written.ts'

/** The node responded with an error, whose `code`, `message` and `hint` are kept. */
export class NodeAnswerError extends SwarmError {
  override readonly hint: string
  readonly status: number

  constructor(status: number, body: ErrorBody) {
    super('NodeAnswerError', body.code, body.message)
    this.status = status
    this.hint = body.hint
  }
}

/** The requests for which `grants/` is loaded. */
export const CHANGES_GRANTS =
  /^(?:POST|PUT|DELETE) \/v1\/(?:jobs|jobs\/[^/]+\/result|privacy\/check|data\/buckets\/login|(?:run|data|maps|studies|steps|services)(?:\/[^/]+)?)$/

/** Tells clients where the monitor of a socket's node would be. The node itself must not say so. */
export function noteDataDir(socket: string, dataDir: string): void {
  dataDirs.set(socket, dataDir)
}

/** Like `unixRequest`, and grants a confined node the paths that a request names. */
export async function nodeRequest(socket: string, url: string, request: NodeRequest = {}): Promise<NodeResponse> {
  const dataDir = dataDirs.get(socket) ?? dirname(socket)
  if (!CHANGES_GRANTS.test(`${request.method} ${new URL(url).pathname}`)) return await unixRequest(socket, url, request)
  if (hasRootSettings(dataDir)) {
    const { sendGranting } = await import('./grants/send.ts')
    return await sendGranting(dataDir, socket, new Request(url, request))
  }
  const headers = { ...request.headers }
  // Only a socket outside the data directory may have been forwarded.
  if (dirname(socket) !== dataDir && typeof request.body === 'string')
    headers[FILES_HEADER] = fileIdentities(request.body)
  return await unixRequest(socket, url, { ...request, headers })
}

/** Typed calls below `/v1`, such as `client.jobs.$get()`. Pass each to `answer`, `bytes` or `serverEvents`. */
export type ApiClient = ReturnType<typeof hc<Api>>['v1']

/** A client for the node with this socket. Each call opens a connection. `onResponse` sees the head of each answer. */
export function apiClient(socketPath: string, onResponse: (response: NodeResponse) => void = () => {}): ApiClient {
  const send = async (url: string, request: NodeRequest): Promise<NodeResponse> => {
    const response = await nodeRequest(socketPath, url, request)
    onResponse(response)
    return response
  }
  return typedCalls(send, ['v1']) as ApiClient
}

/**
 * Returns the JSON of a response.
 * @throws NodeAnswerError if it is an error; NodeUnreachableError if there is none
 */
export async function answer<T>(asked: Promise<ClientResponse<T, number, 'json'>>): Promise<T> {
  const response = await asked
  if (response.ok) return (await response.json()) as T
  throw await failure(response)
}

/** What an operation takes. */
interface Request {
  params?: Readonly<Record<string, string>>
  query?: Readonly<Record<string, string | undefined>>
  /** Sent as JSON, unless it is bytes. */
  body?: unknown
}

/**
 * Calls an operation by its name in the table `operations.ts`. What is no JSON comes as bytes.
 * @throws as `answer` does
 */
export async function callOperation(
  socketPath: string,
  name: string,
  { params = {}, query = {}, body }: Request
): Promise<unknown> {
  const [method = '', path = ''] = name.split(' ')
  const given = Object.entries(query).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]]))
  const isBytes = body instanceof Uint8Array
  const place = path.replaceAll(/:(\w+)/g, (_, key: string) => encodeURIComponent(params[key] ?? ''))
  const response = await nodeRequest(socketPath, `http://localhost${place}?${new URLSearchParams(given).toString()}`, {
    method,
    ...(body === undefined ? {} : { body: isBytes ? (body as Uint8Array<ArrayBuffer>) : JSON.stringify(body) })
  })
  if (!response.ok) throw await failure(response)
  const isJson = response.headers.get('content-type')?.startsWith('application/json') === true
  return isJson ? await response.json() : (response.body ?? [])
}

/** Yields the bytes of a streamed response, such as a log. @throws as `answer` does */
export async function* bytes(asked: Promise<ClientResponse<unknown>>): AsyncGenerator<Uint8Array> {
  const response = await asked
  if (!response.ok) throw await failure(response)
  if (response.body !== null) yield* response.body as unknown as AsyncIterable<Uint8Array>
}

/** Yields the JSON of server-sent events. @throws as `answer` does */
export async function* serverEvents<T>(asked: Promise<ClientResponse<unknown>>): AsyncGenerator<T> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of bytes(asked)) {
    const blocks = (rest + decoder.decode(chunk, { stream: true })).split('\n\n')
    rest = blocks.pop() ?? ''
    for (const block of blocks) {
      const data = block.split('\n').flatMap((line) => (line.startsWith('data:') ? [line.slice(5).trimStart()] : []))
      if (data.length > 0) yield JSON.parse(data.join('\n')) as T
    }
  }
}

/** The error that a response describes. */
export async function failure(response: Pick<NodeResponse, 'status' | 'text' | 'headers'>): Promise<NodeAnswerError> {
  const text = await response.text()
  try {
    const body = JSON.parse(text) as ErrorBody
    const hint = versionHint(body.code, response.headers.get(VERSION_HEADER)) ?? body.hint
    return new NodeAnswerError(response.status, { ...body, hint })
  } catch {
    const message = `the node responded with status ${response.status} and gave no reason`
    return new NodeAnswerError(response.status, { name: 'Error', code: 'ERR_ANSWER', message, hint: '' })
  }
}
