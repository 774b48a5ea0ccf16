/** Parses the flags after a job or service file, since commander stops looking for flags at the first argument. */
import { Command } from 'commander'
import { withCommonFlags } from '../command/command.ts'
import type { RunFlags } from './job/submission.ts'

/** Whether the first word after `swarm run` or `swarm serve` names a file, and not a program. */
export function isYamlFile(word = ''): boolean {
  return /\.ya?ml$/i.test(word)
}

/**
 * @param name the command's name, for its help
 * @param before the flags before the file
 * @param after all words after it
 * @param addFlags adds the flags of the command
 * @returns the flags of both, and the remaining arguments
 */
export function flagsAroundFile<F extends RunFlags>(
  name: string,
  before: F,
  after: readonly string[],
  addFlags: (command: Command) => Command
): { flags: F; args: string[] } {
  const command = addFlags(withCommonFlags(new Command(name)))
    .argument('[program...]')
    .passThroughOptions()
  return continueParsing(command, before, after)
}

/** Parses the rest of a command line, so that a repeated flag acts the same wherever it stands. */
export function continueParsing<F extends RunFlags>(
  command: Command,
  before: F,
  after: readonly string[]
): { flags: F; args: string[] } {
  for (const [name, value] of Object.entries(before)) command.setOptionValue(name, value)
  command.parse(after, { from: 'user' })
  return { flags: command.opts<F>(), args: command.args }
}
