/**
 * `Requirements.packageSketch` is a MinHash-style sample of the lines of a requirements file, as short keyed hashes. It
 * shows how similar two files from one requester are, without revealing their packages.
 */

const TAG_CHARS = 4
const MAX_TAGS = 8
export const MAX_SKETCH_CHARS: number = TAG_CHARS * MAX_TAGS

/** A built environment whose packages a new build can reuse. */
export interface ReusableEnvironment {
  /** The minor version. */
  python: string
  sketch: string
  /** The time that a build saves if it needs all of these packages. */
  savedMs: number
}

/** Keeps the smallest hashes, so that similar files have similar samples. */
export function packageSketch(hashes: readonly string[]): string | undefined {
  const tags = [...new Set(hashes.map((hash) => hash.slice(0, TAG_CHARS)))].sort()
  return tags.slice(0, MAX_TAGS).join('') || undefined
}

/** Estimates the build time that the most similar of these environments saves. */
export function savedBuildMs(sketch: string, environments: readonly ReusableEnvironment[]): number {
  const wanted = tagsOf(sketch)
  // A full sketch has no information about hashes above its largest one.
  const largestTag = wanted[MAX_TAGS - 1]
  const savings = environments.map((each) => {
    const tags = tagsOf(each.sketch).filter((tag) => largestTag === undefined || tag <= largestTag)
    return (each.savedMs * tags.filter((tag) => wanted.includes(tag)).length) / Math.max(1, tags.length)
  })
  return Math.round(Math.max(0, ...savings))
}

function tagsOf(sketch: string): string[] {
  const length = Math.min(MAX_TAGS, Math.floor(sketch.length / TAG_CHARS))
  return Array.from({ length }, (_, at) => sketch.slice(at * TAG_CHARS, (at + 1) * TAG_CHARS))
}
