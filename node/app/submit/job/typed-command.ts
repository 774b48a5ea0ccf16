/** Translates a command as typed locally into the command that providers run. */
import { existsSync, realpathSync, statSync } from 'node:fs'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import type { Runner } from '../../../lease/environment/project/extras.ts'
import { SandboxPaths } from '../../../lease/sandbox/spec.ts'
import { UsageError } from '../../command/errors.ts'
import { refuseTask } from './runner-tasks.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

/** Runners: tools that run a program in its project's environment, as in `uv run`. A job has those packages already. */
const RUNNERS = /^(uv|poetry|pdm|pipenv|pixi|rye|hatch|conda|mamba|micromamba)$/

/** Flags of `conda run` and similar tools that take an environment as their value. */
const CONDA_ENV_FLAGS = /^(-n|--name|-p|--prefix)$/

/** Runner flags that have no effect once the packages are installed. */
const NO_OP_RUNNER_FLAGS =
  /^--(active|exact|frozen|isolated|locked|no-dev|no-project|no-sync|offline|no-capture-output|live-stream)$/

/** The start of inline script metadata (PEP 723), which only uv and a few other tools read. */
const INLINE_METADATA = /^# \/\/\/ script\s*$/m

/**
 * Returns the command that providers run. Removes a prefix such as `uv run` or `poetry run`, unless uv can install the
 * requested packages on the provider. Wraps a shell line that was passed as one argument in `bash -c`. Maps absolute
 * paths inside the working directory to their sandbox paths.
 * @param hasInternet whether the program can reach the internet
 * @param root the uploaded directory
 * @throws UsageError for a runner's tasks, and for runner options that apply only to this machine
 */
export function toProviderCommand(
  command: readonly string[],
  folder: string,
  hasInternet = false,
  root = folder
): string[] {
  const [line = '', ...others] = command
  if (others.length === 0 && /\s/.test(line.trim()) && !existsSync(resolve(folder, line))) return ['bash', '-c', line]
  return withoutRunner(command, folder, hasInternet).map((word) => toSandboxPath(word, root))
}

/** Whether the command's runner gives a script with inline metadata its own environment. */
export function readsScriptMetadata([tool = '', verb, ...rest]: readonly string[]): boolean {
  return (
    /^(uv|pdm|hatch)$/.test(tool) &&
    verb === 'run' &&
    rest.find((word) => !word.startsWith('-'))?.endsWith('.py') === true
  )
}

/** The project runner, such as `uv run`, that a command starts with. */
export function runnerOf([tool = '', verb, ...rest]: readonly string[]): Runner | undefined {
  if (verb !== 'run' || !/^(uv|poetry|pdm|pixi)$/.test(tool)) return undefined
  return {
    tool,
    switches: rest.slice(
      0,
      rest.findIndex((word) => !NO_OP_RUNNER_FLAGS.test(word))
    )
  }
}

/** The environment named by `conda run` or a similar tool, or '' if none is. Undefined for other commands. */
export function condaRunName([tool = '', verb, ...rest]: readonly string[]): string | undefined {
  if (verb !== 'run' || !/^(conda|mamba|micromamba)$/.test(tool)) return undefined
  const [flag = '', name = ''] = rest.filter((word) => !NO_OP_RUNNER_FLAGS.test(word))
  return flag === '-n' || flag === '--name' ? name : ''
}

function withoutRunner(command: readonly string[], folder: string, hasInternet: boolean): string[] {
  const [tool = '', run] = command
  if (run !== 'run' || !RUNNERS.test(tool)) return [...command]
  let rest = command.slice(2)
  const withValue = /(conda|mamba)$/.test(tool) ? CONDA_ENV_FLAGS : undefined
  for (let [first = ''] = rest; withValue?.test(first) === true || NO_OP_RUNNER_FLAGS.test(first); [first = ''] = rest)
    rest = rest.slice(NO_OP_RUNNER_FLAGS.test(first) ? 1 : 2)
  if (rest[0] === '--') rest = rest.slice(1)
  const [program] = rest
  // Every provider has uv.
  const mayInstall = tool === 'uv' && hasInternet
  if (mayInstall && program !== undefined && (program.startsWith('-') || hasInlineMetadata(resolve(folder, program))))
    return [...command]
  if (tool === 'uv' && program === '-m') return ['python', ...rest]
  if (tool === 'uv' && program === '--script') return ['python', ...rest.slice(1)]
  if (program === undefined || program.startsWith('-'))
    throw new UsageError(
      `\`${tool} run\` is removed from the command on providers, and ${program === undefined ? 'no program follows it' : `its option ${program} has no meaning there`}`,
      `specify only the program: swarm run … -- python train.py; its packages come from the project's own files, or from --requirements${tool === 'uv' ? '. With --egress internet, uv can install them itself' : ''}`
    )
  refuseTask(tool, program, resolve(folder))
  return program.endsWith('.py') ? ['python', ...rest] : rest
}

function hasInlineMetadata(file: string): boolean {
  return statSync(file, { throwIfNoEntry: false })?.isFile() === true && INLINE_METADATA.test(peekText(file))
}

/** Maps a local path into the sandbox: `/home/ann/project/train.py` becomes `/work/train.py`. */
export function toSandboxPath(word: string, folder: string): string {
  // Providers take every `/work/…` for a path into the upload, so a project below `/work` can leave none as it is.
  if (folder.startsWith(`${SandboxPaths.work}/`) && word.startsWith(`${SandboxPaths.work}/`)) {
    if (isWithin(word, folder)) return SandboxPaths.work + word.slice(folder.length)
    if (existsSync(word.split('/', 3).join('/'))) return `/${word}`
  }
  if (!isAbsolute(word) || folder === '/' || !existsSync(word)) return word
  for (const [path, root] of [
    [word, folder],
    [realpathSync(word), realpathSync(folder)]
  ] as const) {
    if (isWithin(path, resolve(root))) return join(SandboxPaths.work, relative(root, path))
  }
  return word
}
