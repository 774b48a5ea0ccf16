/**
 * `sim replay RUN --node N`: reruns a simulation and shows one node's inputs and decisions. A cell is one combination
 * of swept parameter values.
 */
import { UsageError } from '../../../node/app/command/errors.ts'
import type { Sink } from '../../../node/app/terminal/output.ts'
import type { TraceEntry } from '../../sim/result.ts'
import { durationMs, nodeCount } from '../../sim/scenario/scenario.ts'
import { changedData, otherCommitNote, readManifest } from '../../experiment/manifest-file.ts'
import { fieldPath, resolveScenario } from '../../experiment/resolve.ts'
import { runOne } from '../../experiment/run-one.ts'
import { timeMs } from '../../experiment/units.ts'
import { runAction } from './action.ts'

/** Flags of `sim replay`. Times are offsets from the start of the run, such as `1h`. */
export interface ReplayFlags {
  node: number
  until?: string
  from?: string
  cell: number
  seed?: number
  limit: number
  notes?: true
  json?: true
}

/** Runs the command. It prints the last `limit` entries of the node's trace. */
export function replayRun(path: string, flags: ReplayFlags): Promise<void> {
  return runAction(flags.json, async ({ out, err, json }) => {
    const file = readManifest(path)
    const changedFiles = changedData(file)
    if (changedFiles.length > 0)
      throw new UsageError(changedFiles.join('; '), 'restore the files that the manifest lists')
    const note = otherCommitNote(file.manifest)
    if (note !== undefined) err.line(note)
    const run = file.manifest.runs.find(({ cell, seed }) => cell === flags.cell && seed === (flags.seed ?? seed))
    const cell = file.cells.find(({ index }) => index === flags.cell)
    if (run === undefined || cell === undefined)
      throw new UsageError(
        `there is no run of cell ${flags.cell}${flags.seed === undefined ? '' : `, seed ${flags.seed}`} in ${path}`
      )
    const { scenario } = resolveScenario(cell.file, file.read.folder, fieldPath)
    const nodes = nodeCount(scenario)
    if (flags.node >= nodes) throw new UsageError(`--node: ${flags.node} is not accepted; use 0 to ${nodes - 1}`)
    const fromMs = parseTimeFlag('--from', flags.from, 0)
    const untilMs = parseTimeFlag('--until', flags.until, durationMs(scenario))
    const entries: TraceEntry[] = []
    let omittedCount = 0
    const onEntry = (entry: TraceEntry): void => {
      if (flags.notes === true && entry.text === undefined) return
      entries.push(entry)
      if (entries.length > flags.limit * 2) omittedCount += entries.splice(0, flags.limit).length
    }
    const task = {
      cell: cell.index,
      rep: run.rep,
      seed: run.seed,
      file: cell.file,
      folder: file.read.folder,
      presenceOf: [flags.node]
    }
    const outcome = await runOne(task, { untilMs, keepTrace: { node: flags.node, fromMs, untilMs, onEntry } })
    const visibleEntries = entries.slice(-flags.limit)
    omittedCount += entries.length - visibleEntries.length
    if (json) {
      const { traceHash, endedMs, events } = outcome
      out.line(
        JSON.stringify({
          node: flags.node,
          seed: run.seed,
          endedMs,
          events,
          traceHash,
          left: omittedCount,
          entries: visibleEntries
        })
      )
      return 0
    }
    if (omittedCount > 0)
      err.line(
        `${omittedCount.toLocaleString('en-US')} earlier entries are not shown; show more with --limit, or choose a time with --from`
      )
    for (const entry of visibleEntries) out.line(entryLine(entry, out))
    err.line(formatOnlineSpans(outcome.presence?.[0] ?? []))
    const isComplete = !outcome.partial
    const hashVerdict = outcome.traceHash === run.traceHash ? 'as in the manifest' : 'NOT as in the manifest'
    err.line(
      `node ${flags.node} of seed ${run.seed}: ${omittedCount + visibleEntries.length} entries${isComplete ? `; trace ${outcome.traceHash}, ${hashVerdict}` : ''}`
    )
    return isComplete && outcome.traceHash !== run.traceHash ? 1 : 0
  })
}

/** Formats the node's last few sessions: `online from 00:00:00.000 to 01:00:00.000, …`. */
function formatOnlineSpans(spans: ReadonlyArray<readonly [fromMs: number, toMs: number]>): string {
  const recentSpans = spans.slice(-4).map(([from, to]) => `from ${formatClock(from)} to ${formatClock(to)}`)
  return recentSpans.length === 0
    ? 'the node was never online'
    : `online ${spans.length > recentSpans.length ? '… ' : ''}${recentSpans.join(', ')}`
}

function parseTimeFlag(flag: string, text: string | undefined, defaultMs: number): number {
  if (text === undefined) return defaultMs
  const ms = timeMs(text)
  if (Number.isNaN(ms))
    throw new UsageError(`${flag}: '${text}' is not accepted; use a time like 500ms, 90s, 10m or 2h`)
  return ms
}

/** Formats an entry as a line: `01:02:03.456  kad.request  12 34`. */
function entryLine({ atMs, name, values, text }: TraceEntry, { colors }: Sink): string {
  return `${colors.dim(formatClock(atMs))}  ${name.padEnd(22)} ${text ?? values.join(' ')}`
}

function formatClock(ms: number): string {
  const twoDigits = (value: number): string => String(Math.floor(value)).padStart(2, '0')
  const hms = `${twoDigits(ms / 3_600_000)}:${twoDigits((ms / 60_000) % 60)}:${twoDigits((ms / 1000) % 60)}`
  return `${hms}.${String(Math.floor(ms % 1000)).padStart(3, '0')}`
}
