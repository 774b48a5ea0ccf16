/**
 * Resolves the packages that were found in a job's folder. One that cannot be had may come in another version from the same
 * source, or be left out if the program does not need it. It never comes from another source. uv says in its errors which
 * requirements exclude each other.
 */
import { LayerError, LayerErrorCode } from '../errors.ts'
import { findOverlay, type Line, withOverlay } from './optional/overlay.ts'
import { type FindSource, type PinnedRequirement, PINNING_PROJECT } from './own-source.ts'
import { nameIn } from './pip-problem.ts'
import type { Dependency } from './optional/project-metadata.ts'
import { type LockEntry, normalName, parseRequirements, type Requirement } from './requirements.ts'
import type { SourceBuilder } from './source-builder.ts'
import { reasonOf, type UvEnd } from './uv.ts'
import { rayConflict } from './uv-resolve.ts'
import { rangeIn } from './version-ranges.ts'
import { NO_FILE, type OptionalRequirements } from './optional-requirements.ts'

/** Each round takes uv a second or two. */
const MAX_ROUNDS = 20

const NO_SOURCE =
  'the project takes it from a package index or link that this provider does not use, and a package of the same name from elsewhere is not a substitute'
const FROM_URL = 'the project takes it from a URL, which providers do not fetch'
/** Another list of packages would run the job without the project's ranges. */
const FIX_PROJECT = 'Correct its requirement, or use a provider whose index has the package'
const ASKED = new RegExp(`(?:you require|${PINNING_PROJECT} depends on) ([^,;]+)`, 'g')

export interface OptionalResolution {
  lock: LockEntry[]
  /** Without what cannot be had. */
  requirements: PinnedRequirement[]
  /** The names of the packages whose lines have yielded. A job that can build source packages may do better. */
  changes: string[]
}

/** What a provider has. */
export interface ResolverHost {
  ask: (requirements: readonly PinnedRequirement[]) => Promise<UvEnd<LockEntry[]>>
  /** The same without Ray. */
  askAlone: ResolverHost['ask']
  findSource: FindSource
  /** The versions of the managed environment. */
  installed: ReadonlyMap<string, string>
  /** Whether `ask` adds the supplied packages. */
  builds?: boolean
  builder?: Pick<SourceBuilder, 'splitProject' | 'forOverlay'> | undefined
}

/**
 * Asks uv until it finds something.
 * @throws LayerError that names the package, if the program needs one that cannot be had
 */
export async function resolveOptional(
  host: ResolverHost,
  all: readonly Requirement[],
  optional: OptionalRequirements
): Promise<OptionalResolution> {
  const findSource: FindSource = (source) => (host.builds && source.isFetched ? {} : host.findSource(source))
  const search = new ResolutionSearch(linesOf(all, optional, findSource), optional, host.installed)
  for (const line of search.lines.filter(({ hashes }) => hashes.includes(NO_FILE))) search.giveUp(line, NO_SOURCE)
  const { added = [] } = optional
  if (added.length > 0) {
    const ask: ResolverHost['ask'] = async (lines) =>
      await (host.builder?.forOverlay(async () => await host.askAlone(lines)) ?? host.askAlone(lines))
    const overlay = await findOverlay(search.lines, added, ask)
    // A failure comes again with all lines, and is explained there.
    if (overlay !== undefined) search.lines = withOverlay(search.lines, added, overlay, host.installed)
  }
  for (let round = 0; ; round++) {
    const { lines } = search
    const end = !host.builds && lines.every(({ isConstraint }) => isConstraint) ? { result: [] } : await host.ask(lines)
    if ('output' in end) {
      const dependencies = await host.builder?.splitProject()
      if (dependencies !== undefined) search.add(dependencies)
      else if (round >= MAX_ROUNDS || !search.yieldTo(end.output))
        throw new LayerError(LayerErrorCode.clash, rayConflict(end.output, host.installed) ?? reasonOf(end.output))
    } else if (!search.dropOtherFiles(end.result))
      return { lock: end.result, requirements: lines, changes: [...search.yielded] }
  }
}

function linesOf(all: readonly Requirement[], optional: OptionalRequirements, findSource: FindSource): Line[] {
  let end = optional.first
  const sources = (optional.sources ?? []).map((source) => ({ end: (end += source.lines), found: findSource(source) }))
  return all.flatMap((each): Line | Line[] => {
    if (each.file !== undefined || each.line >= optional.start) return { ...each, kind: 'open' }
    if (each.line < optional.first) return { ...each, kind: 'named' }
    // It is there for providers of 0.3.0.
    if (each.isConstraint === true) return []
    const found = sources.find((source) => each.line < source.end)?.found
    if (found === undefined) return { ...each, kind: 'exact', isBound: true }
    return { ...each, ...found, kind: 'open', isBound: true, hashes: each.hashes.filter((hash) => hash !== NO_FILE) }
  })
}

class ResolutionSearch {
  lines: Line[]
  /** Packages that may have another version or be missing. */
  readonly yielded: Set<string>
  readonly #optional: OptionalRequirements
  readonly #installed: ReadonlyMap<string, string>
  /** Packages that nothing may bring in as a dependency. */
  readonly #barred: Set<string>

  constructor(lines: Line[], optional: OptionalRequirements, installed: ReadonlyMap<string, string>) {
    this.lines = lines
    this.#optional = optional
    this.#installed = installed
    this.#barred = new Set(optional.absent)
    this.yielded = new Set(optional.absent)
  }

