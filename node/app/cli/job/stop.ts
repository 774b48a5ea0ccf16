/** `swarm job stop`: stops the given jobs, or with `--all` also what would start new ones. */
import { NodeErrorCode } from '../../../core/errors.ts'
import type { JobView } from '../../../jobs/job.ts'
import type { Invocation } from '../../command/command.ts'
import { printFailure, UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { connect, placeFlags } from '../../connection/connect.ts'
import { resolveJob } from '../../connection/resolve-job.ts'
import { plain, shellWord } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { answer, type ApiClient, NodeAnswerError } from '../../http/client.ts'
import { hasRun } from '../../job-text/outcome.ts'
import { missingOutputs, printLeftBehind, printMissingOutputs } from '../../job-text/summary.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { activeJobs } from './list.ts'
import { listWorkloads, notAJob, stopRun, type Workload, workloadCommand } from './workloads.ts'
import { CANCELED_UNHEARD } from '../../../core/text/unreachable.ts'
import { within } from '../../../core/waiting.ts'
import { GIVEN_UP } from '../../../../protocol/requester/losses.ts'
import { causeText } from '../../../core/text/end-cause.ts'

/** How often a stopping job is checked for an unreachable provider. */
const POLL_MS = 3000

export interface StopFlags {
  wait: boolean
  all?: true
}

interface Stop extends Invocation<StopFlags> {
  client: ApiClient
  /** Reported at the end, so that one failure does not leave the other jobs running. */
  failures: unknown[]
}

/** Resolves when the jobs have ended or, with `--no-wait`, at once. All are found first, so that a typo stops none. */
export async function stopJobs(invocation: Invocation<StopFlags>): Promise<number> {
  const { flags, output } = invocation
  const args = invocation.args.map((word) => word.normalize())
  if (args.length === 0 && flags.all !== true)
    throw new UsageError("missing required argument 'job'", 'give an ID or a name from `swarm ps`, or use --all')
  const stop: Stop = { ...invocation, args, client: await connect(invocation), failures: [] }
  const report = flags.all === true ? await stopAll(stop) : await stopGiven(stop)
  if (output.json) printJson(output, report)
  const exitCodes = stop.failures.map((error) => printFailure(error, { ...output, json: false }, false))
  return exitCodes.at(-1) ?? ExitCode.ok
}

/** With `--json`, one job is an object and several are `{"jobs": […]}`. */
async function stopGiven(stop: Stop): Promise<object> {
  const { client, args, failures } = stop
  const ids = new Set<string>()
  for (const word of args) ids.add(await resolveJob(client, word))
  const found = await forEach(stop, [...ids], (job) => viewOf(client, job))
  await stopQueued(client, found)
  const jobs = await forEach(stop, found, (view) => stopJob(stop, view))
  if (args.length === 1 && failures.length > 0) throw failures[0]
  const isByName = jobs.some(({ name }) => args.includes(name))
  const others = isByName
    ? (await activeJobs(client)).filter(({ job, name }) => args.includes(name) && !ids.has(job))
    : []
  printStillActive(stop, others)
  return {
    ...(args.length === 1 ? jobs[0] : { jobs }),
    ...(isByName && { stillActive: others.map(({ job }) => job) })
  }
}

function printStillActive({ flags, output: { err } }: Stop, others: readonly JobView[]): void {
  for (const [name, jobs] of Map.groupBy(others, (view) => plain(view.name))) {
    warn(err, `${count(jobs.length, 'other job')} named ${name} ${jobs.length === 1 ? 'is' : 'are'} still active:`)
    for (const { job, phase, command, typedCommand = command } of jobs)
      err.line(`  ${job}  ${plain(`${phase}  ${typedCommand.map(shellWord).join(' ')}`).replaceAll('\n', ' ')}`)
    err.line(`stop all of that name: swarm cancel --all ${shellWord(name)}${placeFlags(flags)}`)
  }
}

/** Services are left alone: a stopped replica is replaced, and stopping the service would delete it. */
async function stopAll(stop: Stop): Promise<object> {
  const { client, flags, output } = stop
  const { jobs: found, runs, services } = await select(stop)
  // A run that is still going would replace its queued jobs, or count them as failed.
  const standalone = found.filter((view) => !belongsTo(runs, view))
  await stopQueued(client, standalone)
  // Pipelines go first, since they stop their own maps.
  const pipelines = runs.filter(({ kind }) => kind === 'pipeline')
  const others = runs.filter(({ kind }) => kind !== 'pipeline')
  const workloads = [...(await stopRuns(stop, pipelines)), ...(await stopRuns(stop, others))]
  const jobs = await forEach(stop, found, (view) => stopJob(stop, view))
  if (found.length === 0 && runs.length === 0) output.err.line('no jobs to stop')
  for (const service of services) {
    const command = workloadCommand(service, 'stop', placeFlags(flags))
    warn(output.err, `the service ${plain(service.name)} was not stopped; stop it with: ${command}`)
  }
  return { jobs, workloads, services: services.map(({ name }) => name) }
}

/** What `--all` covers. Runs are studies, maps and pipelines. */
async function select({
  client,
  args,
  flags
}: Stop): Promise<{ jobs: JobView[]; runs: Workload[]; services: Workload[] }> {
  const isMeant = ({ name }: { name: string }): boolean => args.length === 0 || args.includes(name)
  const active = await activeJobs(client)
  const workloads = (await listWorkloads(client)).filter(isMeant)
  const services = workloads.filter(({ kind }) => kind === 'service')
  const runs = workloads.filter(({ kind, isActive }) => kind !== 'service' && isActive)
  const jobs = active.filter((view) => (isMeant(view) || belongsTo(runs, view)) && !belongsTo(services, view))
  for (const word of args) {
    const hasName = ({ name }: { name: string }): boolean => name === word
    if (jobs.some(hasName) || runs.some(hasName)) continue
    const service = services.find(hasName)
    if (service !== undefined) throw notAJob(service, placeFlags(flags))
    if (workloads.some(hasName)) continue
    const id = await resolveJob(client, word)
    if (!jobs.some(({ job }) => job === id)) jobs.push(await viewOf(client, id))
  }
  return { jobs, runs, services }
}

function belongsTo(workloads: readonly Workload[], { job }: JobView): boolean {
  return workloads.some(({ jobs }) => jobs.includes(job))
}

async function stopRuns(stop: Stop, runs: readonly Workload[]): Promise<Array<Pick<Workload, 'kind' | 'name'>>> {
  return await forEach(stop, runs, async (run) => {
    stop.output.err.line(`stopping the ${run.kind} ${plain(run.name)}`)
    await stopRun(stop.client, run)
    return { kind: run.kind, name: run.name }
  })
}

/** Queued jobs would start on the providers that the others leave. `stopJob` repeats the request, and reports a failure. */
async function stopQueued(client: ApiClient, jobs: readonly JobView[]): Promise<void> {
  const queued = jobs.filter(({ phase }) => phase === 'waiting' || phase === 'offered')
  await Promise.allSettled(queued.map(({ job }) => requestStop(client, job)))
}

async function stopJob({ client, flags, output: { err } }: Stop, before: JobView): Promise<JobView> {
  const { job } = before
  const param = { job }
  if (before.phase === 'ended') {
    err.line(`${job} has already ended (${before.outcome === undefined ? 'unknown' : causeText(before.outcome)})`)
    return before
  }
  let view = await requestStop(client, job)
  if (flags.wait && view.phase !== 'ended') {
    const isRunning = before.phase === 'running' && before.held === undefined && !isUnheard(before)
    const next = isRunning ? ': its program can save a checkpoint first, then its output is packed' : ''
    err.line(`stopping ${job}${next} …`)
    view = await untilEndedOrUnheard(client, before)
  }
  // A job that was stopped before its start no longer reports its outage.
  if (isUnheard(view) || (isUnheard(before) && view.phase !== 'ended')) {
    err.line(`${job} is canceled; ${CANCELED_UNHEARD}`)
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
  const result = await answer(client.jobs[':job'].result.$post({ param, json: {} })).catch(() => undefined)
  const hasFiles = result?.providers.some(({ folder }) => folder !== '') === true
  const where = hasFiles
    ? `its files are in ${view.output}`
    : `no files were downloaded, see \`swarm job result ${job}\``
  err.line(`${job} is stopped; ${where}`)
  printMissingOutputs(err, missingOutputs(result))
  printLeftBehind(err, result)
  return view
}

/** Whether the provider is silent, or was until this node gave up on it. */
function isUnheard({ unreachableSinceAt, outcome }: JobView): boolean {
  return unreachableSinceAt !== undefined || outcome?.detail.startsWith(GIVEN_UP) === true
}

async function untilEndedOrUnheard(client: ApiClient, before: JobView): Promise<JobView> {
  const { job } = before
  const left = new AbortController()
  const query = { until: 'ended', keepWaiting: 'true' } as const
  const ended = answer(client.jobs[':job'].wait.$get({ param: { job }, query }, { init: { signal: left.signal } }))
  try {
    for (;;) {
      const view = (await within(POLL_MS, ended)) ?? (await viewOf(client, job))
      if (view.phase === 'ended' || isUnheard(before) || isUnheard(view)) return view
    }
  } finally {
    left.abort()
  }
}

/** The job may have ended since it was found. */
async function requestStop(client: ApiClient, job: string): Promise<JobView> {
  try {
    return await answer(client.jobs[':job'].stop.$post({ param: { job } }))
  } catch (error) {
    if (error instanceof NodeAnswerError && error.code === NodeErrorCode.jobNotRunning) return await viewOf(client, job)
    throw error
  }
}

async function viewOf(client: ApiClient, job: string): Promise<JobView> {
  return await answer(client.jobs[':job'].$get({ param: { job } }))
}

/** Acts on all items concurrently. Returns the results, and collects the failures. */
async function forEach<T, R>({ failures }: Stop, items: readonly T[], act: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (const end of await Promise.allSettled(items.map(act))) {
    if (end.status === 'fulfilled') results.push(end.value)
    else failures.push(end.reason)
  }
  return results
}
