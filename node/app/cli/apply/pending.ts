/** Applies a result without `swarm job apply`: when the user has watched its job end, or submits her next one. */
import { resolve } from 'node:path'
import { NodeErrorCode } from '../../../core/errors.ts'
import { someNames } from '../../../core/text/some-names.ts'
import { projectRoot } from '../../../files/archive/upload-root.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import { statOf } from '../../../files/tree/disk.ts'
import { resolveStrict } from '../../../jobs/fields/strict.ts'
import type { JobView } from '../../../jobs/job.ts'
import { forgetUnresumable, readUnresumable } from '../../apply/incomplete.ts'
import type { Question } from '../../apply/plan.ts'
import {
  applyCommand,
  hasResultHere,
  type JobRecord,
  markSettled,
  openRecords,
  readRecord
} from '../../apply/record.ts'
import type { Invocation } from '../../command/command.ts'
import { describeFailure, type ErrorReport, printFailure, UsageError } from '../../command/errors.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode, type NodeLocation } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { type ApiClient, apiClient, responseJson } from '../../http/client.ts'
import { hasRun } from '../../job-text/outcome.ts'
import { DEPUTY } from '../../remote/commands.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { listenForInterrupt } from '../../terminal/interrupt.ts'
import { type Output, warn } from '../../terminal/output.ts'
import type { Applied, ApplyRequest } from './apply.ts'

/** The `--yes` of `swarm run` was typed before anybody knew where the job would run, and what it would return. */
const UNFORESEEN: readonly Question[] = ['stranger', 'incomplete', 'unsent']
const MAX_NAMED_JOBS = 5
const MAX_NAMED_FILES = 5

type Context = Pick<ApplyRequest, 'client' | 'dataDir' | 'env' | 'output' | 'terminal' | 'left'>

type NewWork = Invocation<Pick<RunFlags, 'workingDir' | 'detach' | 'dryRun' | 'strict' | 'after'>>

export type ApplyReport = Applied | { complete: false; error: ErrorReport }

export interface PendingResult {
  /** Whether a result that is not applied as a whole is a failure. */
  isStrict: boolean
  /** Applies the result of the ended job, and prints what it did. Undefined if the job never ran. */
  apply: (view: JobView) => Promise<ApplyReport | undefined>
}

/** Undefined unless the job's result is still to be applied, or has been applied only in part. */
export function pendingResult(context: Context, record: JobRecord | undefined): PendingResult | undefined {
  if (record?.isPartial === true) return { isStrict: true, apply: async () => reportPartial(context, record) }
  if (record?.pending === undefined) return undefined
  // Loading takes a while, which passes unnoticed while the job runs.
  import('./apply.ts').catch(() => {})
  return { isStrict: record.pending.isStrict, apply: async (view) => await applyPending(context, record, view) }
}

function reportPartial({ output, terminal = output }: Context, record: JobRecord): ApplyReport {
  const command = `${applyCommand(record)} --dry-run`
  warn(terminal.err, `this result was undone, or not applied as a whole; see what differs now: ${command}`)
  return { complete: false, files: [], deleted: [] }
}

async function applyPending(context: Context, record: JobRecord, view: JobView): Promise<ApplyReport | undefined> {
  const earlier = await applyContinued(context, record)
  const applied = await applyOwn(context, record, view)
  return earlier.every((report) => report?.complete !== false) || applied === undefined
    ? applied
    : { ...applied, complete: false }
}

/** Applies the results that a job has started from. */
async function applyContinued(
  context: Context,
  { continues = [] }: JobRecord
): Promise<Array<ApplyReport | undefined>> {
  const { client, dataDir, output, terminal = output } = context
  const reports: Array<ApplyReport | undefined> = []
  for (const job of continues) {
    const record = readRecord(dataDir, job)
    const view = record?.pending && (await viewOf(client, job))
    if (record === undefined || view?.phase !== 'ended') continue
    if (hasRun(view)) terminal.err.line(`${labelOf(record)} has ended, and its result comes first`)
    reports.push(await applyOwn(context, record, view))
  }
  return reports
}

