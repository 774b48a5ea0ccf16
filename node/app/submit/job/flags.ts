/** The flags of `swarm run`, which are also accepted after a job file. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { type Field, FIELD_HEADINGS, JOB_FIELDS } from '../../../jobs/fields/table.ts'
import { processOutput, warn } from '../../terminal/output.ts'
import { flagLabel } from './needs.ts'
import type { RunFlags } from './submission.ts'
import { unsetOption } from './unset.ts'

/** Collects the values of a flag that can be repeated. */
export function collectRepeated(value: string, previous?: string[]): string[] {
  return [...(previous ?? []), value]
}

type FlagParser = (value: string, previous?: string) => string

function warnOfReplaced(flag: string, value: string, previous: string | string[] = []): void {
  for (const dropped of [previous].flat().filter((each) => each !== value))
    warn(processOutput(false).err, `${flag} ${value} replaces ${flag} ${dropped}`)
}

/** Returns a parser for a flag that looks as if it could be repeated. The last value wins, with a warning. */
export function warnIfRepeated(flag: string): FlagParser {
  return (value, previous) => {
    warnOfReplaced(flag, value, previous)
    return value
  }
}

/** Returns a parser for a comma-separated list. It rejects a second, different value, unless that `mayReplace` it. */
export function rejectRepeatedList(
  flag: string,
  mayReplace?: (value: string, previous: string) => boolean
): FlagParser {
  return (value, previous) => {
    if (previous === undefined || previous === value || mayReplace?.(value, previous) === true) return value
    throw new InvalidArgumentError(`It would undo the first one. Pass ${flag} once, and separate names with commas.`)
  }
}

function addingParser(flag: string, { add, standsAlone }: Field['kind']) {
  return (value: string, previous?: string | string[]): string | string[] => {
    if (![value, previous ?? []].flat().some((each) => standsAlone?.(each)))
      return add?.(value, previous) ?? [previous ?? [], value].flat()
    warnOfReplaced(flag, value, previous)
    return value
  }
}

/** What the flags do that turn a field off. */
const NEGATIONS: ReadonlyMap<string, string> = new Map([
  ['strict', 'only report differences from the local run'],
  ['inPlace', 'run at /work with a temporary $HOME, and leave the result in its directory']
])

/** Adds a flag for each field, under the heading of its topic. */
export function addFlags<C extends Command>(command: C, fields: Readonly<Record<string, Field>>): C {
  const order = ({ topic = 'common' }: Field): number => Object.keys(FIELD_HEADINGS).indexOf(topic)
  for (const [name, field] of Object.entries(fields).toSorted(([, a], [, b]) => order(a) - order(b))) {
    const { kind, meaning, short, topic } = field
    const value = kind.placeholder === '' ? '' : ` <${kind.placeholder}>`
    const flags = `${short === undefined ? '' : `${short}, `}${flagLabel(name)}${value}`
    const option = new Option(flags, kind.repeat === 'adds' ? `${meaning}; can be repeated` : meaning)
    if (kind.repeat === 'adds') option.argParser(addingParser(flagLabel(name), kind))
    if (kind.repeat === 'only stricter') option.argParser(rejectRepeatedList(flagLabel(name), kind.isAsStrict))
    const negation = NEGATIONS.has(name)
      ? [new Option(flagLabel(name).replace('--', '--no-'), NEGATIONS.get(name))]
      : []
    for (const each of [option, ...negation])
      command.addOption(topic === undefined ? each : each.helpGroup(FIELD_HEADINGS[topic]))
  }
  return command
}

/** Adds `--yes`, which skips the privacy prompt, to a workload's command. */
export function withPrivacyQuestion<C extends Command>(command: C): C {
  return command.option('-y, --yes', 'warn instead of asking if strangers may receive variables or data')
}

/** Not a negation to commander, which would add `deputy: true` to every command's flags. */
export function noDeputyOption(): Option {
  const option = new Option('--no-deputy', 'with --detach: manage the work on this machine, not through your deputy')
  return Object.assign(option, { negate: false })
}

export const VERBOSE_HELP = 'in a terminal, also show each step: bids, the plan, leases and receipts'

/** Adds all flags of `swarm run` to a command. */
export function addRunFlags<C extends Command>(run: C): C {
  const { command: _, ...fields } = JOB_FIELDS
  return addFlags(run, fields)
    .optionsGroup(FIELD_HEADINGS.multiNode)
    .option('--no-per-node', 'run the program only once, even if the job file sets perNode')
    .optionsGroup(FIELD_HEADINGS.common)
    .addOption(unsetOption(Object.keys(fields), 'the job file or the earlier job'))
    .option('--dry-run', 'show the plan without running anything')
    .option('-d, --detach', 'print the job ID and return without waiting')
    .addOption(noDeputyOption())
    .option('-q, --quiet', "print only the program's output unless the run fails; useful for cron")
    .option('--verbose', VERBOSE_HELP)
    .option('-y, --yes', 'run without asking to confirm the plan, or who may see the job')
}

export interface RunFileFlags extends RunFlags {
  convert?: true
}

/** Also adds `--convert`, which the commands that re-run a job do not have. */
export function addRunFileFlags<C extends Command>(run: C): C {
  return addRunFlags(run).option('--convert', 'print the job file for a SkyPilot task, dstack task or Slurm script')
}
