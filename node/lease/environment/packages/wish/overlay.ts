/**
 * Lays added packages over a lock, as `uv run --with` does. They are resolved alone, with the locked versions as
 * preferences, and what they get replaces the lock's version, whatever other locked packages ask for.
 */
import type { PinnedRequirement } from '../own-source.ts'
import { type LockEntry, parseRequirements } from '../requirements.ts'

/** A requirement, and what may be done with it. */
export interface Line extends PinnedRequirement {
  /** `named`: by the user. `exact`: only this file or build. `open`: any version of its source. */
  kind: 'named' | 'exact' | 'open'
}

/** The requirements with which the added packages are resolved alone. */
export function overlayQuery(lines: readonly Line[], added: readonly string[]): PinnedRequirement[] {
  return lines.flatMap((each): PinnedRequirement | PinnedRequirement[] => {
    if (each.isConstraint === true || added.includes(each.name)) return each
    const limit = { ...each, text: each.text.replace(/\[.*?\]/, ''), isConstraint: true as const }
    if (!mayChange(each)) return limit
    const preference = { ...each, index: undefined, isPreference: true as const }
    // Another version has to come from the same index.
    return each.index === undefined ? preference : [preference, { ...limit, text: each.name, version: '', hashes: [] }]
  })
}

/** The locked lines that give way to the result of `overlayQuery`. */
function replacedLines(lines: readonly Line[], added: readonly string[], overlay: readonly LockEntry[]): Line[] {
  const replacing = overlay.filter(
    ({ name, version }) =>
      !added.includes(name) && !lines.some((each) => each.name === name && each.version === version)
  )
  return lines.filter((each) => mayChange(each) && replacing.some(({ name }) => name === each.name))
}

/**
 * The lines of the whole job.
 * @param installed the packages of Ray. An override would hide that Ray does not run with a version.
 */
export function withOverlay(
  lines: readonly Line[],
  added: readonly string[],
  overlay: readonly LockEntry[],
  installed: ReadonlyMap<string, string>
): Line[] {
  const replaced = replacedLines(lines, added, overlay)
  const forced = (line: Line): Line => (installed.has(line.name) ? line : { ...line, isOverride: true })
  const all = lines.map((each): Line => {
    const { name, version: own, isConstraint } = each
    const version = overlay.find((entry) => entry.name === name)?.version
    if (version === undefined || isConstraint === true) return each
    if (replaced.includes(each)) return forced({ ...each, text: `${name}==${version}`, version, hashes: [] })
    return added.includes(name) && own !== '' && !each.text.includes(';') ? forced(each) : each
  })
  if (!all.some(({ isOverride }) => isOverride)) return all
  // An override drops the extras that other packages ask for, so what those bring is listed too.
  const further = overlay.filter(({ name }) => !lines.some((each) => each.name === name && !each.isConstraint))
  const listed = parseRequirements(further.map(({ name }) => name).join('\n'))
  return [...all, ...listed.map((each) => ({ ...each, kind: 'named' as const }))]
}

function mayChange({ kind, version, isConstraint }: Line): boolean {
  return kind === 'open' && version !== '' && isConstraint !== true
}
