/** Starts a node again in the same process, with the version that is installed by now. Pid, terminal and log stay the same. */
import { join } from 'node:path'
import { COMMANDS_FOLDER } from '../../core/installation.ts'
import { FIRST_START, firstStartAt } from '../../core/offering/lifetime.ts'
import type { NodeOutput } from './log-file.ts'

/** Marks a process in which a node starts again. It is no setting, and so it does not begin with SWARM_. */
const MARK = 'STARTED_AGAIN_OF_SWARM'

/** Whether somebody waits for this start elsewhere, and not at its terminal. */
export function isStartedAgain(env: NodeJS.ProcessEnv): boolean {
  return env[MARK] !== undefined
}

/** @param logFile where the node continues if its terminal was closed */
export function startAgain(err: NodeOutput, logFile: string): never {
  const command = [join(COMMANDS_FOLDER, 'swarm'), ...process.argv.slice(2)]
  const words = err.hasMoved
    ? ['/bin/sh', '-c', 'exec "$@" >>"$0" 2>&1 </dev/null', logFile, ...command]
    : ['/bin/sh', ...command]
  if (process.execve === undefined) throw new Error('this Node.js version cannot restart the node; run: swarm start')
  return process.execve('/bin/sh', words, { ...process.env, [MARK]: 'true', [FIRST_START]: String(firstStartAt()) })
}
