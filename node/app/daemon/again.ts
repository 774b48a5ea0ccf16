/** Restarts a node with execve, using the currently installed version. Its pid, terminal and log stay the same. */
import { join } from 'node:path'
import { COMMANDS_FOLDER } from '../../core/installation.ts'
import { FIRST_START, firstStartAt } from '../../core/offering/lifetime.ts'
import type { NodeOutput } from './log-file.ts'
import { isConfined, RESTART_CODE } from '../../machine/privileged/monitor/confined.ts'

/** The environment variable that marks a restarted process. It is not a setting, so it has no SWARM_ prefix. */
const RESTART_VARIABLE = 'STARTED_AGAIN_OF_SWARM'

/** Whether this is a restart, in which case the user is not waiting at the node's terminal. */
export function isRestartedProcess(env: NodeJS.ProcessEnv): boolean {
  return env[RESTART_VARIABLE] !== undefined
}

/** Returns the /bin/sh arguments that restart this node, and the environment variables to add. */
export function restartCommand(): { argv: string[]; env: Record<string, string> } {
  const argv = [join(COMMANDS_FOLDER, 'swarm'), ...process.argv.slice(2)]
  return { argv, env: { [RESTART_VARIABLE]: 'true', [FIRST_START]: String(firstStartAt()) } }
}

/** @param logFile receives the output if the node's terminal was closed */
export function execRestart(err: NodeOutput, logFile: string): never {
  if (isConfined()) process.exit(RESTART_CODE)
  const { argv: command, env } = restartCommand()
  const shellArgv = err.hasMoved
    ? ['/bin/sh', '-c', 'exec "$@" >>"$0" 2>&1 </dev/null', logFile, ...command]
    : ['/bin/sh', ...command]
  if (process.execve === undefined) throw new Error('this Node.js version cannot restart the node; run: swarm start')
  return process.execve('/bin/sh', shellArgv, { ...process.env, ...env })
}
