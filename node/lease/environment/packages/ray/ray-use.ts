/**
 * Tells providers that a program does not need Ray, in a comment of its requirements file. Providers up to 0.4.0 ignore
 * it, and resolve every job together with Ray.
 */
import { normalName, parseRequirements } from '../requirements.ts'
import { optionalRequirementsIn } from '../optional-requirements.ts'

const MARK = '# swarm: does not need Ray, may import:'

/** @param baseImports the providers' own packages that the program may import */
export function markedRayless(text: string, baseImports: readonly string[]): string {
  // Programs of one project should send the same text, since providers know an environment by its digest.
  const listed = new Set(text.match(/^[\w.-]+(?![^\n]*;)/gm)?.map(normalName))
  const unlisted = baseImports.filter((name) => !listed.has(name))
  // The empty line ends a last line that a backslash continues.
  return `${text}\n\n${[MARK, ...unlisted].join(' ')}\n`
}

/** The `baseImports` of a marked file. Undefined if the program or the file needs Ray. */
export function raylessImports(text: string): string[] | undefined {
  const line = text.split('\n').findLast((each) => each.startsWith(MARK))
  if (line === undefined || optionalRequirementsIn(text)?.ray !== undefined) return undefined
  if (parseRequirements(text).some(({ name, isConstraint }) => name === 'ray' && !isConstraint)) return undefined
  return line.slice(MARK.length).match(/\S+/g) ?? []
}
