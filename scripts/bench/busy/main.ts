/** `npm run bench:busy`: what a simulated network costs each node, idle and with a backlog. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { CASE, parseCase } from './case.ts'
import { BusyRun } from './run.ts'
import { plotOf, type Result, round, SUITE, tableOf } from './suite.ts'

const FLAGS = {
  seeds: { type: 'string' },
  save: { type: 'string' },
  load: { type: 'string' },
  baseline: { type: 'string' },
  plot: { type: 'string' },
  help: { type: 'boolean' }
} as const

const HELP = `Usage: npm run bench:busy -- [PART…] [PARAMETER=VALUE…] [flags]

Without arguments, all parts run. Parameters alone run one case; with parts, they override those of each case.
Each run prints a line of JSON. Progress and the final table go to stderr.

  --seeds 1,2,3    the seeds to run
  --save FILE      appends each run to this file
  --load FILE      runs nothing, and reports the saved runs
  --baseline FILE  saved runs to compare with, such as those of another commit
  --plot FILE      draws the part "scale" as SVG

Parts, which "table" or "scale/busy" select together:
${SUITE.map(({ name, words }) => `  ${name.padEnd(17)}${words}`).join('\n')}

Parameters:
${Object.entries(CASE.shape)
  .map(([name, type]) => `  ${`${name}=${type.parse(undefined) ?? ''}`.padEnd(17)}${type.description}`)
  .join('\n')}`

function casesOf(part: string): typeof SUITE {
  const cases = SUITE.filter(({ name }) => `${name}/`.startsWith(`${part}/`))
  if (cases.length === 0) throw new Error(`unknown part '${part}'; --help lists the parts`)
  return cases
}

function runCases(args: readonly string[], seedList: string | undefined, file: string | undefined): Result[] {
  if (!/^\d+(,\d+)*$/.test(seedList ?? '1')) throw new Error(`--seeds ${seedList}: expected a list such as 1,2,3`)
  // A bad path fails before the first run.
  if (file !== undefined) appendFileSync(file, '')
  const overrides = args.filter((word) => word.includes('='))
  const named = args.length === 0 ? SUITE : args.filter((word) => !word.includes('=')).flatMap(casesOf)
  const cases = named.length > 0 ? named : [{ name: overrides.join(' '), words: '', seeds: 1 }]
  return cases.flatMap(({ name, words, seeds }) => {
    const spec = parseCase([...words.split(' ').filter(Boolean), ...overrides])
    return (seedList?.split(',').map(Number) ?? Array.from({ length: seeds }, (_, at) => at + 1)).map((seed) => {
      const values = new BusyRun(spec, seed).measure((line) => console.error(`${name}, seed ${seed}: ${line}`))
      const result = { name, spec, seed, values }
      if (file !== undefined) appendFileSync(file, `${JSON.stringify(result)}\n`)
      const rounded = Object.entries(values).map(([key, value]) => [
        key,
        Number.isInteger(value) ? value : round(value)
      ])
      console.log(JSON.stringify({ ...result, values: Object.fromEntries(rounded) }))
      return result
    })
  })
}

function readResults(file: string): Result[] {
  const lines = readFileSync(file, 'utf8').split('\n').filter(Boolean)
  return lines.map((line) => JSON.parse(line) as Result)
}

function main(): void {
  const { values: flags, positionals } = parseArgs({ options: FLAGS, allowPositionals: true })
  if (flags.help) return console.log(HELP)
  if (flags.load !== undefined && (positionals[0] ?? flags.seeds ?? flags.save) !== undefined)
    throw new Error('--load reports all saved runs: leave out parts, parameters, --seeds and --save')
  const baseline = flags.baseline === undefined ? [] : readResults(flags.baseline)
  const results = flags.load === undefined ? runCases(positionals, flags.seeds, flags.save) : readResults(flags.load)
  console.error(tableOf(results, baseline))
  if (flags.plot !== undefined) writeFileSync(flags.plot, `${plotOf(results, baseline)}\n`)
  const broken = results.find(({ values }) => values['violations'] !== 0)
  if (broken !== undefined) throw new Error(`${broken.name} broke an invariant with seed ${broken.seed}`)
}

try {
  main()
} catch (error) {
  console.error((error as Error).message)
  process.exitCode = 1
}
