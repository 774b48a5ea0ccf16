/**
 * Runs a CLI command. A node runs from a private copy of Swarm's files, so for `swarm start` this file and its imports
 * are loaded from that copy.
 */
import type { Command } from 'commander'
import { applyTimeZone } from '../submit/time-zone.ts'
import { execute } from '../command/command.ts'
import { expandSynonym } from '../command/guesses.ts'
import { exitOnClosedPipe } from '../terminal/output.ts'

/** @param isStartCommand whether the command is `start`, which keeps running when its output pipe closes */
export async function runCommand(rawArgv: string[], isStartCommand: boolean): Promise<void> {
  exitOnClosedPipe(isStartCommand)
  // A node follows the zone by itself, and needs the user's own value for that.
  if (!isStartCommand && process.env['TZ'] !== undefined) applyTimeZone(process.env['TZ'])
  const isRestart = isStartCommand && (await import('../daemon/again.ts')).isRestartedProcess(process.env)
  const argv = isRestart ? await restartArguments(rawArgv) : expandSynonym(rawArgv)
  process.exitCode = await execute(await programFor(argv, isStartCommand), argv)
}

/** Also changes `process.argv` and `process.env`, which a confined node and the next restart inherit. */
async function restartArguments(rawArgv: readonly string[]): Promise<string[]> {
  const { argv, env } = (await import('./update/removed-flags.ts')).withoutRemovedFlags(rawArgv)
  Object.assign(process.env, env)
  process.argv.splice(2, Infinity, ...argv)
  return argv
}

async function programFor(argv: readonly string[], isStartCommand: boolean): Promise<Command> {
  // `swarm --help start` prints the top-level help, which needs all commands.
  if (!isStartCommand || argv.some((word) => word === '--help' || word === '-h'))
    return await (await import('./program.ts')).createProgram(argv)
  const { addStartCommand, swarm } = await import('./start/command.ts')
  const program = swarm(argv)
  await addStartCommand(program, argv)
  return program
}
