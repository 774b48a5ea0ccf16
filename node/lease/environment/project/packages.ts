/**
 * Finds the packages of a project as it lies in its folder: in the lock of uv or Poetry, in `requirements.txt`, or in what
 * else people keep there. Providers get one text, as if it was a requirements file.
 */
import { readdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { given } from '../../../core/given.ts'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import { LayerError, refusal } from '../errors.ts'
import type { Additions } from './added-packages.ts'
import type { ProjectFile, Reader } from './declared.ts'
import type { Wanted } from './extras.ts'
import type { LocalEnvironment } from './local/environment.ts'
import type { LocalChoice, LocalUse } from './local/use.ts'
import { type ProgramNeeds, programNeeds } from './program/imports.ts'
import { isPlainCommand } from './program/plain-command.ts'
import { declaresNothing } from './merged-files.ts'
import { type FileReader, projectFiles, unreadFile, whyUnread } from './project-files.ts'
import { KNOWN_MODULES, provides, UNLOCKED_MODULES } from './program/python-modules.ts'
import { pinnedPython } from './python-version.ts'
import { refuseHidden, usesSrc } from './program/src-layout.ts'
import { MAX_REQUIREMENTS_BYTES } from '../../../../protocol/provider/demands.ts'

/** Packages that a folder brings. */
export interface ProjectPackages {
  /** The name of the file. */
  from: string
  /** What it asks for, as a requirements file. */
  text: string
  count: number
  /** The extras and groups that are among them, like `extra plots`. */
  chosen?: string[]
  /** Where further packages come from: a script's name, or `--with`. */
  alsoFrom?: string[]
  downloadBytes?: number
  /** Those that are sent beside the working directory. */
  sent?: string[]
  /** Set if the project's build tells its dependencies. */
  isDynamic?: true
  /** The minor version of Python that the project asks for, unless any will do. */
  python?: string
}

/** What was found, for people too. */
export interface FoundProject {
  /** Undefined if nothing is to be installed. */
  packages?: ProjectPackages
  /** What of the file providers cannot install, and the program does not import. */
  leftOut: string[]
  /** The job runs without the packages if they cannot be installed. */
  isOptional?: boolean
  /** Set if the program does not need Ray: the providers' own packages that it may import. */
  raylessImports?: string[]
  /** How the packages may differ from those that the project declares. */
  changes?: string[]
  /** The file as it was read, before packages were added or left out. */
  read?: { from: string; file: ProjectFile }
  /** What could not be fetched. */
  unfetched?: string[]
  /** The program imports modules below `src`. */
  usesSrc?: true
  /** What is to be run, if the command is a script of the project and so no file. */
  command?: string[]
  /** Why the project itself is not installed, although it is a package. */
  notInstalled?: string
  /** Why a file or a setting that is there is not used. */
  unused?: { from: string; why: string }
  /** Why the job does not get the Python that a file asks for. */
  unmetPython?: { from: string; why: string }
  /** The requirements with which a job without GPUs avoids the download of CUDA. */
  cpuBuilds?: string[]
  /** What the job gets of a conda file, for people. */
  condaLines?: string[]
  local?: LocalUse
  /** The minor version of Python that the job asks for first. */
  python?: string
}

const NO_PACKAGES: ProjectFile = { packages: [], options: [] }

export const NOT_NEEDED = 'the command needs none of its packages'
export const UNREAD_WHY = 'Swarm does not read its dependencies; export them to pylock.toml or requirements.txt'

/** How `findProject` looks. */
export interface ProjectOptions extends Additions, Partial<Pick<Wanted, 'extras' | 'groups' | 'runner'>> {
  /** The job has a requirements file that the user has named. */
  hasRequirements?: boolean
  /** False if the user has said which ones, or none. */
  wantsPackages?: boolean
  /** Whether the program may import anything that is there, as a notebook does. */
  isOpen?: boolean
  isInImage?: boolean
  /** The job's setup script, which may use any of the packages. */
  setup?: string | undefined
  pythonPath?: string | undefined
  /** Absolute paths that are not uploaded with the folder, such as datasets. */
  without?: readonly string[]
  /** The user's variables. With them, packages from paths, git, URLs and private indexes come with the job. */
  env?: NodeJS.ProcessEnv
  /** Takes the place of the project's files. */
  named?: { from: string; file: ProjectFile } | undefined
  /** The user's local environment, if the job may use it. */
  environment?: LocalEnvironment | undefined
  /** All packages of that environment take the place of the project's files. */
  isAllLocal?: boolean
}

interface Program {
  needs: ProgramNeeds
  /** See `isPlainCommand`. */
  isPlain: boolean
  /** `uv run` stays in the command, and makes its own environment. */
  runsUv: boolean
}

/** What a program needs of which nobody knows what it will import. */
const ANY: ProgramNeeds = {
  modules: new Set(['']),
  imports: new Set(),
  firmImports: new Set(),
  eagerImports: new Set(),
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

/** Below the limits of providers, so that a line about the file has room. */
const MAX_BYTES = MAX_REQUIREMENTS_BYTES - 1024
const MAX_LINES = 1_900

/** Programs that every provider has, and no project brings. */
const INTERPRETERS = /^(python[\d.]*|bash|sh)$/

/**
 * Looks for the packages of a program, and for what else it has where its project is installed.
 * @param dir the folder that is sent to the providers
 * @throws LayerError requirements, if the program needs a package that providers cannot have from its own source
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
  const asksSets = extras.length + groups.length > 0
  const { named, runner, env } = options
  const asked = { extras, groups, runner, env }
  const there = wantsPackages ? await projectFiles(dir, names, asked) : []
  if (named !== undefined) there.unshift([named.from, async () => async () => named.file])
  if (asksSets && there.length === 0) throw refusal(`extras and groups need a pyproject.toml, and ${dir} has none`)
  const unread = wantsPackages ? await unreadFile(dir, names) : undefined
  if (
    there.length + originsOf(options).length === 0 &&
    unread === undefined &&
    options.environment === undefined &&
    options.hasRequirements !== true &&
    !names.has('src') &&
    !names.has('pyproject.toml')
  )
    return { leftOut: [] }
  const mayBeScript = names.has('pyproject.toml') && !INTERPRETERS.test(command[0] ?? '')
  const script = mayBeScript ? (await import('./pyproject.ts')).scriptOf(dir, command) : undefined
  let files: Promise<string[]> | undefined
  const listFiles = async (): Promise<string[]> => await (files ??= filesOf(dir, without))
  const needs = isOpen ? ANY : await programNeeds(dir, script ?? command, listFiles, pythonPath)
  if (wantsPackages && needs.usesSrc && names.has('src')) refuseHidden(dir, needs)
  const used = options.setup === undefined ? needs : { ...needs, startsUnseen: true }
  const isPlain = !isOpen && options.setup === undefined && isPlainCommand(dir, script ?? command, needs)
  const runsUv = command[0] === 'uv' && command[1] === 'run'
  const program = { needs: used, isPlain, runsUv }
  const found =
    (await findPackages(dir, there, program, asked, options)) ?? (await findLocalPackages(dir, program, options))
  const rayless =
    found.packages !== undefined || options.hasRequirements
      ? await (await import('./program/base-imports.ts')).raylessImports(dir, used, listFiles)
      : undefined
  const mayDiffer = (needs.imports.size > 0 || !isPlain) && !needs.installs
  const isLocked =
    (found.local === undefined && found.packages?.from.includes('lock') === true) ||
    found.local?.takes === 'all' ||
    (found.packages?.isDynamic && unread?.startsWith('setup.'))
  return {
    ...found,
    ...(unread !== undefined && mayDiffer && !isLocked
      ? {
          unused: {
            from: unread,
            why: unread.startsWith('setup.') ? 'add --with . to install its dependencies' : UNREAD_WHY
          }
        }
      : {}),
    ...((await usesSrc(dir, needs, isInImage)) ? { usesSrc: true } : {}),
    ...given({ command: script, raylessImports: rayless })
  }
}

/** Installs all that the first file with packages declares, or nothing for a plain command. Undefined if none has any. */
async function findPackages(
  dir: string,
  there: readonly FileReader[],
  program: Program,
  asked: Omit<Wanted, 'uses'>,
  options: ProjectOptions
): Promise<FoundProject | undefined> {
  const { needs, isPlain } = program
  const origins = originsOf(options)
  const isAsked = asked.extras.length + asked.groups.length + origins.length > 0 || options.named !== undefined
  const showsNoUse = !isAsked && needs.modules.size === 0 && !needs.importsByName && !needs.startsUnseen
  const installsItself = !isAsked && needs.installs
  for (const [from, load] of there) {
    if (program.runsUv && !isAsked) return { leftOut: [], unused: { from, why: 'uv installs the packages in the job' } }
    if (isPlain && !isAsked && needs.imports.size === 0) return notNeeded(from)
    // Up to 0.4.0 such programs ran without their packages, so a failed installation must not stop them.
    let isOptional = installsItself || (showsNoUse && needs.imports.size === 0)
    try {
      const declared = await readWanted(await load(), dir, from, asked, needs)
      if (declaresNothing(declared.packages)) continue
      const { file, local } = await preferLocal(declared, dir, needs, options)
      const { isServedByBase, mayHaveOtherVersions } = await import('./job-packages.ts')
      const isServed = showsNoUse && isServedByBase(file, needs)
      const isInDoubt = isDynamic(file) || file.isStale || local !== undefined || mayHaveOtherVersions(file, needs)
      if (isPlain && isServed && !isInDoubt) return notNeeded(from)
      const isRefused = file.isStale === true && asked.runner?.switches.includes('--locked') === true
      isOptional = !isRefused && (installsItself || isServed)
      if (isRefused) throw refusal(String(file.changes?.[0]))
      return {
        ...(await allPackages(file, from, dir, needs, options)),
        ...given({ local }),
        ...(isOptional && { isOptional })
      }
    } catch (error) {
      if (!isOptional || !(error instanceof LayerError)) throw error
      return { leftOut: [], changes: [`none of the project's packages: ${error.message}`] }
    }
  }
  return undefined
}

async function preferLocal(
  file: ProjectFile,
  dir: string,
  needs: ProgramNeeds,
  { environment, env = {}, added = [], script }: ProjectOptions
): Promise<LocalChoice> {
  if (environment === undefined) return { file }
  const { withLocalVersions } = await import('./local/use.ts')
  return await withLocalVersions(file, { environment, dir, needs, env }, [...added, ...(script?.dependencies ?? [])])
}

/** The packages of a job for which no file of the project declares any. */
async function findLocalPackages(dir: string, program: Program, options: ProjectOptions): Promise<FoundProject> {
  const { environment, isAllLocal = false, env = {} } = options
  const { needs, runsUv } = program
  if (!isAllLocal && originsOf(options).length > 0) {
    const { file, local } = await preferLocal(NO_PACKAGES, dir, needs, options)
    return { ...(await allPackages(file, '', dir, needs, options)), ...given({ local }) }
  }
  if (environment === undefined || (!isAllLocal && (runsUv || needs.installs))) return { leftOut: [] }
  const { label, python } = environment
  const { localPackages } = await import('./local/use.ts')
  try {
    const { file, local } = await localPackages({ environment, dir, needs, env }, isAllLocal ? 'all' : 'imports')
    if (local === undefined) return { leftOut: [] }
    const found = await allPackages(file, file.packages.length === 0 ? '' : label, dir, needs, options)
    // Such jobs have always run without these packages, so a failed installation must not stop them.
    return { ...found, local, ...(!isAllLocal && found.packages && { isOptional: true }) }
  } catch (error) {
    if (isAllLocal || !(error instanceof LayerError)) throw error
    return { leftOut: [], local: { takes: 'nothing', label, python, why: error.message } }
  }
}

/** The packages of a file and the added ones, with what the requester supplies. */
async function allPackages(
  file: ProjectFile,
  from: string,
  dir: string,
  needs: ProgramNeeds,
  options: ProjectOptions
): Promise<FoundProject> {
  const { env, without } = options
  const origins = originsOf(options)
  let all = origins.length === 0 ? file : await (await import('./added-packages.ts')).withAdditions(file, dir, options)
  const fetches =
    env !== undefined && all.packages.some(({ origin, indexes }) => origin ?? indexes?.pinned ?? indexes?.main)
  if (fetches) all = await (await import('./supplier.ts')).supply(all, dir, { env, without })
  const { text, count, leftOut, sent } = (await import('./job-packages.ts')).jobPackages(all, dir, needs)
  const found = {
    leftOut,
    read: { from, file },
    ...given({ unfetched: unlessEmpty(all.notes), changes: unlessEmpty(all.changes) })
  }
  if (count === 0) return found
  if (Buffer.byteLength(text) > MAX_BYTES || text.split('\n').length > MAX_LINES)
    throw refusal(`${from} has more packages than providers accept: at most ${MAX_LINES}, in ${MAX_BYTES} bytes`)
  const path = join(dir, from)
  const [first = '', ...alsoFrom] = [from || [], file.alsoFrom ?? [], origins].flat()
  const isSized = from.endsWith('uv.lock') && origins.length === 0
  const details = given({
    sent: unlessEmpty(sent),
    isDynamic: (fetches && isDynamic(all)) || undefined,
    downloadBytes: isSized ? (await import('./fetch/download-size.ts')).lockedBytes(path, text) : undefined,
    chosen: unlessEmpty(file.chosen),
    alsoFrom: unlessEmpty(alsoFrom),
    python:
      from === '' || from === options.environment?.label
        ? undefined
        : ((await pinnedPython(dir)) ?? (await pinnedPython(dirname(path))) ?? file.python)
  })
  return { ...found, packages: { from: first, text, count, ...details } }
}

function unlessEmpty(texts: readonly string[] = []): string[] | undefined {
  return texts.length === 0 ? undefined : [...new Set(texts)]
}

/** Whether only the project's build can tell its dependencies. */
function isDynamic({ packages }: ProjectFile): boolean {
  return packages.some(({ origin }) => origin?.path === '.')
}

/** Reads a file, with the extras that the program's imports and commands need. */
async function readWanted(
  read: Reader,
  dir: string,
  from: string,
  asked: Omit<Wanted, 'uses'>,
  needs: ProgramNeeds
): Promise<ProjectFile> {
  // Only a lock tells whether the main dependencies bring a package such as NumPy along.
  const counts = (module: string): boolean =>
    from.endsWith('.lock') ? !/^(ray|swarm)$/.test(module) : UNLOCKED_MODULES.has(module) || !KNOWN_MODULES.has(module)
  const uses = [
    ...[...needs.firmImports].filter(counts),
    ...[...needs.commands].filter((word) => !INTERPRETERS.test(word))
  ]
  try {
    const file = await read(join(dir, from), { ...asked, uses })
    // A function that may never be called is no reason to fetch an optional package from git or a URL.
    const remote = file.packages.filter(({ origin }) => origin?.git ?? origin?.url)
    const sure = uses.filter(
      (use) => needs.eagerImports.has(use) || needs.commands.has(use) || !remote.some(({ name }) => provides(name, use))
    )
    return sure.length === uses.length ? file : await read(join(dir, from), { ...asked, uses: sure })
  } catch (error) {
    throw refusal(`${from} cannot be used: ${whyUnread(error)}`)
  }
}

/** Where packages come from besides the project's files. */
function originsOf({ added = [], script }: Additions): string[] {
  return [...(script?.dependencies.length ? [script.name] : []), ...(added.length > 0 ? ['--with'] : [])]
}

/** Many projects have a `pyproject.toml` for other reasons than packages, so nothing is said of that. */
function notNeeded(from: string): FoundProject {
  return { leftOut: [], ...(from === 'pyproject.toml' ? {} : { unused: { from, why: NOT_NEEDED } }) }
}

export async function filesOf(dir: string, without: readonly string[]): Promise<string[]> {
  const { selectEntries } = await import('../../../files/archive/select.ts')
  const { entries } = await selectEntries(dir, { maxEntries: ARCHIVE_LIMITS.maxEntries, without })
  return entries.filter(({ type }) => type === 'file').map(({ path }) => path)
}
