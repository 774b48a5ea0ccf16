/**
 * `npm run soak`: runs nodes with a year of history for minutes or hours, under continuous jobs and faults, and reports
 * what broke. The exit code is 1 if anything did.
 */
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import pc from 'picocolors'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import { soak, type SoakReport } from './soak.ts'

const USAGE = 'npm run soak -- [--minutes 5] [--seed 7] [--history 20000] [--dir FOLDER] [--json]'

function print(line = ''): void {
  process.stderr.write(`${line}\n`)
}

/** Parses a flag's value as a positive integer. */
function parsePositiveInteger(flag: string, text: string): number {
  const value = Number(text)
  if (Number.isSafeInteger(value) && value > 0) return value
  throw new Error(`--${flag} ${text}: must be a whole number above 0\n${USAGE}`)
}

/**
 * Formats the report. In `answers`, the API response times, `asked` is the number of requests and `latestMs` the
 * slowest response. `jobs.unkept` counts results that were lost in a provider's abrupt exit.
 */
function reportText({ jobs, faults, skipped, answers, lines, findings, logs, ...summary }: SoakReport): string {
  const { ok, seed, minutes, history } = summary
  const repeatCommand = `npm run soak -- --minutes ${minutes} --seed ${seed} --history ${history}`
  return [
    `${jobs.ended} jobs ended, ${jobs.lost} of them badly; ${faults.length} faults: ${faults.map(({ kind }) => kind).join(', ')}`,
    ...(jobs.unkept === 0
      ? []
      : [`${jobs.unkept} results went with a provider that ended suddenly; their jobs say so`]),
    ...skipped.map(({ kind, reason }) => `not tried here: ${kind} (${reason})`),
    `${answers.asked} answers in ${answers.medianMs} ms each; the latest took its node ${answers.latestMs} ms`,
    `${lines} lines of event logs were checked`,
    ...findings.map((finding) => pc.red(`✗ ${finding}`)),
    ...(logs === '' ? [] : [`the logs of all nodes are in ${logs}`]),
    ok ? pc.green('ok: nothing broke') : pc.red(`${findings.length} things broke; repeat it with \`${repeatCommand}\``)
  ].join('\n')
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string', default: '5' },
      seed: { type: 'string', default: String(1 + (Date.now() % 1_000_000)) },
      history: { type: 'string', default: '20000' },
      dir: { type: 'string', default: defaultDataDir() },
      json: { type: 'boolean', default: false }
    }
  })
  const minutes = parsePositiveInteger('minutes', values.minutes)
  const seed = parsePositiveInteger('seed', values.seed)
  const history = parsePositiveInteger('history', values.history)
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => interrupt.abort(new Error('ended by a signal')))
  print(pc.bold(`${minutes} min with seed ${seed}; Ctrl+C ends it early`))
  const startMs = performance.now()
  const onProgress = (line: string): void =>
    print(`${pc.dim(`${((performance.now() - startMs) / 1000).toFixed(0).padStart(5)} s`)}  ${line}`)
  const report = await soak({
    // The soak test deletes the leftovers of earlier runs, so it needs a dedicated directory.
    dir: join(resolve(values.dir), 'swarm-soak'),
    seed,
    durationMs: minutes * 60_000,
    history,
    onProgress,
    signal: interrupt.signal
  })
  if (values.json) console.log(JSON.stringify(report))
  else console.log(reportText(report))
  return report.ok ? 0 : 1
}

try {
  process.exitCode = await main()
} catch (error) {
  print(pc.red((error as Error).message))
  process.exitCode = 2
}
