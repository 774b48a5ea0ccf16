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
 * `uncertain`: it is in a branch or a comment, or is an argument of a program or of a tool such as `cat`.
 */
export type Route = 'direct' | 'indirect' | 'uncertain'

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
  /** The absolute paths of the Python scripts and modules that they start, except in branches. */
  readonly programs: ReadonlySet<string>
  /** The whole text of each Makefile, because `make` may run more than the recipes that were found. */
  readonly makefiles: ReadonlySet<string>
  /** Whether it also runs code that cannot be found for certain, as `make` or `python $SCRIPT` does. */
  readonly startsUnseen: boolean
}

const PYTHON = /^python[\d.]*$/
export const PYTHON_SHEBANG = /^#!.*python/
export const SCRIPT_PATH = /^\S+\.(py|sh)$/
const SHELLS = ['sh', 'bash', 'dash', 'zsh']
const SHELL_EXTENSIONS = ['.sh', '.bash', '.slurm', '.sbatch', '.sub', '.job']
/** Shell keywords and tools that start no other program. */
const PLAIN_TOOLS = (
  'awk cat cd chmod cp curl cut date df done du echo else esac exit export false fi for free grep gzip head hostname id ' +
  'ls mkdir mv nproc nvidia-smi printenv printf ps pwd rm sed seq set sleep sort tail tar tee test touch tr true uname ' +
  'uniq unzip wait wc wget whoami'
).split(' ')
/** These read a Python file without running it. */
const CODE_TOOLS = ['black', 'flake8', 'git', 'isort', 'mypy', 'pylint', 'pyright', 'rsync', 'ruff']
const PUNCTUATION_OR_ASSIGNMENT = /^(\W*|\w+=.*)$/
/** A program with a variable in its name, as in `python train_$1.py`. */
const COMPUTED_SCRIPT_PATH = /\$\w[\w."-]*\.(py|sh)\b/
const CODE_FLAG = /^-[a-zA-Z]*[cm]$/
const MODULE_FLAG = /^(-[a-zA-Z]*m|--module)$/
const SEPARATOR = /[\n;&|]+/
/** Quotes hold only an assignment's value together, because other quoted text may be a command for `sh -c`. */
const WORD = /(?:="[^"]*"|='[^']*'|\$\([^()]*\)|[^\s()])+/g
const BRANCH_START = /^\s*(then\s+|else\s+|do\s+)?(if|case)\s|(^|\s)\{(\s|$)/
const BRANCH_END = /^\s*(fi|esac|\})(\s|\)|$)/
/** What follows may be skipped, as after `grep -q a b ||` and `[ -n "$A" ] &&`. */
const CONDITION = /\|\|$|^\s*(\[|test\s).*&&$/
const REDIRECTION = /\s\d*[<>]+\s*\S*/g
/** As in `$(dirname "$0")` and `$(dirname "${BASH_SOURCE[0]}")`. */
const SCRIPT_FOLDER = /\$\(dirname (?:-- )?"?\$\{?(?:0|BASH_SOURCE)[^()]*\)/g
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
  /** The paths and recipes that were read, and by which route. */
  readonly #visited = new Map<string, Route>()
  /** Scripts are searched for indirect ones last, so that each is found by its most certain route. */
  readonly #pending: Array<[script: Script, folder: string]> = []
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
    const line = otherWords.map((word) => word.replace(/^(\w+=)(.* .*)/, '$1"$2"')).join(' ')
    this.#pending.push([{ text: line, route: 'direct' }, context.folder])
    this.#addCommand(command, context)
    for (const text of shellLines) this.#addScript(text, context)
    // The list grows during the loop.
    for (const [script, folder] of this.#pending) this.#followScript(script, folder)
  }

  #addScript(source: string, context: Context, origin: Pick<Script, 'path' | 'isRecipe'> = {}): void {
    const script = { text: source.replaceAll(/^[ \t]*#.*/gm, ''), route: context.route, ...origin }
    this.scripts.push(script)
    this.#pending.push([script, context.folder])
    if (context.route !== 'direct') return
    if (COMPUTED_SCRIPT_PATH.test(script.text)) this.startsUnseen = true
    // These words decide a job's packages, so a better way to split them would repeat finished maps and steps.
    for (const line of script.text.split(SEPARATOR)) {
      const words = line.match(/[^\s"'()`$]+/g) ?? []
      if (words.length === 0 || line.trimStart().startsWith('#')) continue
      for (const each of [words, ...shellLinesIn(words).map((word) => [word])]) this.#addCommand(each, context)
    }
  }

  #addCommand(words: readonly string[], context: Context): void {
    this.commands.push({ words, route: context.route })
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

  #followScript({ text, route, path, isRecipe }: Script, start: string): void {
    let folder = start
    let depth = 0
    const ownFolder = (): string => relative(folder, dirname(path ?? '')) || '.'
    for (const line of text.replaceAll(/\\\r?\n/g, ' ').split('\n')) {
      const outerFolder = folder
      const [code = '', ...comments] = line.split(/\s#/)
      let isConditional = false
      for (const [whole, part = ''] of code.matchAll(/([^;&|]+)[;&|]*/g)) {
        if (BRANCH_START.test(part)) depth++
        if (BRANCH_END.test(part) && depth > 0) depth--
        const isUncertain = route === 'uncertain' || depth > 0 || isConditional
        isConditional = CONDITION.test(whole) || (isConditional && !whole.endsWith(';'))
        const command = path === undefined ? part : part.replaceAll(SCRIPT_FOLDER, ownFolder)
        const words = wordsOf(command)
        const context: Context = { folder, route: isUncertain || runsNothing(words) ? 'uncertain' : 'indirect' }
        if (route !== 'direct' && words.length > 0) this.commands.push({ words, route: context.route })
        this.#addFilesIn(command, context)
        if (!runsNothing(words)) this.#addStarted(words, context)
        folder = this.#folderAfter(words, folder)
      }
      for (const comment of comments) this.#addFilesIn(comment, { folder, route: 'uncertain' })
      // A `cd` ends with its subshell, and `make` starts a shell for each line.
      if (isRecipe || /\(\s*cd\s/.test(code)) folder = outerFolder
    }
  }

  /** Tries each word as the path of a shell script. */
  #addFilesIn(command: string, { route, folder }: Context): void {
    const words = pathWordsOf(command).filter((word) => !word.startsWith('-'))
    const programAt = words.findIndex((word) => extname(word) === '.py')
    for (const [at, word] of words.entries()) {
      const previous = words[at - 1] ?? ''
      const isArgument = programAt >= 0 && at > programAt
      const isScript =
        SHELL_EXTENSIONS.includes(extname(word)) ||
        ['source', '.', ...SHELLS].includes(previous) ||
        (word.startsWith('./') && extname(word) === '')
      for (const path of this.#locate(word))
        if (previous === 'cd' || previous === 'pushd') this.#addFolder(path)
        else this.#addFile(path, isScript, { folder, route: isArgument ? 'uncertain' : route })
    }
  }

  /** A variable, as in `cd $ROOT/src`, and the way back are taken to lead to the working directory. */
  #folderAfter(words: readonly string[], folder: string): string {
    const at = words.findIndex((word) => ['cd', 'pushd', 'popd'].includes(word))
    if (at < 0 || words[0] === 'echo') return folder
    const target = words[at + 1] ?? '-'
    if (/^[$`-]/.test(target)) return resolve(this.#dir, /^[^/]*\/(\w.*)/.exec(target)?.[1] ?? '')
    return this.#locate(target, [folder])[0] ?? folder
  }

  /** Adds the first `make` or Python program among the words. The rest are its arguments. */
  #addStarted(words: readonly string[], context: Context): void {
    if (this.#pathsLeft <= 0) return
    for (const [at, word] of words.entries()) {
      if (word.startsWith('-') || word.includes('=')) continue
      if (basename(word) === 'make') {
        this.#addMake(words.slice(at + 1), context)
        return
      }
      const module = word.replaceAll('.', '/')
      const names = MODULE_FLAG.test(words[at - 1] ?? '')
        ? [module, `src/${module}`].flatMap((name) => [`${name}.py`, `${name}/__main__.py`])
        : pathWordsOf(word).slice(-1)
      const folders = new Set([context.folder, ...this.#folders])
      const program = names.flatMap((name) => this.#locate(name, folders)).find(isPythonProgram)
      if (program === undefined) continue
      if (context.route !== 'uncertain') this.programs.add(program)
      return
    }
  }

  #addMake(args: readonly string[], { route, folder }: Context): void {
    const { dir, makefile, recipes } = readMake(args, folder)
    const key = `${dir}\n${recipes}`
    if (makefile === '' || this.#wasRead(key, route) || this.#isExhausted()) return
    this.#visited.set(key, route)
    this.makefiles.add(makefile)
    this.#addFolder(dir)
    this.#addScript(recipes, { route, folder: dir }, { isRecipe: true })
  }

  /** @param isScript whether it is a shell script even without a `#!` line */
  #addFile(path: string, isScript: boolean, context: Context): void {
    if (extname(path) === '.py' || this.#wasRead(path, context.route) || this.#isExhausted()) return
    if (!existsSync(path) || isInEnvironment(path)) return
    const isExecutable = (statSync(path).mode & 0o111) !== 0
    const text = isScript || isExecutable || ['', '.sh'].includes(extname(path)) ? readCode(path) : ''
    if (text === '' || PYTHON_SHEBANG.test(text) || !(isScript || text.startsWith('#!'))) return
    this.#visited.set(path, context.route)
    this.#addFolder(dirname(path))
    this.#addScript(text, context, { path })
  }

  /** A script is read again once it is certain to run, as in `chmod +x run.sh && ./run.sh`. */
  #wasRead(key: string, route: Route): boolean {
    return this.#visited.has(key) && (this.#visited.get(key) !== 'uncertain' || route === 'uncertain')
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

function wordsOf(command: string): string[] {
  const text = command.replace(/^\s*else\s/, '').replaceAll(REDIRECTION, '')
  return (text.match(WORD) ?? []).map((word) => word.replaceAll(/["']/g, ''))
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

/** A tool may follow a launcher, as in `uv run ruff`, but `--color black` names none. */
function runsNothing(words: readonly string[]): boolean {
  const first = words.find(
    (word) => CODE_TOOLS.includes(basename(word)) || SCRIPT_PATH.test(word) || word.startsWith('--')
  )
  return PLAIN_TOOLS.includes(words[0] ?? '') || CODE_TOOLS.includes(basename(first ?? ''))
}

function isPythonProgram(path: string): boolean {
  if (!existsSync(path) || isInEnvironment(path)) return false
  return extname(path) === '.py' || (extname(path) === '' && PYTHON_SHEBANG.test(readCode(path)))
}

/** Scripts such as `.venv/bin/activate` are not the project's code. */
function isInEnvironment(path: string): boolean {
  const isCommand = basename(dirname(path)) === 'bin' && extname(path) === ''
  return isCommand && ['pyvenv.cfg', 'conda-meta'].some((marker) => existsSync(join(path, '../..', marker)))
}

function isShell(word: string): boolean {
  return SHELLS.includes(basename(word))
}

function isInterpreter(word: string): boolean {
  return PYTHON.test(basename(word)) || isShell(word)
}
