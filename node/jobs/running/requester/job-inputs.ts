/**
 * Records a job's inputs, so that `swarm job again` can report what changed. The values of environment variables are
 * not stored.
 */
import { createHmac, hash } from 'node:crypto'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { omitUndefined } from '../../../core/given.ts'
import { jobInAddress } from '../../../files/data/address.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import type { EarlierSubmission, JobSubmission, JobView } from '../../job.ts'
import type { Candidate } from './demands.ts'
import type { FoundJob } from './event-history.ts'

/**
 * Hashes an environment variable. Callers send this hash for comparison, so the node never learns a value that the job
 * did not use.
 */
export function valueHash(job: JobId, name: string, value: string): string {
  return hash('sha256', JSON.stringify([job, name, value]))
}

/** An HMAC with the node's secret, so that a stored digest cannot be brute-forced without that secret. */
function hmac(secret: Uint8Array, text: string): string {
  return createHmac('sha256', secret).update(`swarm/again/v1|${text}`).digest('base64url')
}

/**
 * Returns the inputs to store in the job's record. Empty for a job that cannot be repeated, such as one without a
 * `recipe` (its saved command-line flags).
 */
export function inputsOf(
  job: JobId,
  { recipe, env, packages, after = [], data = [] }: JobSubmission,
  candidates: readonly Candidate[],
  secret: Uint8Array | undefined
): Pick<JobRecord, 'inputs'> {
  if (recipe === undefined || secret === undefined) return {}
  const variables = Object.entries(env).map(([name, value]) => [name, hmac(secret, valueHash(job, name, value))])
  const environments = candidates.map(({ packed, python }) => [packed?.blob.sha256, packed?.indexes, python])
  const results = data.flatMap(({ name, path = '', ...set }) => {
    const from = 'from' in set ? set.from : jobInAddress(path)
    return typeof from === 'string' ? [{ name, job: from }] : []
  })
  return {
    inputs: {
      variables: Object.fromEntries(variables) as Record<string, string>,
      packages: hmac(secret, JSON.stringify([environments, packages?.conda])),
      after,
      results
    }
  }
}

/**
 * Returns how a job was submitted. Omits the digests of its environment variables, which never leave the node.
 * @throws NodeError jobUnknown
 */
export function earlierSubmission({
  view,
  record
}: {
  view: Pick<JobView, 'job' | 'command'>
  record?: JobRecord | undefined
}): EarlierSubmission {
  const { job } = view
  if (record?.recipe === undefined)
    throw new NodeError(
      NodeErrorCode.jobUnknown,
      `this node does not know the flags of ${job}: it was not submitted by \`swarm run\`, or they were not recorded`
    )
  const { recipe, archive, variables = [], data = [], image, inputs } = record
  return {
    ...recipe,
    job,
    command: recipe.command ?? view.command,
    variables,
    archive: archive.sha256,
    data: data.map(({ name, manifest }) => ({ name, sha256: manifest.sha256 })),
    ...omitUndefined({
      image: image && { name: image.name, sha256: image.manifest.sha256 },
      inputs: inputs && { packages: inputs.packages, after: inputs.after, results: inputs.results }
    })
  }
}

/** Returns the hashes (see `valueHash`) that match one of the job's environment variables. */
export function matchingValues({ record }: FoundJob, hashes: readonly string[], secret: Uint8Array): string[] {
  const digests = new Set(Object.values(record?.inputs?.variables ?? {}))
  return hashes.filter((each) => digests.has(hmac(secret, each)))
}
