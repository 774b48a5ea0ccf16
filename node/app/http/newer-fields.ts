/** A node ignores job fields that it does not know, so its clients have to refuse them. */
import { isAtLeast } from '../../../protocol/fit/nvidia.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import type { ErrorBody } from '../schema/errors.ts'
import { unixRequest } from './unix-fetch.ts'
import { VERSION_HEADER } from './version.ts'

/** A job, a workload with a job, or a pipeline. */
interface Submitted {
  shared?: string | string[]
  maxNodes?: number
  totalGpus?: number
  warm?: string
  inPlace?: boolean
  repository?: Submitted
  hasHistory?: boolean
  include?: string | string[]
  needs?: Submitted
  job?: Submitted
  steps?: Submitted[]
}

const NEWER_FIELDS = [
  { key: 'inPlace', since: '0.8', code: 'ERR_IN_PLACE_REFUSED', label: '--in-place' },
  { key: 'include', since: '0.7', code: 'ERR_SOURCE_MISSING', label: '--include' },
  { key: 'shared', since: '0.7', code: 'ERR_SHARED_REFUSED', label: '--shared' },
  { key: 'repository', since: '0.7', code: 'ERR_SOURCE_MISSING', label: '--repository' },
  { key: 'hasHistory', since: '0.8', code: 'ERR_SOURCE_MISSING', label: '--git-history' },
  { key: 'warm', since: '0.8', code: 'ERR_RANGE_REFUSED', label: '--warm' },
  { key: 'totalGpus', since: '0.8', code: 'ERR_TOTAL_REFUSED', label: '--total-gpus' },
  { key: 'maxNodes', since: '0.7', code: 'ERR_RANGE_REFUSED', label: 'autoscaling of jobs' }
] as const

function hasField(submitted: Submitted | undefined, key: keyof Submitted): boolean {
  if (!submitted) return false
  const { needs, job, steps, repository } = submitted
  return (
    [submitted[key]].flat().some(Boolean) || [needs, job, steps, repository].flat().some((part) => hasField(part, key))
  )
}

/** The error for a request with a field that the node at this socket would drop. */
export async function droppedFieldError(socket: string, body: unknown): Promise<ErrorBody | undefined> {
  if (typeof body !== 'string') return undefined
  const used = NEWER_FIELDS.filter(({ key }) => body.includes(`"${key}"`) && hasField(tryParseJsonObject(body), key))
  if (used.length === 0) return undefined
  const status = await unixRequest(socket, 'http://localhost/v1/status', {})
  await status.text()
  const [release = '0.1.0'] = /^[\d.]+/.exec(status.headers.get(VERSION_HEADER) ?? '') ?? []
  const dropped = used.find(({ since }) => !isAtLeast(release, since))
  if (dropped === undefined) return undefined
  return {
    name: 'NodeError',
    code: dropped.code,
    message: `the node runs swarm ${release}, which has no ${dropped.label}`,
    hint: "run this on the node's machine: swarm update"
  }
}
