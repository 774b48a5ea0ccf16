/**
 * Finds out which modules a program imports. That selects extras, shows whether it needs Ray, and tells which packages it
 * cannot do without if some fail to install.
 */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, extname, join, resolve } from 'node:path'
import { BASE_MODULES, KNOWN_MODULES, RAY_WITH_EXTRAS, REMOVED_MODULES } from './python-modules.ts'

/** What a program needs. */
export interface ProgramNeeds {
  /** Modules that are neither in its folder nor on all providers. */
  modules: ReadonlySet<string>
  /** Modules of packages that the command's own code imports, with those that providers have. */
  imports: ReadonlySet<string>
  /** The same without those that its modules import only if they are installed. */
  firmImports: ReadonlySet<string>
  /** The same without those in the functions of its modules. */
  eagerImports: ReadonlySet<string>
  /** All modules that it imports from outside its folder, with those of the standard library. */
  outside: ReadonlySet<string>
  /** Its code may load more than the imports that were found. */
  isDynamic: boolean
  /** The file that it starts computes the names of modules, so it may import any package. */
  importsByName: boolean
  /** A command starts code that cannot be seen, as `make train` or `python $SCRIPT` does. */
  startsUnseen: boolean
  /** It changes `sys.path`. */
  changesPath: boolean
  /** The folders of its PYTHONPATH. */
  roots: readonly string[]
  /** Words that may be commands of a package, such as `torchrun`. */
  commands: ReadonlySet<string>
  /** Files of the folder that it starts or imports, as far as the text says. */
  files: ReadonlySet<string>
  /** It installs packages by itself. */
  installs: boolean
  /** It imports modules that Python finds only in the folder `src`, as once the project is installed. */
  usesSrc: boolean
}

/** Larger files are data or were generated. */
const MAX_FILE_BYTES = 2 ** 20
const MAX_FILES = 500

