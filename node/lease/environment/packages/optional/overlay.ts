/**
 * Lays added packages over a lock, as `uv run --with` does. They are resolved alone, with the locked versions as
 * preferences, and what they get replaces the lock's version, whatever other locked packages ask for.
 */
import type { PinnedRequirement } from '../own-source.ts'
import { type LockEntry, parseRequirements } from '../requirements.ts'
import type { UvEnd } from '../uv.ts'

/** A requirement, and what may be done with it. */
export interface Line extends PinnedRequirement {
  /** `named`: by the user. `exact`: only this file or build. `open`: any version of its source. */
  kind: 'named' | 'exact' | 'open'
}

/** The versions that the added packages get, with their dependencies. */
interface Overlay {
  entries: readonly LockEntry[]
  /** The locked packages that give way. */
  replaced: string[]
}

/** Undefined if the added packages cannot be resolved. @param ask resolves without the lock's other packages */
export async function findOverlay(
  lines: readonly Line[],
  added: readonly string[],
  ask: (requirements: readonly PinnedRequirement[]) => Promise<UvEnd<LockEntry[]>>
): Promise<Overlay | undefined> {
  const first = await ask(queryOf(lines, added, []))
  if ('output' in first) return undefined
  const versionsOf = (name: string): Set<string> =>
    new Set(lines.flatMap((each) => (each.name === name && mayChange(each) ? each.version : [])))
  const pins = first.result.flatMap(({ name, version }) =>
    added.includes(name) ? parseRequirements(`-c ${name}==${version}`) : []
  )
  // A lock can have a version for each Python. Only uv knows which one holds here, and preferences have no markers.
  const forked = first.result.flatMap(({ name }) => (versionsOf(name).size > 1 && !added.includes(name) ? name : []))
  const held: string[] = []
  let entries = first.result
  for (const name of forked) {
    const end = await ask([...queryOf(lines, added, [...held, name]), ...pins])
    if ('output' in end) continue
    held.push(name)
    entries = end.result
  }
  const isReplaced = ({ name, version }: LockEntry): boolean =>
    forked.includes(name) ? !held.includes(name) : !added.includes(name) && !versionsOf(name).has(version)
  return { entries, replaced: entries.filter(isReplaced).map(({ name }) => name) }
}

/** @param held locked packages that have to keep their version */
function queryOf(lines: readonly Line[], added: readonly string[], held: readonly string[]): PinnedRequirement[] {
  return lines.flatMap((each): PinnedRequirement | PinnedRequirement[] => {
    if (each.isConstraint === true || added.includes(each.name)) return each
    const limit = { ...each, text: each.text.replace(/\[.*?\]/, ''), isConstraint: true as const }
    if (!mayChange(each) || held.includes(each.name)) return limit
    const preference = { ...each, index: undefined, isPreference: true as const }
    // Another version has to come from the same index.
    return each.index === undefined ? preference : [preference, { ...limit, text: each.name, version: '', hashes: [] }]
  })
}

/**
 * The lines of the whole job.
 * @param installed the packages of Ray. An override would hide that Ray does not run with a version.
 */
export function withOverlay(
  lines: readonly Line[],
  added: readonly string[],
  { entries, replaced }: Overlay,
  installed: ReadonlyMap<string, string>
): Line[] {
  const forced = (line: Line): Line => (installed.has(line.name) ? line : { ...line, isOverride: true })
  const all = lines.map((each): Line => {
    const { name, version: own, isConstraint } = each
    const version = entries.find((entry) => entry.name === name)?.version
    if (version === undefined || isConstraint === true) return each
    if (replaced.includes(name) && mayChange(each))
      return forced({ ...each, text: `${name}==${version}`, version, hashes: [] })
    return added.includes(name) && own !== '' && !each.text.includes(';') ? forced(each) : each
  })
  if (!all.some(({ isOverride }) => isOverride)) return all
  // An override drops the extras that other packages ask for, so what those bring is listed too.
  const further = entries.filter(({ name }) => !lines.some((each) => each.name === name && !each.isConstraint))
  const listed = parseRequirements(further.map(({ name }) => name).join('\n'))
  return [...all, ...listed.map((each) => ({ ...each, kind: 'named' as const }))]
}

function mayChange({ kind, version, isConstraint }: Line): boolean {
  return kind === 'open' && version !== '' && isConstraint !== true
}
