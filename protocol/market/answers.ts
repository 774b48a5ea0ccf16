/**
 * Which providers answer an offer that they hear by gossip. In a large network thousands may fit, and the requester
 * needs only a few bids. There, one in `oneIn` answers, selected by a hash.
 */
import type { JobOffer, PeerId } from '../messages/messages.ts'
import { labelHash } from '../rng.ts'

/**
 * The target number of answers if all providers match: the larger of a fixed total and a number per node. Both are far
 * above what a job needs.
 */
const ANSWERS = 64
const ANSWERS_PER_NODE = 8

/**
 * The value of `JobOffer.oneIn` for a job with this many nodes. 0 if everybody shall answer, as in a network of unknown
 * size (0).
 */
export function oneInFor(nodes: number, networkNodes: number): number {
  const oneIn = Math.floor(networkNodes / Math.max(ANSWERS, ANSWERS_PER_NODE * nodes))
  return oneIn > 1 ? oneIn : 0
}

/** Whether a provider is selected to answer. A hash decides, so a repeated offer selects the same providers. */
export function answersTo({ job, attempt, oneIn }: JobOffer): (provider: PeerId) => boolean {
  if (oneIn <= 1) return () => true
  const asked = labelHash(job) + attempt
  const below = 4_294_967_296 / oneIn
  return (provider) => mixBits(asked ^ labelHash(provider)) < below
}

/**
 * Estimates the number of nodes in a network from the nearest ones. Ids are spread evenly, so the share of all ids that
 * are at most as far away as the nearest nodes gives the total.
 * @param count number of nearest nodes
 * @param part share of all ids (0 to 1) that are no farther away than the farthest of these nodes
 */
export function estimateNodes(count: number, part: number): number {
  return Math.round((count - 1) / part) + 1
}

/** The finaliser of the hash function murmur3. */
function mixBits(word: number): number {
  let h = word | 0
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
