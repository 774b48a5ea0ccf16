/**
 * Reads what a command runs: its `sh -c` lines, its shell scripts and the recipes of `make`, and in turn what those run.
 * It executes nothing. Every word is tried, because a launcher may come first, as in `uv run bash train.sh`.
 */
import { existsSync, statSync } from 'node:fs'
import { basename, dirname, extname, isAbsolute, join, relative, resolve } from 'node:path'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { readCode } from './listing.ts'
import { readMake } from './makefile.ts'

/**
 * How a script is reached, from most to least certain:
 * `direct`: a shell or its `#!` line starts it, at the path that the command gives.
 * `indirect`: it is a recipe, is sourced, or was found in another directory.
 * `mentioned`: it is an argument of a tool such as `cat`.
 */
export type Route = 'direct' | 'indirect' | 'mentioned'

export interface Script {
  /** Without comment lines. */
  text: string
  route: Route
  /** Its file. Absent for a command line and for recipes. */
  path?: string
  /** Whether it is made of a Makefile's recipes. */
  isRecipe?: true
}

export interface SimpleCommand {
  words: readonly string[]
  route: Route
}

export interface CommandReading {
  /** The command line, and then each script and recipe. */
  readonly scripts: readonly Script[]
  /** The command, and each command of those scripts. */
  readonly commands: readonly SimpleCommand[]
  /** The absolute paths of the Python programs that they name. */
  readonly programs: ReadonlySet<string>
  /** The whole text of each Makefile, because `make` may run more than the recipes that were found. */
  readonly makefiles: ReadonlySet<string>
  /** Whether it also runs code that cannot be found for certain, as `make` or `python $SCRIPT` does. */
  readonly startsUnseen: boolean
}

