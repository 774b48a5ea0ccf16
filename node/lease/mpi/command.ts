/** Recognizes MPI's launchers in a job's command. */

const LAUNCHER = /(^|\/)(mpirun|mpiexec)(\.(openmpi|mpich|hydra))?$/
const LOCAL_HOSTS = /\s(-H|--?hosts?)[\s=]+((localhost|127\.0\.0\.1)(:\d+)?,?)+\s/

/** Whether the command is `mpirun` itself. */
export function isMpiLauncher([program = '']: readonly string[]): boolean {
  return LAUNCHER.test(program)
}

/** Whether the command has `mpirun` anywhere, as in `bash -c 'make && mpirun ./a.out'`. */
export function namesMpiLauncher(command: readonly string[]): boolean {
  return command.flatMap((word) => word.split(/[\s;&|()]+/)).some((word) => LAUNCHER.test(word))
}

/** Whether the job's own variables ask for a separate MPI world on each member. */
export function isMpiLocal(env: Readonly<Record<string, string>>): boolean {
  return env['SWARM_MPI'] === 'local' || env['WORLD_SIZE'] === '1'
}

/** Says where a job on several providers may not start the processes that its user expects. */
export function mpiWarning(command: readonly string[], isPerNode: boolean): string | undefined {
  if (isPerNode && isMpiLauncher(command))
    return 'only rank 0 runs mpirun, for all providers; for a separate run on each, pass --env SWARM_MPI=local'
  if (namesMpiLauncher(command) && LOCAL_HOSTS.test(command.join(' ')))
    return "mpirun's host list names only localhost, so the other providers stay idle; remove it"
  return undefined
}
