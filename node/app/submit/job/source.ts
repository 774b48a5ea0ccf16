/** Checks the working directory and the command of a job before anything is sent, and derives the job's name from them. */
import { existsSync, realpathSync, statSync } from 'node:fs'
import { basename, extname, isAbsolute, join, relative, resolve } from 'node:path'
import { JOB_FIELDS } from '../../../jobs/fields/table.ts'
import { resolveShippedPath } from '../../../core/installation.ts'
import { isMpiLauncher } from '../../../lease/mpi/command.ts'
import { SandboxPaths } from '../../../lease/sandbox/spec.ts'
import { UsageError } from '../../command/errors.ts'
import { checkGranted } from '../../../core/disk/granted.ts'
import { containsHome, projectRoot } from '../../../files/archive/upload-root.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

/** Interpreters that are usually given a file of the working directory. */
const INTERPRETERS = /^(python|python3|python3\.\d+|bash|sh)$/
/**
 * `elsewhere` matches the interpreter options that replace the script file (`-c`, `-m`), and `withValue` those that
 * take a value. Both kinds can end a group of short options, as in `-lc`.
 */
const PYTHON_OPTIONS = { elsewhere: /^-[^-WX]*[cm]/, withValue: /^(-[^-cm]*[WX]|--check-hash-based-pycs)$/ }
const SHELL_OPTIONS = { elsewhere: /^-[^-]*c/, withValue: /^([-+][^-]*[oO]|--rcfile|--init-file)$/ }
/** The last argument of a shell line, if it is a path in `$SWARM_DATA` or in a directory named `data`, but no script. */
const FINAL_DATA_PATH = /\s+(?:\S*[/="'])?(?:\$\{?SWARM_DATA\}?"?|data)\/\S*(?<!\.py|\.sh)\s*$/

/** The absolute path of the working directory. @throws UsageError if it is not a folder */
export function workingFolder(pathArgument: string | undefined, flag = '--working-dir'): string {
  const folder = resolve(resolveShippedPath(pathArgument ?? '.'))
  checkGranted(folder)
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() === true) return folder
  const why = existsSync(folder) ? 'is not a directory' : 'does not exist'
  throw new UsageError(
    `${flag}: ${folder} ${why}`,
    'specify the directory that contains the program, such as --working-dir ./train'
  )
}

/** Whether `folder` is or contains a home directory, which is uploaded only if `--working-dir` names it. */
export function isHomeOrAbove(folder: string | undefined, env: NodeJS.ProcessEnv): boolean {
  const path = resolve(folder ?? '.')
  return existsSync(path) && containsHome(realpathSync(path), env)
}

export const NAME_HOME = 'work in a directory below it, or upload all of it with --working-dir .'

/**
 * The file that a command runs, relative to the working directory. Empty if there is none, as in `python -m x`.
 * @param hasImage whether the program runs in a container image, which has files of its own
 * @param root the uploaded directory
 * @throws UsageError if it is not in that directory, since only that is sent to the providers
 */
export function entryPoint(
  command: readonly string[],
  folder: string,
  hasImage = false,
  hasSetup = false,
  root = folder
): string {
  const [program = ''] = command
  const isFile = program.includes('/') || extname(program) === '.py'
  const scriptArgument = isFile ? program : INTERPRETERS.test(program) ? scriptOperand(command) : undefined
  if (scriptArgument === undefined) return ''
  const file = scriptArgument.startsWith(`${SandboxPaths.work}/`)
    ? relative(join(SandboxPaths.work, relative(root, folder)), scriptArgument)
    : scriptArgument
  // A setup script may create the file.
  if ((hasImage || hasSetup) && isAbsolute(file)) return ''
  const path = resolve(folder, file)
  const relativePath = relative(folder, path)
  if (isAbsolute(file) || !isWithin(path, resolve(root))) {
    const isInRepository = isWithin(path, projectRoot(folder)) && !isWithin(path, resolve(folder))
    throw new UsageError(
      `${file} is outside the working directory ${folder}, so it is not uploaded to the providers`,
      isInRepository
        ? 'add --repository to upload the whole repository'
        : `use a path relative to that directory, or choose another with --working-dir`
    )
  }
  if (!hasSetup && !existsSync(join(folder, relativePath))) {
    const locationHint = existsSync(resolve(file))
      ? `; it is in ${resolve('.')}: remove --working-dir, or set it to that directory`
      : ''
    const hint = hasImage
      ? `for a file in the image, use its absolute path, such as ${join('/app', relativePath)}`
      : undefined
    throw new UsageError(`${file} is not in the working directory ${folder}${locationHint}`, hint)
  }
  if (isFile && extname(program) === '.py')
    throw new UsageError(
      `${program} cannot be run directly`,
      `run it with Python: swarm run … -- python ${command.join(' ')}`
    )
  return relativePath
}

