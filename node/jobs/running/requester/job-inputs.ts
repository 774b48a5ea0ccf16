/** Records what a job ran with, so that `swarm job again` can tell what differs. Values of variables are not stored. */
import { createHmac, hash } from 'node:crypto'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { given } from '../../../core/given.ts'
import { jobInAddress } from '../../../files/data/address.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import type { EarlierSubmission, JobSubmission } from '../../job.ts'
import type { Candidate } from './demands.ts'
import type { FoundJob } from './event-history.ts'

/** Stands for a value that a caller wants compared, so that the node does not learn values that the job never had. */
export function valueHash(job: JobId, name: string, value: string): string {
  return hash('sha256', JSON.stringify([job, name, value]))
}

/** Without the node's secret, a stored digest does not allow guessing its text. */
function keyed(secret: Uint8Array, text: string): string {
  return createHmac('sha256', secret).update(`swarm/again/v1|${text}`).digest('base64url')
}

/** Empty for a job that cannot be repeated. */
export function inputsOf(
  job: JobId,
  { recipe, env, packages, after = [], data = [] }: JobSubmission,
  candidates: readonly Candidate[],
  secret: Uint8Array | undefined
): Pick<JobRecord, 'inputs'> {
  if (recipe === undefined || secret === undefined) return {}
  const variables = Object.entries(env).map(([name, value]) => [name, keyed(secret, valueHash(job, name, value))])
  const environments = candidates.map(({ packed, python }) => [packed?.blob.sha256, packed?.indexes, python])
  const results = data.flatMap(({ name, path = '', ...set }) => {
    const from = 'from' in set ? set.from : jobInAddress(path)
    return typeof from === 'string' ? [{ name, job: from }] : []
  })
  return {
    inputs: {
      variables: Object.fromEntries(variables) as Record<string, string>,
      packages: keyed(secret, JSON.stringify([environments, packages?.conda])),
      after,
      results
    }
  }
}

/** The digests of variables stay in the node. @throws NodeError jobUnknown */
export function earlierSubmission({ view, record }: FoundJob): EarlierSubmission {
  const { job } = view
  if (record?.recipe === undefined)
    throw new NodeError(
      NodeErrorCode.jobUnknown,
      `this node does not know the flags of ${job}: it is from an older version, or was not submitted by \`swarm run\``
    )
  const { recipe, archive, variables = [], data = [], image, inputs } = record
  return {
    ...recipe,
    job,
    command: recipe.command ?? view.command,
    variables,
    archive: archive.sha256,
    data: data.map(({ name, manifest }) => ({ name, sha256: manifest.sha256 })),
    ...given({
      image: image && { name: image.name, sha256: image.manifest.sha256 },
      inputs: inputs && { packages: inputs.packages, after: inputs.after, results: inputs.results }
    })
  }
}

/** Returns those of the `valueHash`es that stand for a value of the job. */
export function matchingValues({ record }: FoundJob, hashes: readonly string[], secret: Uint8Array): string[] {
  const digests = new Set(Object.values(record?.inputs?.variables ?? {}))
  return hashes.filter((each) => digests.has(keyed(secret, each)))
}
