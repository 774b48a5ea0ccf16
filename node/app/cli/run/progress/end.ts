/** The end of a watched job: its result and exit code, and the summary of both. */
import { EndCause, type Outcome } from '../../../../../protocol/messages/messages.ts'
import { causeText } from '../../../../core/text/end-cause.ts'
import type { HolderView } from '../../../../jobs/audit/holder.ts'
import { failingHazards, type Hazard, judge } from '../../../../jobs/hazards.ts'
import type { JobResult, JobView } from '../../../../jobs/job.ts'
import type { ExampleCounts } from '../../../../workloads/fine-tuning/example-counts.ts'
import { ExitCode, exitCodeName } from '../../../command/exit-codes.ts'
import { costText } from '../../../format/cost.ts'
import type { Steps } from '../../../format/steps.ts'
import { plain } from '../../../format/text.ts'
import { duration } from '../../../format/units.ts'
import { type ApiClient, responseJson } from '../../../http/client.ts'
import { exampleCounts, printExampleCounts } from '../../../job-text/example-counts.ts'
import { exitCodeOf, exitNameOf, hasRun, outcomeText } from '../../../job-text/outcome.ts'
import {
  endLines,
  lateFilesText,
  printDifferences,
  printFindings,
  printJobFailure,
  printPackageChanges,
  receiptLines,
  resultLocationText
} from '../../../job-text/summary.ts'
import { printUnfinished, unfinishedAdapter } from '../../../job-text/unfinished-adapter.ts'
import type { ReceiptJson } from '../../../schema/receipts.ts'
import type { Submission } from '../../../submit/job/submission.ts'
import { type Output, type Sink, warn } from '../../../terminal/output.ts'
import { deletionLines, holdersOf, retentionText, waitForDeletions } from './deletion.ts'
import { writtenLines } from './written-files.ts'

export interface EndOptions {
  client: ApiClient
  output: Output
  steps: Steps
  job: string
  /** Aborts when the user presses Ctrl+C. */
  left: AbortSignal
  /** The job's requirements, if known. Used for advice if no provider accepts it. */
  needs?: Submission['needs']
  /** Whether the program's log is shown. Default: true. */
  showsLog?: boolean
  /** Whether a brief summary names the files of the result. Default: true. */
  namesFiles?: boolean
  /**
   * Receives the final warnings, and the program's stderr if the job was submitted with `marksStderr`. Used only with
   * `isRawLog`.
   */
  stderr?: Sink | undefined
  /** What only this command knows about the result. */
  findings?: Hazard[]
}

/** See `endJson` for the fields that `--json` prints. */
export interface JobEnd {
  job: string
  exitCode: number
  /** The name of the exit code. */
  exit: string
  outcome: Outcome
  view: JobView
  result: JobResult | undefined
  receipts: ReceiptJson[]
  unfinished: Awaited<ReturnType<typeof unfinishedAdapter>>
  examples: ExampleCounts | undefined
  holders: HolderView[]
  /** When the program ended. The job ends later, once its result has arrived. */
  finishedAt: number | undefined
}

/** Waits for the result of a job that has ended. Prints nothing. */
export async function readEnd(
  { client, job, left, findings = [] }: EndOptions,
  endedView: JobView,
  wasCanceledAsUnreachable: boolean
): Promise<JobEnd> {
  const { outcome } = endedView
  if (outcome === undefined) throw new Error(`${job} ended without an outcome`)
  const param = { job }
  const result = await responseJson(client.jobs[':job'].result.$post({ param, json: {} })).catch(() => undefined)
  if (result !== undefined && findings.length > 0)
    result.hazards = [...(result.hazards ?? []), ...judge(findings, endedView)]
  const { receipts, events, view: latest } = await responseJson(client.jobs[':job'].story.$get({ param }))
  // Use the latest cost, since a receipt can arrive after the job has ended.
  const view = { ...endedView, cost: latest.cost }
  const { holders } = await waitForDeletions(async () => await holdersOf(client, job), left)
  const started = view.startedAt !== undefined
  // If the job failed, its own exit code takes precedence.
  const isBadResult =
    outcome.cause === EndCause.succeeded && (result === undefined || failingHazards(result).length > 0)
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
  const finishedAt = events.findLast(({ event }) => event === 'job:finishing')?.t ?? view.endedAt
  return { job, exitCode, exit, outcome, view, result, receipts, unfinished, examples, holders, finishedAt }
}

