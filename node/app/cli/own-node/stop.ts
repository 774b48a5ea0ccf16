/** `swarm stop`: stops the node. With `--when-idle`, waits for hosted jobs to finish first. */
import type { LogEvent } from '../../../core/events/events.ts'
import { responseJson, type ApiClient, anyReleaseClient, serverEvents } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { holderOf } from '../../../core/store/holder.ts'
import type { Invocation } from '../../command/command.ts'
import {
  NODE_RESPONSE_TIMEOUT_MS,
  backgroundLog,
  findNode,
  nodeNotRunningError,
  nodeSelectionFlags
} from '../../connection/connect.ts'
import { deadlineOf, drain, type DrainFlags, reportDrainInterrupted, drainCanceledError } from './drain.ts'
import { type CliError, internalError } from '../../command/errors.ts'
import { NODE_SHUTDOWN_TIMEOUT_MS, isRunning } from '../../connection/node-process.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { monitorOf } from '../../setup/confinement.ts'
import { placedJobs, waitingJobsNote } from '../../job-text/node-stop.ts'
import { findInterruptedServices, printInterruptedServices } from './interrupted-services.ts'
import { confirmEndOfPaidJobs } from './paid-jobs.ts'

export interface StopFlags extends DrainFlags {
  force?: true
  whenIdle?: true
}

/**
 * How often to check whether the node's process is still running. Once its socket is closed, polling is the only way to
 * know.
 */
const POLL_MS = 50

/** Asks the node to stop, and waits until its process has ended. */
export async function stopNode({ flags, env, output }: Invocation<StopFlags>): Promise<number> {
  const deadlineMs = deadlineOf(flags)
  const requestedAt = Date.now()
  const node = await findNode(flags, env)
  const monitorPid = monitorOf(node.dataDir)
  if (!(await isAlive(node.socket)))
    throw monitorPid === undefined
      ? nodeNotRunningError(node, flags)
      : nodeHangsError(node.dataDir, 'does not answer', monitorPid)
  const client = anyReleaseClient(node.socket)
  const init = { signal: AbortSignal.timeout(NODE_RESPONSE_TIMEOUT_MS) }
  const status = await responseJson(client.status.$get({}, { init })).catch((error: unknown) => {
    throw init.signal.aborted
      ? nodeHangsError(node.dataDir, 'does not answer', monitorPid ?? holderOf(node.dataDir))
      : error
  })
  const { activeJobs, paidJobs, warnings } = status
  const { replicas, ...interrupted } = await findInterruptedServices(client)
  if (!output.json) printInterruptedServices(output.err, interrupted, 'stop')
  await confirmEndOfPaidJobs(output, paidJobs, flags.force === true)
  // For a confined node, use the PID of its privileged monitor process. The node itself is not trusted: it could report
  // a dead PID and keep running.
  const pid = monitorPid ?? status.pid
  // Errors from state that the node could not write to disk.
  const unwritten = new Set(warnings.filter((warning) => warning.includes('cannot be written')))
  const eventStream = new AbortController()
  const unclaimedPayments: string[] = []
  const failuresCollected = collectFailures(client, unwritten, unclaimedPayments, requestedAt, eventStream.signal)
  try {
    if (flags.whenIdle === true || deadlineMs !== undefined) {
      const { result } = await drain(client, { deadlineMs, stop: true, err: output.err })
      if (result === 'interrupted') return reportDrainInterrupted(output.err, nodeSelectionFlags(flags), 'stops')
      if (result === 'offering') throw drainCanceledError()
    } else {
      const force = flags.force === true
      if (force && status.provider.leases.length > 0 && !output.json)
        output.err.line('stopping the jobs on this node; they get their grace period to save their work')
      // The node responds only after its leases have ended, so grace periods do not count against
      // `NODE_SHUTDOWN_TIMEOUT_MS`.
      await responseJson(client.shutdown.$post({ json: { force } }))
    }
    if (!(await until(() => !isRunning(pid), NODE_SHUTDOWN_TIMEOUT_MS, POLL_MS)))
      throw nodeHangsError(node.dataDir, 'was asked to stop but is still running', pid)
    await failuresCollected
  } finally {
    // If the node keeps running, the open event stream would keep this command alive.
    eventStream.abort()
  }
  for (const text of unclaimedPayments) warn(output.err, plain(text))
  if (output.json) {
    printJson(output, {
      stopped: true,
      pid,
      activeJobs,
      ...(paidJobs.length > 0 && { paidJobs }),
      ...(interrupted.services.length > 0 && { services: interrupted.services }),
      ...(interrupted.deputies.length > 0 && { deputies: interrupted.deputies }),
      unwritten: [...unwritten]
    })
    return ExitCode.ok
  }
  output.err.line(`stopped the node (pid ${pid})`)
  for (const reason of unwritten) output.err.line(`${output.err.colors.yellow('not saved:')} ${plain(reason)}`)
  const isKept = (job: string): boolean => !replicas.includes(job)
  const waitingJobs = status.waitingJobs.filter(isKept)
  if (waitingJobs.length > 0) output.err.line(waitingJobsNote(waitingJobs))
  const remoteJobs = placedJobs(status, status.provider.leases).filter(isKept)
  if (remoteJobs.length > 0)
    output.err.line(
      `its jobs keep running on their providers: ${remoteJobs.join(', ')}; their results are downloaded when the node is restarted`
    )
  return ExitCode.ok
}

function nodeHangsError(dataDir: string, problem: string, pid: number | undefined): CliError {
  const message = `the node${pid === undefined ? '' : ` (pid ${pid})`} ${problem}; its log: ${backgroundLog(dataDir)}`
  const hint = `kill it: kill -9 ${pid ?? 'PID'}   (the next start cleans up after its jobs)`
  return internalError('ERR_NODE_HANGS', message, hint)
}

/**
 * Collects the errors of a stopping node: failed writes in `writeErrors`, and unclaimed payments in `unclaimedPayments`.
 * Resolves when the node has exited.
 */
async function collectFailures(
  client: ApiClient,
  writeErrors: Set<string>,
  unclaimedPayments: string[],
  sinceAt: number,
  signal: AbortSignal
): Promise<void> {
  try {
    const query = { sinceAt: String(sinceAt) }
    for await (const { event, reason, rule, text } of serverEvents<LogEvent>(
      client.events.$get({ query }, { init: { signal } })
    ))
      if ((event === 'disk:unwritten' || event === 'node:failed') && typeof reason === 'string') writeErrors.add(reason)
      else if (event === 'alert:raised' && rule === 'claim-due') unclaimedPayments.push(String(text))
  } catch {
    // The connection breaks when the node exits.
  }
}
