/** Parses the flags after a job or service file, since commander stops looking for flags at the first argument. */
import { Command } from 'commander'
import { ALL_FIELDS, isRepeated } from '../../jobs/fields/parts.ts'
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
  command.parse(after, { from: 'user' })
  return { flags: mergeFlags(before, command.opts<F>()), args: command.args }
}

/** The values of repeatable flags are concatenated. */
function mergeFlags<F extends RunFlags>(before: F, after: F): F {
  const all = { ...before, ...after }
  for (const [name, field] of ALL_FIELDS)
    if (isRepeated(field) && before[name] && after[name])
      Object.assign(all, { [name]: [before[name], after[name]].flat() })
  return all
}
