/** Runs a command. For a node this file and all that it imports come from the node's own copy. */
import type { Command } from 'commander'
import { execute } from '../command/command.ts'
import { withoutSynonym } from '../command/guesses.ts'
import { exitOnClosedPipe } from '../terminal/output.ts'

/** @param isNode whether the command is `start`, which keeps running if nobody reads its output any more */
export async function runCommand(typed: string[], isNode: boolean): Promise<void> {
  exitOnClosedPipe(isNode)
  const argv = withoutSynonym(typed)
  process.exitCode = await execute(await programFor(argv, isNode), argv)
}

async function programFor(argv: readonly string[], isNode: boolean): Promise<Command> {
  // `swarm --help start` is the help of the whole program.
  if (!isNode || argv.some((word) => word === '--help' || word === '-h'))
    return await (await import('./program.ts')).createProgram(argv)
  const { addStartCommand, swarm } = await import('./start/command.ts')
  const program = swarm(argv)
  await addStartCommand(program, argv)
  return program
}
