/** Finds the job for a command that reports on one job, and would mislead about a whole map, study or pipeline. */
import type { Parent } from '../../../jobs/parent.ts'
import type { GroupedPage } from '../../../workloads/list/page.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connectTo, placeFlags } from '../../connection/connect.ts'
import { isJobId, resolveJob } from '../../connection/resolve-job.ts'
import { isMapWorker } from '../../format/job-rows.ts'
import { plain, shellWord } from '../../format/text.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { warn } from '../../terminal/output.ts'
import { listWorkloads, workloadCommand } from './workloads.ts'

type Connection = Awaited<ReturnType<typeof connectTo>>

/**
 * The name of a step, of a trial and of a service's replica means that job.
 * @param mayBeWorker whether a map's name gives its newest worker with a note, instead of an error
 * @throws UsageError
 */
export async function connectToOneJob(
  invocation: Invocation<unknown>,
  { mayBeWorker = false } = {}
): Promise<Connection & { job: string }> {
  const node = await connectTo(invocation)
  const { client } = node
  const word = (invocation.args[0] ?? '').normalize()
  if (isJobId(word)) return { ...node, job: word }
  const where = placeFlags(invocation.flags)
  const job = await resolveJob(client, word).catch(async (error: unknown) => {
    const workloads = error instanceof UsageError ? await listWorkloads(client) : []
    const workload = workloads.find(({ name }) => name === word)
    throw workload === undefined ? error : await refusal(client, workload, word, where)
  })
  const { jobs } = (await answer(client.jobs.$get({ query: { id: job, limit: '1' } }))) as GroupedPage
  const view = jobs.find((one) => one.job === job)
  // The workers of a map have its name.
  if (view?.name !== word || !isMapWorker(view)) return { ...node, job }
  const error = await refusal(client, { kind: 'map', name: word }, view.parent?.name ?? word, where)
  if (!mayBeWorker) throw error
  warn(invocation.output.err, `'${plain(word)}' is a map, and ${job} is only its newest worker; ${error.hint}`)
  return { ...node, job }
}

/** @param listedAs the name under which `swarm ps` has its jobs: for the map of a step, that of the pipeline */
async function refusal(client: ApiClient, workload: Parent, listedAs: string, where: string): Promise<UsageError> {
  const { kind, name } = workload
  const maps = kind === 'map' ? (await answer(client.maps.$get())).maps : []
  const output = maps.find((map) => map.name === name)?.output
  const isRemoved = kind === 'map' && output === undefined
  const hints = [
    ...(isRemoved ? [] : [`\`${workloadCommand(workload, 'show', where)}\` shows its state`]),
    ...(output === undefined ? [] : [`its results are in ${plain(output)}`]),
    `\`swarm ps ${shellWord(plain(listedAs))}${where}\` lists the IDs of its jobs`
  ]
  return new UsageError(`'${plain(name)}' is a ${kind}, not a job`, hints.join('; '))
}
