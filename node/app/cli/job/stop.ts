/**
 * `swarm job stop`: stops the given jobs. With `--all`, also stops the studies, maps and pipelines that would start new
 * ones.
 */
import { NodeErrorCode } from '../../../core/errors.ts'
import type { JobView } from '../../../jobs/job.ts'
import type { Invocation } from '../../command/command.ts'
import { printFailure, UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { readRecord } from '../../apply/record.ts'
import { connect, findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { resolveJob } from '../../connection/resolve-job.ts'
import { plain, shellWord } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { responseJson, type ApiClient, NodeAnswerError } from '../../http/client.ts'
import { hasRun } from '../../job-text/outcome.ts'
import { printFindings } from '../../job-text/summary.ts'
import { listenForInterrupt } from '../../terminal/interrupt.ts'
import { pendingResult } from '../apply/pending.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { activeJobs } from './list.ts'
import { listWorkloads, notAJobError, stopBatchWorkload, type Workload, workloadCommand } from './workloads.ts'
import { CANCELED_WHILE_UNREACHABLE } from '../../../core/text/unreachable.ts'
import { within } from '../../../core/waiting.ts'
import { causeText } from '../../../core/text/end-cause.ts'
import { LEAD_GIVEN_UP } from '../../../../protocol/messages/messages.ts'

/** How often a stopping job is checked for an unreachable provider. */
const POLL_MS = 3000

export interface StopFlags {
  wait: boolean
  all?: true
}

interface StopContext extends Invocation<StopFlags> {
  client: ApiClient
  /** Reported at the end, so that one failure does not leave the other jobs running. */
  failures: unknown[]
  /** The jobs that have run, and that this command has ended. */
  stopped: JobView[]
}

/**
 * Resolves when the jobs have ended, or immediately with `--no-wait`. All arguments are resolved first, so that a typo
 * stops nothing.
 */
export async function stopJobs(invocation: Invocation<StopFlags>): Promise<number> {
  const { flags, output } = invocation
  const args = invocation.args.map((word) => word.normalize())
  if (args.length === 0 && flags.all !== true)
    throw new UsageError("missing required argument 'job'", 'give an ID or a name from `swarm ps`, or use --all')
  const context: StopContext = { ...invocation, args, client: await connect(invocation), failures: [], stopped: [] }
  const report = flags.all === true ? await stopAll(context) : await stopNamedJobs(context)
  await applyStopped(context)
  if (output.json) printJson(output, report)
  const exitCodes = context.failures.map((error) => printFailure(error, { ...output, json: false }, false))
  return exitCodes.at(-1) ?? ExitCode.ok
}

/** A stopped local run leaves its files too. */
async function applyStopped({ client, flags, env, output, stopped }: StopContext): Promise<void> {
  if (stopped.length === 0) return
  const { dataDir } = await findNode(flags, env)
  using interrupt = listenForInterrupt()
  const context = { client, dataDir, env, output, left: interrupt.signal }
  for (const view of stopped.toSorted((a, b) => a.submittedAt - b.submittedAt))
    if (!interrupt.signal.aborted) await pendingResult(context, readRecord(dataDir, view.job))?.apply(view)
}

/** With `--json`, one job is an object and several are `{"jobs": […]}`. */
async function stopNamedJobs(context: StopContext): Promise<object> {
  const { client, args, failures } = context
  const ids = new Set<string>()
  for (const word of args) ids.add(await resolveJobToStop(context, word))
  const found = await mapConcurrently(context, [...ids], (job) => fetchJob(client, job))
  await stopQueued(client, found)
  const jobs = await mapConcurrently(context, found, (view) => stopJob(context, view))
  if (args.length === 1 && failures.length > 0) throw failures[0]
  const isByName = jobs.some(({ name }) => args.includes(name))
  const others = isByName
    ? (await activeJobs(client)).filter(({ job, name }) => args.includes(name) && !ids.has(job))
    : []
  printStillActive(context, others)
  return {
    ...(args.length === 1 ? jobs[0] : { jobs }),
    ...(isByName && { stillActive: others.map(({ job }) => job) })
  }
}

/** A service has no job here if it runs on a host, or has scaled to zero. */
async function resolveJobToStop({ client, flags, output }: StopContext, word: string): Promise<string> {
  return await resolveJob(client, word, output.err).catch(async (error: unknown) => {
    const workloads = error instanceof UsageError ? await listWorkloads(client) : []
    const service = workloads.find(({ kind, name }) => kind === 'service' && name === word)
    throw service === undefined ? error : notAJobError(service, nodeSelectionFlags(flags))
  })
}

function printStillActive({ flags, output: { err } }: StopContext, others: readonly JobView[]): void {
  for (const [name, jobs] of Map.groupBy(others, (view) => plain(view.name))) {
    warn(err, `${count(jobs.length, 'other job')} named ${name} ${jobs.length === 1 ? 'is' : 'are'} still active:`)
    for (const { job, phase, command, typedCommand = command } of jobs)
      err.line(`  ${job}  ${plain(`${phase}  ${typedCommand.map(shellWord).join(' ')}`).replaceAll('\n', ' ')}`)
    err.line(`stop all of that name: swarm cancel --all ${shellWord(name)}${nodeSelectionFlags(flags)}`)
  }
}

/** Services are left alone: a stopped replica is replaced, and stopping the service would delete it. */
async function stopAll(context: StopContext): Promise<object> {
  const { client, flags, output } = context
  const { jobs: found, runs, services } = await selectForStopAll(context)
  // Skip the jobs of active workloads for now: the workload would replace its queued jobs, or count them as failed.
  const standalone = found.filter((view) => !belongsTo(runs, view))
  await stopQueued(client, standalone)
  // Pipelines go first, since they stop their own maps.
  const pipelines = runs.filter(({ kind }) => kind === 'pipeline')
  const others = runs.filter(({ kind }) => kind !== 'pipeline')
  const workloads = [...(await stopBatchWorkloads(context, pipelines)), ...(await stopBatchWorkloads(context, others))]
  const jobs = await mapConcurrently(context, found, (view) => stopJob(context, view))
  if (found.length === 0 && runs.length === 0) output.err.line('no jobs to stop')
  for (const service of services) {
    const command = workloadCommand(service, 'stop', nodeSelectionFlags(flags))
    warn(output.err, `the service ${plain(service.name)} was not stopped; stop it with: ${command}`)
  }
  return { jobs, workloads, services: services.map(({ name }) => name) }
}

/** Selects what `--all` applies to. `runs` are the active studies, maps and pipelines. */
async function selectForStopAll({
  client,
  args,
  flags
}: StopContext): Promise<{ jobs: JobView[]; runs: Workload[]; services: Workload[] }> {
  const isSelected = ({ name }: { name: string }): boolean => args.length === 0 || args.includes(name)
  const active = await activeJobs(client)
  const workloads = (await listWorkloads(client)).filter(isSelected)
  const services = workloads.filter(({ kind }) => kind === 'service')
  const runs = workloads.filter(({ kind, isActive }) => kind !== 'service' && isActive)
  const jobs = active.filter((view) => (isSelected(view) || belongsTo(runs, view)) && !belongsTo(services, view))
  for (const word of args) {
    const hasName = ({ name }: { name: string }): boolean => name === word
    if (jobs.some(hasName) || runs.some(hasName)) continue
    const service = services.find(hasName)
    if (service !== undefined) throw notAJobError(service, nodeSelectionFlags(flags))
    if (workloads.some(hasName)) continue
    const id = await resolveJob(client, word)
    if (!jobs.some(({ job }) => job === id)) jobs.push(await fetchJob(client, id))
  }
  return { jobs, runs, services }
}

function belongsTo(workloads: readonly Workload[], { job }: JobView): boolean {
  return workloads.some(({ jobs }) => jobs.includes(job))
}

/** Stops studies, maps and pipelines. */
async function stopBatchWorkloads(
  context: StopContext,
  runs: readonly Workload[]
): Promise<Array<Pick<Workload, 'kind' | 'name'>>> {
  return await mapConcurrently(context, runs, async (run) => {
    context.output.err.line(`stopping the ${run.kind} ${plain(run.name)}`)
    await stopBatchWorkload(context.client, run)
    return { kind: run.kind, name: run.name }
  })
}

/**
 * Stops queued jobs first, or they would start on the providers that the other jobs free. Errors are ignored, since
 * `stopJob` repeats the request and reports them.
 */
async function stopQueued(client: ApiClient, jobs: readonly JobView[]): Promise<void> {
  const queued = jobs.filter(({ phase }) => phase === 'waiting' || phase === 'offered')
  await Promise.allSettled(queued.map(({ job }) => requestStop(client, job)))
}

async function stopJob(
  { client, flags, output: { err }, stopped }: StopContext,
  initialView: JobView
): Promise<JobView> {
  const { job } = initialView
  const param = { job }
  if (initialView.phase === 'ended') {
    err.line(
      `${job} has already ended (${initialView.outcome === undefined ? 'unknown' : causeText(initialView.outcome)})`
    )
    return initialView
  }
  let view = await requestStop(client, job)
  if (flags.wait && view.phase !== 'ended') {
    const isRunning = initialView.phase === 'running' && initialView.held === undefined && !isUnreachable(initialView)
    const detail = isRunning ? ': its program can save a checkpoint first, then its output is packed' : ''
    err.line(`stopping ${job}${detail} …`)
    view = await untilEndedOrUnreachable(client, initialView)
  }
  // Check the earlier state too: a job stopped before it started no longer reports that its provider is unreachable.
  if (isUnreachable(view) || (isUnreachable(initialView) && view.phase !== 'ended')) {
    err.line(`${job} is canceled; ${CANCELED_WHILE_UNREACHABLE}`)
    return view
  }
  if (view.phase !== 'ended') {
    err.line(`${job} is stopping`)
    return view
  }
  if (!hasRun(view)) {
    err.line(`${job} is stopped; its program had not started`)
    return view
  }
  const result = await responseJson(client.jobs[':job'].result.$post({ param, json: {} })).catch(() => undefined)
  const hasFiles = result?.providers.some(({ folder }) => folder !== '') === true
  const filesText = hasFiles
    ? `its files are in ${view.output}`
    : `no files were downloaded, see \`swarm job result ${job}\``
  err.line(`${job} is stopped; ${filesText}`)
  printFindings(err, result)
  stopped.push(view)
  return view
}

/** Whether the provider is unreachable, or was until this node gave up on it. */
function isUnreachable({ unreachableSinceAt, outcome }: JobView): boolean {
  return unreachableSinceAt !== undefined || LEAD_GIVEN_UP.includes(outcome?.reasonCode)
}

async function untilEndedOrUnreachable(client: ApiClient, initialView: JobView): Promise<JobView> {
  const { job } = initialView
  const controller = new AbortController()
  const query = { until: 'ended', keepWaiting: 'true' } as const
  const ended = responseJson(
    client.jobs[':job'].wait.$get({ param: { job }, query }, { init: { signal: controller.signal } })
  )
  try {
    for (;;) {
      const view = (await within(POLL_MS, ended)) ?? (await fetchJob(client, job))
      if (view.phase === 'ended' || isUnreachable(initialView) || isUnreachable(view)) return view
    }
  } finally {
    controller.abort()
  }
}

/** Tolerates a job that has ended since it was looked up. */
async function requestStop(client: ApiClient, job: string): Promise<JobView> {
  try {
    return await responseJson(client.jobs[':job'].stop.$post({ param: { job } }))
  } catch (error) {
    if (error instanceof NodeAnswerError && error.code === NodeErrorCode.jobNotRunning)
      return await fetchJob(client, job)
    throw error
  }
}

async function fetchJob(client: ApiClient, job: string): Promise<JobView> {
  return await responseJson(client.jobs[':job'].$get({ param: { job } }))
}

/** Acts on all items concurrently. Returns the results, and collects the failures. */
async function mapConcurrently<T, R>(
  { failures }: StopContext,
  items: readonly T[],
  act: (item: T) => Promise<R>
): Promise<R[]> {
  const results: R[] = []
  for (const settled of await Promise.allSettled(items.map(act))) {
    if (settled.status === 'fulfilled') results.push(settled.value)
    else failures.push(settled.reason)
  }
  return results
}