/** Lists the providers that store the job only if it asked them to delete it. */
export function endJson({ holders, finishedAt: _, ...end }: JobEnd): object {
  return deletionLines(holders) === '' ? end : { ...end, holders }
}

/** Prints the outcome, any failure and warnings, and where the result is. */
export async function printEnd(options: EndOptions, end: JobEnd): Promise<void> {
  const { client, steps, job, needs, stderr } = options
  const { err } = options.output
  const { view, result, receipts, holders } = end
  steps.now('')
  if (err.isBrief === true) err.line(outcomeLine(err, end))
  else showLastSteps(steps, err, end)
  // Without the log on the screen, the failure needs its last lines.
  await printJobFailure(client, options.showsLog === false ? { ...err, isBrief: false } : err, view, needs)
  if (hasRun(view)) printFindings(err, result)
  if (err.isBrief === true) await printBriefResult(options, end)
  else err.line(endLines(err, view, hasRun(view) ? result : undefined, receipts, deletionLines(holders)))
  await printExampleCounts(err, stderr ?? err, end.examples)
  printUnfinished(err, job, end.unfinished)
  if (stderr !== undefined && stderr !== err && end.exitCode === ExitCode.ok) printDifferences(stderr, view, result)
}

function painter({ colors }: Sink, { cause }: Outcome): (text: string) => string {
  return cause === EndCause.succeeded ? colors.green : colors.red
}

/** `the program exited with 0 on anna  after 3 min, cost 0.02 USD` */
function outcomeLine(err: Sink, { view, outcome, finishedAt }: JobEnd): string {
  const { startedAt } = view
  const cost = costText(view)
  const facts = [
    ...(startedAt === undefined || finishedAt === undefined
      ? []
      : [`after ${duration(Math.max(0, finishedAt - startedAt))}`]),
    ...(cost === '' ? [] : [`cost ${cost}`])
  ]
  const text = painter(err, outcome)(outcomeText(view, outcome))
  return facts.length === 0 ? text : `${text}  ${facts.join(', ')}`
}

/** Of the fields of `endLines`, prints the files and whatever needs the user's attention. */
async function printBriefResult(
  { output: { err }, namesFiles }: EndOptions,
  { job, view, result, receipts, holders, exitCode }: JobEnd
): Promise<void> {
  printPackageChanges(err, result?.packageChanges)
  for (const note of view.sync?.notes ?? []) warn(err, plain(note))
  for (const receipt of receipts) if (receipt.dispute !== '') warn(err, receiptLines([receipt], view))
  const deletion = deletionLines(holders)
  if (deletion !== '') err.line(deletion)
  if (result !== undefined && hasRun(view))
    for (const line of await writtenLines(result, err.width, namesFiles)) err.line(line)
  const lateFiles = lateFilesText(view, result)
  if (lateFiles !== '') err.line(lateFiles)
  if (exitCode !== ExitCode.ok) err.line(err.colors.dim(`details: swarm job show ${job}`))
}

function showLastSteps(steps: Steps, err: Sink, { view, outcome, result, receipts, holders }: JobEnd): void {
  const paint = painter(err, outcome)
  if (view.startedAt === undefined) return steps.done('done', paint(outcomeText(view, outcome)), view.endedAt)
  showResultSteps(steps, view, result, receipts)
  steps.done('done', `${paint(causeText(outcome))}; ${retentionText(holders)}`, view.endedAt)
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
