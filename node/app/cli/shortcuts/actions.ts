/**
 * `swarm logs` and `swarm cancel`: like `swarm job logs` and `swarm job stop`, but they also recognize the names of
 * workloads.
 */
import type { ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connect, nodeSelectionFlags } from '../../connection/connect.ts'
import { showServiceLogs } from '../serve/logs.ts'
import { type LogsFlags, showLogs } from '../job/logs.ts'
import { type StopFlags, stopJobs } from '../job/stop.ts'
import { listWorkloads, notAJobError, type Workload, workloadCommand } from '../job/workloads.ts'
import { resolveJob } from '../../connection/resolve-job.ts'

export async function logs(invocation: Invocation<LogsFlags>): Promise<void> {
  const { flags, args } = invocation
  const workload = await findWorkload(await connect(invocation), args[0] ?? '')
  if (workload === undefined) return await showLogs(invocation)
  const { kind, name } = workload
  if (kind === 'service' && flags.raw !== true) return await showServiceLogs(invocation)
  const show = workloadCommand(workload, 'show', nodeSelectionFlags(flags))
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
  for (const nameOrId of args) {
    const workload = await findWorkload(client, nameOrId)
    if (workload !== undefined) throw notAJobError(workload, nodeSelectionFlags(flags))
  }
  return await stopJobs(invocation)
}

/**
 * Returns the workload with this name, or undefined if the name refers to a job. An active workload takes precedence
 * over a job of the same name: its own jobs may have that name, and it would replace a canceled one.
 */
async function findWorkload(client: ApiClient, nameOrId: string): Promise<Workload | undefined> {
  if (/^j-[0-9a-f]{16}$/.test(nameOrId)) return undefined
  const matches = (await listWorkloads(client)).filter(({ name }) => name === nameOrId)
  const active = matches.find(({ isActive }) => isActive)
  if (active !== undefined || matches.length === 0) return active
  try {
    await resolveJob(client, nameOrId)
    return undefined
  } catch (error) {
    if (error instanceof UsageError) return matches[0]
    throw error
  }
}
