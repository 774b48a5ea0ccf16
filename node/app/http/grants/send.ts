/** Sends a request to a confined node, with the grants that it needs. */
import { randomBytes } from 'node:crypto'
import { SwarmError } from '../../../../protocol/errors.ts'
import { asCaller, CALLER_HEADER, callerHeaders } from '../../../core/caller-env.ts'
import { homeOf } from '../../../files/archive/git-repository.ts'
import { describeError } from '../../schema/errors.ts'
import { NodeUnreachableError, unixFetch } from '../unix-fetch.ts'
import { askMonitor } from './monitor.ts'
import { AFTER_JOB_MS, NEEDS, ownerAt } from './needs.ts'

/** A refusal comes as a response, like those of the node. */
export async function sendGranting(dataDir: string, socket: string, request: Request): Promise<Response> {
  try {
    // The node cannot ask LDAP or SSSD where the user's git settings are.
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
    const owner = ownerAt(pathname)
    const response = await send(request)
    if (owner !== undefined && (response.ok || response.status === 404))
      await askMonitor(dataDir, { type: 'release', owner })
    return response
  }
  if (pathname.startsWith('/v1/run/')) {
    const { DESCRIBED, withNotes } = await import('./described.ts')
    const [path = '', describe] = DESCRIBED[pathname] ?? []
    if (describe === undefined) return await send(request)
    const described = await describe(await request.json(), dataDir)
    const next = new Request(new URL(path, url), { method, signal, body: JSON.stringify(described.body) })
    return await withNotes(await route(dataDir, send, next), described)
  }
  const needsOf = NEEDS[`${method} ${pathname.replace(/^\/v1\/jobs\/[^/]+\//, '/v1/jobs/:job/')}`]
  if (needsOf === undefined) return await send(request)
  const body: unknown = await request
    .clone()
    .json()
    .catch(() => undefined)
  const { wanted, heir } = await needsOf(body)
  if (wanted.length === 0) return await send(request)
  // If this process dies, the node may have accepted the request all the same.
  const owner = `request ${randomBytes(6).toString('hex')}`
  await askMonitor(dataDir, { type: 'add', owner, wanted, pid: process.pid, endsAt: Date.now() + AFTER_JOB_MS })
  let response: Response | undefined
  try {
    response = await send(request)
    return response
  } finally {
    // The answer matters more: the grants end by themselves too.
    const kept = response?.ok === false ? undefined : heir
    const released = askMonitor(dataDir, { type: 'release', owner, heir: kept }).catch(() => {})
    // A workload must own its grants before it can be removed. Nothing depends on those of a job.
    if (response?.ok !== true || (heir !== undefined && heir.endsAt === undefined)) await released
  }
}
