/** Estimates how much of a job's archive a provider has from earlier jobs of the same requester. */
import type { PeerId, Requirements } from './messages.ts'

/** `Requirements.archiveSketch` consists of `SKETCH_SAMPLES` samples of `SAMPLE_DIGITS` hex digits. */
export const SKETCH_SAMPLES = 16
export const SAMPLE_DIGITS = 4

export interface HeldArchive {
  requester: PeerId
  sketch: string
  sizeBytes: number
}

export function isSketch(text: string): boolean {
  return text.length === SKETCH_SAMPLES * SAMPLE_DIGITS && /^[0-9a-f]+$/.test(text)
}

/** The fraction of matching samples, which estimates the Jaccard index. */
function similarity(one: string, other: string): number {
  let equal = 0
  for (let at = 0; at < one.length; at += SAMPLE_DIGITS)
    if (other.startsWith(one.slice(at, at + SAMPLE_DIGITS), at)) equal += 1
  return equal / SKETCH_SAMPLES
}

/**
 * The most similar cached archive of this requester. Those of other requesters are ignored, or a bid would leak their
 * contents.
 */
export function closestArchive(
  held: readonly HeldArchive[],
  requester: PeerId,
  sketch: string
): HeldArchive | undefined {
  return held
    .filter((one) => one.requester === requester && similarity(one.sketch, sketch) > 0)
    .sort((a, b) => similarity(b.sketch, sketch) - similarity(a.sketch, sketch))[0]
}

/** The value of `Bid.heldArchiveBytes`. */
export function heldArchiveBytes(
  held: readonly HeldArchive[],
  { requester, self }: { requester: PeerId; self: PeerId },
  { archiveSketch, archiveBytes }: Requirements
): number {
  if (archiveSketch === undefined) return 0
  if (requester === self) return archiveBytes
  const closest = closestArchive(held, requester, archiveSketch)
  if (closest === undefined) return 0
  const jaccard = similarity(closest.sketch, archiveSketch)
  const commonBytes = Math.floor(((archiveBytes + closest.sizeBytes) * jaccard) / (1 + jaccard))
  return Math.min(commonBytes, archiveBytes, closest.sizeBytes)
}