  /** Adds the project's own dependencies. They come last, and so yield to the lines of a file. */
  add(dependencies: readonly Dependency[]): void {
    for (const { name, line, hasUrl } of dependencies) {
      const isListed = this.lines.some((each) => each.name === name && each.isConstraint !== true)
      const lines = parseRequirements(line).map((each): Line => ({ ...each, kind: 'open' }))
      if (!hasUrl || isListed) this.lines.push(...lines)
      else for (const each of lines) this.giveUp({ ...each, isBound: true }, FROM_URL, `Add --with '${name} @ URL'`)
    }
  }

  /** Leaves a package out. @throws LayerError if the program needs it */
  giveUp({ name, text, isBound, isConstraint }: Line, why: string, advice = FIX_PROJECT): void {
    if (this.#isNeeded(name))
      throw new LayerError(
        LayerErrorCode.missing,
        `the program needs ${name}, which cannot be installed: ${why}. ${advice}`
      )
    this.yielded.add(name)
    this.lines = this.lines.filter((each) => each.name !== name || each.kind === 'named')
    // Another package must not bring it back in a version that is not the locked one.
    if (this.#optional.isLocked && !isConstraint && !this.#installed.has(name))
      this.lines.push(
        ...parseRequirements(`-c ${text.replace(/\[.*?\]/, '')}`).map((each) => ({ ...each, kind: 'named' as const }))
      )
    if (isBound !== true) return
    this.#barred.add(name)
    this.lines.push(...parseRequirements(`-c ${name}<0`).map((each) => ({ ...each, kind: 'named' as const })))
  }

  /** Loosens or gives up the line that uv gives as a reason. False if it names none of the project. */
  yieldTo(output: string): boolean {
    const reasons = output.replaceAll(/\s+/g, ' ')
    const dependencies = [...reasons.matchAll(/(?:depends? on|and) ([\w.-]+)/g)].map(([, name = '']) => name)
    const barred = dependencies.find((name) => this.#barred.has(name))
    const mayLoosen = ({ kind, name, text }: Line): boolean =>
      kind === 'open' &&
      !this.#optional.isLocked &&
      barred === undefined &&
      text !== loose(text) &&
      !isUnknown(reasons, name)
    const blamed = blame(reasons, this.lines)
    const line = blamed.find(mayLoosen) ?? blamed.find(({ name }) => !this.#isNeeded(name)) ?? blamed[0]
    if (line === undefined) return false
    const conflict = rayConflict(output, this.#installed)
    if (mayLoosen(line)) this.#loosen(line)
    else if (barred !== undefined)
      this.giveUp(line, `it depends on ${barred}, which is not available from its declared source`)
    else if (conflict !== undefined && this.#isNeeded(line.name)) throw new LayerError(LayerErrorCode.clash, conflict)
    else this.giveUp(line, reasonOf(output).replace(/\.$/, ''))
    return true
  }

  /** Gives up packages of which the index has none of the files that their hashes name. Returns whether there were any. */
  dropOtherFiles(lock: readonly LockEntry[]): boolean {
    const wrong = lock.flatMap(({ name, hashes }) => {
      const lines = this.lines.filter((each) => each.name === name && each.kind !== 'named')
      const listed = lines.flatMap((each) => each.hashes)
      return listed.length === 0 || hashes.some((hash) => listed.includes(hash)) ? [] : lines.slice(0, 1)
    })
    const why = 'the file in this provider’s index does not match the hash'
    for (const line of wrong) this.giveUp({ ...line, isBound: true }, why)
    return wrong.length > 0
  }

  #loosen({ name }: Line): void {
    const own = this.lines.filter((each) => each.name === name && each.kind === 'open')
    // If two files give a package different ranges, the later one yields first.
    const ranged = own.filter(({ text, isConstraint }) => !isConstraint && !text.includes(';') && text !== loose(text))
    const last = new Set(ranged.map(({ text }) => rangeIn(text))).size > 1 ? ranged.at(-1) : undefined
    this.yielded.add(name)
    const yielding = last === undefined ? own : [last]
    this.lines = this.lines.map((each) =>
      yielding.includes(each) ? { ...each, text: loose(each.text), version: '', hashes: [] } : each
    )
  }

  #isNeeded(name: string): boolean {
    return this.#optional.needed?.includes(name) === true
  }
}

/** The project's lines that uv gives as reasons. Pinned ones are the likelier cause, and come first. */
function blame(reasons: string, lines: readonly Line[]): Line[] {
  const named = [...reasons.matchAll(ASKED)].flatMap(([, list = '']) => list.split(' and '))
  const names = new Set(named.map((each) => normalName(nameIn(each.replace(/^(you require|either) /, '').trim()))))
  return lines
    .filter(({ name, kind }) => names.has(name) && kind !== 'named')
    .toSorted((a, b) => Number(a.version === '') - Number(b.version === ''))
}

/** Whether no other version would help. */
function isUnknown(reasons: string, name: string): boolean {
  return reasons.includes(` ${name} was not found in`) || reasons.includes(`all versions of ${name} have no`)
}

/** The requirement for any version: `torch[x]==2.1; marker` becomes `torch[x] ; marker`. */
function loose(text: string): string {
  const [bare = '', marker] = text.split(';', 2)
  const any = bare.replace(/^([\w.-]+\s*(?:\[[^\]]*\])?).*$/, '$1').trim()
  return marker === undefined ? any : `${any} ;${marker}`
}
