/** `swarm logs` and `swarm cancel`: as `swarm job logs` and `job stop`, but people also give them the names of workloads. */
import type { ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connect, placeFlags } from '../../connection/connect.ts'
import { showServiceLogs } from '../serve/logs.ts'
import { type LogsFlags, showLogs } from '../job/logs.ts'
import { type StopFlags, stopJobs } from '../job/stop.ts'
import { listWorkloads, notAJob, type Workload, workloadCommand } from '../job/workloads.ts'
import { resolveJob } from '../../connection/resolve-job.ts'

export async function logs(invocation: Invocation<LogsFlags>): Promise<void> {
  const { flags, args } = invocation
  const workload = await findWorkload(await connect(invocation), args[0] ?? '')
  if (workload === undefined) return await showLogs(invocation)
  const { kind, name } = workload
  if (kind === 'service' && flags.raw !== true) return await showServiceLogs(invocation)
  const show = workloadCommand(workload, 'show', placeFlags(flags))
  throw new UsageError(
    `'${name}' is a ${kind}, not a job`,
    `\`${show}\` shows its state; for a log, give the ID of one of its jobs, which \`swarm ps\` lists`
  )
}

/** Checks every name before it stops any job. */
export async function cancel(invocation: Invocation<StopFlags>): Promise<number> {
  const { flags, args } = invocation
  if (flags.all === true || args.length === 0) return await stopJobs(invocation)
  const client = await connect(invocation)
  for (const word of args) {
    const workload = await findWorkload(client, word)
    if (workload !== undefined) throw notAJob(workload, placeFlags(flags))
  }
  return await stopJobs(invocation)
}

/**
 * The workload that a name means, if it does not mean a job. An active workload comes before a job of the same name: its own
 * jobs may carry that name, and it would replace one that is canceled.
 */
async function findWorkload(client: ApiClient, word: string): Promise<Workload | undefined> {
  if (/^j-[0-9a-f]{16}$/.test(word)) return undefined
  const named = (await listWorkloads(client)).filter(({ name }) => name === word)
  const active = named.find(({ isActive }) => isActive)
  if (active !== undefined || named.length === 0) return active
  try {
    await resolveJob(client, word)
    return undefined
  } catch (error) {
    if (error instanceof UsageError) return named[0]
    throw error
  }
}
