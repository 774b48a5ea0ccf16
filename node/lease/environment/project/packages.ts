/**
 * Finds the packages of a project as it lies in its folder: in the lock of uv or Poetry, in `requirements.txt`, or in what
 * else people keep there. Providers get one text, as if it was a requirements file.
 */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { given } from '../../../core/given.ts'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import type { Additions } from './added-packages.ts'
import type { ProjectFile, Reader } from './declared.ts'
import type { Wanted } from './extras.ts'
import { type ProgramNeeds, programNeeds } from './imports.ts'
import { BASE_MODULES, KNOWN_MODULES, provides, UNLOCKED_MODULES } from './python-modules.ts'
import { pinnedPython } from './python-version.ts'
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
}

/** The files, the exact ones first. A reader is only loaded for its file, so that programs without any start no later. */
const READERS: ReadonlyArray<readonly [name: string, load: () => Promise<Reader>]> = [
  ['uv.lock', async () => (await import('./uv-lock.ts')).readUvLock],
  ['poetry.lock', async () => (await import('./poetry-lock.ts')).readPoetryLock],
  ['requirements.txt', async () => (await import('./pip-lines.ts')).readRequirementsTxt],
  ['environment.yml', async () => (await import('./conda.ts')).readEnvironmentYml],
  ['environment.yaml', async () => (await import('./conda.ts')).readEnvironmentYml],
  ['pyproject.toml', async () => (await import('./pyproject.ts')).readPyproject],
  ['setup.py', async () => (await import('./pip-lines.ts')).readSetupPy]
]

/** Takes the place of a project's file if only added packages are installed. */
const NO_FILE: (typeof READERS)[number] = ['', async () => async () => ({ packages: [], options: [] })]

/** Files that can declare packages and have no reader, each with the text that does so. */
const UNREAD: ReadonlyArray<readonly [name: string, declares: RegExp]> = [
  ['setup.py', /\binstall_requires\b/],
  ['setup.cfg', /^install_requires\b/m],
  ['Pipfile', /^\[packages\]/m],
  ['pixi.toml', /^\[(pypi-)?dependencies\]/m]
]
/** Lock files without a reader. A `requirements.txt` beside one is taken for its export. */
const UNREAD_LOCKS = ['pdm.lock', 'pylock.toml', 'pixi.lock', 'requirements.lock', 'conda-lock.yml']
export const NOT_NEEDED = 'the program imports nothing that providers lack'
const UNREAD_WHY = 'Swarm does not read its dependencies; requirements.txt must list those that the program needs'
const IGNORED_WHY = 'the job can get newer versions; run uv lock to keep yours'

/** The files that have extras and groups. */
const HAS_SETS = /\.(lock|toml|py)$/

/** How `findProject` looks. */
export interface ProjectOptions extends Additions, Partial<Pick<Wanted, 'extras' | 'groups'>> {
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
}

/** What a program needs of which nobody knows what it will import. */
const ANY: ProgramNeeds = {
  modules: new Set(['']),
  imports: new Set(),
  firmImports: new Set(),
  eagerImports: new Set(),
  importsByName: false,
  startsUnseen: false,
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
  given: readonly string[],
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
  const there = READERS.filter(([name]) => wantsPackages && names.has(name) && (!asksSets || HAS_SETS.test(name)))
  const { named } = options
  if (named !== undefined) there.unshift([named.from, async () => async () => named.file])
  if (asksSets && there.length === 0) throw refusal(`extras and groups need a pyproject.toml, and ${dir} has none`)
  const unread = wantsPackages ? await unreadFile(dir, names) : undefined
  if (
    there.length + originsOf(options).length === 0 &&
    unread === undefined &&
    !names.has('src') &&
    !names.has('pyproject.toml')
  )
    return { leftOut: [] }
  const mayBeScript = names.has('pyproject.toml') && !INTERPRETERS.test(given[0] ?? '')
  const script = mayBeScript ? (await import('./pyproject.ts')).scriptOf(dir, given) : undefined
  const listFiles = async (): Promise<string[]> => await filesOf(dir, without)
  const needs = isOpen ? ANY : await programNeeds(dir, script ?? given, listFiles, pythonPath)
  if (wantsPackages && needs.usesSrc && names.has('src')) refuseHidden(dir, needs)
  const used = options.setup === undefined ? needs : { ...needs, startsUnseen: true }
  const found = await findPackages(dir, await withWorkspaceLock(dir, there), used, { extras, groups }, options)
  const mayDiffer = (needs.imports.size > 0 || needs.startsUnseen) && !needs.installs
  // What a test runner imports cannot be seen from its command. An image or the program itself may install the project.
  const mayUseSrc = (needs.startsUnseen || needs.imports.has('pytest')) && !needs.installs && !isInImage
  const hasSrc = statSync(join(dir, 'src'), { throwIfNoEntry: false })?.isDirectory() === true
  const usesSrc = hasSrc && (needs.usesSrc || (mayUseSrc && (await hasSrcLayout(dir, names))))
  const isLocked =
    found.packages?.from.endsWith('.lock') === true || (found.packages?.isDynamic && unread?.startsWith('setup.'))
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
    ...(usesSrc && !hidesModules(join(dir, 'src')) ? { usesSrc: true } : {}),
    ...(script === undefined ? {} : { command: script })
  }
}

