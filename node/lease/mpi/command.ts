/** Recognizes MPI's launchers in a job's command and in its shell scripts. */
import { readCommand } from '../../files/project/command.ts'

const LAUNCHER = /(^|\/)(mpirun|mpiexec)(\.(openmpi|mpich|hydra))?$/
const LOCAL_HOSTS = /\s(-H|--?hosts?)[\s=]+((localhost|127\.0\.0\.1)(:\d+)?,?)+\s/
/** Many programs have a `-f` too, so it counts only among the launcher's own options. */
const HOST_FILE = /\s--?(host|machine)file[\s=]|mpi(run|exec)\S*(\s+-\S+(\s+[^-\s]\S*)?)*\s+-f\s/

/** Whether the command is `mpirun` itself. */
export function isMpiLauncher([program = '']: readonly string[]): boolean {
  return LAUNCHER.test(program)
}

/**
 * Finds the lines that call `mpirun` in the command, and in the scripts and recipes in `dir` that it runs.
 * @param root the directory that becomes `/work`
 */
export function mpiLaunches(command: readonly string[], dir: string, root = dir): string[] {
  return readCommand(command, dir, root)
    .scripts.map(({ text }, index) => (index === 0 ? text : text.replaceAll(/\s#.*/g, '')))
    .flatMap((text) => text.replaceAll('\\\n', ' ').split('\n'))
    .filter((line) => line.split(/[\s;&|()"'`=]+/).some((word) => LAUNCHER.test(word)))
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
