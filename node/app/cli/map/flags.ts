/** The flags of `swarm map`, which are also accepted after the inputs. */
import { Command } from 'commander'
import { reworded } from '../../../jobs/fields/parts.ts'
import { MACHINE_FIELDS, PROGRAM_FIELDS } from '../../../jobs/fields/table.ts'
import { type CommonFlags, withCommonFlags } from '../command/command.ts'
import { UsageError } from '../command/errors.ts'
import { addFlags } from '../run/submission/flags.ts'
import type { RunFlags } from '../run/submission/submission.ts'

export interface MapFlags extends RunFlags, CommonFlags {
  chunk?: string
  header?: boolean
  maxCost?: string
  check?: string
  tolerance?: string
  compare?: string
}

export function addMapFlags<C extends Command>(map: C): C {
  map
    .option('--name <NAME>', "name of the map (default: the program's); one with this name does only what is missing")
    .option('--chunk <N>', 'cut each file into pieces of so many lines (default: a file is a piece)')
    .option('--header', 'with --chunk: repeat the first line of each file, such as the header of a CSV, in each piece')
  const ofMap = reworded({
    output: 'folder for the results (default: swarm-results/NAME)',
    by: 'when all should be done, like 18:00 or 3h; no more providers are taken than that needs'
  })
  return addFlags(map, { ...ofMap, ...MACHINE_FIELDS, ...PROGRAM_FIELDS })
    .option('--max-cost <CREDITS>', 'most that all pieces together may cost (default: no limit)')
    .option(
      '--check <SHARE>',
      'do this share of the pieces at a second provider too, like 5%, and compare (default: none)'
    )
    .option('--tolerance <SHARE>', 'with --check: numbers in results may differ by this share, like 0.001 (default: 0)')
    .option(
      '--compare <PROGRAM>',
      'with --check: a program of this machine that gets two files, and ends with 0 if they are the same'
    )
    .option('-d, --detach', 'do not wait for the results')
}

export interface Typed {
  flags: MapFlags
  inputs: string[]
  /** What follows the two dashes. */
  program: string[]
}

/**
 * Commander stops looking for flags at the first input.
 * @throws UsageError if there are no inputs, or no program
 */
export function readTyped(before: MapFlags, args: readonly string[]): Typed {
  const example = "like this: swarm map 'audio/*.mp3' -- python transcribe.py {}"
  const dashes = args.indexOf('--')
  if (dashes < 0)
    throw new UsageError(
      'the inputs and the program are missing, or one of them',
      `put two dashes between them, ${example}`
    )
  const rest = addMapFlags(withCommonFlags(new Command('map'))).argument('[input...]')
  rest.parse(args.slice(0, dashes), { from: 'user' })
  const program = args.slice(dashes + 1)
  if (rest.args.length === 0) throw new UsageError('there are no inputs', `name them before the two dashes, ${example}`)
  if (program.length === 0) throw new UsageError('there is no program', `put it after the two dashes, ${example}`)
  return { flags: { ...before, ...rest.opts<MapFlags>() }, inputs: rest.args, program }
}
