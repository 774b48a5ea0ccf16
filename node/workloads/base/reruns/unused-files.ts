/**
 * Finds the files of a working directory that a program cannot use, so that editing `evaluate.py` does not train again. Only
 * Python files and the pipeline file qualify, and only if nothing that the program reads names them. In doubt a file counts.
 */
import { readFile, readlink } from 'node:fs/promises'
import { basename, dirname, extname, join, matchesGlob, relative } from 'node:path'
import { pathIn } from '../../../files/archive/byte-names.ts'
import type { SelectedEntry } from '../../../files/archive/select.ts'
import { KNOWN_MODULES } from '../../../lease/environment/project/program/python-modules.ts'

export interface Program {
  dir: string
  /** What is packed of the directory. */
  entries: readonly SelectedEntry[]
  command: readonly string[]
  /** A setup script can read any file. */
  setup?: string | undefined
  /** Set if the directory is installed as a package, which runs its build scripts. */
  project?: object | undefined
  /** Other text that the program gets: the values of its variables, the inputs of a map. */
  given: readonly string[]
  /** The input files of a map, with absolute paths. They are not packed, but a configuration among them can name code. */
  inputs?: ReadonlyArray<{ path: string; bytes: number }> | undefined
  /** The absolute path of the pipeline file. Its content counts through the fields of each step. */
  pipelineFile?: string | undefined
  /** The commands of the other steps. */
  otherCommands?: ReadonlyArray<readonly string[]> | undefined
}

/** Larger files are data. */
const MAX_CONFIG_BYTES = 2 ** 20
const MAX_CONFIG_FILES = 5000

