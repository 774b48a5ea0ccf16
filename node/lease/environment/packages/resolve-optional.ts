/**
 * Resolves the packages that were auto-detected in a job's folder. An unavailable package may be installed in another
 * version from the same source, or be omitted if the program does not need it. It never comes from another source. uv's
 * error messages identify the conflicting requirements.
 */
import { LayerError, LayerErrorCode } from '../errors.ts'
import { findOverlay, type Line, withOverlay } from './optional/overlay.ts'
import { type FindSource, type PinnedRequirement, PINNING_PROJECT } from './own-source.ts'
import { nameIn } from './pip-problem.ts'
import type { Dependency } from './optional/project-metadata.ts'
import { type LockEntry, normalName, parseRequirements, type Requirement } from './requirements.ts'
import type { SourceBuilder } from './source-builder.ts'
import { reasonOf, type UvOutcome } from './uv.ts'
import { rayConflict } from './uv-resolve.ts'
import { rangeIn } from './version-ranges.ts'
import { NO_FILE, type OptionalRequirements } from './optional-requirements.ts'

/** Each round takes uv a second or two. */
const MAX_ROUNDS = 20

const NO_SOURCE_REASON =
  'the project takes it from a package index or link that this provider does not use, and a package of the same name from elsewhere is not a substitute'
const FROM_URL_REASON = 'the project takes it from a URL, which providers do not fetch'
/**
 * The advice for a package that cannot be installed. It does not suggest another package list, which would run the job
 * without the project's version ranges.
 */
const FIX_PROJECT_ADVICE = 'Correct its requirement, or use a provider whose index has the package'
const BLAMED_REQUIREMENTS = new RegExp(`(?:you require|${PINNING_PROJECT} depends on) ([^,;]+)`, 'g')

export interface OptionalResolution {
  lock: LockEntry[]
  /** The requirements, without the unavailable ones. */
  requirements: PinnedRequirement[]
  /**
   * The names of the packages whose requirements were relaxed or dropped. A job that can build source packages may get
   * a closer match.
   */
  changes: string[]
}

/** A provider's resolver, package sources and installed packages. */
export interface ResolverHost {
  /** Runs uv on these requirements. */
  ask: (requirements: readonly PinnedRequirement[]) => Promise<UvOutcome<LockEntry[]>>
  /** Like `ask`, but resolves without Ray. */
  askAlone: ResolverHost['ask']
  findSource: FindSource
  /** The package versions of the managed environment. */
  installed: ReadonlyMap<string, string>
  /**
   * Whether source packages can be built. If so, the resolver also adds the packages that were uploaded with the job.
   */
  builds?: boolean
  builder?: Pick<SourceBuilder, 'splitProject' | 'forOverlay'> | undefined
}

/**
 * Runs uv repeatedly, relaxing or dropping a requirement after each failure, until it finds a resolution.
 * @throws LayerError that names the package, if the program needs one that is unavailable
 */
export async function resolveOptional(
  host: ResolverHost,
  requirementLines: readonly Requirement[],
  optional: OptionalRequirements
): Promise<OptionalResolution> {
  const findSource: FindSource = (source) => (host.builds && source.isFetched ? {} : host.findSource(source))
  const search = new ResolutionSearch(linesOf(requirementLines, optional, findSource), optional, host.installed)
  for (const line of search.lines.filter(({ hashes }) => hashes.includes(NO_FILE))) search.drop(line, NO_SOURCE_REASON)
  const { added = [] } = optional
  if (added.length > 0) {
    const ask: ResolverHost['ask'] = async (lines) =>
      await (host.builder?.forOverlay(async () => await host.askAlone(lines)) ?? host.askAlone(lines))
    const overlay = await findOverlay(search.lines, added, ask)
    // If the overlay fails, the full resolution below fails too, and explains why.
    if (overlay !== undefined) search.lines = withOverlay(search.lines, added, overlay, host.installed)
  }
  for (let round = 0; ; round++) {
    const { lines } = search
    const outcome =
      !host.builds && lines.every(({ isConstraint }) => isConstraint) ? { result: [] } : await host.ask(lines)
    if ('output' in outcome) {
      const dependencies = await host.builder?.splitProject()
      if (dependencies !== undefined) search.add(dependencies)
      else if (round >= MAX_ROUNDS || !search.relaxBlamed(outcome.output))
        throw new LayerError(
          LayerErrorCode.clash,
          rayConflict(outcome.output, host.installed) ?? reasonOf(outcome.output)
        )
    } else if (!search.dropHashMismatches(outcome.result))
      return { lock: outcome.result, requirements: lines, changes: [...search.relaxed] }
  }
}

