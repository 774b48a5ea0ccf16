/**
 * Pins everything that a job references outside its working directory. Used wherever a job starts later than it was
 * submitted: in workloads, and for jobs that wait for others.
 */
import { basename } from 'node:path'
import type { JobId, PeerId } from '../../protocol/messages/messages.ts'
import { isDiskFull } from '../core/disk/disk-space.ts'
import { NodeError, NodeErrorCode } from '../core/errors.ts'
import { omitUndefined } from '../core/given.ts'
import { isUrl } from '../files/buckets/address.ts'
import { jobAddress, jobInAddress } from '../files/data/address.ts'
import type { RequestedData } from '../files/data/own-sets.ts'
import type { Pin } from '../files/data/result-pins.ts'
import { isHubAddress } from '../files/models/address.ts'
import { readRequirementsFile } from '../lease/environment/packages/requirements-file.ts'
import type { JobSubmission, Placement } from './job.ts'
import type { SwarmNode } from './node.ts'

export type PinningNode = Pick<SwarmNode, 'pinImage' | 'pinPackages' | 'quote' | 'findNamed' | 'result' | 'wait'> & {
  data: Pick<SwarmNode['data'], 'pin' | 'pinUrl' | 'pinFiles' | 'copyFiles' | 'resultPins'>
}

type RequirementsFile = Pick<JobSubmission, 'requirements' | 'requirementsText'>
type Pinnable = RequirementsFile & Placement & Pick<JobSubmission, 'command' | 'image' | 'apt' | 'data'>
type Priceable = Pick<JobSubmission, 'needs' | 'command' | 'split' | 'only' | 'origin' | 'prices'>

/**
 * Pins the requirements file, the image, the Debian packages and the datasets. Inputs that are already pinned are
 * unchanged.
 * @param copiesDir the directory of the workload or job that gets copies of its small datasets
 * @param isWrittenLater selects the datasets that other jobs have yet to write
 * @param earlier the job being replaced, whose image variant and pins are kept so that its results stay valid
 * @throws LayerError, ImageError, PackageError, ModelError, BucketError, DataError, NodeError jobUnknown
 */
export async function pinJob<Job extends Pinnable>(
  node: PinningNode,
  original: Job,
  copiesDir: string,
  isWrittenLater: (set: RequestedData) => boolean = () => false,
  earlier?: Pick<Pinnable, 'image' | 'data'>
): Promise<Job> {
  const job = await withRequirementsText(original)
  const sets: RequestedData[] = []
  for (const set of job.data ?? []) {
    const pinned = isWrittenLater(set) ? set : await pinDataset(node, set, job.command, copiesDir)
    sets.push(await withEarlierPin(node, pinned, earlier?.data))
  }
  const placement = { ...job, data: sets.filter((set) => !isWrittenLater(set)) }
  const image = job.image && (await node.pinImage(job.image, placement, earlier?.image))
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

async function pinDataset(
  node: PinningNode,
  set: RequestedData,
  command: string[],
  dir: string
): Promise<RequestedData> {
  const { path = '', hub } = set
  if (set.listing !== undefined) return set
  if (set.pinDir !== undefined) return { ...set, ...(await pinArrived(node, set.pinDir)) }
  if (isUrl(path)) return { ...set, ...(await node.data.pinUrl(path)) }
  if (isHubAddress(path)) return { ...set, path: await node.data.pin(path, { command, hub }) }
  const jobRef = jobInAddress(path)
  if (jobRef === undefined) return { ...set, ...(await pinLocal(node, set, dir)) }
  const job = await jobNamed(node, jobRef)
  const pin = await pinDownload(node, job, dir)
  if (pin !== undefined) return { ...set, path: jobAddress(job), ...pin }
  const pinDir = await node.data.resultPins.reserve(job, dir)
  void pinOnArrival(node, pinDir)
  return { ...set, path: jobAddress(job), pinDir }
}

/** A result that was awaited, and has not changed since it arrived, must not give the work a new identity. */
async function withEarlierPin(
  node: PinningNode,
  set: RequestedData,
  earlier: readonly RequestedData[] = []
): Promise<RequestedData> {
  const { listing, copy: _, ...unpinned } = set
  const { pinDir } = earlier.find((old) => old.path === set.path && old.listing === undefined) ?? {}
  if (listing === undefined || pinDir === undefined) return set
  return (await pinArrived(node, pinDir)).listing === listing ? { ...unpinned, pinDir } : set
}

async function pinLocal(node: PinningNode, set: RequestedData, dir: string): Promise<Pin> {
  const listing = await node.data.pinFiles(set)
  return { listing, ...omitUndefined({ copy: await node.data.copyFiles({ ...set, listing }, dir) }) }
}

/**
 * Pins the files of a downloaded result, since they can be edited in its directory. The pin is empty if the result will
 * be read from elsewhere, and undefined if its job has not ended.
 */
async function pinDownload(node: PinningNode, job: JobId, dir: string): Promise<Pin | undefined> {
  try {
    const { providers, output } = await node.result(job)
    const [first, ...others] = providers
    if (first === undefined || first.folder === '' || first.keptUntilAt !== undefined) return {}
    const path = others.length === 0 ? first.folder : output
    return await pinLocal(node, { name: job, path, isResult: true, from: job }, dir)
  } catch (error) {
    if (isDiskFull(error)) throw error
    // The job that reads the result reports any other error.
    return (error as NodeError).code === NodeErrorCode.jobNotEnded ? undefined : {}
  }
}

async function pinArrived(node: PinningNode, pinDir: string): Promise<Pin> {
  return await node.data.resultPins.once(pinDir, async (dir) => (await pinDownload(node, basename(pinDir), dir)) ?? {})
}

/** Pins a result when its job ends, even if nothing reads it yet. Never rejects. */
export async function pinOnArrival(node: PinningNode, pinDir: string): Promise<void> {
  try {
    await node.wait(basename(pinDir))
    await pinArrived(node, pinDir)
  } catch {
    // The first job that reads the result tries again.
  }
}

/** The names of the job's buckets and URLs that differ from their pins. Those that cannot be listed are left out. */
export async function changedUrls(node: Pick<PinningNode, 'data'>, job: Pick<Pinnable, 'data'>): Promise<string[]> {
  const names: string[] = []
  for (const { name, path = '', endpoint, listing } of job.data ?? []) {
    if (!isUrl(path) || listing === undefined) continue
    const current = await node.data.pinUrl(path, endpoint).catch(() => ({ listing }))
    if (current.listing !== listing) names.push(name)
  }
  return names
}

/** Adds the pins of the results that have arrived since `pinJob`. */
export async function withArrivedResults<Job extends Pinnable>(node: PinningNode, job: Job): Promise<Job> {
  const data: RequestedData[] = []
  for (const set of job.data ?? []) data.push({ ...set, ...(set.pinDir && (await pinArrived(node, set.pinDir))) })
  return { ...job, data }
}
