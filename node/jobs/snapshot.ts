/**
 * Pins all that a job names outside its working directory. Whatever starts jobs later than it was submitted gets its
 * job here: a workload, or a job that waits for another.
 */
import type { JobId, PeerId } from '../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../core/errors.ts'
import { given } from '../core/given.ts'
import { isUrl } from '../files/buckets/address.ts'
import { jobAddress, jobInAddress } from '../files/data/address.ts'
import type { RequestedData } from '../files/data/own-sets.ts'
import { isHubAddress } from '../files/models/address.ts'
import { readRequirementsFile } from '../lease/environment/packages/requirements-file.ts'
import type { JobSubmission } from './job.ts'
import type { SwarmNode } from './node.ts'

export type PinningNode = Pick<SwarmNode, 'pinImage' | 'pinPackages' | 'quote' | 'findNamed' | 'result'> & {
  data: Pick<SwarmNode['data'], 'pin' | 'pinUrl' | 'pinFiles'>
}

type RequirementsFile = Pick<JobSubmission, 'requirements' | 'requirementsText'>
type Pinnable = RequirementsFile & Pick<JobSubmission, 'command' | 'image' | 'apt' | 'data'>
type Priceable = Pick<JobSubmission, 'needs' | 'command' | 'split' | 'only' | 'origin' | 'prices'>

/**
 * Pins the requirements file, the image, the Debian packages and the datasets. What is pinned already stays as it is.
 * @param isWrittenLater selects the datasets that other jobs have yet to write
 * @throws LayerError, ImageError, PackageError, ModelError, BucketError, DataError, NodeError jobUnknown
 */
export async function pinJob<Job extends Pinnable>(
  node: PinningNode,
  asked: Job,
  isWrittenLater: (set: RequestedData) => boolean = () => false
): Promise<Job> {
  const job = await withRequirementsText(asked)
  const sets: RequestedData[] = []
  for (const set of job.data ?? []) sets.push(isWrittenLater(set) ? set : await pinDataset(node, set, job.command))
  const image = job.image && (await node.pinImage(job.image))
  const apt = job.apt && (await node.pinPackages(job.apt))
  return { ...job, ...given({ image, apt, data: job.data && sets }) }
}

/**
 * Pins the prices that the job's providers ask now. The highest is its ceiling, whenever it starts.
 * @param audience the only providers that may learn of the job. It follows from its pinned datasets
 * @param earlier the job that it replaces, whose prices stay if no provider answers
 */
export async function pinPrices<Job extends Priceable>(
  node: Pick<SwarmNode, 'quote'>,
  job: Job,
  audience: readonly PeerId[] | undefined,
  earlier?: Pick<Priceable, 'prices'>
): Promise<Job> {
  if ((job.prices ?? []).length > 0) return job
  const prices = await node.quote(job, audience)
  return { ...job, ...given({ prices: prices.length > 0 ? prices : earlier?.prices }) }
}

/** Reads the requirements file, unless that was done before. @throws LayerError requirements */
export async function withRequirementsText<Job extends RequirementsFile>(job: Job): Promise<Job> {
  if (job.requirements === undefined || job.requirementsText !== undefined) return job
  return { ...job, requirementsText: await readRequirementsFile(job.requirements) }
}

/** The job with this id, or the latest with this name. @throws NodeError jobUnknown */
export async function jobNamed(node: Pick<SwarmNode, 'findNamed'>, word: string): Promise<JobId> {
  const job = await node.findNamed(word)
  if (job !== undefined) return job
  throw new NodeError(NodeErrorCode.jobUnknown, `this node has no job ${word}; \`swarm job list\` shows its jobs`)
}

async function pinDataset(node: PinningNode, set: RequestedData, command: string[]): Promise<RequestedData> {
  const { path = '', hub } = set
  if (set.listing !== undefined) return set
  if (isUrl(path)) return { ...set, ...(await node.data.pinUrl(path)) }
  if (isHubAddress(path)) return { ...set, path: await node.data.pin(path, { command, hub }) }
  const word = jobInAddress(path)
  if (word === undefined) return { ...set, listing: await node.data.pinFiles(set) }
  const job = await jobNamed(node, word)
  return { ...set, path: jobAddress(job), ...given({ listing: await pinDownload(node, set.name, job) }) }
}

/** A downloaded result is read from its directory, where it can be edited. Undefined if it is read elsewhere, or later. */
async function pinDownload(node: PinningNode, name: string, job: JobId): Promise<string | undefined> {
  try {
    const { providers, output } = await node.result(job)
    const [first, ...others] = providers
    if (first === undefined || first.folder === '' || first.keptUntilAt !== undefined) return undefined
    return await node.data.pinFiles({ name, path: others.length === 0 ? first.folder : output, isResult: true })
  } catch {
    // The job that reads it waits for it, or reports what is wrong.
    return undefined
  }
}
