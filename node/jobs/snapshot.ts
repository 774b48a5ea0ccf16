/**
 * Pins everything that a job references outside its working directory. Used wherever a job starts later than it was
 * submitted: in workloads, and for jobs that wait for others.
 */
import type { JobId, PeerId } from '../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../core/errors.ts'
import { omitUndefined } from '../core/given.ts'
import { isUrl } from '../files/buckets/address.ts'
import { jobAddress, jobInAddress } from '../files/data/address.ts'
import type { RequestedData } from '../files/data/own-sets.ts'
import { isHubAddress } from '../files/models/address.ts'
import { readRequirementsFile } from '../lease/environment/packages/requirements-file.ts'
import type { JobSubmission, Placement } from './job.ts'
import type { SwarmNode } from './node.ts'

export type PinningNode = Pick<SwarmNode, 'pinImage' | 'pinPackages' | 'quote' | 'findNamed' | 'result'> & {
  data: Pick<SwarmNode['data'], 'pin' | 'pinUrl' | 'pinFiles'>
}

type RequirementsFile = Pick<JobSubmission, 'requirements' | 'requirementsText'>
type Pinnable = RequirementsFile & Placement & Pick<JobSubmission, 'command' | 'image' | 'apt' | 'data'>
type Priceable = Pick<JobSubmission, 'needs' | 'command' | 'split' | 'only' | 'origin' | 'prices'>

/**
 * Pins the requirements file, the image, the Debian packages and the datasets. Inputs that are already pinned are
 * unchanged.
 * @param isWrittenLater selects the datasets that other jobs have yet to write
 * @throws LayerError, ImageError, PackageError, ModelError, BucketError, DataError, NodeError jobUnknown
 */
export async function pinJob<Job extends Pinnable>(
  node: PinningNode,
  original: Job,
  isWrittenLater: (set: RequestedData) => boolean = () => false
): Promise<Job> {
  const job = await withRequirementsText(original)
  const sets: RequestedData[] = []
  for (const set of job.data ?? []) sets.push(isWrittenLater(set) ? set : await pinDataset(node, set, job.command))
  const image = job.image && (await node.pinImage(job.image, job))
  const apt = job.apt && (await node.pinPackages(job.apt))
  return { ...job, ...omitUndefined({ image, apt, data: job.data && sets }) }
}

/**
 * Pins the providers' current prices for the job. The highest becomes its price ceiling, no matter when it starts.
 * @param audience the only providers that may learn of the job, as determined by its pinned datasets
 * @param earlier the job being replaced, whose prices are kept if no provider responds
 */
export async function pinPrices<Job extends Priceable>(
  node: Pick<SwarmNode, 'quote'>,
  job: Job,
  audience: readonly PeerId[] | undefined,
  earlier?: Pick<Priceable, 'prices'>
): Promise<Job> {
  if ((job.prices ?? []).length > 0) return job
  const prices = await node.quote(job, audience)
  return { ...job, ...omitUndefined({ prices: prices.length > 0 ? prices : earlier?.prices }) }
}

/** Reads the requirements file, unless that was done before. @throws LayerError requirements */
export async function withRequirementsText<Job extends RequirementsFile>(job: Job): Promise<Job> {
  if (job.requirements === undefined || job.requirementsText !== undefined) return job
  return { ...job, requirementsText: await readRequirementsFile(job.requirements) }
}

/** The job with this id, or the latest with this name. @throws NodeError jobUnknown */
export async function jobNamed(node: Pick<SwarmNode, 'findNamed'>, jobRef: string): Promise<JobId> {
  const job = await node.findNamed(jobRef)
  if (job !== undefined) return job
  throw new NodeError(NodeErrorCode.jobUnknown, `this node has no job ${jobRef}; \`swarm job list\` shows its jobs`)
}

async function pinDataset(node: PinningNode, set: RequestedData, command: string[]): Promise<RequestedData> {
  const { path = '', hub } = set
  if (set.listing !== undefined) return set
  if (isUrl(path)) return { ...set, ...(await node.data.pinUrl(path)) }
  if (isHubAddress(path)) return { ...set, path: await node.data.pin(path, { command, hub }) }
  const jobRef = jobInAddress(path)
  if (jobRef === undefined) return { ...set, listing: await node.data.pinFiles(set) }
  const job = await jobNamed(node, jobRef)
  return { ...set, path: jobAddress(job), ...omitUndefined({ listing: await pinDownload(node, set.name, job) }) }
}

/**
 * Pins the files of a downloaded result, since they can be edited in its directory. Returns undefined if the result
 * will be read from elsewhere, or is not available yet.
 */
async function pinDownload(node: PinningNode, name: string, job: JobId): Promise<string | undefined> {
  try {
    const { providers, output } = await node.result(job)
    const [first, ...others] = providers
    if (first === undefined || first.folder === '' || first.keptUntilAt !== undefined) return undefined
    return await node.data.pinFiles({ name, path: others.length === 0 ? first.folder : output, isResult: true })
  } catch {
    // The job that reads the result will wait for it, or report the error.
    return undefined
  }
}