/** Whether the project can be installed, and `src` holds its packages without being one itself. */
async function hasSrcLayout(dir: string, names: ReadonlySet<string>): Promise<boolean> {
  const pyproject = await readFile(join(dir, 'pyproject.toml'), 'utf8').catch(() => '')
  if (!names.has('setup.py') && !/^\[(project|build-system|tool\.poetry)\]/m.test(pyproject)) return false
  const entries = await readdir(join(dir, 'src')).catch(() => [])
  return entries.length > 0 && !entries.some((name) => name.endsWith('.py'))
}

async function unreadFile(dir: string, names: ReadonlySet<string>): Promise<string | undefined> {
  for (const [name, declares] of UNREAD)
    if (declares.test(await readFile(join(dir, name), 'utf8').catch(() => ''))) return name
  return names.has('requirements.txt') ? undefined : UNREAD_LOCKS.find((name) => names.has(name))
}

/** A member of a uv workspace has its versions in the lock at the root. That takes the place of its `pyproject.toml`. */
async function withWorkspaceLock(dir: string, there: typeof READERS): Promise<typeof READERS> {
  if (!there.some(([name]) => name === 'pyproject.toml') || there[0]?.[0] === 'uv.lock') return there
  // The reader of `pyproject.toml` reports a file above it that cannot be read.
  const [root] = await import('./sources.ts').then(({ workspaceAbove }) => workspaceAbove(dir)).catch(() => [])
  if (root === undefined || !existsSync(join(root, 'uv.lock'))) return there
  const read: Reader = async (path, wanted) => await (await import('./uv-lock.ts')).readUvLock(path, wanted, dir)
  return [
    ...there.filter(([name]) => !/\.(toml|py)$/.test(name)),
    [join(relative(dir, root), 'uv.lock'), async () => read]
  ]
}

async function findPackages(
  dir: string,
  there: typeof READERS,
  needs: ProgramNeeds,
  asked: Pick<Wanted, 'extras' | 'groups'>,
  additions: ProjectOptions
): Promise<FoundProject> {
  const origins = originsOf(additions)
  const readers = origins.length === 0 ? there : [...there, NO_FILE]
  const [first] = readers
  if (first === undefined) return { leftOut: [] }
  const asksSets = asked.extras.length + asked.groups.length + origins.length > 0 || additions.named !== undefined
  if (needs.installs && !asksSets)
    return { leftOut: [], unused: { from: first[0], why: 'the program installs its own packages' } }
  const wantsAll = asksSets || needs.modules.size > 0 || needs.importsByName || needs.startsUnseen
  const commands = [...needs.commands].filter((command) => !INTERPRETERS.test(command))
  if (!wantsAll && commands.length + needs.imports.size === 0) return notNeeded(first[0])
  const { suppliedPackages } = await import('./supplied-packages.ts')
  for (const [from, load] of readers) {
    const read = await load()
    // Only a lock tells whether the main dependencies bring a package such as NumPy along.
    const isLock = from.endsWith('.lock')
    const counts = (module: string): boolean =>
      isLock ? !/^(ray|swarm)$/.test(module) : UNLOCKED_MODULES.has(module) || !KNOWN_MODULES.has(module)
    const uses = [...[...needs.firmImports].filter(counts), ...commands]
    // The next file need not say the same about sources.
    const file = await readWanted(read, join(dir, from), { ...asked, uses }, needs).catch(whyUnread)
    if (typeof file === 'string') {
      if (wantsAll || needs.imports.size > 0) throw refusal(`${from} cannot be used: ${file}`)
      return { leftOut: [], unused: { from, why: file } }
    }
    if (from !== '' && file.packages.every(({ folder, origin }) => folder === '.' && origin === undefined)) continue
    const all =
      origins.length === 0 ? file : await (await import('./added-packages.ts')).withAdditions(file, dir, additions)
    const found = await suppliedPackages(all, dir, needs, wantsAll, additions)
    const [setting] = file.ignored ?? []
    const ignored = setting === undefined ? {} : { unused: { from: `uv's ${setting}`, why: IGNORED_WHY } }
    if (found === undefined) return { ...notNeeded(from), ...(needs.imports.size > 0 ? ignored : {}) }
    const { text, count, leftOut, sent, isDynamic, unfetched } = found
    if (count === 0) return { leftOut, ...given({ unfetched }) }
    if (Buffer.byteLength(text) > MAX_BYTES || text.split('\n').length > MAX_LINES)
      throw refusal(`${from} has more packages than providers accept: at most ${MAX_LINES}, in ${MAX_BYTES} bytes`)
    const python =
      from === ''
        ? undefined
        : ((await pinnedPython(dir)) ?? (await pinnedPython(dirname(join(dir, from)))) ?? file.python)
    const { chosen = [] } = file
    const alsoFrom = from === '' ? origins.slice(1) : origins
    const isSized = from.endsWith('uv.lock') && origins.length === 0
    const downloadBytes = isSized ? (await import('./download-size.ts')).lockedBytes(join(dir, from), text) : undefined
    return {
      packages: {
        from: from || String(origins[0]),
        text,
        count,
        ...given({ sent: sent.length === 0 ? undefined : sent, isDynamic }),
        ...(downloadBytes === undefined ? {} : { downloadBytes }),
        ...(chosen.length === 0 ? {} : { chosen }),
        ...(alsoFrom.length === 0 ? {} : { alsoFrom }),
        ...(python === undefined ? {} : { python })
      },
      leftOut,
      ...given({ unfetched }),
      ...ignored
    }
  }
  return { leftOut: [] }
}

