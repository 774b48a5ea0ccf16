/** Applies a result and reports on it, for `swarm job apply`, and unasked when a job has ended. */
import { join, relative } from 'node:path'
import { isDiskFull } from '../../../core/disk/disk-space.ts'
import { omitUndefined } from '../../../core/given.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import type { JobView } from '../../../jobs/job.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { type Answer, applyResult, isComplete, isMissed, isStaging, remainingOfRivals } from '../../apply/apply.ts'
import { addInherited } from '../../apply/baseline.ts'
import { hasSwitchedBranch } from '../../apply/branch.ts'
import { noteUnresumable } from '../../apply/incomplete.ts'
import { statOf } from '../../../files/tree/disk.ts'
import { type Decision, isWrite, type KeepReason, planApply, type Question } from '../../apply/plan.ts'
import { applyCommand, type JobRecord, markApplied, readRecord } from '../../apply/record.ts'
import { survey } from '../../apply/survey.ts'
import { CliError, UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import type { Output, Sink } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'
import {
  hasLostProvider,
  isWholeAfterCrash,
  isWholeBackup,
  type LocalResult,
  localResult,
  sentSizes
} from './result.ts'
import {
  printApart,
  printChanges,
  printDone,
  printKept,
  printOverlaps,
  printRemaining,
  printWhereCommits,
  printWhereKept,
  questionLines
} from './text.ts'

const PROMPT_TIMEOUT_MS = 10 * 60_000
/** A later attempt may get past these. */
const PASSING: ReadonlyArray<KeepReason | undefined> = ['pinned', 'open', 'failed']

export interface ApplyRequest {
  client: ApiClient
  dataDir: string
  record: JobRecord
  view: JobView
  env: NodeJS.ProcessEnv
  output: Output
  /** Where the question and the warnings go if `--quiet` suppresses `output`. */
  terminal?: Output | undefined
  /** Whether a flag has answered this question with yes. */
  isAnswered: (question: Question) => boolean
  isDryRun: boolean
  /** False unless the command is `swarm job apply`. A result may then stay apart. */
  isRequested: boolean
  /** Aborts when the user presses Ctrl+C. */
  left: AbortSignal
}

/** `--json` prints this. */
export interface Applied {
  /** False if the result is incomplete, or if the project lacks a change of this job or of one that it replaces. */
  complete: boolean
  files: Array<Pick<Decision, 'path' | 'from' | 'type' | 'action' | 'reason' | 'error' | 'rival' | 'questions'>>
  /** The uploaded files that the job deleted, relative to its working directory. */
  deleted: string[]
  /** Set if nothing was applied. */
  apart?: { reason: 'branch' }
}

/** @throws CliError */
export async function applyAndReport(request: ApplyRequest): Promise<Applied & Pick<LocalResult, 'result'>> {
  const { client, record, view, output, isDryRun } = request
  if (statOf(record.workingDir)?.isDirectory() !== true)
    throw new UsageError(
      `${record.job} was submitted from ${record.workingDir}, which is no longer a directory`,
      `move the project back, or copy the files from ${record.output}`
    )
  const earlier = record.continues?.map((job) => readRecord(request.dataDir, job)).find((each) => each?.pending)
  if (earlier !== undefined && !isDryRun)
    throw new CliError(
      ExitCode.badResult,
      'ERR_APPLY_EARLIER',
      `${record.job} started from the files of ${earlier.job}, which are not in the project yet`,
      `first run: ${applyCommand(earlier)}`
    )
  const { result, ...found } = await localResult(client, record, view)
  if (record.continues !== undefined) await addInherited(request.dataDir, record, sentSizes(result, record))
  const isWhole = !found.doubts.includes('incomplete') || isWholeAfterCrash(result, view)
  if (!request.isRequested && (await staysApart(request, found))) {
    await markApplied(request.dataDir, record, false)
    printApart((request.terminal ?? output).err, record)
    return { result, complete: false, files: [], deleted: [], apart: { reason: 'branch' } }
  }
  // A script that repeats `swarm run --yes` resumes from a backup, as it would from the files of a crashed local run.
  const isResumed = record.pending?.isYes === true && isWholeBackup(result)
  const isAnswered = (question: Question): boolean =>
    request.isAnswered(question) || (question === 'incomplete' && isResumed)
  let answer: Answer | undefined
  const confirm = async (asked: readonly Decision[]): Promise<Answer> =>
    (answer = await answerFor({ ...request, isAnswered }, asked)) ?? false
  const files = (await decisionsOf(request, found, confirm)).filter((file) => !isStaging(file, record))
  if (!isDryRun && hasLostProvider(result, view)) await noteUnresumable(request.dataDir, record, found.folders, files)
  if (!isDryRun) printApplied(request, files)
  else if (!output.json) printChanges(output.out, files, record)
  if (request.isRequested && files.every(({ action }) => action === 'same')) output.err.line('nothing to apply')
  // The next job must not start from older files, unless the user has edited or declined the new ones.
  const isDue = ({ path, reason }: Decision): boolean =>
    isWithin(path, record.project) && (PASSING.includes(reason) || (reason === 'unconfirmed' && answer === undefined))
  const isWanted = ({ path }: Decision): boolean => answer !== 'project' || isWithin(path, record.project)
  const complete = isWhole && isComplete(files.filter(isWanted), record, request.isRequested)
  if (!isDryRun && !(record.pending?.isStrict === true && files.some(isDue)))
    await markApplied(request.dataDir, record, complete)
  return {
    result,
    complete,
    files: files.map(({ path, from, type, action, reason, error, rival, questions }) => ({
      path,
      from,
      type,
      action,
      ...omitUndefined({ reason, error, rival }),
      questions
    })),
    deleted: files.flatMap(({ path, from }) => (from === '' ? relative(record.workingDir, path) : []))
  }
}

/** After a checkout, a result that would change anything waits for `swarm job apply`. */
async function staysApart(request: ApplyRequest, found: Omit<LocalResult, 'result'>): Promise<boolean> {
  if (!(await hasSwitchedBranch(request.dataDir, request.record))) return false
  const plan = await decisionsOf({ ...request, isDryRun: true }, found, async () => false)
  return plan.some((file) => isWrite(file) || isMissed(file, request.record))
}

async function decisionsOf(
  { client, dataDir, record, env, output, left, isDryRun, isRequested }: ApplyRequest,
  found: Omit<LocalResult, 'result'>,
  confirm: (files: readonly Decision[]) => Promise<Answer>
): Promise<Decision[]> {
  const findPinned = async (paths: string[]): Promise<string[]> => {
    // The node of a host has its own copy of each file.
    const { pinned = [] } = record.host === '' ? await responseJson(client.data.pinned.$get()) : {}
    const binding = pinned.filter(({ yieldsTo }) => !yieldsTo.includes(record.job))
    const sets = await Promise.all(binding.map(async (set) => ({ ...set, root: await realPathOf(set.path) })))
    return paths.filter((path) =>
      sets.some(({ root, except }) => isWithin(path, root) && !except.some((name) => isWithin(path, join(root, name))))
    )
  }
  const result = { ...found, dataDir, record, env, isRequested, findPinned, signal: left }
  try {
    if (isDryRun) return planApply(await survey(result))
    return await applyResult({ ...result, confirm, onWait: (pid) => printWait(output.err, pid) })
  } catch (cause) {
    if (!left.aborted && !isDiskFull(cause)) throw cause
    throw new CliError(
      ExitCode.badResult,
      left.aborted ? 'ERR_APPLY_INTERRUPTED' : 'ERR_APPLY_DISK_FULL',
      `${left.aborted ? 'interrupted' : 'the disk is full'}, so the result is not fully applied`,
      `${left.aborted ? 'continue with' : 'free some space, and run'}: ${applyCommand(record)}`,
      { cause }
    )
  }
}

export function printWait(err: Sink, pid: number): void {
  err.line(`waiting for another command that applies a result${pid === 0 ? '' : ` (pid ${pid})`} …`)
}

/** Undefined if nobody has answered. */
async function answerFor(request: ApplyRequest, files: readonly Decision[]): Promise<Answer | undefined> {
  const { record, isAnswered, left, output, terminal = output } = request
  if (files.every(({ questions }) => questions.every(isAnswered))) return true
  for (const line of questionLines(terminal.err, files, record)) terminal.err.line(line)
  if (!canAsk(terminal)) return undefined
  const signal = AbortSignal.any([left, AbortSignal.timeout(PROMPT_TIMEOUT_MS)])
  const isMixed = new Set(files.map(({ questions }) => questions.includes('outside'))).size > 1
  const question = isMixed ? 'Apply these? p means only in the project [y/N/p]' : 'Apply these? [y/N]'
  const choices: Record<string, Answer> = isMixed ? { ...YES_NO, p: 'project' } : YES_NO
  return await askConsent<Answer>(terminal.err, question, choices, false, signal)
}

function printApplied(request: ApplyRequest, files: readonly Decision[]): void {
  const { dataDir, record, output, terminal = output } = request
  printDone(output.err, files, record)
  if (files.some((file) => isWrite(file) && file.action !== 'add'))
    output.err.line(output.err.colors.dim(`undo: ${applyCommand(record)} --undo`))
  if (!request.isRequested) printOverlaps(terminal.err, files, record, (job) => readRecord(dataDir, job))
  for (const [job, paths] of remainingOfRivals(dataDir, record, files)) printRemaining(terminal.err, job, paths, record)
  printKept(terminal.err, 'not applied', files, record)
  printWhereKept(terminal.err, files, record)
  printWhereCommits(terminal.err, files, record)
  if (!record.isInPlace && files.some(isWrite))
    output.err.line('the job ran in /work, so absolute paths in its files may not lead here')
}
