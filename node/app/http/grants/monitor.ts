/** Asks the monitor of a confined node for grants. */
import { open } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { GrantError } from '../../../core/disk/granted.ts'
import {
  type Grant,
  type GrantAnswer,
  type GrantRequest,
  SOCKET_NAME
} from '../../../machine/privileged/monitor/grants/grant.ts'
import { unreachable } from '../unix-fetch.ts'

/** Requests are queued, and one may have to check a large directory on NFS. */
const ANSWER_MS = 300_000

/** Resolves with all grants. @throws GrantError, NodeUnreachableError */
export async function askMonitor(dataDir: string, request: GrantRequest): Promise<Grant[]> {
  // The directory's own path may be too long for a socket.
  await using folder = await open(join(dataDir, 'host'))
  const socket = connect({ path: `/proc/self/fd/${folder.fd}/${SOCKET_NAME}`, signal: AbortSignal.timeout(ANSWER_MS) })
  const answer = (await json(socket.end(JSON.stringify(request))).catch((cause: Error) => {
    throw unreachable(join(dataDir, 'host', SOCKET_NAME), cause)
  })) as GrantAnswer
  if ('problem' in answer) throw new GrantError(answer.problem)
  return answer.grants
}
