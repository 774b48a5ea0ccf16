/** `swarm remote-host`, which ssh starts for `--on`. Proxies requests to this machine's node, and transfers files. */
import { performServerHandshake, type ServerHttp2Stream } from 'node:http2'
import { connect } from 'node:net'
import { hostname } from 'node:os'
import { Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { otherClaimant } from '../../core/disk/shared-folder.ts'
import type { JobSources } from '../../jobs/job.ts'
import type { ServiceView } from '../../workloads/serving/setup.ts'
import type { Invocation } from '../command/command.ts'
import { describeFailure } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { ensureNode, waitForProviders } from '../connection/background.ts'
import { findNode } from '../connection/connect.ts'
import { tokenHeaders } from '../http/api-token.ts'
import { nodeRequest } from '../http/client.ts'
import { isAlive } from '../http/socket.ts'
import type { NodeResponse } from '../http/unix-fetch.ts'
import { versionOf } from '../http/version.ts'
import { ApiError } from '../schema/errors.ts'
import { DatasetUploads } from './dataset-uploads.ts'
import { earlierBackupNumbers, entriesBelow } from './entries.ts'
import { type FileToSend, joinFiles } from './joined-files.ts'
import { type OwnerState, serviceOwnerState, SnapshotStore } from './snapshot-store.ts'
import {
  type Admission,
  type DatasetSnapshot,
  ELSEWHERE,
  type Collected,
  GREETING,
  type Greeting,
  type Logins,
  SESSION_OPTIONS,
  type Snapshots,
  SUBMISSION,
  WINDOW_BYTES
} from './wire.ts'

/** A deputy's hooks, since it limits and deletes what it stores. Each may refuse the request by throwing. */
export interface RetentionHooks {
  admit: (admission: Admission) => Promise<void>
  takeLogins: (logins: Logins) => Promise<void>
  /** What the workload at this API path reads from servers. */
  jobsAt: (path: string) => Promise<JobSources[]>
  markCollected: (collected: Collected) => Promise<void>
  checkRequest: (method: string, path: string, body: string) => Promise<void>
}

export interface SessionOptions {
  /** Of the node. */
  socket: string
  greeting: Greeting
  retention?: RetentionHooks | undefined
}

interface RequestContext extends Omit<SessionOptions, 'greeting'> {
  store: SnapshotStore
  stream: ServerHttp2Stream
  method: string
  url: URL
}

export async function serveRemote(invocation: Invocation<object>): Promise<number | void> {
  const nodeLocation = await findNode(invocation.flags, invocation.env)
  const { socket } = nodeLocation
  const { err } = invocation.output
  const output = { ...invocation.output, err: { ...err, line: (text = '') => err.line(`on the host: ${text.trim()}`) } }
  const claimant = await otherClaimant(nodeLocation.dataDir)
  if (claimant !== undefined && !(await isAlive(socket))) {
    process.stdout.write(`${ELSEWHERE}${claimant}\n`)
    return ExitCode.internal
  }
  const client = await ensureNode(nodeLocation, { ...invocation, output })
  await waitForProviders(client, nodeLocation, output.err)
  const status = await client.status.$get()
  await status.arrayBuffer()
  const version = versionOf(status)
  // A snapshot is a copy of the files that the client uploaded for a submission. Snapshots live outside the data
  // directory, because a node refuses to upload files from inside it.
  const root = `${nodeLocation.dataDir}-remote`
  // Other commands exit at once on a closed pipe. This one must still record or release its claim, which keeps a
  // submission's snapshots from being deleted.
  process.stdout.removeAllListeners('error').on('error', () => {})
  const connection = Duplex.from({ readable: process.stdin, writable: process.stdout }).on('error', () => {})
  await serveSession(connection, { socket, greeting: { version, root, machine: hostname() } })
}

/** Serves one command. Resolves once its connection has ended, and its claims are recorded or released. */
export async function serveSession(connection: Duplex, { socket, greeting, retention }: SessionOptions): Promise<void> {
  const store = new SnapshotStore(greeting.root)
  await store.open()
  connection.write(`${GREETING}${JSON.stringify(greeting)}\n`)
  // The client reads the greeting as text, so wait for its first bytes before sending any HTTP/2 frames.
  await new Promise((resolve) => connection.once('readable', resolve).once('close', resolve))
  if (connection.destroyed) return await store.close()
  const session = performServerHandshake(connection, SESSION_OPTIONS)
  session.setLocalWindowSize(WINDOW_BYTES)
  session.on('error', () => {})
  connection.once('end', () => session.destroy()).once('close', () => session.destroy())
  // These go on after the connection has ended, to record a claim or to keep the files that have arrived.
  const outlasting: Array<Promise<void>> = []
  session.on('stream', (stream: ServerHttp2Stream, { ':method': method = '', ':path': path = '' }) => {
    stream.on('error', () => {})
    const handled = handle({ socket, store, retention, stream, method, url: new URL(path, 'http://localhost') }).catch(
      (error: Error) => {
        if (stream.headersSent || stream.destroyed || stream.closed) stream.destroy(error)
        else respond(stream, describeFailure(error), error instanceof ApiError ? error.status : 500)
      }
    )
    const route = `${method} ${path}`
    if (SUBMISSION.test(route) || route === 'PUT /files') outlasting.push(handled)
  })
  await new Promise((resolve) => session.once('close', resolve))
  await Promise.all(outlasting)
  await store.close()
}

async function handle(context: RequestContext): Promise<void> {
  const { socket, store, retention, stream, method, url } = context
  const argument: unknown = JSON.parse(url.searchParams.get('json') ?? 'null')
  const stateOf = async (owner: string): Promise<OwnerState> => await fetchOwnerState(socket, owner)
  switch (`${method} ${url.pathname}`) {
    case 'POST /admission':
      return respond(stream, await retention?.admit(JSON.parse(await bodyOf(stream)) as Admission))
    case 'PUT /logins':
      return respond(stream, await retention?.takeLogins(JSON.parse(await bodyOf(stream)) as Logins))
    case 'GET /sources':
      return respond(stream, await retention?.jobsAt(argument as string))
    case 'POST /snapshots':
      return respond(stream, await store.begin(JSON.parse(await bodyOf(stream)) as Snapshots))
    case 'POST /collected':
      return respond(stream, await retention?.markCollected(argument as Collected))
    case 'DELETE /snapshots':
      return respond(stream, await store.sweep(stateOf, { keepsSpare: true }))
    case 'PUT /copies':
      return respond(
        stream,
        await new DatasetUploads(store).record(JSON.parse(await bodyOf(stream)) as DatasetSnapshot[])
      )
    // With POST, the dataset is deleted.
    case 'GET /copies':
    case 'POST /copies':
      await store.sweep(stateOf)
      return respond(stream, await new DatasetUploads(store).review(argument as string, method === 'POST'))
    case 'PUT /files':
      return respond(stream, await store.receive(stream))
    case 'GET /entries':
      return respond(stream, await entriesBelow(argument as string))
    case 'GET /earlier':
      return respond(stream, await earlierBackupNumbers(argument as string))
    case 'POST /files': {
      const content = joinFiles(JSON.parse(await bodyOf(stream)) as FileToSend[])
      stream.respond()
      return await pipeline(content, stream)
    }
    case 'POST /attach': {
      const { line, headers } = argument as { line: string; headers: Record<string, string> }
      const fields = Object.entries({ ...headers, ...tokenHeaders(socket) }).map((field) => field.join(': '))
      const node = connect({ path: socket, allowHalfOpen: true })
      node.write([line, ...fields, '', ''].join('\r\n'))
      stream.respond()
      return await pipeline(stream, node, stream)
    }
    default:
      return await forwardToNode(context)
  }
}

export async function forwardToNode({ socket, store, retention, stream, method, url }: RequestContext): Promise<void> {
  const disconnected = new AbortController()
  stream.once('close', () => disconnected.abort())
  const body = await bodyOf(stream)
  await retention?.checkRequest(method, url.pathname, body)
  const isSubmission = SUBMISSION.test(`${method} ${url.pathname}`)
  const content = body === '' ? {} : { body, headers: { 'content-type': 'application/json' } }
  // The node drops a job if the client disconnects, but starts a workload regardless. Workload submissions are
  // therefore not aborted: the snapshot claim needs the name from the response.
  const signal = isSubmission && url.pathname !== '/v1/jobs' ? null : disconnected.signal
  const send = async (): Promise<{ response: NodeResponse; read?: string; owner: string | undefined }> => {
    const response = await nodeRequest(socket, url.href, { method, signal, ...content })
    if (!isSubmission || !response.ok) return { response, owner: undefined }
    const read = await response.text()
    const { job, name } = JSON.parse(read) as { job?: string; name?: string }
    return { response, read, owner: `${url.pathname}/${job ?? name}` }
  }
  const { response, read } = await (isSubmission ? store.submit(send) : send())
  const headers = [...response.headers].filter(
    ([name]) => !/^(?:connection|keep-alive|transfer-encoding|content-length)$/.test(name)
  )
  stream.respond({ ...Object.fromEntries(headers), ':status': response.status })
  await pipeline(read === undefined ? (response.body ?? []) : [read], stream)
}

/** The state of the job or workload that owns a snapshot. `owner` is its API path. */
async function fetchOwnerState(socket: string, owner: string): Promise<OwnerState> {
  const response = await nodeRequest(socket, `http://localhost${owner}`)
  const view = (await response.json()) as { phase?: string; state?: string }
  const { phase, state = 'running' } = view
  if (response.status === 404 || phase === 'ended') return 'gone'
  if (response.ok && owner.startsWith('/v1/services/')) return serviceOwnerState(view as ServiceView)
  return state === 'running' ? 'running' : 'idle'
}

async function bodyOf(stream: ServerHttp2Stream): Promise<string> {
  return Buffer.concat(await Array.fromAsync<Buffer>(stream.iterator({ destroyOnReturn: false }))).toString()
}

function respond(stream: ServerHttp2Stream, value: unknown, status = 200): void {
  stream.respond({ ':status': status, 'content-type': 'application/json' })
  stream.end(JSON.stringify(value ?? {}))
}
