/** Recognizes MPI's launchers in a job's command and in its shell scripts. */
import { readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'

const LAUNCHER = /(^|\/)(mpirun|mpiexec)(\.(openmpi|mpich|hydra))?$/
const LOCAL_HOSTS = /\s(-H|--?hosts?)[\s=]+((localhost|127\.0\.0\.1)(:\d+)?,?)+\s/
/** Many programs have a `-f` too, so it counts only among the launcher's own options. */
const HOST_FILE = /\s--?(host|machine)file[\s=]|mpi(run|exec)\S*(\s+-\S+(\s+[^-\s]\S*)?)*\s+-f\s/
const MAX_SCRIPTS = 32
const MAX_SCRIPT_BYTES = 256 * 1024

/** Whether the command is `mpirun` itself. */
export function isMpiLauncher([program = '']: readonly string[]): boolean {
  return LAUNCHER.test(program)
}

/**
 * Finds the lines that call `mpirun` in the command, and recursively in the shell scripts in `dir` that it references.
 * @param root the directory that becomes `/work`
 */
export function mpiLaunches(command: readonly string[], dir: string, root = dir): string[] {
  const texts = new Set([command.join(' ')])
  const folders = new Set(['.'])
  for (const text of dir === '' ? [] : texts) {
    const words = wordsOf(text).map((word) => word.replace(/^\/work(?=\/|$)/, () => resolve(root)))
    for (const folder of words.filter((_, at) => words[at - 1] === 'cd')) folders.add(folder)
    for (const word of new Set(words))
      for (const folder of folders)
        if (texts.size <= MAX_SCRIPTS) texts.add(shellScript(root, resolve(dir, folder, word)))
  }
  return [...texts]
    .flatMap((text) => text.replaceAll('\\\n', ' ').split('\n'))
    .filter((line) => wordsOf(line).some((word) => LAUNCHER.test(word)))
}

function wordsOf(text: string): string[] {
  return text.split(/[\s;&|()"'`=]+/)
}

/** Returns a script's text without comments. Returns '' unless `name` is a shell script in `dir`. */
function shellScript(dir: string, name: string): string {
  const path = resolve(dir, name)
  if (!path.startsWith(`${resolve(dir)}/`)) return ''
  try {
    const stats = statSync(path)
    const text = stats.isFile() && stats.size <= MAX_SCRIPT_BYTES ? readFileSync(path, 'utf8') : ''
    return /\.(ba)?sh$/.test(name) || /^#!.*sh\b/.test(text) ? text.replaceAll(/(^|\s)#.*/g, '$1') : ''
  } catch {
    // Most arguments are not files.
    return ''
  }
}

/** Whether the job's own variables ask for a separate MPI world on each member. */
export function isMpiLocal(env: Readonly<Record<string, string>>): boolean {
  return env['SWARM_MPI'] === 'local' || env['WORLD_SIZE'] === '1'
}

/** Returns a warning if a job on several providers may not start the MPI processes that the user expects. */
export function mpiWarning(
  command: readonly string[],
  dir: string,
  isPerNode: boolean,
  root = dir
): string | undefined {
  if (isPerNode && isMpiLauncher(command))
    return 'only rank 0 runs mpirun, for all providers; for a separate run on each, pass --env SWARM_MPI=local'
  const launches = mpiLaunches(command, dir, root)
  if (launches.some((line) => LOCAL_HOSTS.test(line)))
    return "mpirun's host list names only localhost, so the other providers stay idle; remove it"
  if (launches.some((line) => HOST_FILE.test(line)))
    return 'mpirun has its own host file, so providers that are not in it stay idle; remove that flag to use them all'
  return undefined
}
