/** Recognizes MPI's launchers in a job's command. */

const LAUNCHER = /(^|\/)(mpirun|mpiexec)(\.(openmpi|mpich|hydra))?$/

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