/** @throws UsageError if the command names a file in `folder`, which is not uploaded because it is or contains a home */
export function refuseFilesOfHome(command: readonly string[], folder: string): void {
  const isFile = (word: string): boolean =>
    !isAbsolute(word) && existsSync(join(folder, word)) && statSync(join(folder, word)).isFile()
  const file = command.flatMap((word) => word.split(/[\s=]/)).find(isFile)
  if (file === undefined) return
  throw new UsageError(`${file} is not uploaded, because ${folder} is a home directory or contains one`, NAME_HOME)
}

/** An interpreter's first non-option argument. Undefined if the program comes from `-c`, `-m` or stdin. */
function scriptOperand([interpreter = '', ...args]: readonly string[]): string | undefined {
  const { elsewhere, withValue } = interpreter.startsWith('python') ? PYTHON_OPTIONS : SHELL_OPTIONS
  for (let index = 0; index < args.length; index++) {
    const arg = args[index] as string
    if (arg === '-' || elsewhere.test(arg)) return undefined
    if (withValue.test(arg)) index++
    else if (!/^[-+]/.test(arg)) return arg
  }
  return undefined
}

/** An argument such as `600` or `1h`. */
const NUMERIC_ARGUMENT = /^[\d.]+[smhd]?$/

/** The default name of a job. Numeric arguments are ignored, so `sleep 600` is named `sleep`. */
export function jobName(command: readonly string[], entry: string): string {
  const [shell = '', option, line = ''] = command
  // `$SWARM_DATA/train` is often the result of `job:train`, whose name this job must not take.
  if (/^(ba)?sh$/.test(shell) && option === '-c' && FINAL_DATA_PATH.test(line))
    return workloadName([line.replace(FINAL_DATA_PATH, '').replaceAll('/', '-')], '')
  const name = workloadName(command, entry)
  const isNumber = entry === '' && !isMpiLauncher(command) && NUMERIC_ARGUMENT.test(name)
  return isNumber ? workloadName(command.slice(0, 1), '') : name
}

/**
 * Returns `train` for `python src/train.py`. This naming must stay stable: `job:NAME` and re-run maps find earlier runs
 * by name.
 */
export function workloadName(command: readonly string[], entry: string): string {
  const file = isMpiLauncher(command) ? launchedProgram(command) : entry
  const words =
    file === '' ? command.filter((word) => !word.startsWith('-')).slice(0, 2) : [basename(file, extname(file))]
  const name = basename(words.at(-1) ?? '')
    .normalize()
    .replaceAll(/[^\p{L}\p{M}\p{N}._-]+/gu, '-')
    .replace(/^[^\p{L}\p{N}]+/u, '')
  return JOB_FIELDS.name.kind.read?.(name.slice(0, 32)) ?? 'job'
}

/** The launcher's first argument that is not an option, an option's value or an interpreter. Otherwise the launcher. */
function launchedProgram([launcher = '', ...args]: readonly string[]): string {
  const isProgram = (word: string, index: number): boolean =>
    !/^[-\d]/.test(word) && !args[index - 1]?.startsWith('-') && !INTERPRETERS.test(word)
  return args.find(isProgram) ?? launcher
}
