/** Marks a requirements file with a comment that says that the program does not need Ray. */
import { normalName, parseRequirements } from '../requirements.ts'
import { optionalRequirementsIn } from '../optional-requirements.ts'

const RAYLESS_MARKER = '# swarm: does not need Ray, may import:'

/** @param baseImports the packages of the managed environment that the program may import */
export function withRaylessMarker(text: string, baseImports: readonly string[]): string {
  // Omit packages that the file already lists. A project's programs should send the same text, since providers identify
  // an environment by its digest.
  const listed = new Set(text.match(/^[\w.-]+(?![^\n]*;)/gm)?.map(normalName))
  const unlisted = baseImports.filter((name) => !listed.has(name))
  // The blank line terminates a last line that ends in a backslash.
  return `${text}\n\n${[RAYLESS_MARKER, ...unlisted].join(' ')}\n`
}

/** The `baseImports` of a marked file. Undefined if the program or the file needs Ray. */
export function raylessImports(text: string): string[] | undefined {
  const line = text.split('\n').findLast((each) => each.startsWith(RAYLESS_MARKER))
  if (line === undefined || optionalRequirementsIn(text)?.ray !== undefined) return undefined
  if (parseRequirements(text).some(({ name, isConstraint }) => name === 'ray' && !isConstraint)) return undefined
  return line.slice(RAYLESS_MARKER.length).match(/\S+/g) ?? []
}
