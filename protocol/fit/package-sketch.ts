/**
 * `Requirements.packageSketch` is a sample of the lines of a requirements file, as short keyed hashes. It shows how similar
 * two files of one requester are, and not what they name.
 */

const TAG_CHARS = 4
const MAX_TAGS = 8
export const MAX_SKETCH_CHARS: number = TAG_CHARS * MAX_TAGS

/** A built environment whose packages the next one can share. */
export interface ReusableEnvironment {
  /** The minor version. */
  python: string
  sketch: string
  /** What a build saves if it needs all of these packages. */
  savedMs: number
}

/** The smallest hashes, so that similar files have similar samples. */
export function packageSketch(hashes: readonly string[]): string | undefined {
  const tags = [...new Set(hashes.map((hash) => hash.slice(0, TAG_CHARS)))].sort()
  return tags.slice(0, MAX_TAGS).join('') || undefined
}

/** About how much time the most useful of these environments saves. */
export function savedBuildMs(sketch: string, built: readonly ReusableEnvironment[]): number {
  const wanted = tagsOf(sketch)
  // A full sketch has no information about hashes above its largest one.
  const last = wanted[MAX_TAGS - 1]
  const savings = built.map((each) => {
    const tags = tagsOf(each.sketch).filter((tag) => last === undefined || tag <= last)
    return (each.savedMs * tags.filter((tag) => wanted.includes(tag)).length) / Math.max(1, tags.length)
  })
  return Math.round(Math.max(0, ...savings))
}

function tagsOf(sketch: string): string[] {
  const length = Math.min(MAX_TAGS, Math.floor(sketch.length / TAG_CHARS))
  return Array.from({ length }, (_, at) => sketch.slice(at * TAG_CHARS, (at + 1) * TAG_CHARS))
}
