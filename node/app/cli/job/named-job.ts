/**
 * Resolves the job argument of commands that report on one job. Rejects the name of a map, study or pipeline, for which
 * one job would be misleading.
 */
import { isMapWorker, type Parent } from '../../../jobs/parent.ts'
import type { GroupedPage } from '../../../workloads/list/page.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connectTo, nodeSelectionFlags } from '../../connection/connect.ts'
import { isJobId, resolveJob } from '../../connection/resolve-job.ts'
import { plain, shellWord } from '../../format/text.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { warn } from '../../terminal/output.ts'
import { listWorkloads, workloadCommand } from './workloads.ts'

/** The argument is the name of a workload. */
export class NotAJobError extends UsageError {
  readonly workload: Parent

  constructor(workload: Parent, hint: string) {
    super(`'${plain(workload.name)}' is a ${workload.kind}, not a job`, hint)
    this.workload = workload
  }
}

type Connection = Awaited<ReturnType<typeof connectTo>>

/**
 * Connects to the node and resolves the job argument. The name of a step, a trial or a service replica resolves to its
 * job.
 * @param mayBeWorker if true, a map's name resolves to its newest worker (a job that processes the map's pieces) with a
 * warning, instead of an error
 * @throws UsageError
 */
export async function connectToOneJob(
  invocation: Invocation<unknown>,
  { mayBeWorker = false } = {}
): Promise<Connection & { job: string }> {
  const node = await connectTo(invocation)
  const { client } = node
  const jobArgument = (invocation.args[0] ?? '').normalize()
  if (isJobId(jobArgument)) return { ...node, job: jobArgument }
  const nodeFlags = nodeSelectionFlags(invocation.flags)
  const job = await resolveJob(client, jobArgument, invocation.output.err).catch(async (error: unknown) => {
    const workloads = error instanceof UsageError ? await listWorkloads(client) : []
    const workload = workloads.find(({ name }) => name === jobArgument)
    throw workload === undefined ? error : await notAJobError(client, workload, jobArgument, nodeFlags)
  })
  const { jobs } = (await responseJson(client.jobs.$get({ query: { id: job, limit: '1' } }))) as GroupedPage
  const view = jobs.find((one) => one.job === job)
  // A map's workers share the map's name.
  if (view?.name !== jobArgument || !isMapWorker(view)) return { ...node, job }
  const error = await notAJobError(
    client,
    { kind: 'map', name: jobArgument },
    view.parent?.name ?? jobArgument,
    nodeFlags
  )
  if (!mayBeWorker) throw error
  warn(invocation.output.err, `'${plain(jobArgument)}' is a map, and ${job} is only its newest worker; ${error.hint}`)
  return { ...node, job }
}

/**
 * @param listedAs the name under which `swarm ps` lists its jobs. For a map that is a pipeline step, that is the
 * pipeline's name.
 */
async function notAJobError(
  client: ApiClient,
  workload: Parent,
  listedAs: string,
  nodeFlags: string
): Promise<UsageError> {
  const { kind, name } = workload
  const maps = kind === 'map' ? (await responseJson(client.maps.$get())).maps : []
  const output = maps.find((map) => map.name === name)?.output
  const isRemoved = kind === 'map' && output === undefined
  const hints = [
    ...(isRemoved ? [] : [`\`${workloadCommand(workload, 'show', nodeFlags)}\` shows its state`]),
    ...(output === undefined ? [] : [`its results are in ${plain(output)}`]),
    `\`swarm ps ${shellWord(plain(listedAs))}${nodeFlags}\` lists the IDs of its jobs`
  ]
  return new NotAJobError(workload, hints.join('; '))
}
