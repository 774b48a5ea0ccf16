/** Sends requests to a confined node's monitor, which grants the node access to paths. */
import { open } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { GrantError } from '../../../core/disk/granted.ts'
import {
  type Grant,
  type GrantResponse,
  type GrantRequest,
  SOCKET_NAME
} from '../../../machine/privileged/monitor/grants/grant.ts'
import { nodeUnreachableError } from '../unix-fetch.ts'

/** Long, because the monitor queues requests, and one may have to check a large directory on NFS. */
const RESPONSE_TIMEOUT_MS = 300_000

/**
 * Resolves with the list of all grants.
 * @throws GrantError, NodeUnreachableError
 */
export async function callMonitor(dataDir: string, request: GrantRequest): Promise<Grant[]> {
  // Connect through /proc/self/fd, because the directory's real path may exceed the length limit of socket paths.
  await using folder = await open(join(dataDir, 'host'))
  const socket = connect({
    path: `/proc/self/fd/${folder.fd}/${SOCKET_NAME}`,
    signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS)
  })
  const response = (await json(socket.end(JSON.stringify(request))).catch((cause: Error) => {
    throw nodeUnreachableError(join(dataDir, 'host', SOCKET_NAME), cause)
  })) as GrantResponse
  if ('problem' in response) throw new GrantError(response.problem)
  return response.grants
}