const PYTHON = /^python[\d.]*$/
export const SCRIPT_PATH = /^\S+\.(py|sh)$/
const SHELLS = ['sh', 'bash', 'dash', 'zsh']
const SHELL_EXTENSIONS = ['.sh', '.bash', '.slurm', '.sbatch', '.sub', '.job']
/** Shell keywords and tools that start no other program. */
const PLAIN_TOOLS = (
  'awk cat cd chmod cp curl cut date df done du echo else esac exit export false fi for free grep gzip head hostname id ' +
  'ls mkdir mv nproc nvidia-smi printenv printf ps pwd rm sed seq set sleep sort tail tar tee test touch tr true uname ' +
  'uniq unzip wait wc wget whoami'
).split(' ')
const PUNCTUATION_OR_ASSIGNMENT = /^(\W*|\w+=.*)$/
/** A program with a variable in its name, as in `python train_$1.py`. */
const COMPUTED_SCRIPT_PATH = /\$\w[\w."-]*\.(py|sh)\b/
const CODE_FLAG = /^-[a-zA-Z]*[cm]$/
const SEPARATOR = /[\n;&|]+/
const MAX_SCRIPTS = 200
const MAX_PATHS = 20_000
const MAX_FOLDERS = 20

/**
 * @param dir the working directory, or '' to read no files
 * @param root the directory that becomes `/work`
 */
export function readCommand(command: readonly string[], dir: string, root = dir): CommandReading {
  return new CommandReader(command, dir, root)
}

/** The text of all that a command runs, apart from its Python programs. */
export function shellTextOf({ scripts }: CommandReading): string {
  return scripts.map(({ text }) => text).join('\n')
}

/** The words that may be paths. A variable at the start of one, as in `$PWD/.venv`, is taken for the directory `.`. */
export function pathWordsOf(text: string): string[] {
  const expanded = text.replaceAll(/\$[({]?HOME[)}"]*\//g, '~/').replaceAll(/(\$\{?\w+\}?|\))"?\//g, ' ./')
  return expanded.match(/[^\s;&|()"'`=<>{}[\]$,:\\]+/g) ?? []
}

/** The code or module that each `-c` or `-m` among the words passes to an interpreter. */
export function inlineArguments(words: readonly string[]): Array<{ isPython: boolean; flag: string; value: string }> {
  return words.flatMap((word, at) => {
    const interpreter = CODE_FLAG.test(word) ? words.slice(0, at).findLast(isInterpreter) : undefined
    if (interpreter === undefined) return []
    return { isPython: !isShell(interpreter), flag: word.slice(-1), value: words[at + 1] ?? '' }
  })
}

/** Where the commands of a script run, and how it was reached. */
interface Context {
  route: Route
  folder: string
}

class CommandReader implements CommandReading {
  readonly scripts: Script[] = []
  readonly commands: SimpleCommand[] = []
  readonly programs = new Set<string>()
  readonly makefiles = new Set<string>()
  startsUnseen = false
  readonly #dir: string
  readonly #root: string
  /** The directories in which a relative path may start. */
  readonly #folders: Set<string>
  /** The paths and recipes that were read. */
  readonly #visited = new Set<string>()
  /** Lines are searched for indirect scripts last, so that each script is found by its most certain route. */
  readonly #lines: Array<[line: string, Context]> = []
  #pathsLeft = MAX_PATHS

  constructor(command: readonly string[], dir: string, root: string) {
    this.#dir = dir
    this.#root = resolve(root)
    this.#folders = new Set([resolve(dir)])
    const context: Context = { route: 'direct', folder: resolve(dir) }
    this.scripts.push({ text: command.join(' '), route: 'direct' })
    if (dir === '') return
    const shellLines = shellLinesIn(command)
    const otherWords = command.filter((word) => !shellLines.includes(word))
    for (const line of otherWords.join(' ').split(SEPARATOR)) this.#lines.push([line, context])
    this.#addCommand(command, context)
    for (const text of shellLines) this.#addScript(text, context)
    // The list grows during the loop.
    for (const [line, each] of this.#lines) this.#follow(line, each)
  }

  #addScript(source: string, parent: Context, origin: Pick<Script, 'path' | 'isRecipe'> = {}): void {
    // A `cd` in this script does not move its parent.
    const context = { ...parent }
    const text = source.replaceAll(/^[ \t]*#.*/gm, '')
    this.scripts.push({ text, route: context.route, ...origin })
    if (context.route === 'direct' && COMPUTED_SCRIPT_PATH.test(text)) this.startsUnseen = true
    for (const line of text.split(SEPARATOR)) {
      const words = line.match(/[^\s"'()`$]+/g) ?? []
      if (words.length === 0 || line.trimStart().startsWith('#')) continue
      this.#lines.push([line, context])
      for (const each of [words, ...shellLinesIn(words).map((word) => [word])]) this.#addCommand(each, context)
    }
  }

  #addCommand(words: readonly string[], context: Context): void {
    this.commands.push({ words, route: context.route })
    if (context.route !== 'direct') return
    if (runsUnseen(words)) this.startsUnseen = true
    const batchScript = words.includes('sbatch') ? words.find((word) => word.startsWith('./')) : undefined
    let hasShell = false
    for (const word of words) {
      const isScript = hasShell || word === batchScript
      if (isInterpreter(word)) hasShell = isShell(word)
      else if (isScript || ['', '.sh'].includes(extname(word)))
        this.#addFile(resolve(this.#dir, `./${word}`), isScript, context)
    }
  }

  #follow(line: string, parent: Context): void {
    const words = pathWordsOf(line).filter((word) => !word.startsWith('-'))
    const isMention = parent.route === 'mentioned' || PLAIN_TOOLS.includes(words[0] ?? '')
    const context: Context = { folder: parent.folder, route: isMention ? 'mentioned' : 'indirect' }
    for (const [at, word] of words.entries()) {
      const previous = words[at - 1] ?? ''
      const isScript =
        SHELL_EXTENSIONS.includes(extname(word)) ||
        ['source', '.', ...SHELLS].includes(previous) ||
        (word.startsWith('./') && extname(word) === '')
      if (previous === 'cd' || previous === 'pushd') {
        parent.folder = this.#locate(word, [parent.folder])[0] ?? parent.folder
        for (const folder of this.#locate(word)) this.#addFolder(folder)
      } else for (const path of this.#locate(word)) this.#addFile(path, isScript, context)
    }
    if (words.some(isMake)) this.#addMake(line.split(/[\s"'()]+/).filter(Boolean), context)
  }

  #addMake(words: string[], { route, folder }: Context): void {
    const { dir, makefile, recipes } = readMake(words.slice(words.findIndex(isMake) + 1), folder)
    if (makefile === '' || this.#visited.has(recipes) || this.#isExhausted()) return
    this.#visited.add(recipes)
    this.makefiles.add(makefile)
    this.#addFolder(dir)
    this.#addScript(recipes, { route, folder: dir }, { isRecipe: true })
  }

  /** @param isScript whether it is a shell script even without a `#!` line */
  #addFile(path: string, isScript: boolean, context: Context): void {
    if (this.#visited.has(path) || this.#isExhausted() || !existsSync(path) || isInEnvironment(path)) return
    const isExecutable = (statSync(path).mode & 0o111) !== 0
    const text = isScript || isExecutable || ['', '.sh', '.py'].includes(extname(path)) ? readCode(path) : ''
    const isPython = extname(path) === '.py' || /^#!.*python/.test(text)
    if (text === '' || !(isPython || isScript || text.startsWith('#!'))) return
    this.#visited.add(path)
    if (isPython) {
      this.programs.add(path)
      return
    }
    this.#addFolder(dirname(path))
    this.#addScript(text, context, { path })
  }

  #addFolder(path: string): void {
    if (this.#folders.size < MAX_FOLDERS) this.#folders.add(path)
  }

  /** Counts one attempt to read a path. */
  #isExhausted(): boolean {
    const isExhausted = this.#pathsLeft-- <= 0 || this.scripts.length > MAX_SCRIPTS
    this.startsUnseen ||= isExhausted
    return isExhausted
  }

  /** The paths that a word may stand for. An absolute path counts only if it leads into the project. */
  #locate(word: string, folders: Iterable<string> = this.#folders): string[] {
    if (!isAbsolute(word)) return Array.from(folders, (folder) => join(folder, word))
    if (isWithin(word, this.#root)) return [word]
    return isWithin(word, '/work') ? [join(this.#root, relative('/work', word))] : []
  }
}

function shellLinesIn(words: readonly string[]): string[] {
  return inlineArguments(words).flatMap(({ isPython, flag, value }) => (!isPython && flag === 'c' ? value : []))
}

function runsUnseen(words: readonly string[]): boolean {
  const program = basename(words[0] ?? '')
  const isPlain = PLAIN_TOOLS.includes(program) || PUNCTUATION_OR_ASSIGNMENT.test(program)
  const namesScript = words.some((word) => SCRIPT_PATH.test(word) && !/[*?{]/.test(word))
  const hasInlineCode = words.some((word) => CODE_FLAG.test(word)) && words.some(isInterpreter)
  return words.includes('unittest') || !(isPlain || namesScript || hasInlineCode)
}

/** Scripts such as `.venv/bin/activate` are not the project's code. */
function isInEnvironment(path: string): boolean {
  const isCommand = basename(dirname(path)) === 'bin' && extname(path) === ''
  return isCommand && ['pyvenv.cfg', 'conda-meta'].some((marker) => existsSync(join(path, '../..', marker)))
}

function isMake(word: string): boolean {
  return basename(word) === 'make'
}

function isShell(word: string): boolean {
  return SHELLS.includes(basename(word))
}

function isInterpreter(word: string): boolean {
  return PYTHON.test(basename(word)) || isShell(word)
}
