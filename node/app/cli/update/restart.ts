/** Restarts a running node after an update, so that it runs the new version. Its jobs continue from its journal. */
import { releaseCopy } from '../../../core/code/copies.ts'
import { printLeases } from '../../format/node.ts'
import { responseJson, anyReleaseClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import { COPY, INSTALLED_IN, ROOT, SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import type { Invocation } from '../../command/command.ts'
import { backgroundLog, findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { drain, type DrainFlags, reportDrainInterrupted, drainCanceledError } from '../own-node/drain.ts'
import { findInterruptedServices, printInterruptedServices } from '../own-node/interrupted-services.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { count } from '../../format/units.ts'
import { askYesNo } from '../run/progress/confirm.ts'
import { waitForRestart } from '../../connection/node-process.ts'
import { continuingJobs } from '../../job-text/node-stop.ts'
import { canAsk } from '../../terminal/question.ts'
import type { JobView } from '../../../jobs/job.ts'
import { ownJobsCutOff, printOwnJobs, waitForOwnJobs } from './cut-off.ts'

export interface RestartFlags extends DrainFlags {
  yes?: true
  drain?: true
}

/** The `node` field of the `--json` output. */
interface RestartResult {
  running: boolean
  restarted: boolean
}

export async function restartNode(
  invocation: Invocation<RestartFlags>,
  deadlineMs: number | undefined
): Promise<{ exitCode: number; node: RestartResult }> {
  const { flags, env, output } = invocation
  const { err } = output
  const nodeLocation = await findNode(flags, env)
  const nodeFlags = nodeSelectionFlags(flags)
  const notRestarted = (running: boolean, text: string, exitCode: number = ExitCode.ok) => {
    if (text !== '') err.line(text)
    return { exitCode, node: { running, restarted: false } }
  }
  if (!(await isAlive(nodeLocation.socket)))
    return notRestarted(false, `no node is running; start one: ${SUGGESTED_COMMANDS.swarm} start${nodeFlags}`)
  const client = anyReleaseClient(nodeLocation.socket)
  const status = await responseJson(client.status.$get())
  const { installed } = status
  if (installed === undefined)
    return notRestarted(
      true,
      `the running node cannot restart itself. Run: ${SUGGESTED_COMMANDS.swarm} stop${nodeFlags}, then start it`
    )
  if (installed.folder !== INSTALLED_IN)
    return notRestarted(
      true,
      `the running node was started from ${installed.folder}, and stays at ${installed.running}`
    )
  if (installed.newer === undefined) return notRestarted(true, 'the running node already has this version')
  const ownJobs = await ownJobsCutOff(client, status)
  printInterruptedServices(err, await findInterruptedServices(client), 'restart')
  const choice = await chooseRestart(invocation, status, ownJobs)
  if (choice === 'never')
    return notRestarted(
      true,
      `the running node stays at ${installed.running}. To restart it: ${SUGGESTED_COMMANDS.swarm} update --yes${nodeFlags}, or use --drain to let running jobs finish first`
    )
  // Swarm may run from a snapshot of its code (`COPY`). Release this command's snapshot, so that the node can put the
  // new one at the same path, where the compile cache of Node.js already covers the modules.
  if (COPY !== undefined) releaseCopy(ROOT)
  if (choice === 'afterJobs') {
    const untilAt = Date.now() + (deadlineMs ?? Infinity)
    await waitForOwnJobs(client, ownJobs, untilAt, err)
    const leftMs = ownJobs.length > 0 && deadlineMs !== undefined ? Math.max(0, untilAt - Date.now()) : deadlineMs
    const { result } = await drain(client, { deadlineMs: leftMs, stop: true, restart: true, err })
    if (result === 'interrupted') return notRestarted(true, '', reportDrainInterrupted(err, nodeFlags, 'restarts'))
    if (result === 'offering') throw drainCanceledError()
  } else await responseJson(client.shutdown.$post({ json: { force: true, restart: true } }))
  err.line('restarting the node; other commands cannot reach it until it is back')
  const restartedStatus = await waitForRestart(client, status, backgroundLog(nodeLocation.dataDir))
  const jobCount = continuingJobs(restartedStatus, [...status.provider.leases, ...ownJobs]).length
  err.line(
    `the node is running ${restartedStatus.installed?.running ?? restartedStatus.version} now (pid ${restartedStatus.pid})${jobCount === 0 ? '' : `; ${count(jobCount, 'job')} of yours ${jobCount === 1 ? 'keeps' : 'keep'} running`}`
  )
  return { exitCode: ExitCode.ok, node: { running: true, restarted: true } }
}

/** Names the jobs that a restart would cut off, and offers to wait for them. */
async function chooseRestart(
  { flags, output }: Invocation<RestartFlags>,
  { provider: { leases } }: NodeStatus,
  ownJobs: readonly JobView[]
): Promise<'now' | 'afterJobs' | 'never'> {
  const { err } = output
  if (ownJobs.length > 0) printOwnJobs(err, ownJobs)
  // A drain lists the hosted jobs itself.
  if (flags.drain === true) return 'afterJobs'
  if (leases.length > 0) printLeases(err, leases)
  if (flags.yes === true) return 'now'
  if (!canAsk(output)) return 'never'
  const ask = async (question: string, fallback: boolean): Promise<boolean> =>
    await askYesNo(err, question, fallback, new AbortController().signal)
  if (leases.length + ownJobs.length === 0) return (await ask('Restart the running node now?', true)) ? 'now' : 'never'
  if (await ask('Wait for these jobs to end, and then restart the node?', true)) return 'afterJobs'
  return (await ask('Cut them off, and restart the node now?', false)) ? 'now' : 'never'
}
