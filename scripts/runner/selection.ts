/** Parses the arguments of `npm test` and the `npm run test:*` scripts. */
import { Command, InvalidArgumentError } from 'commander'
import { shardOf } from './shards.ts'
import { isIn, suiteOf, SUITES } from './suite.ts'
import { tierOf, TIERS } from './tiers.ts'

export interface Selection {
  files: string[]
  /** Run the files that have no result yet. */
  continue?: boolean
  /** Run the files whose last result is a failure. */
  failed?: boolean
  /** Save the durations that CI uses for planning. */
  record?: boolean
  /** How many system test files run in parallel. */
  lanes?: number
}

type Flags = Omit<Selection, 'files'> & { shard?: [index: number, count: number] }

const GROUPS = ['all', ...TIERS, ...SUITES]

/**
 * Selects test files by the arguments. Exits with a message if the arguments are invalid.
 * @param allFiles every test file
 */
export function select(args: string[], allFiles: string[]): Selection {
  const command: Command = new Command('scripts/test.ts')
    .argument('[group]', GROUPS.join(', '), 'all')
    .argument('[paths...]', 'only these files and directories, whatever their tier')
    .option('--shard <I/N>', 'only the I-th of N parts that take about the same time', parseShard)
    .option('--continue', 'run only the files that an interrupted run did not finish')
    .option('--failed', 'run only the files that failed when they last ran')
    .option('--lanes <N>', 'system files at once (default: from cores and memory)', parseLanes)
    .option('--record', 'write the durations by which CI plans, if every test has passed')
    .parse(args, { from: 'user' })
  const [group, pathArguments] = command.processedArgs as [string, string[]]
  const { shard = [1, 1], ...flags } = command.opts<Flags>()
  if (!GROUPS.includes(group)) command.error(`unknown group '${group}'; accepted: ${GROUPS.join(', ')}`)

  const paths = pathArguments.map((path) => path.replace(/^\.\//, '').replace(/\/$/, ''))
  const isSuite = SUITES.some((suite) => suite === group)
  const inGroup = allFiles.filter((file) =>
    isSuite ? suiteOf(file) === group : group === 'all' || paths.length > 0 || tierOf(file) === group
  )
  const unmatchedPaths = paths.filter((path) => !inGroup.some((file) => isIn(file, path)))
  // A directory may contain only tests of other suites, but a path with no tests at all is a typo.
  if (
    unmatchedPaths.some((path) => !allFiles.some((file) => isIn(file, path))) ||
    (paths.length > 0 && unmatchedPaths.length === paths.length)
  )
    command.error(`no test file in: ${unmatchedPaths.join(', ')}`)
  const chosen = inGroup.filter((file) => paths.length === 0 || paths.some((path) => isIn(file, path)))
  const files = shardOf(chosen, ...shard)
  if (flags.record === true && files.length < allFiles.length)
    command.error('--record needs every test: npm run test:all -- --record')
  return { files, ...flags }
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
