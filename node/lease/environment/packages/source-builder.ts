/**
 * Resolves and builds source packages with uv. That runs their code, so all of it happens in the job's own sandbox.
 * Supplied packages are those uploaded with the job, including the project itself.
 */
import { posix } from 'node:path'
import { pathToFileURL } from 'node:url'
import * as z from 'zod'
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { DUMMY_VERSION_ENV, type Dependency, metadataIn, metadataScript } from './optional/project-metadata.ts'
import { PYLOCK_TO_JSON, readFormat } from './pylock.ts'
import { formatLock, type LockEntry, normalName } from './requirements.ts'
import { SENT_FOLDER, type Supplied } from './supplied.ts'
import { throwIfIndexUnreachable, UV, type UvOutcome } from './uv.ts'
import { resolveSources } from './uv-resolve.ts'
import { exclusionOverride, type Terms } from './optional-requirements.ts'
import { ReasonCode } from '../../../../protocol/messages/messages.ts'

export interface Resolution {
  /** The lock text, in the format that `splitLock` parses. */
  lock: string
  changes: string[]
  /** Set if its source packages have never been built. */
  isUntried?: true
}

export interface ResolutionCache {
  resolution: () => Promise<Resolution | undefined>
  keepResolution: (resolution: Resolution) => Promise<void>
  /** Lets the scripts of a project share built wheels. @param project see `projectDigest` */
  shareWheels: (project: string) => void
}

/** Saves and restores a uv cache directory with the wheels of these requirement lines, for reuse by later jobs. */
export interface WheelCache {
  restoreWheels: (lines: readonly string[], dir: string) => Promise<boolean>
  keepWheels: (lines: readonly string[], dir: string) => Promise<void>
}

export interface BuildSandbox {
  cache?: WheelCache
  /** The prefix of all paths in a sandbox without mounts. It differs between members, so the lock omits it. */
  root: string
  workDir: string
  /** Where the upload is once the job's paths are mounted, and the project's directory below it. */
  projectPlace?: (() => Promise<{ workDir: string; subdir: string }>) | undefined
  /** A directory for files that are not results of the job. */
  scratchDir: string
  /** Resolves once the sandbox can run commands. */
  opened: Promise<unknown>
  /**
   * Runs `sh -c SCRIPT PYTHON ARGS` with uv's environment variables pointing to the package index. The first argument
   * is the progress message.
   */
  run: (progress: string, script: string, args: string[]) => Promise<{ code: number | null; output: string }>
}

type Files = Record<string, string>

const File = z.looseObject({
  url: z.string().optional(),
  path: z.string().optional(),
  hashes: z.looseObject({ sha256: z.string().regex(/^[0-9a-f]{64}$/) })
})
const Package = z.looseObject({
  name: z.string().transform(normalName),
  version: z.string().default(''),
  wheels: z.array(File).default([]),
  sdist: File.optional(),
  archive: File.partial().optional(),
  directory: z.looseObject({ path: z.string(), editable: z.boolean().default(false) }).optional()
})
type Package = z.infer<typeof Package>
const Pylock = z.looseObject({ packages: z.array(Package).default([]) })

const MAX_FAILED_BUILDS = 20
const LAST_LINES = 25
const BUILD_LINE_PREFIX = '# swarm: build '
/**
 * Caches the project's metadata in a separate uv run, because the dummy version variables would otherwise apply to
 * every package.
 */