const LAUNCHER = /^(python[\d.]*|torchrun|accelerate|deepspeed|uv|.*\.py)$/
const CONFIG = /\.(ya?ml|json5?|toml|ini|cfg|conf|gin)$/i
/** Python and test runners load these by themselves. */
const IMPLICIT = new Set(['sitecustomize', 'usercustomize', 'conftest', 'hubconf'])
const BUILD_SCRIPTS = new Set(['setup.py', 'hatch_build.py', 'pdm_build.py', 'meson.build', 'CMakeLists.txt'])
/** Code that can load or read any file, whatever its name. */
const DYNAMIC = new RegExp(
  [
    /\b(importlib|__import__|runpy|pkgutil|pydoc|import imp|zipimport|subprocess|pexpect|plumbum|pytest|unittest|IPython)\b/,
    /\b(import_(module|string|object|attr|class)\w*|load_(module|source|object)\w*|create_subprocess_\w+)\b/,
    /\b(?<!platform\.)(system|[Pp]open|startfile|exec[lv]p?e?|(posix_)?spawn[lv]p?e?|posix_spawnp?|pty\.spawn|copytree)\s*\(/,
    /(?<![.\w]|def )(exec|eval)\b(?=\s*\()|\bbuiltins\b|\b(import|from)\s+(sh|invoke)\b|\bimport\b.*\b(system|popen) as\b/,
    // A file name that is computed, and a listing of the working directory.
    /(?<![\p{L}\p{N}_])\.py\b|(%[sd]|\}|\+\s*['"][_-])[\w-]*\.py\b/u,
    /\b(listdir|scandir|Path|cwd|getcwd)\(\s*\)\s*\.\s*(iterdir|r?glob|walk)/u,
    /\b(listdir|scandir|walk)\(\s*(['"]\.\/?['"]|os\.getcwd\(\))?\s*\)|glob\(\s*['"][*./]+['"]|['"]\.['"]\)\.iterdir/,
    // A listing of the script's own directory, and an archive of the working directory.
    /\b(listdir|scandir|walk)\([\w.(]*__file__[\w.()]*\)(?![\w.()]|\s*[,/+])|__file__[\w.()]*\.(iterdir|walk)\(/,
    /\b(make_archive\(.*|add\(\s*)(['"]\.\/?['"]|os\.getcwd\(\))/
  ]
    .map(({ source }) => source)
    .join('|'),
  'u'
)
const LISTS_FOLDER = /\b(listdir|scandir|walk|iterdir|[ir]?glob|make_archive)\(/
const GLOB = /glob\(\s*r?['"]([^'"\n]{1,200})['"]/g
/** The working directory as an argument: `.` or `--root=./`. */
const HERE = /(^|=)\.\/?$/
/** The working directory or the script's own as the value of a variable, which any listing may get. */
const HERE_IN_CODE = /(=|\breturn)\s*[\w.(]*(__file__|cwd\(\)|Path\(\)|['"]\.\/?['"])[\w.()[\]]*\s*($|[,;](?!\s*['"]))/m
/** A folder whose name `addWords` keeps whole, unlike `six-1.16.0` or `my code`. */
const PLAIN_FOLDER = /^[\p{L}\p{N}_-]+$/u
/** A pickle imports the modules that it names. */
const UNPICKLES = /\b(\w*pickle|dill|joblib)\b|\btorch\.load\b|\bfrom torch import .*\bload\b/
const COMMENT_OR_STRING = /#.*|("""|''')(?:\\[^]|[^\\])*?\1|(["'])(?:\\[^]|[^\\\n])*?\2/g
const IMPORT = /\b(?:from[ \t]+[.\p{L}\p{N}_]+[ \t]*)?import\b[ \t]*(?:\([^)]*\)|(?:\\\r?\n|[^\n;])*)/gu
/** `evaluate:`, `"evaluate":`, `evaluate =` and `[evaluate]` at the start of an entry. */
const CONFIG_KEY = /^[ \t-]*[\w-]+[ \t]*(:(?=\s)|=)|"[\w-]+"\s*:|^\[[\w-]+\][ \t\r]*$/gm

/** Absolute paths. */
export async function unusedFiles(program: Program): Promise<string[]> {
  const { dir, entries, command, pipelineFile } = program
  const caches = entries
    .filter(({ type, path }) => type === 'folder' && basename(path) === '__pycache__')
    .map(({ path }) => path)
  const files = entries.filter(({ type }) => type === 'file')
  const pipeline = files.find(({ path }) => pipelineFile !== undefined && path === relative(dir, pipelineFile))
  const others = files.filter((file) => file !== pipeline)
  const isUnread = pipeline !== undefined && !(await isNamed(program, others, basename(pipeline.path)))
  const search = new Search(program, isUnread ? others : files)
  const isKnown = program.setup === undefined && startsPython(command, others) && (await search.run())
  const unused = [...caches, ...(isKnown ? search.unreached : []), ...(isUnread ? [pipeline.path] : [])]
  return unused.map((path) => join(dir, path))
}

/** Nobody knows what other programs read, or which file a shell picks. */
function startsPython(command: readonly string[], files: readonly SelectedEntry[]): boolean {
  if (!LAUNCHER.test(basename(command[0] ?? ''))) return false
  const module = command.includes('-m') ? (command[command.indexOf('-m') + 1] ?? '').replaceAll('.', '/') : undefined
  if (module === undefined) return command.some((word) => word.endsWith('.py'))
  const isLocal = files.some(({ path }) => [`${module}.py`, `${module}/__main__.py`].includes(path))
  return isLocal || module.startsWith('torch/distributed')
}

/** Whether the command or any code names a file. Documentation does not count, and neither does an ignore file. */
async function isNamed(
  { dir, command, given, setup = '' }: Program,
  files: readonly SelectedEntry[],
  name: string
): Promise<boolean> {
  if ([...command, ...given, setup].some((word) => word.includes(name))) return true
  for (const { path, sizeBytes } of files) {
    if (sizeBytes > MAX_CONFIG_BYTES || /\.(md|rst|log|pyc)$|ignore$/i.test(path)) continue
    const text = await textOf(dir, path)
    if (text.split('\n').some((line) => line.includes(name) && !/^\s*#|swarm run/.test(line))) return true
  }
  return false
}

/** Follows names from the command through imports, strings and configuration files. It ignores where a file lies. */
class Search {
  readonly #program: Program
  readonly #left: Set<SelectedEntry>
  /** Words of import statements, which name modules. */
  readonly #imported = new Set<string>()
  /** Words of arguments, strings and configuration values, which can also name directories and other files. */
  readonly #named = new Set<string>()
  readonly #patterns = new Set<string>()
  #unpickles = false
  #listsFolder = false
  #holdsHere: boolean

  constructor(program: Program, files: readonly SelectedEntry[]) {
    this.#program = program
    this.#holdsHere = [...program.command, ...program.given].some((word) => HERE.test(word))
    this.#left = new Set(files)
  }

  get unreached(): string[] {
    return [...this.#left].map(({ path }) => path).filter((path) => path.endsWith('.py'))
  }

  /** Resolves with false if any file may be used. */
  async run(): Promise<boolean> {
    const { dir, entries, command, given, inputs = [] } = this.#program
    if (DYNAMIC.test(command.join(' '))) return false
    if ([...entries, ...inputs].filter(({ path }) => CONFIG.test(path)).length > MAX_CONFIG_FILES) return false
    for (const { path, bytes } of inputs)
      if ((CONFIG.test(path) || path.endsWith('.py')) && !(await this.#read(dirname(path), basename(path), bytes)))
        return false
    for (const text of [...command, ...given]) addWords(this.#named, text)
    for (const { type, path } of entries) if (type === 'link') addWords(this.#named, await readlink(pathIn(dir, path)))
    for (let before = Infinity; this.#left.size < before; ) {
      before = this.#left.size
      for (const file of this.#left) {
        if (!this.#isReached(file.path)) continue
        this.#left.delete(file)
        if (!(await this.#read(dir, file.path, file.sizeBytes))) return false
      }
    }
    return true
  }

  #isReached(path: string): boolean {
    const name = basename(path)
    if (this.#program.project !== undefined && BUILD_SCRIPTS.has(name)) return true
    // Libraries find configuration files by themselves.
    if (!path.endsWith('.py')) return CONFIG.test(name) || hasWords(this.#named, name)
    const stem = basename(path, '.py')
    const isModule = (word: string): boolean => hasWords(this.#imported, word) || hasWords(this.#named, word)
    // A library would import a file with the name of a standard module.
    if (isModule(stem) || IMPLICIT.has(stem) || (KNOWN_MODULES.has(stem) && dirname(path) === '.')) return true
    const folders = path.split('/').slice(0, -1)
    if (/^__(init|main)__$/.test(stem) && isModule(folders.at(-1) ?? '')) return true
    const isNamedFolder = (folder: string): boolean =>
      PLAIN_FOLDER.test(folder) ? this.#named.has(`${folder}/`) : hasWords(this.#named, folder)
    if (folders.some(isNamedFolder)) return true
    if ([...this.#patterns].some((glob) => matchesGlob(path, glob) || matchesGlob(name, glob))) return true
    // The script of another step runs as `__main__`, so no pickle names it.
    return this.#unpickles && !this.#program.otherCommands?.some((command) => command.includes(path))
  }

  async #read(dir: string, path: string, sizeBytes: number): Promise<boolean> {
    const isCode = path.endsWith('.py')
    if (!isCode && sizeBytes > MAX_CONFIG_BYTES) return true
    const text = await textOf(dir, path)
    if (isCode || /^#!.*python/.test(text)) return this.#readCode(text)
    if (text.startsWith('#!') || /^\.(sh|bash|ipynb|pyc|pyx|so)$/.test(extname(path))) return false
    addWords(this.#named, text.replaceAll(/^\s*#.*/gm, '').replaceAll(CONFIG_KEY, ''))
    return true
  }

  #readCode(text: string): boolean {
    const strings: string[] = []
    const code = text.replaceAll(COMMENT_OR_STRING, (found: string, long: string | undefined, _, at: number) => {
      const isDocstring =
        long !== undefined && /(^|[^\s([,=\\+%])\s*\n[ \t]*$|^\s*$/.test(text.slice(Math.max(0, at - 200), at))
      if (found.startsWith('#') || isDocstring) return ''
      strings.push(found)
      return found
    })
    if (DYNAMIC.test(code)) return false
    this.#listsFolder ||= LISTS_FOLDER.test(code)
    this.#holdsHere ||= HERE_IN_CODE.test(code)
    if (this.#listsFolder && this.#holdsHere) return false
    for (const [, glob = ''] of code.matchAll(GLOB)) this.#patterns.add(glob)
    if (UNPICKLES.test(code)) this.#unpickles = true
    for (const [statement] of code.matchAll(IMPORT)) addWords(this.#imported, statement)
    for (const string of strings) {
      // Of a sentence, only what looks like a file or a module is a name.
      const names = /\s/.test(string) ? (string.match(/(?<![^\s./])[^\s./]+([./][^\s./]+)+/g) ?? []) : [string]
      for (const name of [...names, ...(string.includes('.py') ? [string] : [])]) addWords(this.#named, name)
    }
    return true
  }
}

function wordsOf(text: string): string[] {
  return text.normalize().match(/[\p{L}\p{N}_]+/gu) ?? []
}

/** The last part of a path may be a directory with code. It is added with a slash too. */
function addWords(words: Set<string>, text: string): void {
  for (const word of wordsOf(text)) words.add(word)
  for (const [, last] of text.matchAll(/(?<![\p{L}\p{N}_-])([\p{L}\p{N}_-]+)\/?(?![\p{L}\p{N}_./-])/gu))
    words.add(`${last}/`)
}

function hasWords(words: ReadonlySet<string>, name: string): boolean {
  return wordsOf(name).every((word) => words.has(word))
}

/** Without zero bytes, the names in a UTF-16 file are found too. */
async function textOf(dir: string, path: string): Promise<string> {
  return (await readFile(pathIn(dir, path), 'utf8')).replaceAll(/[\0\uFEFF]/g, '')
}
