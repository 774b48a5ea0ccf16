/** The CLI's client for the API: typed calls over the node's Unix socket, which throw on errors. */
import { dirname } from 'node:path'
import { Readable } from 'node:stream'
import { createParser } from 'eventsource-parser'
import type { ClientResponse, hc } from 'hono/client'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Api } from './app.ts'
import type { ErrorBody } from '../schema/errors.ts'
import { FILES_HEADER, fileIdentities } from './grants/same-files.ts'
import { typedCalls } from './typed-calls.ts'
import { type NodeRequest, type NodeResponse, unixRequest } from './unix-fetch.ts'
import { outdatedNodeError, VERSION_HEADER, versionHint } from './version.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { dataDirs } from '../../core/disk/node-written.ts'

/** The node responded with an error, whose `code`, `message` and `hint` are kept. */
export class NodeAnswerError extends SwarmError {
  override readonly hint: string
  readonly status: number
  declare readonly secrets?: ErrorBody['secrets']

  constructor(status: number, body: ErrorBody) {
    super('NodeAnswerError', body.code, body.message)
    this.status = status
    this.hint = body.hint
    if (body.secrets !== undefined) this.secrets = body.secrets
  }
}

/**
 * A confined node sees only the paths that the user has granted it. Matches the requests that can change those grants.
 * Only these load `grants/`.
 */
export const CHANGES_GRANTS =
  /^(?:POST|PUT|DELETE) \/v1\/(?:jobs|jobs\/[^/]+\/result|privacy\/check|data\/buckets\/login|(?:run|data|maps|studies|steps|services)(?:\/[^/]+)?)$/

/**
 * Records the data directory of a socket's node, so that clients can find its monitor (the privileged process beside a
 * confined node). A confined node is not trusted to report that itself.
 */
export function noteDataDir(socket: string, dataDir: string): void {
  dataDirs.set(socket, dataDir)
}

/** The sockets whose node has shown that it is not outdated. */
const checkedSockets = new Set<string>()

/**
 * Like `unixRequest`, but also grants a confined node access to the paths in the request. An outdated node gets no
 * request that changes anything, and its responses are replaced by an error.
 */
export async function nodeRequest(socket: string, url: string, request: NodeRequest = {}): Promise<NodeResponse> {
  if (checkedSockets.has(socket)) return await grantingRequest(socket, url, request)
  const isRead = (request.method ?? 'GET') === 'GET'
  const response = isRead
    ? await unixRequest(socket, url, request)
    : await unixRequest(socket, 'http://localhost/v1/status', { signal: request.signal ?? null })
  const error = outdatedNodeError(response)
  if (error === undefined) checkedSockets.add(socket)
  if (error === undefined && isRead) return response
  if (response.body instanceof Readable) response.body.destroy()
  return error === undefined ? await grantingRequest(socket, url, request) : Response.json(error, { status: 409 })
}

async function grantingRequest(socket: string, url: string, request: NodeRequest): Promise<NodeResponse> {
  const dataDir = dataDirs.get(socket) ?? dirname(socket)
  if (!CHANGES_GRANTS.test(`${request.method} ${new URL(url).pathname}`)) return await unixRequest(socket, url, request)
  if (hasRootSettings(dataDir)) {
    const { sendGranting } = await import('./grants/send.ts')
    return await sendGranting(dataDir, socket, new Request(url, request))
  }
  const headers = { ...request.headers }
  // A socket outside the data directory may be forwarded from another machine, so let the node verify that it sees the
  // same files.
  if (dirname(socket) !== dataDir && typeof request.body === 'string')
    headers[FILES_HEADER] = fileIdentities(request.body)
  return await unixRequest(socket, url, { ...request, headers })
}

/**
 * Typed calls under `/v1`, such as `client.jobs.$get()`. Pass each to `responseJson`, `responseBytes` or
 * `serverEvents`.
 */
export type ApiClient = ReturnType<typeof hc<Api>>['v1']

/**
 * A client for the node at this socket. Each call opens a connection. `onResponse` is called as soon as a response's
 * headers arrive.
 */
export function apiClient(
  socketPath: string,
  onResponse: (response: NodeResponse) => void = () => {},
  sendRequest: typeof grantingRequest = nodeRequest
): ApiClient {
  const send = async (url: string, request: NodeRequest): Promise<NodeResponse> => {
    const response = await sendRequest(socketPath, url, request)
    onResponse(response)
    return response
  }
  return typedCalls(send, ['v1']) as ApiClient
}

/** For `swarm status`, `drain`, `stop`, `backup` and `update`, which must also reach an outdated node. */
export function anyReleaseClient(socketPath: string, onResponse?: (response: NodeResponse) => void): ApiClient {
  return apiClient(socketPath, onResponse, grantingRequest)
}

/**
 * Returns the JSON body of a response.
 * @throws NodeAnswerError for an error response; NodeUnreachableError if there is no response
 */
export async function responseJson<T>(pendingResponse: Promise<ClientResponse<T, number, 'json'>>): Promise<T> {
  const response = await pendingResponse
  if (response.ok) return (await response.json()) as T
  throw await errorFromResponse(response)
}

/** The input of an operation. */
interface Request {
  params?: Readonly<Record<string, string>>
  query?: Readonly<Record<string, string | undefined>>
  /** Sent as JSON, unless it is a Uint8Array. */
  body?: unknown
}

/**
 * Calls an operation by its name in `operations.ts`. A non-JSON response is returned as bytes.
 * @throws as `responseJson` does
 */
export async function callOperation(
  socketPath: string,
  name: string,
  { params = {}, query = {}, body }: Request
): Promise<unknown> {
  const [method = '', path = ''] = name.split(' ')
  const queryEntries = Object.entries(query).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]]))
  const isBytes = body instanceof Uint8Array
  const resolvedPath = path.replaceAll(/:(\w+)/g, (_, key: string) => encodeURIComponent(params[key] ?? ''))
  const response = await nodeRequest(
    socketPath,
    `http://localhost${resolvedPath}?${new URLSearchParams(queryEntries).toString()}`,
    {
      method,
      ...(body === undefined ? {} : { body: isBytes ? (body as Uint8Array<ArrayBuffer>) : JSON.stringify(body) })
    }
  )
  if (!response.ok) throw await errorFromResponse(response)
  const isJson = response.headers.get('content-type')?.startsWith('application/json') === true
  return isJson ? await response.json() : (response.body ?? [])
}

/**
 * Yields the bytes of a streamed response, such as a log.
 * @throws as `responseJson` does
 */
export async function* responseBytes(pendingResponse: Promise<ClientResponse<unknown>>): AsyncGenerator<Uint8Array> {
  const response = await pendingResponse
  if (!response.ok) throw await errorFromResponse(response)
  if (response.body !== null) yield* response.body as unknown as AsyncIterable<Uint8Array>
}

/**
 * Yields the JSON of server-sent events.
 * @throws as `responseJson` does
 */
export async function* serverEvents<T>(pendingResponse: Promise<ClientResponse<unknown>>): AsyncGenerator<T> {
  const decoder = new TextDecoder()
  const events: string[] = []
  const parser = createParser({ onEvent: ({ data }) => events.push(data) })
  for await (const chunk of responseBytes(pendingResponse)) {
    parser.feed(decoder.decode(chunk, { stream: true }))
    for (const data of events.splice(0)) yield JSON.parse(data) as T
  }
}

/** Converts an error response into an error object. */
export async function errorFromResponse(
  response: Pick<NodeResponse, 'status' | 'text' | 'headers'>
): Promise<NodeAnswerError> {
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