const PYTHON = /^python[\d.]*$/
const SHELL = /^(ba|da|z)?sh$/
/** Shell syntax and tools that start no other program. */
const PLAIN_COMMAND = new RegExp(
  `^(\\W*|\\w+=.*|${(
    'awk cat cd chmod cp curl cut date df done du echo else esac exit export false fi for free grep gzip head hostname id ' +
      'ls mkdir mv nproc nvidia-smi printenv printf ps pwd rm sed seq set sleep sort tail tar tee test touch tr true uname ' +
      'uniq unzip wait wc wget whoami'
  ).replaceAll(' ', '|')})$`
)
const PROGRAM = /^\S+\.(py|sh)$/
/** A program with a variable in its name, as in `python train_$1.py`. */
const COMPUTED_PROGRAM = /\$\w[\w."-]*\.(py|sh)\b/
const INSTALLS = /\b(pip3?|uv|poetry|conda|mamba|pipenv)\s+(install|sync|pip|run|env|create)\b/
/** What starts other files of the folder, so that their imports count too. */
const LOADS_MORE = /\b(import_module|__import__|runpy|exec|subprocess|os\.system|os\.exec\w+)\b/
/** What can run the code of any package, without an import that names it. */
const RUNS_CODE =
  /\b(__import__|eval|exec([lv]p?e?)?|system|popen|(posix_)?spawn\w*|allow_pickle|cloudpickle|breakpoint)\b/
const IMPORT =
  /^[ \t]*(?:(?:try|else|finally|if [^:\n]*)[ \t]*:[ \t]*)?(?:from[ \t]+([.\w]+)[ \t]+import[ \t]+(\([^)]*\)|[^\n#;]+)|import[ \t]+([^\n#;]+))/gm
const NAMED_IMPORT = /\b(?:import_module|__import__)\(\s*(?:["']([\w.]+)["']\s*[,)])?/g
const FOR_TYPES = /^\s*if\b.*TYPE_CHECKING/
const GUARD = /^\s*(try\s*:|(el)?if\b.*(available|installed|find_spec))/i
const FUNCTION = /^\s*(async\s+)?def\s/
const TEXTS = /("""|''')[\s\S]*?\1/g

/**
 * Reads the program of a command, and what it imports.
 * @param dir the working directory
 * @param listFiles the files that are sent with the program, asked for only if any of them may be started
 * @param pythonPath the program's PYTHONPATH
 */
export async function programNeeds(
  dir: string,
  command: readonly string[],
  listFiles: () => Promise<string[]>,
  pythonPath = ''
): Promise<ProgramNeeds> {
  const folders = pythonPath.split(':').filter((each) => each !== '')
  const roots = folders.map((each) => resolve(dir, each.replace(/^\/work(\/|$)/, '')))
  const search = new Search(dir, roots)
  search.command(command)
  const listed = search.elsewhere.size > 0 || search.loadsMore ? await listFiles() : []
  search.findElsewhere(listed)
  if (search.loadsMore) {
    search.reach = 'beside'
    const files = listed.filter((file) => extname(file) === '.py')
    for (const file of files.slice(0, MAX_FILES)) search.file(join(dir, file))
  }
  return search
}

/**
 * How surely code runs: the command starts it, that file imports it by name, another module imports it, a function of a
 * named one does, one imports it if it can, or it only lies in the folder.
 */
const REACHES = ['started', 'named', 'imported', 'lazy', 'optional', 'beside'] as const
type Reach = (typeof REACHES)[number]

class Search implements ProgramNeeds {
  readonly modules = new Set<string>()
  readonly commands = new Set<string>()
  readonly files = new Set<string>()
  readonly imports = new Set<string>()
  readonly firmImports = new Set<string>()
  readonly eagerImports = new Set<string>()
  /** Names of programs that may not be where the command says, as in `cd scripts && python train.py`. */
  readonly elsewhere = new Set<string>()
  readonly roots: readonly string[]
  readonly outside = new Set<string>()
  isDynamic = false
  importsByName = false
  startsUnseen = false
  changesPath = false
  installs = false
  usesSrc = false
  /** Any Python file of the folder may be started. */
  loadsMore = false
  /** That of the code which is being read. */
  reach: Reach = 'started'
  readonly #reaches = new Map<string, Reach>()
  /** The parts of all paths in commands. */
  readonly #pathParts = new Set<string>()
  readonly #dir: string

  constructor(dir: string, roots: readonly string[]) {
    this.#dir = dir
    this.roots = roots
  }

  /** Looks at all words, since the program may stand behind others: `torchrun --standalone train.py`. */
  command(words: readonly string[]): void {
    const [first = ''] = words
    if (this.reach !== 'beside') this.commands.add(first)
    if (INSTALLS.test(words.slice(0, 2).join(' '))) this.installs = true
    const isCode = (word: string): boolean => /^-[a-zA-Z]*[cm]$/.test(word) && words.some(isInterpreter)
    const isSeen = (word: string): boolean => (PROGRAM.test(word) && !/[*?{]/.test(word)) || isCode(word)
    if (!PLAIN_COMMAND.test(basename(first)) && !words.some(isSeen)) this.startsUnseen = true
    if (words.includes('unittest')) this.startsUnseen = true
    let program = basename(first)
    for (const [at, word] of words.entries()) {
      const next = words[at + 1]
      for (const part of word.split('/')) this.#pathParts.add(part)
      const mayHaveMoved = this.commands.has('cd') || this.commands.has('pushd')
      if (PROGRAM.test(word) && (mayHaveMoved || !isFile(join(this.#dir, word)))) this.elsewhere.add(basename(word))
      if (isInterpreter(word)) program = basename(word)
      else if (/^-[a-zA-Z]*c$/.test(word) && next !== undefined && PYTHON.test(program)) this.#code(next, this.#dir)
      else if (/^-[a-zA-Z]*c$/.test(word) && next !== undefined && SHELL.test(program)) this.#script(next)
      else if (/^-[a-zA-Z]*m$/.test(word) && next !== undefined && PYTHON.test(program)) this.#module(next, this.#dir)
      else if (at === 0 || !word.startsWith('-')) this.file(join(this.#dir, word), SHELL.test(program))
    }
  }

  /** Reads the files with the names in `elsewhere`: those whose folder a command names, or all if that finds none. */
  findElsewhere(files: readonly string[]): void {
    // The set grows while it is worked off.
    for (const name of this.elsewhere) {
      const all = files.filter((file) => basename(file) === name)
      const named = all.filter((file) => this.#pathParts.has(basename(dirname(file))))
      const isFound = named.length > 0 || all.includes(name)
      for (const file of isFound ? named : all) this.file(join(this.#dir, file), name.endsWith('.sh'))
    }
  }

  /** Reads a file, if it is a program. */
  file(path: string, isScript = false): void {
    const before = this.#reaches.get(path)
    if (before !== undefined && REACHES.indexOf(before) <= REACHES.indexOf(this.reach)) return
    this.#reaches.set(path, this.reach)
    this.files.add(path)
    if (!isFile(path)) return
    const ending = extname(path)
    if (statSync(path).size > MAX_FILE_BYTES) {
      this.isDynamic ||= ending === '.py'
      return
    }
    if (ending !== '.py' && ending !== '.sh' && ending !== '' && !isScript) return
    const text = readFileSync(path, 'utf8').replace(/^\uFEFF/, '')
    if (ending === '.py' || /^#!.*python/.test(text)) this.#code(text, dirname(path))
    else if (isScript || text.startsWith('#!')) this.#script(text)
  }

  /** The text of a shell. Every word in it may be a program. */
  #script(text: string): void {
    const bare = text.replaceAll(/^[ \t]*#.*/gm, '')
    if (INSTALLS.test(bare)) this.installs = true
    if (COMPUTED_PROGRAM.test(bare)) this.startsUnseen = true
    for (const line of bare.split(/[\n;&|]+/)) {
      const words = line.match(/[^\s"'()`$]+/g) ?? []
      if (words.length > 0 && !line.trimStart().startsWith('#')) this.command(words)
    }
  }

  #code(text: string, folder: string): void {
    const bare = text.replaceAll(TEXTS, '""').replaceAll(';', '\n')
    const isStarted = this.reach === 'started'
    if (/\bsys\.path\b/.test(bare) && this.reach !== 'beside') this.changesPath = true
    // A library imports the packages of its extras in functions that most programs never call.
    const guards = [
      FOR_TYPES,
      ...(isStarted ? [] : [GUARD]),
      ...(isStarted || this.reach === 'named' ? [] : [FUNCTION])
    ]
    const firm = (at: number): Reach => (isStarted ? 'named' : isGuarded(bare, at, [FUNCTION]) ? 'lazy' : 'imported')
    for (const { 1: from, 2: members = '', 3: plain, index } of bare.matchAll(IMPORT))
      this.#within(isGuarded(bare, index, guards) ? 'optional' : firm(index), () => {
        if (from === undefined) for (const name of namesIn(plain ?? '')) this.#module(name, folder)
        else if (from.startsWith('.')) this.#relative(from, members, folder)
        else this.#module(from, folder, namesIn(members))
      })
    const rest = bare.replaceAll(IMPORT, '').replaceAll(/^\s*#.*/gm, '')
    if (RUNS_CODE.test(bare) || /\bimport\s/.test(rest) || /\bimport\b.*\\\r?\n/.test(bare)) this.isDynamic = true
    if (!LOADS_MORE.test(bare)) return
    this.loadsMore = true
    for (const [, name] of bare.matchAll(NAMED_IMPORT)) {
      if (name === undefined) this.importsByName ||= isStarted
      else if (!name.startsWith('.')) this.#within(isStarted ? 'named' : 'optional', () => this.#module(name, folder))
    }
    // Programs that it starts by their names are its own code too.
    if (isStarted)
      for (const [, file = ''] of bare.matchAll(/["' ]([\w./-]{1,200}\.py)["' ]/g)) this.file(join(this.#dir, file))
  }

  /** Reads code that runs at most as surely as `reach` says. */
  #within(reach: Reach, read: () => void): void {
    const before = this.reach
    if (REACHES.indexOf(reach) > REACHES.indexOf(before)) this.reach = reach
    read()
    this.reach = before
  }

  #note(module: string): void {
    if (this.reach !== 'beside') this.imports.add(module)
    // The file may be started, and the project may have another version of this module than providers.
    else if (module !== 'swarm' && module !== 'ray') this.startsUnseen = true
    if (this.reach !== 'beside' && this.reach !== 'optional') this.firmImports.add(module)
    if (REACHES.indexOf(this.reach) < REACHES.indexOf('lazy')) this.eagerImports.add(module)
  }

  /** @param members what is taken of the module, which can be modules too */
  #module(name: string, folder: string, members: readonly string[] = []): void {
    const [top = '', part] = name.split('.')
    const paths = [name, ...members.map((member) => `${name}.${member}`)].map((each) => each.split('.').join('/'))
    const roots = [folder, this.#dir, join(this.#dir, 'src'), ...this.roots]
    const root = roots.find((each) => isModule(join(each, top)) || paths.some((path) => isInFolder(each, path)))
    if (root !== undefined && root === roots[2] && root !== folder) this.usesSrc = true
    if (root === undefined) this.outside.add(top)
    if (root === undefined && (BASE_MODULES.has(top) || REMOVED_MODULES.has(top) || !KNOWN_MODULES.has(top)))
      this.#note(top)
    if (root !== undefined) for (const path of new Set(paths.flatMap(withParents))) this.#follow(join(root, path))
    else if (!KNOWN_MODULES.has(top)) this.modules.add(top)
    else if (top === 'ray')
      for (const each of part === undefined ? members : [part])
        if (RAY_WITH_EXTRAS.has(each)) this.modules.add(`ray.${each}`)
  }

  #relative(from: string, members: string, folder: string): void {
    const dots = /^\.+/.exec(from)?.[0].length ?? 1
    const root = join(folder, ...Array.from({ length: dots - 1 }, () => '..'))
    const base = from.slice(dots).replaceAll('.', '/')
    for (const path of [...withParents(base), ...namesIn(members).map((name) => join(base, name))])
      this.#follow(join(root, path))
  }

  #follow(path: string): void {
    for (const file of [`${path}.py`, join(path, '__init__.py'), join(path, '__main__.py')]) this.file(file)
  }
}

/** `a`, `a/b` and `a/b/c` for `a/b/c`. Python imports them all. */
function withParents(path: string): string[] {
  return path.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'))
}

function isInterpreter(word: string): boolean {
  return PYTHON.test(basename(word)) || SHELL.test(basename(word))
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

/** `a.b as c, d` are `a.b` and `d`. */
function namesIn(list: string): string[] {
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

/** Any word of a command is tried, and `stat` throws for one that is too long for a file name. */
function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile()
}
