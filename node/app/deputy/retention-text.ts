/** What a deputy tells its user about results that it has deleted, or that fill its quota. */
import { DeputyErrorCode } from '../../deputies/errors.ts'
import { COLLECT } from '../../deputies/own/warnings.ts'
import { ApiError } from '../schema/errors.ts'
import type { Result } from './ledger.ts'

const MAX_NAMED = 3
/** A deleted workload gets the node's own code for an unknown one, after which commands may use its name again. */
const CODES: Readonly<Record<Result['kind'], string>> = {
  job: DeputyErrorCode.deleted,
  map: 'ERR_MAP_UNKNOWN',
  study: 'ERR_STUDY_UNKNOWN',
  pipeline: 'ERR_STEPS_UNKNOWN'
}

export function deletedError({ kind, id, name, collectedAt, deletedAt = 0 }: Result): ApiError {
  const deleted = `your deputy deleted the result of ${name || id} on ${dayOf(deletedAt)}`
  const [why, hint] =
    collectedAt === undefined
      ? ['because nobody had collected it for 14 days', 'submit the work again']
      : [`after you had downloaded it on ${dayOf(collectedAt)}`, 'use that download, or submit the work again']
  return new ApiError(kind === 'job' ? 410 : 404, CODES[kind], `${deleted}, ${why}`, hint)
}

export function collectAdvice(uncollected: readonly Result[]): string {
  if (uncollected.length === 0) return 'wait for its work to end, remove stopped work that you will not resume'
  const commands = uncollected.slice(0, MAX_NAMED).map(({ kind, id }) => `\`${COLLECT[kind]} ${id}\``)
  const more = uncollected.length > MAX_NAMED ? ` and ${uncollected.length - MAX_NAMED} more` : ''
  return `collect its results with ${commands.join(', ')}${more}`
}

function dayOf(at: number): string {
  return new Date(at).toISOString().slice(0, 10)
}