/**
 * Classifies each requirement by how freely it may change. `named`: specified by the user, and never changed. `exact`:
 * only this file or build is accepted. `open`: any version from its source is accepted.
 */
function linesOf(
  requirementLines: readonly Requirement[],
  optional: OptionalRequirements,
  findSource: FindSource
): Line[] {
  let end = optional.first
  const sources = (optional.sources ?? []).map((source) => ({ end: (end += source.lines), found: findSource(source) }))
  return requirementLines.flatMap((each): Line | Line[] => {
    if (each.file !== undefined || each.line >= optional.start) return { ...each, kind: 'open' }
    if (each.line < optional.first) return { ...each, kind: 'named' }
    // The only constraints in this section are the placeholders of `sourceBoundLines`.
    if (each.isConstraint === true) return []
    const found = sources.find((source) => each.line < source.end)?.found
    if (found === undefined) return { ...each, kind: 'exact', isBound: true }
    return { ...each, ...found, kind: 'open', isBound: true, hashes: each.hashes.filter((hash) => hash !== NO_FILE) }
  })
}

class ResolutionSearch {
  lines: Line[]
  /** Packages that may get another version or be omitted. */
  readonly relaxed: Set<string>
  readonly #optional: OptionalRequirements
  readonly #installed: ReadonlyMap<string, string>
  /** Packages that must not be installed, even as a dependency. */
  readonly #forbidden: Set<string>

  constructor(lines: Line[], optional: OptionalRequirements, installed: ReadonlyMap<string, string>) {
    this.lines = lines
    this.#optional = optional
    this.#installed = installed
    this.#forbidden = new Set(optional.absent)
    this.relaxed = new Set(optional.absent)
  }

  /** Adds the project's own dependencies. They come last, so they are relaxed before the lines of a file. */
  add(dependencies: readonly Dependency[]): void {
    for (const { name, line, hasUrl } of dependencies) {
      const isListed = this.lines.some((each) => each.name === name && each.isConstraint !== true)
      const lines = parseRequirements(line).map((each): Line => ({ ...each, kind: 'open' }))
      if (!hasUrl || isListed) this.lines.push(...lines)
      else
        for (const each of lines) this.drop({ ...each, isBound: true }, FROM_URL_REASON, `Add --with '${name} @ URL'`)
    }
  }

