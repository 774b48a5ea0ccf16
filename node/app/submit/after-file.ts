/** Parses the flags after a job or service file, since commander stops looking for flags at the first argument. */
import { existsSync } from 'node:fs'
import { Command } from 'commander'
import { withCommonFlags } from '../command/command.ts'
import type { RunFlags } from './job/submission.ts'

/** Whether the first argument of `swarm run` or `swarm serve` is a YAML file rather than a program or a shell line. */
export function isYamlFile(argument = ''): boolean {
  return /\.ya?ml$/i.test(argument) && (!/\s/.test(argument) || existsSync(argument))
}

/**
 * @param name the command's name, for its help
 * @param parsedFlags the parsed flags that precede the file
 * @param remainingArgs the arguments that follow the file
 * @param addFlags adds the flags of the command
 * @returns the merged flags, and the remaining arguments
 */
export function flagsAroundFile<F extends RunFlags>(
  name: string,
  parsedFlags: F,
  remainingArgs: readonly string[],
  addFlags: (command: Command) => Command
): { flags: F; args: string[] } {
  const command = addFlags(withCommonFlags(new Command(name)))
    .argument('[program...]')
    .passThroughOptions()
  return continueParsing(command, parsedFlags, remainingArgs)
}

/** Parses the rest of a command line, so that a repeated flag behaves the same in any position. */
export function continueParsing<F extends RunFlags>(
  command: Command,
  parsedFlags: F,
  remainingArgs: readonly string[]
): { flags: F; args: string[] } {
  for (const [name, value] of Object.entries(parsedFlags)) command.setOptionValue(name, value)
  command.parse(remainingArgs, { from: 'user' })
  return { flags: command.opts<F>(), args: command.args }
}
