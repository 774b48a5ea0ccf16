/** A node ignores job fields that it does not know, so its clients have to refuse them. */
import { isAtLeast } from '../../../protocol/fit/nvidia.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import type { ErrorBody } from '../schema/errors.ts'
import { unixRequest } from './unix-fetch.ts'
import { VERSION_HEADER } from './version.ts'

const SHARED_SINCE = '0.7'

/** A job, a workload with a job, or a pipeline. */
interface Submitted {
  shared?: string | string[]
  job?: Submitted
  steps?: Submitted[]
}

function hasShared(submitted: Submitted | undefined): boolean {
  if (!submitted) return false
  const { shared, job, steps } = submitted
  return Boolean(shared?.length) || [job, steps].flat().some(hasShared)
}

/** The error for a request with a field that the node at this socket would drop. */
export async function droppedFieldError(socket: string, body: unknown): Promise<ErrorBody | undefined> {
  if (typeof body !== 'string' || !body.includes('"shared"') || !hasShared(tryParseJsonObject(body))) return undefined
  const status = await unixRequest(socket, 'http://localhost/v1/status', {})
  await status.text()
  const [release = '0.1.0'] = /^[\d.]+/.exec(status.headers.get(VERSION_HEADER) ?? '') ?? []
  if (isAtLeast(release, SHARED_SINCE)) return undefined
  return {
    name: 'NodeError',
    code: 'ERR_SHARED_REFUSED',
    message: `the node runs swarm ${release}, which has no --shared`,
    hint: "run this on the node's machine: swarm update"
  }
}
