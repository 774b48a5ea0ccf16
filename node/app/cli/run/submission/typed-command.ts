/** Reads a command as people type it at home, and makes of it what runs at a provider. */
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { Inside } from '../../../../lease/sandbox/spec.ts'
import { UsageError } from '../../command/errors.ts'

/** Tools that run a program in the environment of its project, as in `uv run`. A job has these packages already. */
const RUNNERS = /^(uv|poetry|pdm|pipenv|pixi|rye|hatch|conda|mamba|micromamba)$/

/** Flags of `conda run` and its like that are followed by an environment. */
const ENVIRONMENT = /^(-n|--name|-p|--prefix)$/

/** Switches of these tools that change nothing where the packages are there already. */
const SWITCHES =
  /^--(active|exact|frozen|isolated|locked|no-dev|no-project|no-sync|offline|no-capture-output|live-stream)$/

/** How a script begins the list of its own packages, which only uv and a few others read. */
const OWN_PACKAGES = /^# \/\/\/ script\s*$/m

/** Such a list that is not empty. */
const SOME_PACKAGES = /^# \/\/\/ script\s*$[^]*?^#\s*dependencies\s*=\s*\[[\s#]*["']/m

/**
 * Returns the command for the providers:
 * - without `uv run`, `poetry run` and the like in front, unless uv can install there what it is asked for;
 * - with `bash -c` before a whole shell line that was typed as one word;
 * - with the places that the files of the working directory have there, where they were named by their path on this machine.
 * @param hasInternet whether the program can reach the internet
 * @param namesPackages whether the user has said which packages to install, or none
 * @throws UsageError for options of a runner that mean something only on this machine, and for a script's own packages
 */
export function typedCommand(
  command: readonly string[],
  folder: string,
  hasInternet = false,
  namesPackages = false
): string[] {
  const [line = '', ...others] = command
  if (others.length === 0 && /\s/.test(line.trim()) && !existsSync(resolve(folder, line))) return ['bash', '-c', line]
  return withoutRunner(command, folder, hasInternet, namesPackages).map((word) => placeInside(word, folder))
}

function withoutRunner(
  command: readonly string[],
  folder: string,
  hasInternet: boolean,
  namesPackages: boolean
): string[] {
  const [tool = '', run] = command
  if (run !== 'run' || !RUNNERS.test(tool)) return [...command]
  let rest = command.slice(2)
  const withValue = /(conda|mamba)$/.test(tool) ? ENVIRONMENT : undefined
  for (let [first = ''] = rest; withValue?.test(first) === true || SWITCHES.test(first); [first = ''] = rest)
    rest = rest.slice(SWITCHES.test(first) ? 1 : 2)
  if (rest[0] === '--') rest = rest.slice(1)
  const [program] = rest
  // Every provider has uv.
  const mayInstall = tool === 'uv' && hasInternet
  if (mayInstall && program !== undefined && (program.startsWith('-') || hasOwnPackages(resolve(folder, program))))
    return [...command]
  if (program === undefined || program.startsWith('-'))
    throw new UsageError(
      `\`${tool} run\` is removed from the command on providers, and ${program === undefined ? 'no program follows it' : `its option ${program} has no meaning there`}`,
      `specify only the program: swarm run … -- python train.py; its packages come from the project's own files, or from --requirements${tool === 'uv' ? '. With --egress internet, uv can install them itself' : ''}`
    )
  // These tools ignore the project's packages for such a script, so the job would run with other ones.
  if (/^(uv|pdm|hatch)$/.test(tool) && !namesPackages && hasOwnPackages(resolve(folder, program), SOME_PACKAGES))
    throw new UsageError(
      `${program} lists its own packages in \`# /// script\`, which would not be installed for the job`,
      `write them to a file with \`uv export --script ${program} -o FILE\` and add --requirements FILE, or let \`uv run\` install them with --egress internet`
    )
  return program.endsWith('.py') ? ['python', ...rest] : rest
}

function hasOwnPackages(file: string, list = OWN_PACKAGES): boolean {
  return statSync(file, { throwIfNoEntry: false })?.isFile() === true && list.test(readFileSync(file, 'latin1'))
}

/** `/home/ann/project/train.py` is `/work/train.py` at a provider. */
export function placeInside(word: string, folder: string): string {
  if (!isAbsolute(word) || folder === '/' || !existsSync(word)) return word
  for (const [path, top] of [
    [word, folder],
    [realpathSync(word), realpathSync(folder)]
  ] as const) {
    const inside = relative(top, path)
    if (!inside.startsWith('..') && !isAbsolute(inside)) return join(Inside.work, inside)
  }
  return word
}
