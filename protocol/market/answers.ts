/**
 * Which providers respond to an offer received by gossip. In a large network thousands may fit, but the requester needs
 * only a few bids. So only one in `oneIn` providers responds, selected by a hash.
 */
import type { JobOffer, PeerId } from '../messages/messages.ts'
import { labelHash } from '../rng.ts'

/**
 * The target number of responses if all providers match: the larger of a fixed total and a number per node. Both are
 * far above what a job needs.
 */
const TARGET_RESPONSES = 64
const RESPONSES_PER_NODE = 8

/**
 * The value of `JobOffer.oneIn` for a job with this many nodes. 0 means that all providers respond, which also applies
 * if the network size is unknown (0).
 */
export function oneInFor(nodes: number, networkNodes: number): number {
  const oneIn = Math.floor(networkNodes / Math.max(TARGET_RESPONSES, RESPONSES_PER_NODE * nodes))
  return oneIn > 1 ? oneIn : 0
}

/**
 * Returns a test for whether a provider is selected to respond. It uses a hash, so a repeated offer selects the same
 * providers.
 */
export function responderFilter({ job, attempt, oneIn }: JobOffer): (provider: PeerId) => boolean {
  if (oneIn <= 1) return () => true
  const offerSeed = labelHash(job) + attempt
  const threshold = 4_294_967_296 / oneIn
  return (provider) => mixBits(offerSeed ^ labelHash(provider)) < threshold
}

/**
 * Estimates the network size from the nearest nodes. IDs are uniformly distributed, so the density of those nodes gives
 * the total.
 * @param count the number of nearest nodes
 * @param fraction the fraction of the ID space (0 to 1) within the distance of the farthest of them
 */
export function estimateNodes(count: number, fraction: number): number {
  return Math.round((count - 1) / fraction) + 1
}

/** The finaliser of the hash function murmur3. */
function mixBits(word: number): number {
  let h = word | 0
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
