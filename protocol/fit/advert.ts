/** Whether a provider's advert (the description of its resources that it publishes in the DHT) fits a job. */
import { featureMismatch } from './features.ts'
import { imageMismatch, noteMismatch, hubMismatch } from './image.ts'
import { driverMismatch, mismatchText, needsAtPool } from './nvidia.ts'
import { fitsGpu, unitMismatch } from './units.ts'
import { type Mismatch, mismatch, type RefusalExample } from './mismatch.ts'
import { Egress, RefusalCode, type Requirements, type ResourceAdvert } from '../messages/messages.ts'
import { pythonMismatch, satisfiesMinor } from './versions.ts'
import { isolationMismatch } from './isolation.ts'
import { POOL_NOTE } from '../pool/types.ts'
import { priceMismatch } from './price.ts'

/** The region in keys and topics that stands for all regions. */
export const ANY_REGION = 'any'
/** The advert note that states whether jobs may reach the internet. */
export const EGRESS_NOTE = 'egress'

type SizeNeeds = Parameters<typeof fitsGpu>[0] & Pick<Requirements, 'nodes' | 'totalGpus'>

/** How many providers mismatch for one reason, with an example such as `gpus: asked 40GB, have 24GB`. */
export interface MismatchCount extends RefusalExample {
  code: RefusalCode
  count: number
}

/**
 * Normalizes a region for DHT keys and gossip topics: lower case, a dash for each run of characters other than a-z and
 * 0-9, and at most 32 characters. An empty region becomes `any`.
 */
export function regionName(region: string): string {
  return (
    region
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .slice(0, 32) || ANY_REGION
  )
}

/**
 * Why an advertised provider cannot run one node of the job, or undefined if it can. The DHT node that stores the
 * advert checks this before responding, and the requester checks it again. Busy units count too: load changes too fast
 * for an advert, and a busy provider is worth waiting for.
 */
export function advertMismatch(requested: Requirements, advert: ResourceAdvert): Mismatch | undefined {
  const needs = advert.notes[POOL_NOTE] === undefined ? requested : needsAtPool(requested, advert.versions)
  if (needs.region !== '' && regionName(needs.region) !== regionName(advert.region)) {
    return mismatch(RefusalCode.region, 'region', needs.region, advert.region || 'none')
  }
  // Skip prices in a currency: only the provider knows whether this requester has to pay or is a friend.
  const price = advert.payment === undefined ? priceMismatch(needs, advert, 'maxPriceMicroPerGpuHour') : undefined
  if (price !== undefined) return price
  if (!advertHasEgress(needs, advert)) return mismatch(RefusalCode.egress, 'egress', needs.egress, 'none')
  return (
    versionMismatch(needs, advert) ??
    diskMismatch(needs, advert) ??
    unitMismatch(needs, advert.units) ??
    driverMismatch(needs.gpus, advert.versions, advert.units) ??
    hubMismatch(needs, advert.versions) ??
    isolationMismatch(needs, advert.versions) ??
    featureMismatch(needs, advert.versions) ??
    imageMismatch(needs, advert.versions) ??
    noteMismatch(needs, advert.notes)
  )
}

/** Whether the providers of these matching adverts could run the whole job if they were idle. */
export function areEnough(needs: SizeNeeds, adverts: readonly ResourceAdvert[]): boolean {
  if (needs.totalGpus === undefined) return adverts.length >= needs.nodes
  return adverts.reduce((sum, advert) => sum + gpusForTotal(needs, advert), 0) >= needs.totalGpus
}

/** A pool starts no providers for a total. A provider with only MIG slices leases one GPU. */
function gpusForTotal(needs: SizeNeeds, { notes, units }: ResourceAdvert): number {
  const { gpus } = needs
  if (gpus === undefined || notes[POOL_NOTE] !== undefined) return 0
  return Math.max(1, units.filter((unit) => fitsGpu(needs, { ...gpus, count: 2 }, unit)).length)
}

/** Counts the reasons why adverts do not fit, the most frequent first. */
export function countMismatches(needs: Requirements, adverts: readonly ResourceAdvert[]): MismatchCount[] {
  const counts = new Map<RefusalCode, MismatchCount>()
  for (const advert of adverts) {
    const mismatch = advertMismatch(needs, advert)
    if (mismatch === undefined) continue
    const { code, field, asked, have } = mismatch
    const entry = counts.get(code) ?? {
      code,
      count: 0,
      example: mismatchText(mismatch),
      mismatch: { field, asked, have }
    }
    counts.set(code, { ...entry, count: entry.count + 1 })
  }
  return [...counts.values()].sort((a, b) => b.count - a.count)
}

function versionMismatch(needs: Requirements, { versions }: ResourceAdvert): Mismatch | undefined {
  for (const field of ['ray', 'python'] as const) {
    if (versions[field] === '') return mismatch(RefusalCode.noRuntime, field, needs[field] || 'any', 'none')
  }
  if (!satisfiesMinor(needs.ray, versions.ray)) return mismatch(RefusalCode.versions, 'ray', needs.ray, versions.ray)
  return pythonMismatch(needs, versions)
}

function diskMismatch(needs: Requirements, advert: ResourceAdvert): Mismatch | undefined {
  if (needs.archiveBytes <= advert.diskMib * 2 ** 20) return undefined
  return mismatch(RefusalCode.archive, 'archiveBytes', `${needs.archiveBytes} bytes`, `${advert.diskMib}MiB of disk`)
}

/** Whether an advert offers the network access that the job needs. */
export function advertHasEgress({ egress }: Requirements, { notes }: Pick<ResourceAdvert, 'notes'>): boolean {
  return egress === Egress.none || notes[EGRESS_NOTE] === egress
}