async function applyOwn(context: Context, record: JobRecord, view: JobView): Promise<ApplyReport | undefined> {
  if (!hasRun(view)) {
    await markSettled(context.dataDir, record)
    return undefined
  }
  try {
    const { applyAndReport } = await import('./apply.ts')
    const { result: _, ...applied } = await applyAndReport({
      ...context,
      record,
      view,
      isDryRun: false,
      isRequested: false,
      isAnswered: (question) => record.pending?.isYes === true && !UNFORESEEN.includes(question)
    })
    return applied
  } catch (error) {
    printFailure(error, { ...(context.terminal ?? context.output), json: false }, false)
    return { complete: false, error: describeFailure(error) }
  }
}

/**
 * Applies the project's finished jobs, so that new work starts from their files. While other jobs of the project run, a
 * detached submission only names them: the runs of a sweep must not resume from each other.
 * @param terminal where questions go if `--quiet` suppresses the invocation's output
 * @throws UsageError if the new work would lack files of such a job
 */
export async function applyFinished(invocation: NewWork, terminal: Output = invocation.output): Promise<void> {
  const { flags, env } = invocation
  const dir = await realPathOf(resolve(flags.workingDir ?? '.')).catch(() => '')
  if (statOf(dir)?.isDirectory() !== true) return
  const node = await findNode(flags, env)
  const root = projectRoot(dir, env)
  const pending = openRecords(node.dataDir, root).filter((record) => record.pending)
  if (pending.length > 0) await applyEnded(invocation, node, pending, terminal)
  checkResumable(invocation, node, root, terminal)
}

/** No command shows whether it resumes, so the check holds for all. */
function checkResumable({ flags }: NewWork, { dataDir, config }: NodeLocation, root: string, { err }: Output): void {
  for (const { record, paths } of readUnresumable(dataDir, root)) {
    const names = plain(someNames(paths, MAX_NAMED_FILES))
    const problem = `this would continue from the files of ${labelOf(record)}, whose provider was lost, but without ${names}: a new job gets only the project`
    if (resolveStrict(flags, config))
      throw new UsageError(
        problem,
        `begin anew with \`${applyCommand(record)} --undo\`, or pass --no-strict once if no job needs those files; with --min-nodes, a job restarts with all its files`
      )
    warn(err, problem)
    if (flags.dryRun !== true) forgetUnresumable(dataDir, record)
  }
}

async function applyEnded(
  invocation: NewWork,
  node: NodeLocation,
  pending: readonly JobRecord[],
  terminal: Output
): Promise<void> {
  const { flags, env, output } = invocation
  const mayName = flags.detach === true || flags.dryRun === true
  // A script may submit many jobs, so the node is asked only once a result is here.
  if (mayName && pending.every((record) => record.host === '' && !hasResultHere(record))) return
  await using cleanup = new AsyncDisposableStack()
  const connect = async (host: string): Promise<ApiClient> => await clientFor(host, invocation, node, cleanup)
  const { ended, running, isAnyRunning } = await endedJobs(pending, connect, { node, terminal, stopsEarly: mayName })
  const isAwaited = ({ job, name }: JobRecord): boolean =>
    [flags.after].flat().some((word) => word === job || (word && word === name))
  if (flags.dryRun === true || (mayName && isAnyRunning))
    return nameEnded(
      ended.filter(({ record }) => !isAwaited(record)),
      terminal
    )
  // A job that was left with Ctrl+C is easily taken for stopped.
  const unseen = running.filter((record) => !isAwaited(record)).map(labelOf)
  if (unseen.length > 0 && output.err.isTerminal)
    output.err.line(`this starts without the files of unfinished jobs: ${someNames(unseen, MAX_NAMED_JOBS)}`)
  using interrupt = listenForInterrupt()
  for (const { client, record, view } of ended) {
    const isPending = (): boolean => readRecord(node.dataDir, record.job)?.pending !== undefined
    if (!isPending()) continue
    if (hasRun(view)) terminal.err.line(`${labelOf(record)} has ended, and its result comes first`)
    await applyPending({ client, dataDir: node.dataDir, env, output, terminal, left: interrupt.signal }, record, view)
    if (isPending() && (resolveStrict(flags, node.config) || interrupt.signal.aborted))
      throw new UsageError(
        `this would start without files that ${labelOf(record)} has returned`,
        `apply them with \`${applyCommand(record)} --yes\`, or do without the result with \`${applyCommand(record)} --undo\``
      )
  }
}

