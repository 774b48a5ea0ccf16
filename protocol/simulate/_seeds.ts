/** Runs seeds for the property tests, and says how to repeat a failing one. */
import { createHash } from 'node:crypto'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { Scenario } from './scenario.ts'
import { type RunReport, simulate } from './run.ts'

/** How many seeds to run. Set SWARM_SEEDS=5000 for more. */
export const SEEDS = Number(process.env['SWARM_SEEDS'] ?? 300)
/** Set SWARM_SEED to run one seed alone and keep its event log. */
export const ONE_SEED = process.env['SWARM_SEED'] === undefined ? undefined : Number(process.env['SWARM_SEED'])

export const hash = (data: Uint8Array): Uint8Array => new Uint8Array(createHash('sha256').update(data).digest())

/** Totals of many runs, for the log of a test. */
export class Totals {
  runs = 0
  events = 0
  crashes = 0
  virtualMs = 0
  outcomes: Record<string, number> = {}

  add(report: RunReport): void {
    this.runs += 1
    this.events += report.events
    this.crashes += report.crashes
    this.virtualMs += report.virtualMs
    for (const cause of Object.values(report.outcomes))
      this.outcomes[String(cause)] = (this.outcomes[String(cause)] ?? 0) + 1
  }

  toString(): string {
    const hours = (this.virtualMs / 3_600_000).toFixed(1)
    return `${this.runs} runs, ${hours} virtual hours, ${this.events} events, ${this.crashes} crashes; ${JSON.stringify(this.outcomes)}`
  }
}

/** Runs one scenario, and fails the test with all problems that were found. */
export function runSeed(t: ExecutionContext, seed: number, faulty: boolean, scenario?: Scenario): RunReport {
  const keepLog = ONE_SEED !== undefined
  const report = simulate(seed, { hash, faulty, keepLog, ...(scenario === undefined ? {} : { scenario }) })
  if (keepLog) {
    const file = join(mkdtempSync(join(tmpdir(), 'swarm-seed-')), `${seed}-${faulty ? 'faulty' : 'clean'}.ndjson`)
    writeFileSync(file, `${report.log.map((line) => JSON.stringify(line)).join('\n')}\n`)
    t.log(`event log of ${report.log.length} lines: ${file}`)
  }
  if (report.problems.length > 0) {
    t.fail(
      `seed ${seed}:\n  ${report.problems.join('\n  ')}\nrun it alone: SWARM_SEED=${seed} npx ava protocol/simulate/property.network.test.ts`
    )
  }
  t.deepEqual(report.convicted, [], `seed ${seed}: an honest provider can be convicted`)
  return report
}