  /**
   * Omits a package.
   * @throws LayerError if the program needs it
   */
  drop({ name, text, isBound, isConstraint }: Line, why: string, advice = FIX_PROJECT_ADVICE): void {
    if (this.#isNeeded(name))
      throw new LayerError(
        LayerErrorCode.missing,
        `the program needs ${name}, which cannot be installed: ${why}. ${advice}`
      )
    this.relaxed.add(name)
    this.lines = this.lines.filter((each) => each.name !== name || each.kind === 'named')
    // Keep a constraint, so that another package cannot pull it in at a version other than the locked one.
    if (this.#optional.isLocked && !isConstraint && !this.#installed.has(name))
      this.lines.push(
        ...parseRequirements(`-c ${text.replace(/\[.*?\]/, '')}`).map((each) => ({ ...each, kind: 'named' as const }))
      )
    if (isBound !== true) return
    this.#forbidden.add(name)
    this.lines.push(...parseRequirements(`-c ${name}<0`).map((each) => ({ ...each, kind: 'named' as const })))
  }

  /**
   * Relaxes or drops the requirement that uv's error blames. Returns false if the error blames none of the project's.
   */
  relaxBlamed(output: string): boolean {
    const errorText = output.replaceAll(/\s+/g, ' ')
    const dependencies = [...errorText.matchAll(/(?:depends? on|and) ([\w.-]+)/g)].map(([, name = '']) => name)
    const forbiddenDependency = dependencies.find((name) => this.#forbidden.has(name))
    const mayLoosen = ({ kind, name, text }: Line): boolean =>
      kind === 'open' &&
      !this.#optional.isLocked &&
      forbiddenDependency === undefined &&
      text !== withoutRange(text) &&
      !hasNoUsableVersion(errorText, name)
    const blamed = blamedLines(errorText, this.lines)
    const line = blamed.find(mayLoosen) ?? blamed.find(({ name }) => !this.#isNeeded(name)) ?? blamed[0]
    if (line === undefined) return false
    const conflict = rayConflict(output, this.#installed)
    if (mayLoosen(line)) this.#loosen(line)
    else if (forbiddenDependency !== undefined)
      this.drop(line, `it depends on ${forbiddenDependency}, which is not available from its declared source`)
    else if (conflict !== undefined && this.#isNeeded(line.name)) throw new LayerError(LayerErrorCode.clash, conflict)
    else this.drop(line, reasonOf(output).replace(/\.$/, ''))
    return true
  }

  /** Drops the packages whose hashes match no file in the index. Returns whether there were any. */
  dropHashMismatches(lock: readonly LockEntry[]): boolean {
    const mismatched = lock.flatMap(({ name, hashes }) => {
      const lines = this.lines.filter((each) => each.name === name && each.kind !== 'named')
      const listed = lines.flatMap((each) => each.hashes)
      return listed.length === 0 || hashes.some((hash) => listed.includes(hash)) ? [] : lines.slice(0, 1)
    })
    const why = 'the file in this provider’s index does not match the hash'
    for (const line of mismatched) this.drop({ ...line, isBound: true }, why)
    return mismatched.length > 0
  }

  #loosen({ name }: Line): void {
    const openLines = this.lines.filter((each) => each.name === name && each.kind === 'open')
    // If two files give a package different ranges, the later one is relaxed first.
    const ranged = openLines.filter(
      ({ text, isConstraint }) => !isConstraint && !text.includes(';') && text !== withoutRange(text)
    )
    const last = new Set(ranged.map(({ text }) => rangeIn(text))).size > 1 ? ranged.at(-1) : undefined
    this.relaxed.add(name)
    const toRelax = last === undefined ? openLines : [last]
    this.lines = this.lines.map((each) =>
      toRelax.includes(each) ? { ...each, text: withoutRange(each.text), version: '', hashes: [] } : each
    )
  }

  #isNeeded(name: string): boolean {
    return this.#optional.needed?.includes(name) === true
  }
}

/** The project's requirements that uv's error mentions. Pinned ones are the likelier cause, and come first. */
function blamedLines(errorText: string, lines: readonly Line[]): Line[] {
  const mentioned = [...errorText.matchAll(BLAMED_REQUIREMENTS)].flatMap(([, list = '']) => list.split(' and '))
  const names = new Set(mentioned.map((each) => normalName(nameIn(each.replace(/^(you require|either) /, '').trim()))))
  return lines
    .filter(({ name, kind }) => names.has(name) && kind !== 'named')
    .toSorted((a, b) => Number(a.version === '') - Number(b.version === ''))
}

/** Whether the index has no usable version of a package, so that relaxing its range would not help. */
function hasNoUsableVersion(errorText: string, name: string): boolean {
  return errorText.includes(` ${name} was not found in`) || errorText.includes(`all versions of ${name} have no`)
}

/** Removes the version range from a requirement: `torch[x]==2.1; marker` becomes `torch[x] ; marker`. */
function withoutRange(text: string): string {
  const [bare = '', marker] = text.split(';', 2)
  const nameAndExtras = bare.replace(/^([\w.-]+\s*(?:\[[^\]]*\])?).*$/, '$1').trim()
  return marker === undefined ? nameAndExtras : `${nameAndExtras} ;${marker}`
}
