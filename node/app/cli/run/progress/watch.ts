/**
 * Displays a job until it ends, for `swarm run` and `swarm job wait`. After Ctrl+C, a job that has been offered keeps
 * running.
 */
import { responseJson, type ApiClient } from '../../../http/client.ts'
import type { ReceiptJson } from '../../../schema/receipts.ts'
import type { LogEvent } from '../../../../core/events/events.ts'
import type { JobResult, JobView } from '../../../../jobs/job.ts'
import { EndCause } from '../../../../../protocol/messages/messages.ts'
import { ExitCode, exitCodeName } from '../../../command/exit-codes.ts'
import { INTERRUPT_EXIT_CODE, isCtrlC } from '../../../terminal/interrupt.ts'
import { type Output, printJson, type Sink, warn } from '../../../terminal/output.ts'
import { type BreakpointOptions, Breakpoints } from './breakpoints.ts'
import { createConfirmer } from './confirm.ts'
import { Deferral, throwIfRefused } from './deferral.ts'
import { deletionLines, holdersOf, retentionText, waitForDeletions } from './deletion.ts'
import { followJob } from './follow.ts'
import { jobLogPrinter, type LogPrinter, logPrinter } from '../../../job-text/labels.ts'
import { exitCodeOf, exitNameOf, hasRun, outcomeText } from '../../../job-text/outcome.ts'
import { byStream, programOutput, StdoutGaps } from './program-output.ts'
import { createProgress } from './progress.ts'
import type { Steps } from '../../../format/steps.ts'
import type { Submission } from '../../../submit/job/submission.ts'
import {
  endLines,
  missingOutputs,
  printDifferences,
  printJobFailure,
  printJobDetached,
  printLeftBehind,
  printMissingOutputs,
  resultLocationText,
  cachedModelWarnings,
  hazardWarnings,
  unsharedSummary
} from '../../../job-text/summary.ts'
import { exampleCounts, printExampleCounts } from '../../../job-text/example-counts.ts'
import { printUnfinished, unfinishedAdapter } from '../../../job-text/unfinished-adapter.ts'
import { Outage } from './outage.ts'
import { CostMeter } from './cost-meter.ts'
import { causeText } from '../../../../core/text/end-cause.ts'

export interface WatchOptions extends Pick<BreakpointOptions, 'socket' | 'terminal'> {
  client: ApiClient
  output: Output
  steps: Steps
  job: string
  /** Aborts when the user presses Ctrl+C. */
  left: AbortSignal
  /** Events from this time on are shown; 0 for all. */
  sinceAt: number
  /** Whether to prompt for confirmation before the plan is committed. */
  asks: boolean
  /** Whether this command submitted the job. Without a terminal, it then cancels a job that stays unreachable. */
  ownsJob?: boolean
  /** The job's requirements, if known. Used for advice if no provider accepts it. */
  needs?: Submission['needs']
  /** Whether the program's log is shown. Default: true. */
  showsLog?: boolean
  /** Whether to print the log exactly as the program wrote it. By default, each line is prefixed with its provider. */
  isRawLog?: boolean
  /**
   * Receives the final warnings, and the program's stderr if the job was submitted with `marksStderr`. Used only with
   * `isRawLog`.
   */
  stderr?: Sink | undefined
  /** Called after an event was shown. */
  onEvent?: (event: LogEvent, view: JobView) => void
  /** Called when the user detaches, and resolves with the exit code. The default prints how to reattach. */
  onLeft?: () => Promise<number>
}

/** The events that may trigger a confirmation prompt. */
const PROMPT_EVENTS: ReadonlySet<string> = new Set(['job:submitted', 'job:planned', 'job:waiting'])

/** Resolves with the exit code of the program, or with one of Swarm's own. */
export async function watchJob(options: WatchOptions): Promise<number> {
  const { client, output, job, left: interruptSignal, sinceAt } = options
  const breakpoints = new Breakpoints(options)
  using meter = new CostMeter(breakpoints.steps)
  const { steps } = meter
  const confirm = createConfirmer(client, output.err, job)
  const showPlan = output.err.isTerminal || options.asks
  const isElastic = (options.needs?.minNodes ?? 0) > 0
  const progress = createProgress({ steps, sink: output.err, showPlan, isElastic, asks: options.asks })
  let latest: JobView | undefined
  const logSink = output.json ? output.err : output.out
  const clearingSink = { ...logSink, line: (text?: string) => (steps.clear(), logSink.line(text)) }
  const hasRanks = options.needs?.perNode === true
  // On a terminal, strip control sequences, since the log is untrusted.
  const rawPrinter = (sink: Sink): LogPrinter =>
    sink.isTerminal ? logPrinter(sink, () => [], 'unlabelled') : programOutput(sink, output.err, hasRanks)
  const { stderr } = options
  const merged =
    options.isRawLog === true ? rawPrinter(clearingSink) : jobLogPrinter(clearingSink, () => latest, 'labelled')
  const streams = stderr === undefined ? merged : byStream(merged, rawPrinter(stderr), hasRanks)
  // Piped output is a result, so a gap in it is a failure.
  const piped = stderr !== undefined && !logSink.isTerminal ? new StdoutGaps(hasRanks) : undefined
  const printer: LogPrinter = {
    write(bytes) {
      piped?.advance(bytes)
      streams.write(bytes)
    },
    end: () => streams.end()
  }
  const deferral = new Deferral({ ...options, steps })
  using outage = new Outage({ ...options, steps })
  try {
    const view = await followJob({
      client,
      job,
      sinceAt,
      signal: interruptSignal,
      log: options.showsLog === false ? undefined : breakpoints.wrapLogPrinter(printer),
      marks: stderr !== undefined,
      onView: (view) => {
        latest = view
        meter.show(view)
        outage.show(view)
        deferral.show(view)
      },
      onOverdue: (error) => outage.onOverdue(error),
      onEvent: async (event, view, promptSignal) => {
        breakpoints.printAbove(() => progress(event, view))
        if (PROMPT_EVENTS.has(event.event) && options.asks) await confirm(event, view, promptSignal)
        options.onEvent?.(event, view)
      }
    }).finally(() => breakpoints.close())
    meter.show(view)
    throwIfRefused(view)
    const exitCode = await printEnd(options, view, outage.hasCanceled)
    if (piped?.hasGap !== true) return exitCode
    output.err.line(
      'the output is incomplete: it was printed faster than it was read. Write it to a file in $SWARM_OUTPUT'
    )
    return exitCode === ExitCode.ok ? ExitCode.badResult : exitCode
  } catch (error) {
    if (!interruptSignal.aborted) throw error
    steps.close()
    output.err.line()
    if (options.ownsJob === true && isCtrlC(interruptSignal) && (await deferral.cancel())) return INTERRUPT_EXIT_CODE
    if (options.onLeft !== undefined) return await options.onLeft()
    printJobDetached(output.err, job)
    if (output.json) printJson(output, { job, output: latest?.output, detached: true })
    return INTERRUPT_EXIT_CODE
  } finally {
    steps.close()
  }
}

