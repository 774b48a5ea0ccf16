/**
 * Finds the files in a working directory that a program cannot use, so that editing `evaluate.py` does not re-run
 * training. Only Python files and the pipeline file can be unused, and only if nothing that the program reads refers to
 * them. In case of doubt, a file counts as used.
 */
import { readFile, readlink } from 'node:fs/promises'
import { basename, dirname, extname, join, matchesGlob, relative } from 'node:path'
import { searchableText } from '../../../core/disk/text-file.ts'
import { pathIn } from '../../../files/archive/byte-names.ts'
import type { SelectedEntry } from '../../../files/archive/select.ts'
import { PYTHON_SHEBANG, readCommand } from '../../../files/project/command.ts'
import { KNOWN_MODULES } from '../../../lease/environment/project/program/python-modules.ts'

export interface Program {
  dir: string
  /** Where in `dir` the program starts. */
  subdir?: string | undefined
  /** The entries of the directory that are uploaded. */
  entries: readonly SelectedEntry[]
  command: readonly string[]
  /** A setup script can read any file. */
  setup?: string | undefined
  /** Set if the directory is installed as a package, which runs its build scripts. */
  project?: object | undefined
  /** Other text that the program receives: its environment variables' values, and a map's inputs. */
  given: readonly string[]
  /**
   * A map's input files, with absolute paths. They are not in the archive, but a config file among them can refer to
   * code.
   */
  inputs?: ReadonlyArray<{ path: string; bytes: number }> | undefined
  /** The absolute path of the pipeline file. Its content is already covered by each step's fields. */
  pipelineFile?: string | undefined
  /** The commands of the other steps. */
  otherCommands?: ReadonlyArray<readonly string[]> | undefined
}

/** Larger files are assumed to be data, and are not scanned. */
const MAX_CONFIG_BYTES = 2 ** 20
const MAX_CONFIG_FILES = 5000

