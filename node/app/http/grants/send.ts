/** Sends a request to a confined node, after granting it access to the paths that the request needs. */
import { randomBytes } from 'node:crypto'
import { SwarmError } from '../../../../protocol/errors.ts'
import { asCaller, CALLER_HEADER, callerHeaders } from '../../../core/caller-env.ts'
import { homeOf } from '../../../files/archive/git-repository.ts'
import { describeError } from '../../schema/errors.ts'
import { NodeUnreachableError, unixFetch } from '../unix-fetch.ts'
import { callMonitor } from './monitor.ts'
import { GRANT_RETENTION_MS, GRANTS_BY_ROUTE, grantOwnerAt } from './needs.ts'

/** A refused grant is returned as an error response, like the node's own errors. */
export async function sendGranting(dataDir: string, socket: string, request: Request): Promise<Response> {
  try {
    // Look up the sudo user's home directory here. The confined node needs it for the git settings, and cannot query
    // LDAP or SSSD.
    const uid = Number(process.env['SUDO_UID'])
    const header = callerHeaders({ SUDO_HOME: uid ? await homeOf(uid) : undefined })[CALLER_HEADER]
    return await asCaller(header, async () => await route(dataDir, unixFetch(socket), request))
  } catch (error) {
    if (!(error instanceof SwarmError) || error instanceof NodeUnreachableError) throw error
    const { status, body } = describeError(error)
    return Response.json(body, { status })
  }
}

async function route(dataDir: string, send: typeof fetch, request: Request): Promise<Response> {
  const { method, signal, url } = request
  const { pathname } = new URL(url)
  if (method === 'DELETE') {
    const owner = grantOwnerAt(pathname)
    const response = await send(request)
    if (owner !== undefined && (response.ok || response.status === 404))
      await callMonitor(dataDir, { type: 'release', owner })
    return response
  }
  if (pathname.startsWith('/v1/run/')) {
    const { CLIENT_SIDE_RUN_ROUTES, withNotes } = await import('./described.ts')
    const [path = '', describe] = CLIENT_SIDE_RUN_ROUTES[pathname] ?? []
    if (describe === undefined) return await send(request)
    const described = await describe(await request.json(), dataDir)
    const submitRequest = new Request(new URL(path, url), { method, signal, body: JSON.stringify(described.body) })
    return await withNotes(await route(dataDir, send, submitRequest), described)
  }
  const needsOf = GRANTS_BY_ROUTE[`${method} ${pathname.replace(/^\/v1\/jobs\/[^/]+\//, '/v1/jobs/:job/')}`]
  if (needsOf === undefined) return await send(request)
  const body: unknown = await request
    .clone()
    .json()
    .catch(() => undefined)
  const { wanted, heir } = await needsOf(body)
  if (wanted.length === 0) return await send(request)
  // The grants are first owned by this request, and handed over to their `heir` once it is accepted. They outlive this
  // process if it dies, because the node may still have accepted the request.
  const owner = `request ${randomBytes(6).toString('hex')}`
  await callMonitor(dataDir, { type: 'add', owner, wanted, pid: process.pid, endsAt: Date.now() + GRANT_RETENTION_MS })
  let response: Response | undefined
  try {
    response = await send(request)
    return response
  } finally {
    // Ignore a failed release: the response matters more, and the grants expire anyway.
    const newOwner = response?.ok === false ? undefined : heir
    const released = callMonitor(dataDir, { type: 'release', owner, heir: newOwner }).catch(() => {})
    // A workload (a `heir` without `endsAt`) must own its grants before it can be removed, so wait for that handover.
    // For an accepted job, nothing depends on it.
    if (response?.ok !== true || (heir !== undefined && heir.endsAt === undefined)) await released
  }
}