/** Prints the result, the receipts and any failure. */
async function printEnd(options: WatchOptions, endedView: JobView, wasCanceledAsUnreachable: boolean): Promise<number> {
  const { client, output, steps, job } = options
  const { outcome } = endedView
  if (outcome === undefined) throw new Error(`${job} ended without an outcome`)
  const param = { job }
  const result = await responseJson(client.jobs[':job'].result.$post({ param, json: {} })).catch(() => undefined)
  const { receipts, view: latest } = await responseJson(client.jobs[':job'].story.$get({ param }))
  // Use the latest cost, since a receipt can arrive after the job has ended.
  const view = { ...endedView, cost: latest.cost }
  const { holders } = await waitForDeletions(async () => await holdersOf(client, job), options.left)
  const deletion = deletionLines(holders)
  const started = view.startedAt !== undefined
  const missing = hasRun(view) ? missingOutputs(result) : []
  // If the job failed, its own exit code takes precedence.
  const isBadResult = missing.length > 0 && outcome.cause === EndCause.succeeded
  // If this command canceled an unreachable job, report a lost provider, not a stop that the calling script never
  // requested.
  const effectiveOutcome =
    wasCanceledAsUnreachable && outcome.cause === EndCause.stopped
      ? { ...outcome, cause: EndCause.driverLost }
      : outcome
  const exitCode = isBadResult ? ExitCode.badResult : exitCodeOf(effectiveOutcome, started)
  const exit = isBadResult ? exitCodeName(exitCode) : exitNameOf(effectiveOutcome, started)
  const unfinished = await unfinishedAdapter(view, result)
  const examples = await exampleCounts(view, result)
  const { err } = output
  if (output.json)
    printJson(output, {
      job,
      exitCode,
      exit,
      outcome,
      view,
      result,
      receipts,
      unfinished,
      examples,
      ...(deletion === '' ? {} : { holders })
    })
  steps.now('')
  if (started) showResultSteps(steps, view, result, receipts)
  const paint = outcome.cause === EndCause.succeeded ? err.colors.green : err.colors.red
  const end = started ? `${paint(causeText(outcome))}; ${retentionText(holders)}` : paint(outcomeText(view, outcome))
  steps.done('done', end, view.endedAt)
  await printJobFailure(client, err, view, options.needs)
  printMissingOutputs(err, missing)
  printLeftBehind(err, result)
  for (const warning of [...cachedModelWarnings(view), ...unsharedSummary(view), ...hazardWarnings(view)])
    warn(err, warning)
  err.line(endLines(err, view, hasRun(view) ? result : undefined, receipts, deletion))
  await printExampleCounts(err, options.stderr ?? err, examples)
  printUnfinished(err, job, unfinished)
  if (options.stderr !== undefined && exitCode === ExitCode.ok) printDifferences(options.stderr, view, result)
  return exitCode
}

function showResultSteps(
  steps: Steps,
  { endedAt }: JobView,
  result: JobResult | undefined,
  receipts: readonly ReceiptJson[]
): void {
  const present = new Set(result?.providers.filter(({ missing }) => !missing).map(({ peer }) => peer)).size
  const total = new Set([...(result?.providers ?? []), ...(result?.dropped ?? [])].map(({ peer }) => peer)).size
  steps.done(
    'result',
    result === undefined
      ? 'no result was downloaded'
      : result.providers.some(({ folder, missing }) => folder === '' && !missing)
        ? `the result is ${result.upload === undefined ? 'stored on its provider' : 'in the bucket'}; the log is in ${result.output}`
        : present === 0
          ? `no files were downloaded; the log is in ${result.output}`
          : `results from ${present} of ${total} providers are in ${resultLocationText(result)}`,
    endedAt
  )
  const signed = receipts.filter(({ signed }) => signed === 'both').length
  const text = `${signed} of ${receipts.length} receipts are signed by both sides`
  steps.done('receipts', receipts.length === 0 ? 'no receipt has arrived' : text, endedAt)
}