const CACHE_METADATA = `${DUMMY_VERSION_ENV} ${UV} pip compile --quiet --python "$0" --no-deps --no-sources project.txt > /dev/null || exit 1\n`
/** Replaces uv's output, which may blame a URL that only the project refers to. */
const PROJECT_CONFLICT_ERROR = 'error: the packages cannot be resolved together with the project'
const BUILD_FAILURE = /Failed to (?:download and )?build `([\w.-]+)==/
const URL_DEPENDENCY_ERROR = /conflicting URLs|URL dependenc|Failed to (?:download|resolve)[^`]*`[\w.-]+ @ (?!file:)/

/** Splits the text that the lead sends into the lock of shared wheels and the requirements that each member builds. */
export function splitLock(text: string): { lock: string; builds: string[] } {
  const [lock = '', ...builds] = text.split(BUILD_LINE_PREFIX)
  return { lock, builds: builds.map((line) => line.trim()) }
}

/** The inverse of `splitLock`. */
export function joinLock(lock: string, builds: readonly string[]): string {
  return `${lock}${builds.map((line) => `${BUILD_LINE_PREFIX}${line}\n`).join('')}`
}

export class SourceBuilder {
  /** Messages about what could not be built, for the error if the resolution then fails. */
  readonly changes: string[] = []
  /** The last output lines of those failed builds. */
  readonly failures: string[] = []
  /** False as long as all packages come from the index. Their builds stay in the scratch directory. */
  hasUsedJobFiles = false
  readonly #sandbox: BuildSandbox
  readonly #wheelsOnly = new Set<string>()
  readonly #skipped: string[] = []
  #supplied: Supplied[] = []
  #sdists: NonNullable<Terms['sdists']> = []
  #packages: Package[] = []
  /** The requirement lines whose wheels are in the `built` cache directory. */
  #builtLines = ''
  /** Whether uploaded packages override the URLs by which other packages depend on them. */
  #overridesUrls = false
  /** Whether the project's build failed to detect its own version, and so needs a dummy one. */
  #lacksVersion = false
  #place: { workDir: string; subdir: string } | undefined
  #hasTriedSplit = false
  /** Requirements that override what packages declare for their dependencies. */
  readonly #overrides: string[] = []
  #isOverlay = false

  constructor(sandbox: BuildSandbox) {
    this.#sandbox = sandbox
  }

  /** Keeps uv from building these packages, even for their metadata. */
  keepToWheels(names: readonly string[]): void {
    for (const name of names) this.#wheelsOnly.add(name)
  }

  /** Adds the packages that were uploaded with the job to every resolution. */
  async supply({ supplied = [], sdists = [] }: Terms): Promise<void> {
    if (supplied.length > 0) this.#place = await this.#sandbox.projectPlace?.()
    this.#sdists = sdists
    this.hasUsedJobFiles ||= supplied.length > 0
    for (const each of supplied) {
      if (each.kind === 'choice') await this.#choosePlatformFile(each)
      else this.#supplied.push(each)
    }
  }

  /**
   * Resolves, and test-builds the source packages. A package that fails to build is restricted to wheels, and uv runs
   * again.
   */
  async compile(files: Files, withoutRay: boolean, flags = ''): Promise<UvOutcome<LockEntry[]>> {
    for (let round = 0; ; round++) {
      const wheelOnlyFlags = [...this.#wheelsOnly].map((name) => ` --only-binary=${singleQuoted(name)}`).join('')
      const script = resolveSources(`${flags} --overrides overrides.txt${wheelOnlyFlags}`, withoutRay)
      let outcome = await this.#run(
        'resolving the source packages',
        `${this.#lacksVersion && this.#project !== undefined ? CACHE_METADATA : ''}${script}`,
        this.#withSupplied(files)
      )
      if (outcome.code === 0) {
        this.#packages = packagesIn(outcome.output)
        const lines = this.#packages.flatMap((each) => this.#buildLine(each))
        if (lines.length > 0) outcome = await this.#testBuild(lines)
        if (outcome.code === 0) return { result: this.#packages.flatMap(entryOf) }
      }
      if (round >= MAX_FAILED_BUILDS || !this.#adjustAfterFailure(outcome.output))
        return this.#maySplit ? { output: PROJECT_CONFLICT_ERROR } : outcome
    }
  }

  /** Whether the source packages of an exact lock can be built. `compile` does not retry one that failed here. */
  async canBuild(lines: readonly string[]): Promise<boolean> {
    const { code, output } = await this.#testBuild(lines)
    if (code !== 0) this.#limitToWheels(output)
    return code === 0
  }

  /**
   * Runs `resolve` for the packages that the user adds on top of a lock (an overlay). Only the supplied packages that
   * the user added stay requirements. The others become constraints, so that their names still resolve to them.
   */
  async forOverlay<T>(resolve: () => Promise<T>): Promise<T> {
    this.#isOverlay = true
    try {
      return await resolve()
    } finally {
      this.#isOverlay = false
    }
  }

  /**
   * After a failed resolution, removes the project from later ones and returns its dependencies. As separate
   * requirements, one that is unavailable does not block the others. `hasUrl` remains true only for those that were not
   * uploaded with the job.
   * @returns undefined if there is nothing to try, or an empty list if the project is kept
   * @throws LayerError if the job needs the project, and the project needs another Python
   */
  async splitProject(): Promise<Dependency[] | undefined> {
    const project = this.#project
    if (project === undefined || !this.#maySplit) return undefined
    this.#hasTriedSplit = true
    const script = metadataScript(this.#projectDir, project.extras ?? [])
    const { code, output } = await this.#run("reading the project's dependencies", script, {})
    if (code !== 0) return []
    const { name, dependencies, unmetPython } = metadataIn(output)
    const others = this.#supplied.filter((each) => each !== project)
    const found = dependencies.map((each) => ({
      ...each,
      hasUrl: each.hasUrl && !others.some((other) => other.name === each.name)
    }))
    // Only uv can tell whether an unnamed supplied package satisfies a URL dependency.
    if (found.some(({ hasUrl }) => hasUrl) && others.some((each) => each.name === undefined)) return []
    const [fitting] = unmetPython?.fitting ?? []
    if (project.isNeeded === true && fitting !== undefined)
      throw failure(`the project requires Python ${unmetPython?.range}: use --python ${fitting}`, '')
    this.#supplied = others
    this.#overrides.push(exclusionOverride(name))
    return found
  }

  get #project(): Supplied | undefined {
    return this.#supplied.find(({ kind }) => kind === 'project')
  }

  /** Whether `splitProject` may still replace the project with its dependencies. */
  get #maySplit(): boolean {
    const { isDetected, isNeeded } = this.#project ?? { isNeeded: true }
    return !this.#hasTriedSplit && (isDetected === true || isNeeded !== true)
  }

  /**
   * Formats the lock for the other members.
   * @param lock the final entries of the last resolution
   */
  format(lock: readonly LockEntry[]): string {
    const isKept = (each: Package): boolean => entryOf(each).length === 0 || lock.some(({ name }) => name === each.name)
    const built = this.#packages.filter((each) => each.wheels.length === 0 && isKept(each))
    const wheels = lock.filter(({ name }) => !built.some((each) => each.name === name))
    const lines = built
      .flatMap((each) => this.#buildLine(each))
      .map((line) => withRootReplaced(line, this.#sandbox.root, ''))
    return joinLock(formatLock(wheels), lines)
  }

  /**
   * Builds the `builds` lines of `splitLock`, and installs them for `python`.
   * @throws LayerError
   */
  async install(lines: readonly string[], python: string): Promise<void> {
    const localLines = lines.map((line) => withRootReplaced(line, '', this.#sandbox.root))
    const { code, output } = await this.#install(
      localLines,
      `--python ${singleQuoted(python)}`,
      'built built.tar cache tmp'
    )
    if (code !== 0) throw failure('a source package cannot be built', output, false)
  }

  async #testBuild(lines: readonly string[]): ReturnType<BuildSandbox['run']> {
    return await this.#install(lines, '--python "$0" --target trial', 'trial')
  }

  /** @param leftovers directories that are removed afterwards */
  async #install(lines: readonly string[], flags: string, leftovers: string): ReturnType<BuildSandbox['run']> {
    const { cache, scratchDir, opened } = this.#sandbox
    await opened
    const { indexed = [], local = [] } = Object.groupBy(lines, (line) =>
      /^[\w.-]+==/.test(line) ? 'indexed' : 'local'
    )
    this.hasUsedJobFiles ||= local.length > 0
    const install = `${UV} pip install --quiet --no-deps --no-sources ${flags}`
    // Only packages from the index go to the persistent cache, because hashes pin their files.
    const fromIndex = `${install} --reinstall --cache-dir built -r indexed.txt`
    const files = { 'indexed.txt': indexed.join('\n'), 'local.txt': local.join('\n') }
    const steps = [...(local.length > 0 ? [`${install} -r local.txt`] : []), `{ rm -rf ${leftovers} || true; }`]
    const dir = `${scratchDir}/built`
    if (indexed.length > 0 && (this.#builtLines === indexed.join() || (await cache?.restoreWheels(indexed, dir)))) {
      // Try offline first: online, uv would download and build them again.
      steps.unshift(`{ ${fromIndex} --offline 2> /dev/null || { rm -rf built; ${fromIndex}; }; }`)
    } else if (indexed.length > 0) {
      const outcome = await this.#run(`building ${namesOf(indexed)}`, fromIndex, files)
      if (outcome.code !== 0) return outcome
      await cache?.keepWheels(indexed, dir)
    }
    this.#builtLines = indexed.join()
    const progress = local.length > 0 ? `building ${namesOf(local)}` : `installing ${namesOf(indexed)}`
    return await this.#run(progress, steps.join(' && '), files)
  }

  /**
   * Adjusts the next attempt to avoid a failure. Returns whether a retry can help.
   * @throws LayerError if the job needs the package that failed
   */
  #adjustAfterFailure(output: string): boolean {
    if (URL_DEPENDENCY_ERROR.test(output)) {
      // An override drops the extras that other packages request, so it is used only after a failure.
      if (!this.#overridesUrls) return (this.#overridesUrls = true)
      if (this.#maySplit) return false
      if (this.#supplied.some(({ isNeeded }) => isNeeded))
        throw failure(`a package depends on a URL, which providers do not fetch: add --with 'NAME @ URL'`, output)
    }
    if (this.#limitToWheels(output)) return true
    const blamed = this.#supplied.filter(
      (each) =>
        output.includes(`${this.#urlOf(each)}\``) ||
        (each.name !== undefined && new RegExp(`(?<![\\w/-])${each.name}(\\S*\\s+depends?\\s| @)`).test(output))
    )
    const projects = this.#supplied.filter(({ kind }) => kind === 'project')
    if (
      projects.length > 0 &&
      !this.#lacksVersion &&
      /unable to detect version|Versioning for this project/.test(output)
    )
      return (this.#lacksVersion = true)
    const isUnsolvable = output.includes('No solution found')
    // If there is no solution, uv names the causes, so do not blame the project by default.
    const optional = [...blamed, ...(isUnsolvable ? [] : projects)].find(({ isNeeded }) => isNeeded !== true)
    if (optional === undefined && /^\s*(error|cause): Failed to fetch/m.test(output)) throwIfIndexUnreachable(output)
    if (this.#maySplit || (isUnsolvable && (blamed.length === 0 || this.#isOverlay))) return false
    if (optional === undefined) throw failure(`${blamed[0]?.name ?? 'a source package'} cannot be installed`, output)
    this.#skip(optional, output)
    return true
  }

  /**
   * Restricts the package that failed to build to wheels. Returns false if the output names none, or it is already
   * restricted.
   */
  #limitToWheels(output: string): boolean {
    const [, name] = BUILD_FAILURE.exec(output) ?? []
    if (name === undefined || this.#wheelsOnly.has(name)) return false
    if (/^\s*cause: Failed to fetch/m.test(output)) throwIfIndexUnreachable(output)
    this.#wheelsOnly.add(name)
    this.#recordFailure(`${name} failed to build`, output)
    return true
  }

  #skip(supplied: Supplied, output: string): void {
    const { name, isNeeded } = supplied
    if (isNeeded === true) throw failure(`${name ?? 'a package'} cannot be installed`, output)
    this.#supplied = this.#supplied.filter((each) => each !== supplied)
    if (name !== undefined) this.#skipped.push(name)
    this.#recordFailure(supplied.kind === 'project' ? 'no dependencies of the project' : `no ${name}`, output)
  }

  #recordFailure(change: string, output: string): void {
    this.changes.push(change)
    this.failures.push(`${change}:\n${lastLines(output)}`)
  }

  /**
   * Lets uv pick the file for this platform. That file is then required by path, so that a package with the same name
   * in the index cannot win.
   */
  async #choosePlatformFile(choice: Supplied): Promise<void> {
    const script = `rm -f pylock.toml
${UV} pip compile --quiet --python "$0" --no-deps --no-index --find-links ${singleQuoted(this.#urlOf(choice))} -o pylock.toml choice.txt &&
exec "$0" -I -c '${PYLOCK_TO_JSON}'`
    const files = { 'choice.txt': `${choice.name}${choice.range ?? ''}${choice.marker ? ` ; ${choice.marker}` : ''}` }
    const { code, output } = await this.#run('resolving the source packages', script, files)
    if (code !== 0) return this.#skip(choice, output)
    for (const { wheels, sdist } of packagesIn(output)) {
      const { url = '', path = decodeURIComponent(url) } = wheels[0] ?? sdist ?? {}
      this.#supplied.push({ ...choice, kind: 'sent', path: posix.join(choice.path, posix.basename(path)) })
    }
  }

  #withSupplied(files: Files): Files {
    const lineOf = (each: Supplied, isPlain = false): string => {
      const extras = each.extras?.length ? `[${each.extras.join()}]` : ''
      const marker = each.marker ? ` ; ${each.marker}` : ''
      const flag = each.kind === 'sent' || marker !== '' || isPlain ? '' : '-e '
      // uv's errors name a package only if its requirement line does.
      if (each.name !== undefined && each.kind !== 'project')
        return `${flag}${each.name}${extras} @ ${this.#urlOf(each)}${marker}`
      return `${flag}${this.#urlOf(each)}${extras}${marker}`
    }
    const supplied = this.#supplied.map((each) =>
      this.#isOverlay && each.isDetected === true ? { ...each, isConstraint: true } : each
    )
    const named = supplied.filter(({ name }) => name !== undefined)
    const constraints = [
      ...named.flatMap((each) => (each.isConstraint ? lineOf(each, true) : [])),
      ...this.#skipped.map((name) => `${name}<0`)
    ]
    const overrides = [files['overrides.txt'] ?? '', ...this.#overrides].flatMap(
      (text) => text.match(/^[\w.-]+/gm) ?? []
    )
    // An override also replaces a package's URL, which would allow a package with the same name from the index. So
    // repeat the URL as an override.
    const isOverridden = ({ name = '', kind, isConstraint }: Supplied): boolean =>
      (this.#overridesUrls && kind === 'sent') ||
      (kind !== 'project' && isConstraint !== true && overrides.map(normalName).includes(name))
    const added = {
      'requirements.txt': supplied.flatMap((each) => (each.isConstraint ? [] : lineOf(each))),
      'project.txt': this.#supplied.flatMap((each) => (each.kind === 'project' ? lineOf(each) : [])),
      'constraints.txt': constraints,
      'own-constraints.txt': constraints,
      'overrides.txt': [...this.#overrides, ...named.filter(isOverridden).map((each) => lineOf(each, true))]
    }
    const joined = Object.entries(added).map(([name, lines]) => [name, [files[name] ?? '', ...lines].join('\n')])
    return { ...files, ...Object.fromEntries(joined) }
  }

  get #projectDir(): string {
    return posix.join(this.#place?.workDir ?? this.#sandbox.workDir, this.#place?.subdir ?? '')
  }

  #urlOf({ kind, path }: Supplied): string {
    const { scratchDir } = this.#sandbox
    const root = kind === 'project' || kind === 'editable' ? this.#projectDir : `${scratchDir}/sent`
    return pathToFileURL(posix.resolve(root, path)).href
  }

  /**
   * The requirement line for building a package. Empty for wheels from the index, and for the project, which is
   * installed after its dependencies.
   */
  #buildLine(each: Package): string[] {
    const { name, wheels, sdist, directory, archive } = each
    if (wheels.length > 0) return []
    const locked = this.#sdists.flatMap((file) => (file.name === name ? file.sha256 : []))
    if (sdist !== undefined) {
      const hashes = locked.length > 0 ? locked : [sdist.hashes.sha256]
      return [formatLock([{ name, version: each.version, marker: '', hashes }]).trim()]
    }
    const relative = (directory ?? archive)?.path
    if (relative === undefined) throw failure(`${name} comes from a URL: add --with '${name} @ URL'`, '')
    const path = posix.resolve(this.#sandbox.scratchDir, relative)
    if (path === this.#projectDir) return []
    return [`${directory?.editable === true ? '-e' : `${name} @`} ${pathToFileURL(path).href}`]
  }

  /**
   * The first run copies the uploaded packages out of the working directory, where build artifacts would end up in the
   * job's results.
   */
  async #run(progress: string, script: string, files: Files): ReturnType<BuildSandbox['run']> {
    const { workDir, scratchDir, run } = { ...this.#sandbox, ...this.#place }
    const sent = singleQuoted(`${workDir}/${SENT_FOLDER}`)
    const start = `BUILD=${singleQuoted(scratchDir)}; mkdir -p "$BUILD/tmp" && cd "$BUILD" || exit 1
export UV_NO_CONFIG=1 UV_PYTHON_DOWNLOADS=never UV_CACHE_DIR="$BUILD/cache" UV_LINK_MODE=copy UV_NO_WRAP=1 NO_COLOR=1
export TMPDIR="$BUILD/tmp"
unset PYTHONPATH FORCE_COLOR
rm -f preferred.toml
[ -d sent ] || [ ! -d ${sent} ] || cp -RP ${sent} sent || exit 1
while [ $# -gt 0 ]; do printf '%s\\n' "$2" > "$1"; shift 2; done`
    return await run(progress, `${start}\n${script}`, Object.entries(files).flat())
  }
}

function withRootReplaced(line: string, fromRoot: string, toRoot: string): string {
  return line.replace(pathToFileURL(`${fromRoot}/`).href, () => pathToFileURL(`${toRoot}/`).href)
}

function namesOf(lines: readonly string[]): string {
  return lines.map((line) => (line.startsWith('-e ') ? posix.basename(line) : line.split(/[ =]/)[0])).join(', ')
}

function packagesIn(output: string): Package[] {
  return readFormat(Pylock, output.split('\n').findLast((line) => line.startsWith('{')) ?? '', "uv's lock").packages
}

/** Empty unless the package is from the index. */
function entryOf({ name, version, wheels, sdist }: Package): LockEntry[] {
  const files = wheels.length > 0 || sdist === undefined ? wheels : [sdist]
  return files.length === 0 ? [] : [{ name, version, marker: '', hashes: files.map(({ hashes }) => hashes.sha256) }]
}

/** uv's last error, without the middle of a long build log. */
function lastLines(output: string): string {
  const all = output.split('\n').filter((line) => line.trim() !== '')
  const at = all.findLastIndex((line) => line.startsWith('error: '))
  const [first = '', ...rest] = all.slice(Math.max(0, at))
  return [first, ...rest.slice(-LAST_LINES)].join('\n')
}

function failure(summary: string, output: string, isFinal = true): LayerError {
  const message = `${summary}\n${lastLines(output)}`.trim()
  return new LayerError(LayerErrorCode.failed, message, { isFinal, reasonCode: ReasonCode.packages })
}
