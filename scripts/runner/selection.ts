/** Reads the arguments of `npm test` and its siblings. */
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
  record?: boolean
  lanes?: number
}

type Flags = Omit<Selection, 'files'> & { shard?: [index: number, count: number] }

const GROUPS = ['all', ...TIERS, ...SUITES]

/** Exits with a message if the arguments are wrong. @param all every test file */
export function select(args: string[], all: string[]): Selection {
  const command: Command = new Command('scripts/test.ts')
    .argument('[group]', GROUPS.join(', '), 'all')
    .argument('[paths...]', 'only these files and directories, whatever their tier')
    .option('--shard <I/N>', 'only the I-th of N parts that take about the same time', parseShard)
    .option('--continue', 'run only the files that an interrupted run did not finish')
    .option('--failed', 'run only the files that failed when they last ran')
    .option('--lanes <N>', 'system files at once (default: from cores and memory)', parseLanes)
    .option('--record', 'write the durations by which CI plans, if every test has passed')
    .parse(args, { from: 'user' })
  const [group, named] = command.processedArgs as [string, string[]]
  const { shard = [1, 1], ...flags } = command.opts<Flags>()
  if (!GROUPS.includes(group)) command.error(`unknown group '${group}'; accepted: ${GROUPS.join(', ')}`)

  const paths = named.map((path) => path.replace(/^\.\//, '').replace(/\/$/, ''))
  const isSuite = SUITES.some((suite) => suite === group)
  const inGroup = all.filter((file) =>
    isSuite ? suiteOf(file) === group : group === 'all' || paths.length > 0 || tierOf(file) === group
  )
  const empty = paths.filter((path) => !inGroup.some((file) => isIn(file, path)))
  // A directory may have only tests of other suites, but a path without any test is a typing mistake.
  if (
    empty.some((path) => !all.some((file) => isIn(file, path))) ||
    (paths.length > 0 && empty.length === paths.length)
  )
    command.error(`no test file in: ${empty.join(', ')}`)
  const chosen = inGroup.filter((file) => paths.length === 0 || paths.some((path) => isIn(file, path)))
  const files = shardOf(chosen, ...shard)
  if (flags.record === true && files.length < all.length)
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
