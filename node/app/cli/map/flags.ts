/** The flags of `swarm map`, which are also accepted after the inputs. */
import { Command } from 'commander'
import { withDescriptions } from '../../../jobs/fields/parts.ts'
import { FIELD_HEADINGS, JOB_FIELDS, MACHINE_FIELDS, PROGRAM_FIELDS } from '../../../jobs/fields/table.ts'
import { type CommonFlags, withCommonFlags } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { continueParsing } from '../../submit/after-file.ts'
import { addFlags, noDeputyOption, withPrivacyQuestion } from '../../submit/job/flags.ts'
import type { RunFlags } from '../../submit/job/submission.ts'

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
    .optionsGroup(FIELD_HEADINGS.common)
    .option('--name <NAME>', "map name; reusing a name runs only the missing pieces (default: the program's name)")
    .option('--chunk <N>', 'split each file into pieces of this many lines (default: one piece per file)')
    .option('--header', 'with --chunk: repeat the first line of each file, such as a CSV header, in every piece')
  const mapFields = withDescriptions({
    output: 'directory for the results (default: swarm-results/NAME)',
    by: 'deadline for all pieces, like 18:00 or 3h; uses only as many providers as needed to meet it',
    grace: 'grace period for running pieces when their worker is stopped (default: 30s)'
  })
  return addFlags(withPrivacyQuestion(map), {
    ...mapFields,
    ...MACHINE_FIELDS,
    ...PROGRAM_FIELDS,
    inPlace: JOB_FIELDS.inPlace,
    acceptLoss: JOB_FIELDS.acceptLoss
  })
    .option('--max-cost <AMOUNT>', 'maximum total cost of all pieces, in credits or like 5USD (default: no limit)')
    .option('-d, --detach', 'do not wait for the results')
    .addOption(noDeputyOption())
    .optionsGroup('Result verification:')
    .option(
      '--check <SHARE>',
      'rerun this share of the pieces, like 5%, on a second provider and compare the results (default: none)'
    )
    .option(
      '--tolerance <SHARE>',
      'with --check: relative tolerance for numbers in the results, like 0.001 (default: 0)'
    )
    .option('--compare <PROGRAM>', 'with --check: local program that receives two files and exits with 0 if they match')
}

export interface MapArguments {
  flags: MapFlags
  inputs: string[]
  /** The arguments after `--`. */
  program: string[]
}

/**
 * Splits the arguments into flags, inputs and the program. This needs a second parse, because Commander stops looking
 * for flags at the first input.
 * @throws UsageError if there are no inputs, or no program
 */
export function parseMapArguments(leadingFlags: MapFlags, args: readonly string[]): MapArguments {
  const example = "like this: swarm map 'audio/*.mp3' -- python transcribe.py {}"
  const separatorIndex = args.indexOf('--')
  if (separatorIndex < 0)
    throw new UsageError('the inputs or the program are missing', `separate them with two dashes, ${example}`)
  const parser = addMapFlags(withCommonFlags(new Command('map'))).argument('[input...]')
  const { flags, args: inputs } = continueParsing(parser, leadingFlags, args.slice(0, separatorIndex))
  const program = args.slice(separatorIndex + 1)
  if (inputs.length === 0) throw new UsageError('there are no inputs', `list them before two dashes, ${example}`)
  if (program.length === 0) throw new UsageError('there is no program', `put it after two dashes, ${example}`)
  return { flags, inputs, program }
}
