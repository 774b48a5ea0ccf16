/**
 * Overlays added packages on a lock, as `uv run --with` does. They are resolved separately, with the locked versions as
 * preferences. The resulting versions replace the locked ones, regardless of what other locked packages require.
 */
import type { PinnedRequirement } from '../own-source.ts'
import { type LockEntry, parseRequirements } from '../requirements.ts'
import type { UvOutcome } from '../uv.ts'

/** A requirement, and how freely it may be changed. */
export interface Line extends PinnedRequirement {
  /**
   * `named`: specified by the user. `exact`: only this file or build is accepted. `open`: any version from its source
   * is accepted.
   */
  kind: 'named' | 'exact' | 'open'
}

/** The resolved versions of the added packages and their dependencies. */
interface Overlay {
  entries: readonly LockEntry[]
  /** The locked packages whose versions are replaced. */
  replaced: string[]
}

/**
 * Returns undefined if the added packages cannot be resolved.
 * @param runResolver runs the resolver, without the lock's other packages
 */
export async function findOverlay(
  lines: readonly Line[],
  added: readonly string[],
  runResolver: (requirements: readonly PinnedRequirement[]) => Promise<UvOutcome<LockEntry[]>>
): Promise<Overlay | undefined> {
  const initialOutcome = await runResolver(resolverInput(lines, added, []))
  if ('output' in initialOutcome) return undefined
  const versionsOf = (name: string): Set<string> =>
    new Set(lines.flatMap((each) => (each.name === name && mayChange(each) ? each.version : [])))
  const pins = initialOutcome.result.flatMap(({ name, version }) =>
    added.includes(name) ? parseRequirements(`-c ${name}==${version}`) : []
  )
  // A lock can have a different version for each Python. Only uv knows which one applies here, and preferences cannot
  // have markers. So try keeping each such package locked in turn.
  const multiVersion = initialOutcome.result.flatMap(({ name }) =>
    versionsOf(name).size > 1 && !added.includes(name) ? name : []
  )
  const keptLocked: string[] = []
  let entries = initialOutcome.result
  for (const name of multiVersion) {
    const outcome = await runResolver([...resolverInput(lines, added, [...keptLocked, name]), ...pins])
    if ('output' in outcome) continue
    keptLocked.push(name)
    entries = outcome.result
  }
  const isReplaced = ({ name, version }: LockEntry): boolean =>
    multiVersion.includes(name) ? !keptLocked.includes(name) : !added.includes(name) && !versionsOf(name).has(version)
  return { entries, replaced: entries.filter(isReplaced).map(({ name }) => name) }
}

/**
 * Builds the resolver's input.
 * @param keptLocked locked packages that must keep their version
 */
function resolverInput(
  lines: readonly Line[],
  added: readonly string[],
  keptLocked: readonly string[]
): PinnedRequirement[] {
  return lines.flatMap((each): PinnedRequirement | PinnedRequirement[] => {
    if (each.isConstraint === true || added.includes(each.name)) return each
    const constraint = { ...each, text: each.text.replace(/\[.*?\]/, ''), isConstraint: true as const }
    if (!mayChange(each) || keptLocked.includes(each.name)) return constraint
    const preference = { ...each, index: undefined, isPreference: true as const }
    // Any other version must come from the same index.
    return each.index === undefined
      ? preference
      : [preference, { ...constraint, text: each.name, version: '', hashes: [] }]
  })
}

/**
 * Returns all of the job's requirements, with the overlay applied.
 * @param installed the packages of Ray's environment. They are never overridden, since that would hide an
 * incompatibility with Ray.
 */
export function withOverlay(
  lines: readonly Line[],
  added: readonly string[],
  { entries, replaced }: Overlay,
  installed: ReadonlyMap<string, string>
): Line[] {
  const asOverride = (line: Line): Line => (installed.has(line.name) ? line : { ...line, isOverride: true })
  const overlaidLines = lines.map((each): Line => {
    const { name, version: declaredVersion, isConstraint } = each
    const version = entries.find((entry) => entry.name === name)?.version
    if (version === undefined || isConstraint === true) return each
    if (replaced.includes(name) && mayChange(each))
      return asOverride({ ...each, text: `${name}==${version}`, version, hashes: [] })
    return added.includes(name) && declaredVersion !== '' && !each.text.includes(';') ? asOverride(each) : each
  })
  if (!overlaidLines.some(({ isOverride }) => isOverride)) return overlaidLines
  // An override drops the extras that other packages request, so list the packages that those extras pull in too.
  const unlistedEntries = entries.filter(({ name }) => !lines.some((each) => each.name === name && !each.isConstraint))
  const listed = parseRequirements(unlistedEntries.map(({ name }) => name).join('\n'))
  return [...overlaidLines, ...listed.map((each) => ({ ...each, kind: 'named' as const }))]
}

function mayChange({ kind, version, isConstraint }: Line): boolean {
  return kind === 'open' && version !== '' && isConstraint !== true
}
