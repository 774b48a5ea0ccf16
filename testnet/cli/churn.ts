/** `swarm-testnet churn`: replays a churn schedule on the nodes of a running testnet. */
import { resolve } from 'node:path'
import { type Command, InvalidArgumentError } from 'commander'
import pc from 'picocolors'
import { tableOf } from '../../node/app/format/table.ts'
import { readTextFile, TextFileError } from '../../node/core/disk/text-file.ts'
import { type ChurnReport, type ExecutedEvent, playSchedule } from '../local/churn.ts'
import { TestnetError } from '../local/command.ts'
import { defaultTestnetDir } from '../local/state.ts'
import { Testnet } from '../local/testnet.ts'
import type { Schedule } from '../sim/churn/schedule.ts'
import { isSchedule, readSchedule } from '../sim/churn/schedule-file.ts'
import { readTrace } from '../sim/churn/trace.ts'

interface Options {
  dir: string
  speed: number
  json?: true
}

/** Registers the `churn` command. */
export function addChurn(program: Command): void {
  program
    .command('churn <schedule>')
    .description('kill, stop, freeze and restart testnet nodes according to a schedule or trace, then check their logs')
    .option('--dir <folder>', 'testnet directory', defaultTestnetDir())
    .option('--speed <x>', 'playback speed multiplier', parseSpeed, 1)
    .option('--json', 'print the result as JSON on stdout')
    .action(churn)
}

async function churn(file: string, options: Options): Promise<void> {
  const schedule = loadSchedule(file)
  const testnet = Testnet.open(resolve(options.dir))
  const stop = new AbortController()
  process.once('SIGINT', () => stop.abort())
  const { events, durationMs, model } = schedule
  log(
    `${model}: ${events.length} events over ${formatDuration(durationMs / options.speed)}; press Ctrl+C to stop early`
  )
  let done = 0
  const onEvent = (event: ExecutedEvent): void => log(formatEvent(event, ++done, events.length))
  const report = await playSchedule(testnet, schedule, { speed: options.speed, onEvent, signal: stop.signal })
  if (options.json === true) console.log(JSON.stringify(report))
  else console.log(formatReport(report))
  if (report.violations.length > 0 || report.failures.length > 0) process.exitCode = 1
}

function loadSchedule(file: string): Schedule {
  let text: string
  try {
    text = readTextFile(file)
  } catch (cause) {
    if (cause instanceof TextFileError) throw cause
    throw new TestnetError(
      'ERR_TESTNET_CHURN',
      `${file} cannot be read (${(cause as Error).message}); \`swarm-testnet sim schedule SCENARIO > FILE\` creates one`,
      { cause }
    )
  }
  return isSchedule(text) || text.trim() === '' ? readSchedule(file, text) : readTrace(file, text)
}

function formatEvent({ node, event, isNew, atMs, lateMs, error }: ExecutedEvent, done: number, total: number): string {
  const mark = error === undefined ? pc.green('✓') : pc.red('✗')
  const action = `${event} ${node.name}${isNew ? ' (as a new node)' : ''}`
  const lateNote = lateMs >= 1000 ? pc.yellow(`, ${(lateMs / 1000).toFixed(1)} s late`) : ''
  return `${mark} ${(atMs / 1000).toFixed(1).padStart(7)} s  ${action} (${done} of ${total}${lateNote})${error === undefined ? '' : `: ${error}`}`
}

function formatReport(report: ChurnReport): string {
  const events = tableOf({ colors: pc }, Object.entries(report.events), [
    { head: 'event', cell: ([kind]) => kind },
    { head: 'asked', right: true, cell: ([, { asked }]) => asked },
    { head: 'done', right: true, cell: ([, { done }]) => done },
    { head: 'failed', right: true, cell: ([, { failed }]) => failed }
  ])
  const { violations, failures, lines, newIdentities, lateMs, prepared, partial } = report
  return [
    events,
    `${prepared.stopped} nodes were stopped and ${prepared.started} started before the schedule began; ${newIdentities} returned with a new identity`,
    `events started ${(lateMs.mean / 1000).toFixed(2)} s late on average, ${(lateMs.max / 1000).toFixed(2)} s at most`,
    ...(partial ? [pc.yellow('stopped early: the schedule was not completed')] : []),
    ...failures.map((failure) => pc.red(failure)),
    ...violations.map((violation) => pc.red(violation)),
    violations.length === 0
      ? pc.green(`no invariant violations in ${lines} lines of event logs`)
      : pc.red(`${violations.length} invariant violations in ${lines} lines of event logs`)
  ].join('\n')
}

function formatDuration(ms: number): string {
  return ms < 120_000 ? `${(ms / 1000).toFixed(1)} s` : `${(ms / 60_000).toFixed(1)} min`
}

function parseSpeed(text: string): number {
  const value = Number(text)
  if (value > 0 && value <= 1e6) return value
  throw new InvalidArgumentError('expected a number above 0, like 60 for an hour in a minute.')
}

/** Writes a progress line to stderr. Stdout is reserved for the result. */
function log(line: string): void {
  process.stderr.write(`${line}\n`)
}
