/** `npm run bench -- --against COMMIT`: measures that commit and the checkout in alternating pairs. */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { execa } from 'execa'
import { Watchdog } from '../../testnet/local/watchdog.ts'
import { ROOT } from '../root.ts'
import { type Entry, median } from './bench.ts'

const RUN_TIMEOUT_MS = 3_600_000

export type Side = 'commit' | 'checkout'
/** What `--json` prints for one run. */
export type BenchRunOutput = Record<string, { value: number | null; unit: string; reason?: string }>

export interface Comparison extends Record<Side, number> {
  unit: string
  /** The median of `ratios`. */
  ratio: number
  /** The checkout's value divided by the commit's, for each pair. */
  ratios: number[]
}

/**
 * Measures both sides `pairs` times. The order alternates, so that a machine that warms up or slows down favors neither
 * side.
 */
export async function comparePairs(
  names: readonly string[],
  pairs: number,
  measure: (side: Side, pair: number) => Promise<BenchRunOutput>
): Promise<Record<string, Comparison>> {
  const runs: Record<Side, BenchRunOutput[]> = { commit: [], checkout: [] }
  const sides: Side[] = ['commit', 'checkout']
  for (let pair = 1; pair <= pairs; pair++, sides.reverse())
    for (const side of sides) {
      const measured = await measure(side, pair)
      const failed = names.find((name) => typeof measured[name]?.value !== 'number')
      if (failed !== undefined) throw new Error(`the ${side} gave no ${failed}: ${measured[failed]?.reason}`)
      runs[side].push(measured)
    }
  return Object.fromEntries(
    names.map((name) => {
      const valuesOf = (side: Side): number[] => runs[side].map((run) => run[name]?.value ?? Number.NaN)
      const commit = valuesOf('commit')
      const checkout = valuesOf('checkout')
      const ratios = checkout.map((value, at) => (value === commit[at] ? 1 : value / (commit[at] ?? Number.NaN)))
      const unit = runs.checkout[0]?.[name]?.unit ?? ''
      return [name, { unit, commit: median(commit), checkout: median(checkout), ratio: median(ratios), ratios }]
    })
  )
}

export interface AgainstOptions {
  commit: string
  group: string
  /** Registry entries, each filtered to the requested measurement names. */
  entries: readonly Entry[]
  pairs: number
}

export async function compareAgainst(options: AgainstOptions): Promise<Record<string, Comparison>> {
  const { commit, group, entries, pairs } = options
  const clone = mkdtempSync(join(tmpdir(), 'swarm-against-'))
  const watchdog = new Watchdog()
  watchdog.add(['rm', '-rf', clone])
  try {
    await install(commit, clone)
    const comparisons: Record<string, Comparison> = {}
    for (const { names, isBlackBox = false } of entries) {
      const measure = async (side: Side, pair: number): Promise<BenchRunOutput> => {
        console.error(`pair ${pair} of ${pairs}: ${side === 'commit' ? commit : 'the checkout'}`)
        const swarmDir = side === 'commit' ? clone : ROOT
        return await runBench(isBlackBox ? ROOT : swarmDir, swarmDir, [`--group=${group}`, ...names])
      }
      Object.assign(comparisons, await comparePairs(names, pairs, measure))
    }
    return comparisons
  } finally {
    rmSync(clone, { recursive: true, force: true })
    watchdog.close()
  }
}

/** The commit gets its own npm packages, since a dependency can be the regression. */
async function install(commit: string, clone: string): Promise<void> {
  const found = await execa('git', ['rev-parse', '--verify', `${commit}^{commit}`], { cwd: ROOT, reject: false })
  if (found.failed) throw new Error(`--against ${commit}: there is no such commit; see git log`)
  // Jobs run as other users.
  chmodSync(clone, 0o755)
  const run = execa({ cwd: clone, stderr: 'inherit', timeout: RUN_TIMEOUT_MS })
  await run('git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, '.'])
  await run('git', ['checkout', '--quiet', '--detach', found.stdout])
  await run(process.execPath, ['scripts/bootstrap.mjs', 'install'])
}

/** Runs the benchmark code of one checkout against the Swarm code of another. */
async function runBench(benchDir: string, swarmDir: string, args: string[]): Promise<BenchRunOutput> {
  const { stdout } = await execa(process.execPath, ['scripts/bench/main.ts', ...args, '--json'], {
    cwd: benchDir,
    env: { TESTNET_CLONE: swarmDir },
    stderr: 'inherit',
    reject: false,
    timeout: RUN_TIMEOUT_MS
  })
  if (stdout === '') throw new Error(`cannot compare ${args.slice(1).join(', ')}: see the error above`)
  return JSON.parse(stdout) as BenchRunOutput
}
