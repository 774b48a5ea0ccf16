/** `swarm stop`: stops the node, with `--when-idle` after the jobs of others have ended. */
import type { LogEvent } from '../../../core/events/events.ts'
import { answer, type ApiClient, apiClient, serverEvents } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { holderOf } from '../../../core/store/holder.ts'
import type { Invocation } from '../../command/command.ts'
import { ANSWER_MS, backgroundLog, findNode, notRunning, placeFlags } from '../../connection/connect.ts'
import { deadlineOf, drain, type DrainFlags, interrupted, offersAgain } from './drain.ts'
import { type CliError, internalError } from '../../command/errors.ts'
import { END_MS, isRunning } from '../../connection/node-process.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { monitorOf } from '../../setup/confinement.ts'
import { placedJobs, waitingJobsNote } from '../../job-text/node-stop.ts'
import { confirmEndOfPaidJobs } from './paid-jobs.ts'

export interface StopFlags extends DrainFlags {
  force?: true
  whenIdle?: true
}

/** How often to check whether the node still runs. After its socket is closed there is no other way to learn it. */
const POLL_MS = 50

/** Asks the node to stop, and waits until its process has ended. */
export async function stopNode({ flags, env, output }: Invocation<StopFlags>): Promise<number> {
  const deadlineMs = deadlineOf(flags)
  const askedAt = Date.now()
  const place = await findNode(flags, env)
  const monitor = monitorOf(place.dataDir)
  if (!(await isAlive(place.socket)))
    throw monitor === undefined ? notRunning(place, flags) : hangs(place.dataDir, 'does not answer', monitor)
  const client = apiClient(place.socket)
  const init = { signal: AbortSignal.timeout(ANSWER_MS) }
  const status = await answer(client.status.$get({}, { init })).catch((error: unknown) => {
    throw init.signal.aborted ? hangs(place.dataDir, 'does not answer', monitor ?? holderOf(place.dataDir)) : error
  })
  const { activeJobs, paidJobs = [], warnings } = status
  await confirmEndOfPaidJobs(output, paidJobs, flags.force === true)
  // A confined node could name a process that has ended, and go on.
  const pid = monitor ?? status.pid
  const unwritten = new Set(warnings.filter((warning) => warning.includes('cannot be written')))
  const leaving = new AbortController()
  const unclaimed: string[] = []
  const told = collectFailures(client, unwritten, unclaimed, askedAt, leaving.signal)
  try {
    if (flags.whenIdle === true || deadlineMs !== undefined) {
      const { result } = await drain(client, { deadlineMs, stop: true, err: output.err })
      if (result === 'interrupted') return interrupted(output.err, placeFlags(flags), true)
      if (result === 'offering') throw offersAgain()
    } else {
      const force = flags.force === true
      if (force && status.provider.leases.length > 0 && !output.json)
        output.err.line('stopping the jobs on this node; they get their grace period to save their work')
      // The node answers after its leases have ended, so grace periods do not count against END_MS.
      await answer(client.shutdown.$post({ json: { force } }))
    }
    if (!(await until(() => !isRunning(pid), END_MS, POLL_MS)))
      throw hangs(place.dataDir, 'was asked to stop but is still running', pid)
    await told
  } finally {
    // If the node goes on, the open stream would keep this command.
    leaving.abort()
  }
  for (const text of unclaimed) warn(output.err, plain(text))
  if (output.json) {
    printJson(output, {
      stopped: true,
      pid,
      activeJobs,
      ...(paidJobs.length > 0 && { paidJobs }),
      unwritten: [...unwritten]
    })
    return ExitCode.ok
  }
  output.err.line(`stopped the node (pid ${pid})`)
  for (const reason of unwritten) output.err.line(`${output.err.colors.yellow('not saved:')} ${plain(reason)}`)
  if (status.waitingJobs?.length) output.err.line(waitingJobsNote(status.waitingJobs))
  const continuing = placedJobs(status, status.provider.leases)
  if (continuing.length > 0)
    output.err.line(
      `its jobs keep running on their providers: ${continuing.join(', ')}; their results are downloaded when the node is restarted`
    )
  return ExitCode.ok
}

function hangs(dataDir: string, what: string, pid: number | undefined): CliError {
  const message = `the node${pid === undefined ? '' : ` (pid ${pid})`} ${what}; its log: ${backgroundLog(dataDir)}`
  const hint = `kill it: kill -9 ${pid ?? 'PID'}   (the next start cleans up after its jobs)`
  return internalError('ERR_NODE_HANGS', message, hint)
}

/** Adds what the node could not write or claim while it was stopping. Resolves when it has ended. */
async function collectFailures(
  client: ApiClient,
  found: Set<string>,
  unclaimed: string[],
  sinceAt: number,
  signal: AbortSignal
): Promise<void> {
  try {
    const query = { sinceAt: String(sinceAt) }
    for await (const { event, reason, rule, text } of serverEvents<LogEvent>(
      client.events.$get({ query }, { init: { signal } })
    ))
      if ((event === 'disk:unwritten' || event === 'node:failed') && typeof reason === 'string') found.add(reason)
      else if (event === 'alert:raised' && rule === 'claim-due') unclaimed.push(String(text))
  } catch {
    // The connection ends with the node.
  }
}
