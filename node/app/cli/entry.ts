/** Runs a command. For a node this file and all that it imports come from the node's own copy. */
import type { Command } from 'commander'
import { execute } from '../command/command.ts'
import { exitOnClosedPipe } from '../terminal/output.ts'

/** @param isNode whether the command is `start`, which keeps running if nobody reads its output any more */
export async function runCommand(argv: string[], isNode: boolean): Promise<void> {
  exitOnClosedPipe(isNode)
  process.exitCode = await execute(await programFor(argv, isNode), argv)
}

async function programFor(argv: readonly string[], isNode: boolean): Promise<Command> {
  // `swarm --help start` lists all commands.
  if (!isNode || argv.some((word) => word === '--help' || word === '-h'))
    return await (await import('./program.ts')).createProgram(argv)
  const { addStartCommand, swarm } = await import('./start/command.ts')
  const program = swarm(argv)
  await addStartCommand(program, argv)
  return program
}
