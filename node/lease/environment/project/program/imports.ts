/**
 * Statically finds the modules that a program imports. The result selects extras, shows whether the program needs Ray,
 * and identifies the essential packages if some fail to install.
 */
import { existsSync, statSync } from 'node:fs'
import { basename, dirname, extname, join, resolve } from 'node:path'
import {
  type CommandReading,
  inlineArguments,
  PYTHON_SHEBANG,
  readCommand,
  type Route,
  SCRIPT_PATH,
  type SimpleCommand
} from '../../../../files/project/command.ts'
import { MAX_CODE_BYTES, readCode } from '../../../../files/project/listing.ts'
import { BASE_MODULES, KNOWN_MODULES, RAY_WITH_EXTRAS, REMOVED_MODULES } from './python-modules.ts'

/** What a program needs. */
export interface ProgramNeeds {
  /** Imported modules that are neither in the working directory nor preinstalled on all providers. */
  modules: ReadonlySet<string>
  /** Third-party modules that the command's code imports, including those preinstalled on providers. */
  imports: ReadonlySet<string>
  /** The subset of `imports` that excludes optional imports, such as those in a `try` block of an imported module. */
  firmImports: ReadonlySet<string>
  /** The subset of `firmImports` that also excludes imports inside functions of imported modules. */
  eagerImports: ReadonlySet<string>
  /** All modules imported from outside the working directory, including the standard library. */
  outside: ReadonlySet<string>
  /** Its code may load more than the imports that were found. */
  isDynamic: boolean
  /** The entry point computes module names at run time, so it may import any package. */
  importsByName: boolean
  /** A command runs code that static analysis cannot find, as `make train` or `python $SCRIPT` does. */
  startsUnseen: boolean
  /** The program modifies `sys.path`. */
  changesPath: boolean
  /** The directories on the program's PYTHONPATH. */
  roots: readonly string[]
  /** Command names that a package may provide, such as `torchrun`. */
  commands: ReadonlySet<string>
  /** Files in the working directory that the program runs or imports, as far as static analysis shows. */
  files: ReadonlySet<string>
  /** The program installs packages itself. */
  installs: boolean
  /** The program imports modules that exist only under `src`, as it could if the project were installed. */
  usesSrc: boolean
  /** The subset of `eagerImports` that no condition, `try` block or function encloses, even in the entry point. */
  certainImports: ReadonlySet<string>
  /** The needs if recipes, sourced scripts and other indirect ones count too. Undefined if the command has none. */
  withIndirect?: ProgramNeeds | undefined
}

const MAX_FILES = 500

const INSTALL_COMMAND = /\b(pip3?|uv|poetry|conda|mamba|pipenv)\s+(install|sync|pip|run|env|create)\b/
/** Calls that can run other files in the working directory, whose imports then count too. */
const RUNS_OTHER_FILES = /\b(import_module|__import__|runpy|exec|subprocess|os\.system|os\.exec\w+)\b/
/** Calls that can run code from any package without a matching import statement. */
const RUNS_CODE =
  /\b(__import__|eval|exec([lv]p?e?)?|system|popen|(posix_)?spawn\w*|allow_pickle|cloudpickle|breakpoint)\b/