const LAUNCHER = /^(python[\d.]*|torchrun|accelerate|deepspeed|uv|.*\.py)$/
const CONFIG = /\.(ya?ml|json5?|toml|ini|cfg|conf|gin)$/i
/** Modules that Python and test runners load implicitly. */
const IMPLICIT_MODULES = new Set(['sitecustomize', 'usercustomize', 'conftest', 'hubconf'])
const BUILD_SCRIPTS = new Set(['setup.py', 'hatch_build.py', 'pdm_build.py', 'meson.build', 'CMakeLists.txt'])
/** Matches code that can load or read any file without naming it. */
const DYNAMIC_ACCESS = new RegExp(
  [
    /\b(importlib|__import__|runpy|pkgutil|pydoc|import imp|zipimport|subprocess|pexpect|plumbum|pytest|unittest|IPython)\b/,
    /\b(import_(module|string|object|attr|class)\w*|load_(module|source|object)\w*|create_subprocess_\w+)\b/,
    /\b(?<!platform\.)(system|[Pp]open|startfile|exec[lv]p?e?|(posix_)?spawn[lv]p?e?|posix_spawnp?|pty\.spawn|copytree)\s*\(/,
    /(?<![.\w]|def )(exec|eval)\b(?=\s*\()|\bbuiltins\b|\b(import|from)\s+(sh|invoke)\b|\bimport\b.*\b(system|popen) as\b/,
    // A computed file name, or a listing of the working directory.
    /(?<![\p{L}\p{N}_])\.py\b|(%[sd]|\}|\+\s*['"][_-])[\w-]*\.py\b/u,
    /\b(listdir|scandir|Path|cwd|getcwd)\(\s*\)\s*\.\s*(iterdir|r?glob|walk)/u,
    /\b(listdir|scandir|walk)\(\s*(['"]\.\/?['"]|os\.getcwd\(\))?\s*\)|glob\(\s*['"][*./]+['"]|['"]\.['"]\)\.iterdir/,
    // A listing of the script's own directory, or an archive of the working directory.
    /\b(listdir|scandir|walk)\([\w.(]*__file__[\w.()]*\)(?![\w.()]|\s*[,/+])|__file__[\w.()]*\.(iterdir|walk)\(/,
    /\b(make_archive\(.*|add\(\s*)(['"]\.\/?['"]|os\.getcwd\(\))/
  ]
    .map(({ source }) => source)
    .join('|'),
  'u'
)
const LISTS_FOLDER = /\b(listdir|scandir|walk|iterdir|[ir]?glob|make_archive)\(/
const GLOB = /glob\(\s*r?['"]([^'"\n]{1,200})['"]/g
/** Matches the working directory as an argument: `.` or `--root=./`. */
const CWD_ARGUMENT = /(^|=)\.\/?$/
/**
 * Matches code that assigns or returns the working directory or the script's directory. Any directory listing could
 * then be of that directory.
 */
const CWD_IN_CODE = /(=|\breturn)\s*[\w.(]*(__file__|cwd\(\)|Path\(\)|['"]\.\/?['"])[\w.()[\]]*\s*($|[,;](?!\s*['"]))/m
/** A directory name that `addWords` does not split, unlike `six-1.16.0` or `my code`. */
const PLAIN_FOLDER = /^[\p{L}\p{N}_-]+$/u
/** Loading a pickle imports the modules that it refers to. */
const UNPICKLES = /\b(\w*pickle|dill|joblib)\b|\btorch\.load\b|\bfrom torch import .*\bload\b/
const COMMENT_OR_STRING = /#.*|("""|''')(?:\\[^]|[^\\])*?\1|(["'])(?:\\[^]|[^\\\n])*?\2/g
const IMPORT = /\b(?:from[ \t]+[.\p{L}\p{N}_]+[ \t]*)?import\b[ \t]*(?:\([^)]*\)|(?:\\\r?\n|[^\n;])*)/gu
/** Matches config keys, such as `evaluate:`, `"evaluate":`, `evaluate =` and `[evaluate]`. */
const CONFIG_KEY = /^[ \t-]*[\w-]+[ \t]*(:(?=\s)|=)|"[\w-]+"\s*:|^\[[\w-]+\][ \t\r]*$/gm

/** Returns the absolute paths of the unused files. */
export async function unusedFiles(program: Program): Promise<string[]> {
  const { dir, entries, command, pipelineFile } = program
  const caches = entries
    .filter(({ type, path }) => type === 'folder' && basename(path) === '__pycache__')
    .map(({ path }) => path)
  const files = entries.filter(({ type }) => type === 'file')
  const pipeline = files.find(({ path }) => pipelineFile !== undefined && path === relative(dir, pipelineFile))
  const otherFiles = files.filter((file) => file !== pipeline)
  const isPipelineUnused = pipeline !== undefined && !(await isMentioned(program, otherFiles, basename(pipeline.path)))
  const search = new ReachabilitySearch(program, isPipelineUnused ? otherFiles : files)
  const isConclusive = program.setup === undefined && startsPython(command, otherFiles) && (await search.run())
  const unused = [...caches, ...(isConclusive ? search.unreached : []), ...(isPipelineUnused ? [pipeline.path] : [])]
  return unused.map((path) => join(dir, path))
}

/**
 * Whether the command runs a Python script or local module. For other programs and shells, the files that they read
 * cannot be determined. Any change to this rule changes digests, and so repeats finished maps and steps.
 */
function startsPython(command: readonly string[], files: readonly SelectedEntry[]): boolean {
  if (!LAUNCHER.test(basename(command[0] ?? ''))) return false
  const module = command.includes('-m') ? (command[command.indexOf('-m') + 1] ?? '').replaceAll('.', '/') : undefined
  if (module === undefined) return command.some((word) => word.endsWith('.py'))
  const isLocal = files.some(({ path }) => [`${module}.py`, `${module}/__main__.py`].includes(path))
  return isLocal || module.startsWith('torch/distributed')
}

/** Whether the command or any code mentions a file name. Documentation and ignore files do not count. */
async function isMentioned(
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

/**
 * Finds the files that are reachable from the command through imports, strings and config files. It matches by name,
 * regardless of directory.
 */
class ReachabilitySearch {
  readonly #program: Program
  readonly #unreachedFiles: Set<SelectedEntry>
  /** The words in import statements, which can refer to modules. */
  readonly #importedWords = new Set<string>()
  /** The words in arguments, strings and config values, which can also refer to directories and other files. */
  readonly #mentionedWords = new Set<string>()
  readonly #globs = new Set<string>()
  #unpickles = false
  #listsFolder = false
  #referencesCwd: boolean

  constructor(program: Program, files: readonly SelectedEntry[]) {
    this.#program = program
    this.#referencesCwd = [...program.command, ...program.given].some((word) => CWD_ARGUMENT.test(word))
    this.#unreachedFiles = new Set(files)
  }

  get unreached(): string[] {
    return [...this.#unreachedFiles].map(({ path }) => path).filter((path) => path.endsWith('.py'))
  }

  /** Runs the search. Resolves with false if the program could use any file. */
  async run(): Promise<boolean> {
    const { dir, subdir = '', entries, given, inputs = [] } = this.#program
    // A launcher may start `make`, as in `uv run make train CONFIG=small.py`.
    const recipes = readCommand(this.#program.command, join(dir, subdir), dir).scripts.filter(
      ({ isRecipe }) => isRecipe
    )
    const command = [...this.#program.command, ...recipes.map(({ text }) => text)]
    if (DYNAMIC_ACCESS.test(command.join(' '))) return false
    if ([...entries, ...inputs].filter(({ path }) => CONFIG.test(path)).length > MAX_CONFIG_FILES) return false
    for (const { path, bytes } of inputs)
      if ((CONFIG.test(path) || path.endsWith('.py')) && !(await this.#scanFile(dirname(path), basename(path), bytes)))
        return false
    for (const text of [...command, ...given]) addWords(this.#mentionedWords, text)
    for (const { type, path } of entries)
      if (type === 'link') addWords(this.#mentionedWords, await readlink(pathIn(dir, path)))
    for (let previousSize = Infinity; this.#unreachedFiles.size < previousSize; ) {
      previousSize = this.#unreachedFiles.size
      for (const file of this.#unreachedFiles) {
        if (!this.#isReached(file.path)) continue
        this.#unreachedFiles.delete(file)
        if (!(await this.#scanFile(dir, file.path, file.sizeBytes))) return false
      }
    }
    return true
  }

  #isReached(path: string): boolean {
    const name = basename(path)
    if (this.#program.project !== undefined && BUILD_SCRIPTS.has(name)) return true
    // Libraries discover config files implicitly.
    if (!path.endsWith('.py')) return CONFIG.test(name) || hasWords(this.#mentionedWords, name)
    const stem = basename(path, '.py')
    const isModule = (word: string): boolean =>
      hasWords(this.#importedWords, word) || hasWords(this.#mentionedWords, word)
    const isTopLevel = ['.', this.#program.subdir].includes(dirname(path))
    // A top-level file that shadows a standard module could be imported by a library.
    if (isModule(stem) || IMPLICIT_MODULES.has(stem) || (KNOWN_MODULES.has(stem) && isTopLevel)) return true
    const folders = path.split('/').slice(0, -1)
    if (/^__(init|main)__$/.test(stem) && isModule(folders.at(-1) ?? '')) return true
    const isNamedFolder = (folder: string): boolean =>
      PLAIN_FOLDER.test(folder) ? this.#mentionedWords.has(`${folder}/`) : hasWords(this.#mentionedWords, folder)
    if (folders.some(isNamedFolder)) return true
    if (
      [...this.#globs].some(
        (glob) => matchesGlob(relative(`/${this.#program.subdir ?? ''}`, `/${path}`), glob) || matchesGlob(name, glob)
      )
    )
      return true
    // Another step's script runs as `__main__`, so no pickle refers to it.
    return this.#unpickles && !this.#program.otherCommands?.some((command) => command.includes(path))
  }

  async #scanFile(dir: string, path: string, sizeBytes: number): Promise<boolean> {
    const isCode = path.endsWith('.py')
    if (!isCode && sizeBytes > MAX_CONFIG_BYTES) return true
    const text = await textOf(dir, path)
    if (isCode || PYTHON_SHEBANG.test(text)) return this.#scanCode(text)
    if (text.startsWith('#!') || /^\.(sh|bash|ipynb|pyc|pyx|so)$/.test(extname(path))) return false
    addWords(this.#mentionedWords, text.replaceAll(/^\s*#.*/gm, '').replaceAll(CONFIG_KEY, ''))
    return true
  }

  #scanCode(text: string): boolean {
    const strings: string[] = []
    const code = text.replaceAll(
      COMMENT_OR_STRING,
      (token: string, tripleQuote: string | undefined, _, offset: number) => {
        const isDocstring =
          tripleQuote !== undefined &&
          /(^|[^\s([,=\\+%])\s*\n[ \t]*$|^\s*$/.test(text.slice(Math.max(0, offset - 200), offset))
        if (token.startsWith('#') || isDocstring) return ''
        strings.push(token)
        return token
      }
    )
    if (DYNAMIC_ACCESS.test(code)) return false
    this.#listsFolder ||= LISTS_FOLDER.test(code)
    this.#referencesCwd ||= CWD_IN_CODE.test(code)
    if (this.#listsFolder && this.#referencesCwd) return false
    for (const [, glob = ''] of code.matchAll(GLOB)) this.#globs.add(glob)
    if (UNPICKLES.test(code)) this.#unpickles = true
    for (const [statement] of code.matchAll(IMPORT)) addWords(this.#importedWords, statement)
    for (const string of strings) {
      // In a string with spaces, only tokens that look like a file or module path count.
      const names = /\s/.test(string) ? (string.match(/(?<![^\s./])[^\s./]+([./][^\s./]+)+/g) ?? []) : [string]
      for (const name of [...names, ...(string.includes('.py') ? [string] : [])]) addWords(this.#mentionedWords, name)
    }
    return true
  }
}

function wordsOf(text: string): string[] {
  return text.normalize().match(/[\p{L}\p{N}_]+/gu) ?? []
}

/**
 * Adds the words of `text` to the set. The last component of a path may be a directory with code, so it is also added
 * with a trailing slash.
 */
function addWords(words: Set<string>, text: string): void {
  for (const word of wordsOf(text)) words.add(word)
  for (const [, last] of text.matchAll(/(?<![\p{L}\p{N}_-])([\p{L}\p{N}_-]+)\/?(?![\p{L}\p{N}_./-])/gu))
    words.add(`${last}/`)
}

function hasWords(words: ReadonlySet<string>, name: string): boolean {
  return wordsOf(name).every((word) => words.has(word))
}

async function textOf(dir: string, path: string): Promise<string> {
  return searchableText(await readFile(pathIn(dir, path)))
}
