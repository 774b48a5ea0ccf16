/**
 * Finds the packages that a project directory declares: in a uv or Poetry lock file, in `requirements.txt` or in
 * another dependency file. Providers receive them as one text in requirements file format. The "base" is the set of
 * packages that every provider has preinstalled.
 */
import { readdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { omitUndefined } from '../../../core/given.ts'
import { listCode } from '../../../files/project/listing.ts'
import { LayerError, LayerErrorCode, requirementsError } from '../errors.ts'
import type { Additions } from './added-packages.ts'
import type { ProjectFile, Reader } from './declared.ts'
import type { DependencySelection } from './extras.ts'
import type { LocalEnvironment } from './local/environment.ts'
import type { LocalChoice, LocalEnvironmentUsage } from './local/use.ts'
import { type ProgramNeeds, programNeeds } from './program/imports.ts'
import { takeSendLines } from '../packages/supplied.ts'
import { isPlainCommand } from './program/plain-command.ts'
import { declaresNothing } from './merged-files.ts'
import { type FileReader, projectFiles, findUnsupportedFile, describeReadError } from './project-files.ts'
import { KNOWN_MODULES, packageProvides, UNLOCKED_MODULES } from './program/python-modules.ts'
import { pinnedPython } from './python-version.ts'
import { rejectShadowedPackage, usesSrc } from './program/src-layout.ts'
import { MAX_REQUIREMENTS_BYTES } from '../../../../protocol/provider/demands.ts'

/** The packages to install for a project. */
export interface ProjectPackages {
  /** The name of the file that declares them. */
  from: string
  /** The packages, in requirements file format. */
  text: string
  /** The same with PyPI's build of torch, if `text` has that of the local environment. */
  withPypiTorch?: string
  count: number
  /** The selected extras and groups, such as `extra plots`. */
  chosen?: string[]
  /** Other sources of packages: a script's name, or `--with`. */
  alsoFrom?: string[]
  downloadBytes?: number
  /** The packages that are uploaded separately from the working directory. */
  sent?: string[]
  /** Set if the project's dependencies are known only after building it. */
  isDynamic?: true
  /** The minor Python version that the project requires. Unset if any version works. */
  python?: string
}

/** The result of `findProject`, including notes to show to the user. */
export interface FoundProject {
  /** Undefined if nothing is to be installed. */
  packages?: ProjectPackages
  /** Declared packages that are skipped, because providers cannot install them and the program does not import them. */
  leftOut: string[]
  /** Set if no file declares the packages. The job runs without them if they cannot be installed. */
  isOptional?: boolean
  /** Set if the program does not need Ray. Lists the providers' preinstalled packages that it may import. */
  raylessImports?: string[]
  /** How the packages may differ from those that the project declares. */
  changes?: string[]
  /** The file as it was read, before packages were added or left out. */
  read?: { from: string; file: ProjectFile }
  /** Notes about packages that could not be fetched. */
  unfetched?: string[]
  /** The program imports modules below `src`. */
  usesSrc?: true
  /** The command to run instead, if the original names one of the project's entry point scripts rather than a file. */
  command?: string[]
  /** Why the project itself is not installed, although it is a package. */
  notInstalled?: string
  /** An existing file or setting that is ignored, and the reason. */
  unused?: { from: string; why: string }
  /** A file whose Python version the job does not get, and the reason. */
  unmetPython?: { from: string; why: string }
  /** The CPU-only requirements that let a job without GPUs skip the CUDA download. */
  cpuBuilds?: string[]
  /** Whether `--requirements local` selects those builds too. */
  hasLocalCpuBuilds?: boolean
  /** Lines that tell the user which parts of a conda file the job gets. */
  condaLines?: string[]
  local?: LocalEnvironmentUsage
  /** How the packages differ from the local environment's. */
  localChanges?: string[]
  /** Set if the compared environment lacks a declared package that the program imports, so that it runs elsewhere. */
  runsElsewhere?: true
  /** The job's preferred minor Python version. */
  python?: string
}

const NO_PACKAGES: ProjectFile = { packages: [], options: [] }

export const NOT_NEEDED_REASON = 'the command needs none of its packages'
export const UNSUPPORTED_FILE_REASON =
  'Swarm does not read its dependencies; export them to pylock.toml or requirements.txt'

/** Options for `findProject`. */
export interface ProjectOptions extends Additions, Partial<Pick<DependencySelection, 'extras' | 'groups' | 'runner'>> {
  /** The job has a requirements file that the user has named. */
  hasRequirements?: boolean
  /** False if the user specified the packages explicitly, or asked for none. */
  wantsPackages?: boolean
  /** Whether the program may import any available module, as a notebook can. */
  isOpen?: boolean
  isInImage?: boolean
  /** The job's setup script, which may use any of the packages. */
  setup?: string | undefined
  pythonPath?: string | undefined
  /** Absolute paths that are not uploaded with the folder, such as datasets. */
  without?: readonly string[]
  /**
   * The user's environment variables. If set, packages from paths, git, URLs and private indexes are fetched locally
   * and uploaded with the job.
   */
  env?: NodeJS.ProcessEnv
  /** A file to use instead of the project's dependency files. */
  named?: { from: string; file: ProjectFile } | undefined
  /** The user's local environment, if the job may use it. */
  environment?: LocalEnvironment | undefined
  /** Use all packages of the local environment instead of the project's dependency files. */
  isAllLocal?: boolean
  /** The uploaded directory. Default: the working directory */
  root?: string
  /** With `isAllLocal`: the kind of local PyTorch build that the job keeps. */
  torchBuild?: 'cuda' | 'cpu' | undefined
  /** The environment that `localChanges` compares the job with. */
  compared?: LocalEnvironment | undefined
}

interface Program {
  needs: ProgramNeeds
  /** Whether the command is "plain": it clearly needs none of the project's packages. See `isPlainCommand`. */
  isPlain: boolean
  /** The command is `uv run`, which creates its own environment. */
  runsUv: boolean
}

/** The packages that follow from a program's needs. */
interface Choice {
  needs: ProgramNeeds
  program: Program
  found: FoundProject
}

/** The needs assumed for a program whose imports are unknown. */
export const UNKNOWN_NEEDS: ProgramNeeds = {
  modules: new Set(['']),
  imports: new Set(),
  firmImports: new Set(),
  eagerImports: new Set(),
  certainImports: new Set(),
  outside: new Set(),
  isDynamic: true,
  importsByName: false,
  startsUnseen: true,
  changesPath: false,
  roots: [],
  commands: new Set(),
  files: new Set(),
  installs: false,
  usesSrc: true
}

/** Below the providers' limits, to leave room for an extra line that describes the file. */
const MAX_BYTES = MAX_REQUIREMENTS_BYTES - 1024
const MAX_LINES = 1_900

/** Interpreters that every provider has, and that no project installs. */
const INTERPRETERS = /^(python[\d.]*|bash|sh)$/

/**
 * Finds the packages that a program needs, and whatever else installing its project would provide, such as entry point
 * scripts.
 * @param dir the directory that is uploaded to providers
 * @throws LayerError requirements, if the program needs a package that providers cannot get from its declared source
 */
export async function findProject(
  dir: string,
  command: readonly string[],
  options: ProjectOptions = {}
): Promise<FoundProject> {
  const {
    wantsPackages = true,
    isOpen = false,
    isInImage,
    extras = [],
    groups = [],
    pythonPath,
    without = []
  } = options
  const names = new Set(await readdir(dir).catch(() => []))
  const hasExtrasOrGroups = extras.length + groups.length > 0
  const { named, runner, env } = options
  const selection = { extras, groups, runner, env }
  const readers = wantsPackages ? await projectFiles(dir, names, selection) : []
  if (named !== undefined) readers.unshift([named.from, async () => async () => named.file])
  if (hasExtrasOrGroups && readers.length === 0)
    throw requirementsError(`extras and groups need a pyproject.toml, and ${dir} has none`)
  const unsupportedFile = wantsPackages ? await findUnsupportedFile(dir, names) : undefined
  if (
    readers.length + additionLabels(options).length === 0 &&
    unsupportedFile === undefined &&
    (options.environment ?? options.compared) === undefined &&
    options.hasRequirements !== true &&
    !names.has('src') &&
    !names.has('pyproject.toml')
  )
    return { leftOut: [] }
  const mayBeScript = names.has('pyproject.toml') && !INTERPRETERS.test(command[0] ?? '')
  const script = mayBeScript ? (await import('./pyproject.ts')).entryPointCommand(dir, command) : undefined
  const listFiles = async (): Promise<string[]> => await listCode(dir, without)
  const choose = async (needs: ProgramNeeds): Promise<Choice> => {
    if (wantsPackages && needs.usesSrc && names.has('src')) rejectShadowedPackage(dir, needs)
    const program = {
      needs: options.setup === undefined ? needs : { ...needs, startsUnseen: true },
      isPlain: !isOpen && options.setup === undefined && isPlainCommand(dir, script ?? command, needs),
      runsUv: command[0] === 'uv' && command[1] === 'run'
    }
    const declared = await findPackages(dir, readers, program, selection, options)
    return { needs, program, found: declared ?? (await findLocalPackages(dir, program, options)) }
  }
  const direct = await choose(
    isOpen ? UNKNOWN_NEEDS : await programNeeds(dir, script ?? command, listFiles, pythonPath, options.root)
  )
  const mayLackPackages = wantsPackages && options.setup === undefined && additionLabels(options).length === 0
  const { needs, program, found } = mayLackPackages ? await withIndirectNeeds(direct, choose) : direct
  const { isPlain } = program
  const preinstalledImports =
    found.packages !== undefined || options.hasRequirements
      ? await (await import('./program/base-imports.ts')).preinstalledImportsWithoutRay(dir, program.needs, listFiles)
      : undefined
  const mayDiffer = (needs.imports.size > 0 || !isPlain) && !needs.installs
  const isLocked =
    (found.local === undefined && found.packages?.from.includes('lock') === true) ||
    found.local?.takes === 'all' ||
    (found.packages?.isDynamic && unsupportedFile?.startsWith('setup.'))
  const choice = { ...found, file: found.read?.file ?? NO_PACKAGES }
  const localChanges =
    options.compared && (needs.imports.size > 0 || !isPlain)
      ? unlessEmpty((await import('./local/comparison.ts')).localChanges(options.compared, choice, dir, needs))
      : undefined
  const runsElsewhere =
    options.compared &&
    (await import('./local/comparison.ts')).lacksDeclaredImport(options.compared, choice.file, needs)
  return {
    ...found,
    ...(runsElsewhere === true && { runsElsewhere }),
    ...(unsupportedFile !== undefined && mayDiffer && !isLocked
      ? {
          unused: {
            from: unsupportedFile,
            why: unsupportedFile.startsWith('setup.')
              ? 'add --with . to install its dependencies'
              : UNSUPPORTED_FILE_REASON
          }
        }
      : {}),
    ...((await usesSrc(dir, needs, isInImage)) ? { usesSrc: true } : {}),
    ...omitUndefined({ command: script, raylessImports: preinstalledImports, localChanges })
  }
}

/**
 * Counts recipes and sourced scripts if that supplies a module without which the job would fail. Otherwise they are
 * ignored, because a change of its packages would repeat finished maps and steps.
 */
async function withIndirectNeeds(direct: Choice, choose: (needs: ProgramNeeds) => Promise<Choice>): Promise<Choice> {
  const needs = direct.needs.withIndirect
  if (needs === undefined || needs.installs) return direct
  const supplies = ({ found }: Choice, module: string): boolean => {
    const { packages, preferred = {} } = found.read?.file ?? NO_PACKAGES
    return [...packages.map(({ name }) => name), ...Object.keys(preferred)].some((name) =>
      packageProvides(name, module)
    )
  }
  const lacking = [...needs.certainImports].filter((module) => !KNOWN_MODULES.has(module) && !supplies(direct, module))
  if (lacking.length === 0) return direct
  try {
    const whole = await choose(needs)
    return lacking.some((module) => supplies(whole, module)) ? whole : direct
  } catch (error) {
    // The recipe may provide the module in another way, such as through PYTHONPATH.
    if (error instanceof LayerError) return direct
    throw error
  }
}

/**
 * Returns all packages of the first file that declares any, or no packages for a plain command. Returns undefined if no
 * file declares any.
 */
async function findPackages(
  dir: string,
  readers: readonly FileReader[],
  program: Program,
  selection: Omit<DependencySelection, 'uses'>,
  options: ProjectOptions
): Promise<FoundProject | undefined> {
  const { needs, isPlain } = program
  const addedFrom = additionLabels(options)
  const isExplicitlyRequested =
    selection.extras.length + selection.groups.length + addedFrom.length > 0 || options.named !== undefined
  const showsNoPackageUse =
    !isExplicitlyRequested && needs.modules.size === 0 && !needs.importsByName && !needs.startsUnseen
  for (const [from, load] of readers) {
    if (program.runsUv && !isExplicitlyRequested)
      return { leftOut: [], unused: { from, why: 'uv installs the packages in the job' } }
    if (isPlain && !isExplicitlyRequested && needs.imports.size === 0) return notNeeded(from)
    const declared = await readWanted(await load(), dir, from, selection, needs)
    if (declaresNothing(declared.packages)) continue
    const { file, local } = await preferLocal(declared, dir, needs, options)
    const { isServedByBase, mayHaveOtherVersions } = await import('./job-packages.ts')
    const isBaseSufficient = showsNoPackageUse && isServedByBase(file, needs)
    const mayDifferFromBase =
      isDynamic(file) || file.isStale || local !== undefined || mayHaveOtherVersions(file, needs)
    if (isPlain && isBaseSufficient && !mayDifferFromBase) return notNeeded(from)
    if (file.isStale === true && selection.runner?.switches.includes('--locked') === true)
      throw requirementsError(String(file.changes?.[0]))
    return { ...(await allPackages(file, from, dir, needs, options)), ...omitUndefined({ local }) }
  }
  return undefined
}

/** What a job without flags would install, and from which file. It fetches no sources. @throws LayerError */
export async function defaultPackages(
  dir: string,
  needs: ProgramNeeds,
  options: ProjectOptions
): Promise<LocalChoice & { from: string }> {
  const selection = { extras: [], groups: [] }
  for (const [from, load] of await projectFiles(dir, new Set(await readdir(dir)), selection)) {
    const file = await readWanted(await load(), dir, from, selection, needs)
    if (!declaresNothing(file.packages)) return { from, ...(await preferLocal(file, dir, needs, options)) }
  }
  const { environment, env = {} } = options
  if (environment === undefined || needs.installs) return { from: '', file: NO_PACKAGES }
  const { localPackages } = await import('./local/use.ts')
  return { from: '', ...(await localPackages({ environment, dir, needs, env }, 'imports')) }
}

async function preferLocal(
  file: ProjectFile,
  dir: string,
  needs: ProgramNeeds,
  { environment, env = {}, added = [], script, setup }: ProjectOptions
): Promise<LocalChoice> {
  if (environment === undefined) return { file }
  const { withLocalVersions } = await import('./local/use.ts')
  const request = { environment, dir, needs, env, hasSetup: setup !== undefined }
  return await withLocalVersions(file, request, [...added, ...(script?.dependencies ?? [])])
}

/** The packages of a job for which no file of the project declares any. */
async function findLocalPackages(dir: string, program: Program, options: ProjectOptions): Promise<FoundProject> {
  const { environment, isAllLocal = false, env = {}, torchBuild } = options
  const { needs, runsUv } = program
  if (!isAllLocal && additionLabels(options).length > 0) {
    const { file, local } = await preferLocal(NO_PACKAGES, dir, needs, options)
    return { ...(await allPackages(file, '', dir, needs, options)), ...omitUndefined({ local }) }
  }
  if (environment === undefined || (!isAllLocal && (runsUv || needs.installs))) return { leftOut: [] }
  const { label, python } = environment
  const { localPackages } = await import('./local/use.ts')
  try {
    const { file, local } = await localPackages(
      { environment, dir, needs, env, hasSetup: options.setup !== undefined, ...(isAllLocal && { torchBuild }) },
      isAllLocal ? 'all' : 'imports'
    )
    if (local === undefined) return { leftOut: [] }
    const found = await allPackages(file, file.packages.length === 0 ? '' : label, dir, needs, options)
    // Nobody has declared these packages, so a failed installation must not stop the job.
    return { ...found, local, ...(!isAllLocal && found.packages && { isOptional: true }) }
  } catch (error) {
    if (isAllLocal || !(error instanceof LayerError) || error.code === LayerErrorCode.unreachable) throw error
    return { leftOut: [], local: { takes: 'nothing', label, python, why: error.message } }
  }
}

/** Combines a file's packages with the added ones, and fetches those that the requester must upload. */
async function allPackages(
  file: ProjectFile,
  from: string,
  dir: string,
  needs: ProgramNeeds,
  options: ProjectOptions
): Promise<FoundProject> {
  const { env, without, root } = options
  const addedFrom = additionLabels(options)
  let all =
    addedFrom.length === 0 ? file : await (await import('./added-packages.ts')).withAdditions(file, dir, options)
  const needsFetch =
    env !== undefined && all.packages.some(({ origin, indexes }) => origin ?? indexes?.pinned ?? indexes?.main)
  if (needsFetch) all = await (await import('./supplier.ts')).supplyPackages(all, dir, { env, without, root })
  const { jobPackages } = await import('./job-packages.ts')
  const { environment } = options
  const isDeclared = from !== '' && from !== environment?.label
  const oldPython =
    isDeclared && environment ? (await import('./local/use.ts')).oldPythonOf(all, environment, dir) : undefined
  const { text, count, leftOut, sent } = jobPackages(all, dir, needs, oldPython)
  const pypiFile =
    options.isAllLocal === true ? (await import('./local/packages.ts')).withPypiTorch(all, options.added) : undefined
  const found = {
    leftOut,
    read: { from, file },
    ...omitUndefined({ unfetched: unlessEmpty(all.notes), changes: unlessEmpty(all.changes) })
  }
  if (count === 0) return found
  if (Buffer.byteLength(text) > MAX_BYTES || text.split('\n').length > MAX_LINES)
    throw requirementsError(
      `${from} has more packages than providers accept: at most ${MAX_LINES}, in ${MAX_BYTES} bytes`
    )
  const path = join(dir, from)
  const [first = '', ...alsoFrom] = [from || [], file.alsoFrom ?? [], addedFrom].flat()
  const hasDownloadSizes = from.endsWith('uv.lock') && addedFrom.length === 0
  const details = omitUndefined({
    withPypiTorch: pypiFile && takeSendLines(jobPackages(pypiFile, dir, needs).text).text,
    sent: unlessEmpty(sent),
    isDynamic: (needsFetch && isDynamic(all)) || undefined,
    downloadBytes: hasDownloadSizes ? (await import('./fetch/download-size.ts')).lockedBytes(path, text) : undefined,
    chosen: unlessEmpty(file.chosen),
    alsoFrom: unlessEmpty(alsoFrom),
    python: isDeclared ? ((await pinnedPython(dir)) ?? (await pinnedPython(dirname(path))) ?? file.python) : undefined
  })
  return { ...found, packages: { from: first, text, count, ...details } }
}

function unlessEmpty(texts: readonly string[] = []): string[] | undefined {
  return texts.length === 0 ? undefined : [...new Set(texts)]
}

/** Whether the project's dependencies are known only after building it. */
function isDynamic({ packages }: ProjectFile): boolean {
  return packages.some(({ origin }) => origin?.path === '.')
}

/** Reads a file, with the extras that the program's imports and commands need. */
async function readWanted(
  read: Reader,
  dir: string,
  from: string,
  selection: Omit<DependencySelection, 'uses'>,
  needs: ProgramNeeds
): Promise<ProjectFile> {
  // Only a lock file shows whether the main dependencies already pull in a package such as NumPy.
  const isRelevant = (module: string): boolean =>
    from.endsWith('.lock') ? !/^(ray|swarm)$/.test(module) : UNLOCKED_MODULES.has(module) || !KNOWN_MODULES.has(module)
  const uses = [
    ...[...needs.firmImports].filter(isRelevant),
    ...[...needs.commands].filter((word) => !INTERPRETERS.test(word))
  ]
  try {
    const file = await read(join(dir, from), { ...selection, uses })
    // Do not fetch an optional package from git or a URL just for an import in a function that may never be called.
    const remote = file.packages.filter(({ origin }) => origin?.git ?? origin?.url)
    const certainUses = uses.filter(
      (use) =>
        needs.eagerImports.has(use) || needs.commands.has(use) || !remote.some(({ name }) => packageProvides(name, use))
    )
    return certainUses.length === uses.length ? file : await read(join(dir, from), { ...selection, uses: certainUses })
  } catch (error) {
    throw requirementsError(`${from} cannot be used: ${describeReadError(error)}`)
  }
}

/** Names the sources of packages other than the project's files. */
function additionLabels({ added = [], script }: Additions): string[] {
  return [...(script?.dependencies.length ? [script.name] : []), ...(added.length > 0 ? ['--with'] : [])]
}

/** Does not report `pyproject.toml` as unused, since many projects have one only for other settings. */
function notNeeded(from: string): FoundProject {
  return { leftOut: [], ...(from === 'pyproject.toml' ? {} : { unused: { from, why: NOT_NEEDED_REASON } }) }
}