const IMPORT =
  /^[ \t]*(?:(?:try|else|finally|if [^:\n]*)[ \t]*:[ \t]*)?(?:from[ \t]+([.\w]+)[ \t]+import[ \t]+(\([^)]*\)|[^\n#;]+)|import[ \t]+([^\n#;]+))/gm
const NAMED_IMPORT = /\b(?:import_module|__import__)\(\s*(?:["']([\w.]+)["']\s*[,)])?/g
const TYPE_CHECKING_GUARD = /^\s*if\b.*TYPE_CHECKING/
const OPTIONAL_IMPORT_GUARD = /^\s*(try\s*:|(el)?if\b.*(available|installed|find_spec))/i
const FUNCTION = /^\s*(async\s+)?def\s/
const TRIPLE_QUOTED_STRINGS = /("""|''')[\s\S]*?\1/g

/**
 * Analyzes the program that a command runs, and follows its imports.
 * @param dir the working directory
 * @param listFiles lists the uploaded files. Called only if the program may run any of them.
 * @param pythonPath the program's PYTHONPATH
 * @param root the directory that becomes `/work`
 */
export async function programNeeds(
  dir: string,
  command: readonly string[],
  listFiles: () => Promise<string[]>,
  pythonPath = '',
  root: string = dir
): Promise<ProgramNeeds> {
  const folders = pythonPath.split(':').filter((each) => each !== '')
  const roots = folders.map((each) =>
    resolve(
      dir,
      each.replace(/^\/work(?=\/|$)/, () => resolve(root))
    )
  )
  const reading = readCommand(command, dir, root)
  const needs = await new ImportScanner(dir, roots, ['direct']).scan(reading, listFiles)
  if (reading.scripts.some(({ route }) => route === 'indirect'))
    needs.withIndirect = await new ImportScanner(dir, roots, ['direct', 'indirect']).scan(reading, listFiles)
  return needs
}

/**
 * How a file is reached, from most to least certain to run:
 * `started`: the command runs it.
 * `named`: a started file imports it.
 * `imported`: another module imports it.
 * `lazy`: a function in a `named` module imports it.
 * `optional`: its import is conditional.
 * `beside`: it is merely in the working directory.
 */
const REACHES = ['started', 'named', 'imported', 'lazy', 'optional', 'beside'] as const
type Reach = (typeof REACHES)[number]

class ImportScanner implements ProgramNeeds {
  readonly modules = new Set<string>()
  readonly commands = new Set<string>()
  readonly files = new Set<string>()
  readonly imports = new Set<string>()
  readonly firmImports = new Set<string>()
  readonly eagerImports = new Set<string>()
  readonly certainImports = new Set<string>()
  /** File names of scripts that may not be at the path in the command, as in `cd scripts && python train.py`. */
  readonly unlocatedScripts = new Set<string>()
  readonly roots: readonly string[]
  readonly outside = new Set<string>()
  isDynamic = false
  importsByName = false
  startsUnseen = false
  changesPath = false
  installs = false
  usesSrc = false
  withIndirect: ProgramNeeds | undefined
  /** The program may run any Python file in the working directory. */
  mayRunOtherFiles = false
  /** How the code that is currently being scanned is reached. */
  reach: Reach = 'started'
  readonly #reaches = new Map<string, Reach>()
  /** The segments of all paths in commands. */
  readonly #pathParts = new Set<string>()
  readonly #dir: string
  readonly #routes: readonly Route[]
  /** Whether the code that is currently being scanned runs whenever its entry point does. */
  #isCertain = true

  /** @param routes which of the command's scripts count */
  constructor(dir: string, roots: readonly string[], routes: readonly Route[]) {
    this.#dir = dir
    this.roots = roots
    this.#routes = routes
  }

  async scan(reading: CommandReading, listFiles: () => Promise<string[]>): Promise<this> {
    this.#scanCommands(reading, reading.commands)
    if (this.#routes.includes('indirect')) for (const path of reading.programs) this.file(path)
    const listed = this.unlocatedScripts.size > 0 || this.mayRunOtherFiles ? await listFiles() : []
    this.#scanUnlocatedScripts(listed)
    if (this.mayRunOtherFiles) {
      this.reach = 'beside'
      const files = listed.filter((file) => extname(file) === '.py')
      for (const file of files.slice(0, MAX_FILES)) this.file(join(this.#dir, file))
    }
    return this
  }

  #scanCommands({ scripts, startsUnseen }: CommandReading, commands: CommandReading['commands']): void {
    const isCounted = ({ route }: { route: Route }): boolean => this.#routes.includes(route)
    const texts = scripts.slice(1).filter(isCounted)
    this.startsUnseen ||= startsUnseen
    this.installs ||= texts.some(({ text }) => INSTALL_COMMAND.test(text))
    for (const command of commands.filter(isCounted)) this.#scanCommand(command)
  }

  /** Checks every argument, since a launcher may precede the script: `torchrun --standalone train.py`. */
  #scanCommand({ words, route }: SimpleCommand): void {
    this.commands.add(words[0] ?? '')
    if (INSTALL_COMMAND.test(words.slice(0, 2).join(' '))) this.installs = true
    const mayHaveChangedDir = this.commands.has('cd') || this.commands.has('pushd')
    for (const { isPython, flag, value } of inlineArguments(words))
      if (isPython && flag === 'c') this.#scanPython(value, this.#dir)
      else if (isPython) this.#scanModule(value, this.#dir)
    // A recipe may run in another directory, so only the reader can locate its programs.
    if (route !== 'direct') return
    for (const word of words) {
      for (const part of word.split('/')) this.#pathParts.add(part)
      if (SCRIPT_PATH.test(word) && (mayHaveChangedDir || !isFile(join(this.#dir, word))))
        this.unlocatedScripts.add(basename(word))
      this.file(join(this.#dir, word))
    }
  }

  /**
   * Scans the files named in `unlocatedScripts`. Prefers those in a directory that a command mentions, and falls back
   * to all matches.
   */
  #scanUnlocatedScripts(files: readonly string[]): void {
    // Scanning a file can add names to the set during this loop.
    for (const name of this.unlocatedScripts) {
      const all = files.filter((file) => basename(file) === name)
      const named = all.filter((file) => this.#pathParts.has(basename(dirname(file))))
      const isFound = named.length > 0 || all.includes(name)
      for (const file of isFound ? named : all)
        if (name.endsWith('.py')) this.file(join(this.#dir, file))
        else if (!this.files.has(join(this.#dir, file))) {
          const reading = readCommand(['sh', file], this.#dir)
          this.#scanCommands(reading, reading.commands.slice(1))
        }
    }
  }

  /** Scans a file, if it is Python code. */
  file(path: string): void {
    const previousReach = this.#reaches.get(path)
    if (previousReach !== undefined && REACHES.indexOf(previousReach) <= REACHES.indexOf(this.reach)) return
    this.#reaches.set(path, this.reach)
    this.files.add(path)
    if (!isFile(path)) return
    const extension = extname(path)
    if (statSync(path).size > MAX_CODE_BYTES) {
      this.isDynamic ||= extension === '.py'
      return
    }
    if (!['.py', '.sh', ''].includes(extension)) return
    const text = readCode(path)
    if (extension === '.py' || PYTHON_SHEBANG.test(text)) this.#scanPython(text, dirname(path))
  }

  #scanPython(text: string, folder: string): void {
    const stripped = text.replaceAll(TRIPLE_QUOTED_STRINGS, '""').replaceAll(';', '\n')
    const isStarted = this.reach === 'started'
    if (/\bsys\.path\b/.test(stripped) && this.reach !== 'beside') this.changesPath = true
    // A library imports the packages of its extras in functions that most programs never call.
    const guards = [
      TYPE_CHECKING_GUARD,
      ...(isStarted ? [] : [OPTIONAL_IMPORT_GUARD]),
      ...(isStarted || this.reach === 'named' ? [] : [FUNCTION])
    ]
    const unguardedReach = (at: number): Reach =>
      isStarted ? 'named' : isGuarded(stripped, at, [FUNCTION]) ? 'lazy' : 'imported'
    const isCertain = this.#isCertain
    for (const { 0: statement, 1: from, 2: members = '', 3: plain, index } of stripped.matchAll(IMPORT)) {
      this.#isCertain = isCertain && (statement.startsWith('import') || statement.startsWith('from'))
      this.#withReach(isGuarded(stripped, index, guards) ? 'optional' : unguardedReach(index), () => {
        if (from === undefined) for (const name of parseImportList(plain ?? '')) this.#scanModule(name, folder)
        else if (from.startsWith('.')) this.#scanRelativeImport(from, members, folder)
        else this.#scanModule(from, folder, parseImportList(members))
      })
    }
    this.#isCertain = isCertain
    const rest = stripped.replaceAll(IMPORT, '').replaceAll(/^\s*#.*/gm, '')
    // Ray imports this library at its first use, so its own examples only have `import ray`.
    if (this.imports.has('ray') && /\bray\.data\b/.test(rest)) this.modules.add('ray.data')
    if (RUNS_CODE.test(stripped) || /\bimport\s/.test(rest) || /\bimport\b.*\\\r?\n/.test(stripped))
      this.isDynamic = true
    if (!RUNS_OTHER_FILES.test(stripped)) return
    this.mayRunOtherFiles = true
    for (const [, name] of stripped.matchAll(NAMED_IMPORT)) {
      if (name === undefined) this.importsByName ||= isStarted
      else if (!name.startsWith('.'))
        this.#withReach(isStarted ? 'named' : 'optional', () => this.#scanModule(name, folder))
    }
    // Scripts that the entry point launches by file name count as its own code.
    if (isStarted)
      for (const [, file = ''] of stripped.matchAll(/["' ]([\w./-]{1,200}\.py)["' ]/g)) this.file(join(this.#dir, file))
  }

  /** Runs `read` with the current reach lowered to `reach`, unless it is already less certain. */
  #withReach(reach: Reach, read: () => void): void {
    const previousReach = this.reach
    if (REACHES.indexOf(reach) > REACHES.indexOf(previousReach)) this.reach = reach
    read()
    this.reach = previousReach
  }

  #recordImport(module: string): void {
    if (this.reach !== 'beside') this.imports.add(module)
    // A file that is merely in the working directory (`beside`) may still be run, and the project may need a different
    // version of this module than providers have.
    else if (module !== 'swarm' && module !== 'ray') this.startsUnseen = true
    if (this.reach !== 'beside' && this.reach !== 'optional') this.firmImports.add(module)
    if (REACHES.indexOf(this.reach) >= REACHES.indexOf('lazy')) return
    this.eagerImports.add(module)
    if (this.#isCertain) this.certainImports.add(module)
  }

  /** @param members the names in `from name import ...`, which may be submodules */
  #scanModule(name: string, folder: string, members: readonly string[] = []): void {
    const [top = '', part] = name.split('.')
    const paths = [name, ...members.map((member) => `${name}.${member}`)].map((each) => each.split('.').join('/'))
    const roots = [folder, this.#dir, join(this.#dir, 'src'), ...this.roots]
    const root = roots.find((each) => isModule(join(each, top)) || paths.some((path) => isInFolder(each, path)))
    if (root !== undefined && root === roots[2] && root !== folder) this.usesSrc = true
    if (root === undefined) this.outside.add(top)
    if (root === undefined && (BASE_MODULES.has(top) || REMOVED_MODULES.has(top) || !KNOWN_MODULES.has(top)))
      this.#recordImport(top)
    if (root !== undefined) for (const path of new Set(paths.flatMap(withParents))) this.#follow(join(root, path))
    else if (!KNOWN_MODULES.has(top)) this.modules.add(top)
    else if (top === 'ray')
      for (const each of part === undefined ? members : [part])
        if (RAY_WITH_EXTRAS.has(each)) this.modules.add(`ray.${each}`)
  }

  #scanRelativeImport(from: string, members: string, folder: string): void {
    const dots = /^\.+/.exec(from)?.[0].length ?? 1
    const root = join(folder, ...Array.from({ length: dots - 1 }, () => '..'))
    const base = from.slice(dots).replaceAll('.', '/')
    for (const path of [...withParents(base), ...parseImportList(members).map((name) => join(base, name))])
      this.#follow(join(root, path))
  }

  #follow(path: string): void {
    for (const file of [`${path}.py`, join(path, '__init__.py'), join(path, '__main__.py')]) this.file(file)
  }
}

/** Returns `a`, `a/b` and `a/b/c` for `a/b/c`. Python imports them all. */
function withParents(path: string): string[] {
  return path.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'))
}

/** Whether the line at an offset lies in a block whose first line matches one of `guards`. */
function isGuarded(code: string, offset: number, guards: readonly RegExp[]): boolean {
  let depth = Infinity
  for (let start = offset; depth > 0; start = code.lastIndexOf('\n', start - 2) + 1) {
    const end = code.indexOf('\n', start)
    const line = code.slice(start, end < 0 ? undefined : end)
    const indent = line.search(/\S/)
    if (indent >= 0 && indent < depth && !/[#)]/.test(line[indent] ?? '')) {
      if (guards.some((guard) => guard.test(line))) return true
      depth = indent
    }
    if (start < 2) break
  }
  return false
}

/** Returns `a.b` and `d` for the import list `a.b as c, d`. */
function parseImportList(list: string): string[] {
  return list
    .replaceAll(/#.*$/gm, '')
    .replaceAll(/[()\\]/g, ' ')
    .split(',')
    .flatMap((each) => /[\w.]+/.exec(each)?.[0] ?? [])
}

function isModule(path: string): boolean {
  return isFile(`${path}.py`) || isFile(join(path, '__init__.py'))
}

/** Whether a path such as `utils/text` names a module in a folder that has no `__init__.py`. */
function isInFolder(root: string, path: string): boolean {
  return path.includes('/') && isModule(join(root, path))
}

/**
 * Checks existence first, because any command argument can be passed here and `stat` throws on a name that is too long.
 */
function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile()
}
