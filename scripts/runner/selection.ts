/** Parses the arguments of `npm test`, the `npm run test:*` scripts and `.ci/run`. */
import { Command, InvalidArgumentError } from 'commander'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { ROOT } from '../root.ts'
import { coveringTests } from './coverage.ts'
import { changedSince } from './git.ts'
import { isQuick, PART_NAMES, partOf, tierOf } from './parts.ts'
import { shardOf } from './shards.ts'
import { suiteOf, SUITES } from './suite.ts'

export interface Selection {
  files: string[]
  /** Print the files instead of running them. */
  list?: boolean
  json?: boolean
  /** Run the files that have no result yet. */
  continue?: boolean
  /** Run the files whose last result is a failure. */
  failed?: boolean
  /** Save the durations of the files that pass. */
  record?: boolean
  /** How many system test files run in parallel. */
  lanes?: number
}

type Flags = Omit<Selection, 'files'> & { shard?: [index: number, count: number]; since?: string }

/** The files of each npm script. */
const SCRIPTS: Record<string, (file: string) => boolean> = {
  all: () => true,
  quick: isQuick,
  tier1: (file) => tierOf(file) === 1,
  tier2: (file) => tierOf(file) === 2
}

const GROUPS = [...Object.keys(SCRIPTS), ...SUITES, ...PART_NAMES]

/**
 * Selects test files by the arguments. Exits with a message if the arguments are invalid.
 * @param allFiles every test file
 */
export function select(args: string[], allFiles: string[], defaultGroup = 'all'): Selection {
  const command: Command = new Command('scripts/test.ts')
    .argument('[group]', GROUPS.join(', '), defaultGroup)
    .argument('[paths...]', 'only these files and directories')
    .option('--since <COMMIT>', 'only the system and network files that cover the changes since this commit')
    .option('--list', 'print the files by part, and run nothing')
    .option('--json', 'with --list: print JSON')
    .option('--shard <I/N>', 'only the I-th of N shares that take about the same time', parseShard)
    .option('--continue', 'run only the files that an interrupted run did not finish')
    .option('--failed', 'run only the files that failed when they last ran')
    .option('--lanes <N>', 'system files at once (default: from cores and memory)', parseLanes)
    .option('--record', 'save how long the system files took, so that the longest start first')
    .parse(args, { from: 'user' })
  const [group, pathArguments] = command.processedArgs as [string, string[]]
  const { shard = [1, 1], since, ...flags } = command.opts<Flags>()
  if (!GROUPS.includes(group)) command.error(`unknown group '${group}'; accepted: ${GROUPS.join(', ')}`)
  if (flags.json === true && flags.list !== true) command.error('--json needs --list')

  const paths = pathArguments.map((path) => path.replace(/^\.\//, '').replace(/\/$/, ''))
  // An npm script runs any file that is named.
  const isInScript = (file: string): boolean =>
    group in SCRIPTS && (paths.length > 0 || SCRIPTS[group]?.(file) === true)
  const inGroup = allFiles.filter((file) => isInScript(file) || suiteOf(file) === group || partOf(file) === group)
  const unmatchedPaths = paths.filter((path) => !inGroup.some((file) => isWithin(file, path)))
  // A directory may contain only tests of other suites, but a path with no tests at all is a typo.
  if (
    unmatchedPaths.some((path) => !allFiles.some((file) => isWithin(file, path))) ||
    (paths.length > 0 && unmatchedPaths.length === paths.length)
  )
    command.error(`no test file in: ${unmatchedPaths.join(', ')}`)
  let chosen = inGroup.filter((file) => paths.length === 0 || paths.some((path) => isWithin(file, path)))
  if (since !== undefined) {
    const changed = changedSince(ROOT, since) ?? command.error(`this clone has no commit '${since}': see \`git log\``)
    chosen = coveringTests(changed, chosen)
  }
  return { files: shardOf(chosen, ...shard), ...flags }
}

function parseShard(text: string): [number, number] {
  const [index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? []
  if (index < 1 || index > count) throw new InvalidArgumentError('Expected I/N with I from 1 to N, such as 1/3.')
  return [index, count]
}

function parseLanes(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Expected a whole number from 1.')
  return Number(text)
}
