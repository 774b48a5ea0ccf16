/** Runs the tests of a tier or a suite, for `npm test` and the like. The last line of the output is `N passed, N failed`. */
import { addTotals, closingLine } from './runner/tap.ts'
import { type Failure, findTests, runSuite, type SuiteName, type SuiteResult } from './runner/suite.ts'
import { tierOf, TIERS } from './runner/tiers.ts'

const ALL: SuiteName[] = ['unit', 'python', 'network', 'system']
const SUITES: Record<string, SuiteName[]> = {
  quick: ALL,
  slow: ALL,
  release: ALL,
  all: ALL,
  unit: ['unit'],
  python: ['python'],
  network: ['network'],
  system: ['system']
}

async function main(which: string, paths: string[]): Promise<void> {
  const suites = SUITES[which]
  if (suites === undefined)
    throw new Error(`unknown suite '${which}'; accepted: ${Object.keys(SUITES).join(', ')}, then files or folders`)
  // Files and folders that are named run whole, whatever their tier.
  const isTier = TIERS.some((tier) => tier === which) && paths.length === 0
  const results: SuiteResult[] = []
  for (const suite of suites) {
    const files = findTests(suite, paths).filter((file) => !isTier || tierOf(file) === which)
    if (files.length === 0) continue
    const started = performance.now()
    console.log(`${suite}: ${files.length} files`)
    const result = await runSuite(suite, files)
    results.push(result)
    console.log(`${suite}: ${closingLine(result.totals)} in ${((performance.now() - started) / 1000).toFixed(1)} s`)
    console.log(`longest: ${describeLongest(result)}\n`)
  }
  const skips = results.flatMap((result) => result.skips)
  if (skips.length > 0)
    console.log(`skipped tests and what they need:\n${skips.map((title) => `  ${title}`).join('\n')}\n`)
  const failures = results.flatMap((result) => result.failures)
  if (failures.length > 0) console.log(`failed tests:\n${failures.map(describeFailure).join('\n')}\n`)
  if (results.length === 0) console.log(`no test file in: ${paths.join(', ')}`)
  process.exitCode = results.length === 0 ? 1 : (results.find((result) => result.status !== 0)?.status ?? 0)
  console.log(closingLine(addTotals(results.map((result) => result.totals))))
}

/** Names the files that took longest. */
function describeLongest({ times }: SuiteResult): string {
  const longest = times.toSorted((a, b) => b.ms - a.ms).slice(0, 5)
  return longest.map(({ file, ms }) => `${file} ${(ms / 1000).toFixed(1)} s`).join(', ')
}

/** Describes a failure again at the end of the output, because readers of a long log begin there. */
function describeFailure({ title, lines }: Failure): string {
  return [`  ✗ ${title}`, ...lines.map((line) => `    ${line}`)].join('\n')
}

await main(process.argv[2] ?? 'all', process.argv.slice(3))