/** A function that may never be called is no reason to fetch an optional package from git or a URL. */
async function readWanted(read: Reader, path: string, wanted: Wanted, needs: ProgramNeeds): Promise<ProjectFile> {
  const file = await read(path, wanted)
  const remote = file.packages.filter(({ origin }) => origin?.git ?? origin?.url)
  const uses = wanted.uses.filter(
    (use) => needs.eagerImports.has(use) || needs.commands.has(use) || !remote.some(({ name }) => provides(name, use))
  )
  return uses.length === wanted.uses.length ? file : await read(path, { ...wanted, uses })
}

/** Where packages come from besides the project's files. */
function originsOf({ added = [], script }: Additions): string[] {
  return [...(script?.dependencies.length ? [script.name] : []), ...(added.length > 0 ? ['--with'] : [])]
}

function refusal(message: string): LayerError {
  return new LayerError(LayerErrorCode.requirements, message)
}

/** Many projects have a `pyproject.toml` for other reasons than packages, so nothing is said of that. */
function notNeeded(from: string): FoundProject {
  return { leftOut: [], ...(from === 'pyproject.toml' ? {} : { unused: { from, why: NOT_NEEDED } }) }
}

function whyUnread(error: unknown): string {
  if ((error as Error).name === 'ZodError') return 'it has an unexpected format'
  return ((error as Error).message.split('\n')[0] ?? '').trim()
}

/** Whether a folder has modules with the names of those that Ray and Python need. Python would then find these first. */
function hidesModules(folder: string): boolean {
  return readdirSync(folder).some((name) => KNOWN_MODULES.has(name.replace(/\.py$/, '')))
}

/** The project may itself be a package that providers have. Python would take theirs, unless the user puts `src` first. */
function refuseHidden(dir: string, { files, roots }: ProgramNeeds): void {
  const src = join(dir, 'src')
  const isImported = (name: string): boolean =>
    [`${name}.py`, `${name}/__init__.py`].some((file) => files.has(join(src, file)) && existsSync(join(src, file)))
  const hidden = roots.includes(src) ? undefined : [...BASE_MODULES].find(isImported)
  if (hidden !== undefined)
    throw refusal(`the program needs src/${hidden}, and providers have another ${hidden}: add -e PYTHONPATH=src`)
}

export async function filesOf(dir: string, without: readonly string[]): Promise<string[]> {
  const { selectEntries } = await import('../../../files/archive/select.ts')
  const { entries } = await selectEntries(dir, { maxEntries: ARCHIVE_LIMITS.maxEntries, without })
  return entries.filter(({ type }) => type === 'file').map(({ path }) => path)
}