function nameEnded(ended: readonly Ended[], { err }: Output): void {
  const records = ended.flatMap(({ record, view }) => (hasRun(view) ? record : []))
  if (records[0] === undefined) return
  const names = someNames(records.map(labelOf), MAX_NAMED_JOBS)
  err.line(`this starts without the files of ${names}; to apply a result: ${applyCommand(records[0])}`)
}

interface Ended {
  client: ApiClient
  record: JobRecord
  view: JobView
}

/** @param stopsEarly whether a few ended jobs are enough if another one still runs */
async function endedJobs(
  pending: readonly JobRecord[],
  connect: (host: string) => Promise<ApiClient>,
  { node, terminal, stopsEarly }: { node: NodeLocation; terminal: Output; stopsEarly: boolean }
): Promise<{ ended: Ended[]; running: JobRecord[]; isAnyRunning: boolean }> {
  const ended: Ended[] = []
  const running: JobRecord[] = []
  let isUnreachable = false
  const isAnyRunning = (): boolean => isUnreachable || running.length > 0
  for (const [host, records] of Map.groupBy(pending, (record) => record.host))
    try {
      const client = await connect(host)
      // The newest job is the one that most likely still runs.
      const asked = stopsEarly ? [...records.slice(-1), ...records.slice(0, -1)] : records
      for (const [at, record] of asked.entries()) {
        if (stopsEarly && isAnyRunning() && at > MAX_NAMED_JOBS) break
        const view = await viewOf(client, record.job)
        if (view === undefined) await markSettled(node.dataDir, record)
        else if (view.phase === 'ended') ended.push({ client, record, view })
        else running.push(record)
      }
    } catch (error) {
      isUnreachable = true
      const names = someNames(records.map(labelOf), MAX_NAMED_JOBS)
      warn(terminal.err, `this starts without the files of ${names}: ${plain((error as Error).message)}`)
    }
  ended.sort((a, b) => a.record.submittedAt - b.record.submittedAt)
  return { ended, running, isAnyRunning: isAnyRunning() }
}

/** Undefined if the node has forgotten the job. */
async function viewOf(client: ApiClient, job: string): Promise<JobView | undefined> {
  try {
    return await responseJson(client.jobs[':job'].$get({ param: { job } }))
  } catch (error) {
    if (describeFailure(error).code === NodeErrorCode.jobUnknown) return undefined
    throw error
  }
}

/** @throws Error if this command cannot reach the node that manages the jobs of this host */
async function clientFor(
  host: string,
  invocation: Invocation<object>,
  node: NodeLocation,
  cleanup: AsyncDisposableStack
): Promise<ApiClient> {
  const current = invocation.env['SWARM_ON'] ?? ''
  if (host !== current && (host !== DEPUTY || current !== ''))
    throw new Error(`only \`swarm ${host === '' ? '' : `--on ${host} `}job wait\` applies them`)
  if (host === current) return await ensureNode(node, invocation)
  const { linkToDeputy } = await import('../../remote/on-host.ts')
  const { serveProxy } = await import('../../remote/proxy-socket.ts')
  const link = cleanup.use(await linkToDeputy(node, invocation))
  return apiClient(cleanup.use(await serveProxy(link, node, invocation, true)).socket)
}

function labelOf({ job, name }: JobRecord): string {
  return name === undefined ? job : `${plain(name)} (${job})`
}
