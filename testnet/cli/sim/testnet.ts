/** `sim testnet`: runs a scenario in the simulator and on real nodes, and shows both side by side. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { tableOf } from '../../../node/app/format/table.ts'
import { INTERRUPT_EXIT_CODE } from '../../../node/app/terminal/interrupt.ts'
import type { Output } from '../../../node/app/terminal/output.ts'
import { formatNumber } from '../../experiment/format.ts'
import { jobsCsv } from '../../experiment/jobs-csv.ts'
import { prepareOutFolder } from '../../experiment/out-folder.ts'
import { readSingleScenario } from '../../experiment/read.ts'
import { unitOf } from '../../experiment/table.ts'
import { type ComparedMetric, compareWithTestnet } from '../../replay/compare.ts'
import type { TestnetMode } from '../../replay/nodes.ts'
import { CHECK_FAILED_EXIT_CODE, onInterrupt, runAction } from './action.ts'

export interface TestnetFlags extends Pick<TestnetMode, 'sandbox'> {
  seed?: number
  set?: string[]
  out?: string
  json?: true
}

/** Runs the command. The exit code is 1 if an invariant was violated, or if an event could not be replayed. */
export function replayOnTestnet(
  file: string,
  flags: TestnetFlags,
  chooseMode: () => Promise<TestnetMode>
): Promise<void> {
  return runAction(flags.json, async ({ out, err, json }) => {
    const { scenario, warnings } = readSingleScenario(file, flags.set)
    const { seed = scenario.seed } = flags
    for (const warning of warnings) err.line(err.colors.yellow(`warning: ${warning}`))
    const mode = await chooseMode()
    const folder = await prepareOutFolder(flags.out ?? join('out', scenario.name))
    using interrupt = onInterrupt()
    const options = { signal: interrupt.signal, onProgress: (text: string) => err.line(text) }
    const comparison = await compareWithTestnet(scenario, seed, mode, options).catch((error: unknown) => {
      if (!interrupt.signal.aborted) throw error
    })
    if (comparison === undefined) return INTERRUPT_EXIT_CODE
    const { jobs, logs, ...result } = comparison
    const summary = { name: scenario.name, seed, warnings, ...result }
    out.line(json ? JSON.stringify({ folder, ...summary }) : comparisonTable(out, result.rows))
    const files = {
      'testnet.json': `${JSON.stringify(summary, undefined, 2)}\n`,
      'testnet-jobs.csv': jobsCsv(Object.entries(jobs).map(([side, rows]) => ({ key: { side }, jobs: rows }))),
      'testnet-events.ndjson': logs
        .flat()
        .map((line) => `${JSON.stringify(line)}\n`)
        .join('')
    }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
    const problems = [...result.failures, ...result.violations]
    for (const problem of problems) err.line(err.colors.red(problem))
    err.line(`${folder}: ${Object.keys(files).join(', ')}`)
    return problems.length > 0 ? CHECK_FAILED_EXIT_CODE : 0
  })
}

function comparisonTable(sink: Output['out'], rows: readonly ComparedMetric[]): string {
  const percent = (part: number): string => `${part > 0 ? '+' : ''}${Math.round(part * 100)} %`
  return tableOf(sink, rows, [
    { head: 'metric', cell: ({ metric }) => metric },
    { head: 'simulator', right: true, cell: ({ simulator }) => formatNumber(simulator) },
    { head: 'testnet', right: true, cell: ({ testnet }) => formatNumber(testnet) },
    { head: 'difference', right: true, cell: ({ difference }) => (difference === null ? '–' : percent(difference)) },
    { head: 'unit', cell: ({ unit }) => unitOf(unit) }
  ])
}
