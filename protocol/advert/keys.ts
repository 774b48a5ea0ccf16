/**
 * The DHT keys under which adverts (providers' signed descriptions of their resources) are stored and looked up, and
 * the gossip topics on which offers are published. Both consist of a GPU class and a region. A key's position in the
 * DHT is the SHA-256 of its text, which callers compute.
 */
import { ANY_REGION, regionName } from '../fit/advert.ts'
import { isGpu } from '../fit/units.ts'
import type { Requirements, ResourceAdvert, UnitOffer } from '../messages/messages.ts'
import { gpuClass } from '../fit/gpu-models.ts'

/** The class that every GPU belongs to. */
export const ANY_GPU_CLASS = 'gpu'
/** The class of providers without GPUs. */
export const CPU_CLASS = 'cpu'
/** DHT servers refuse an advert with more keys. */
export const MAX_KEYS_PER_ADVERT = 16

const KEY_PREFIX = '/swarm/cap/v1/'
const TOPIC_PREFIX = '/swarm/1/offers/'
const NAME_SHAPE = '[a-z0-9-]{1,32}'
const KEY_PATTERN = new RegExp(`^${KEY_PREFIX}${NAME_SHAPE}/${NAME_SHAPE}$`)

/** The key for a GPU class and a region, e.g. `/swarm/cap/v1/a100/eu`. */
export function capabilityKey(gpu: string, region: string): string {
  return `${KEY_PREFIX}${gpu}/${regionName(region)}`
}

/** The offer topic for a GPU class and a region, e.g. `/swarm/1/offers/a100/eu`. */
export function offerTopic(gpu: string, region: string): string {
  return `${TOPIC_PREFIX}${gpu}/${regionName(region)}`
}

/** The key with the same class and region as an offer topic. Providers that listen to the topic have this key. */
export function keyOfTopic(topic: string): string {
  return KEY_PREFIX + topic.slice(TOPIC_PREFIX.length)
}

/** Whether the string is a valid capability key. DHT nodes store nothing under other keys. */
export function isCapabilityKey(key: string): boolean {
  return KEY_PATTERN.test(key)
}

/**
 * The classes of a provider's units: each GPU model and `gpu`, or `cpu`. At most 7 models, so that an advert has at
 * most 16 keys.
 */
export function unitClasses(units: readonly UnitOffer[]): string[] {
  const gpus = units.filter(isGpu)
  if (gpus.length === 0) return [CPU_CLASS]
  const models = [...new Set(gpus.map((unit) => gpuClass(unit.model)))].filter((model) =>
    new RegExp(`^${NAME_SHAPE}$`).test(model)
  )
  return [...models.slice(0, MAX_KEYS_PER_ADVERT / 2 - 1), ANY_GPU_CLASS]
}

/**
 * The classes that a request looks for: the GPU models that it names, or `gpu` if it names none. A job without GPUs
 * looks for any provider.
 */
export function requestClasses(needs: Pick<Requirements, 'gpus'>): string[] {
  if (needs.gpus === undefined) return [CPU_CLASS, ANY_GPU_CLASS]
  const models = [...new Set(needs.gpus.models.map(gpuClass))].filter((model) => model !== '')
  return models.length === 0 ? [ANY_GPU_CLASS] : models
}

/** The keys of an advert: each of its classes, in its region and in `any`. */
export function advertKeys(advert: Pick<ResourceAdvert, 'units' | 'region'>): string[] {
  return classRegionPairs(unitClasses(advert.units), advert.region).map(([gpu, region]) => capabilityKey(gpu, region))
}

/** The offer topics that a provider listens to: each of its classes, in its region and in `any`. */
export function subscriptionTopics(provider: Pick<ResourceAdvert, 'units' | 'region'>): string[] {
  return classRegionPairs(unitClasses(provider.units), provider.region).map(([gpu, region]) => offerTopic(gpu, region))
}

/** The keys that a request looks up: one for each class, in its region or in `any`. */
export function lookupKeys(needs: Pick<Requirements, 'gpus' | 'region'>): string[] {
  return requestClasses(needs).map((gpu) => capabilityKey(gpu, needs.region))
}

/** The topics on which an offer is published. */
export function offerTopics(needs: Pick<Requirements, 'gpus' | 'region'>): string[] {
  return requestClasses(needs).map((gpu) => offerTopic(gpu, needs.region))
}

function classRegionPairs(classes: string[], region: string): Array<[string, string]> {
  const regions = [...new Set([regionName(region), ANY_REGION])]
  return classes.flatMap((gpu) => regions.map((region) => [gpu, region] as [string, string]))
}
