/** Starts a running node again after an update, so that it runs the new version. Its jobs are in its journal and go on. */
import { leaveCopy } from '../../../core/code/copies.ts'
import { printLeases } from '../../format/node.ts'
import { answer, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import { COPY, INSTALLED_IN, ROOT, TYPED } from '../../../core/installation.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import type { Invocation } from '../../command/command.ts'
import { backgroundLog, findNode, placeFlags } from '../../connection/connect.ts'
import { drain, type DrainFlags, interrupted, offersAgain } from '../own-node/drain.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { count } from '../../format/units.ts'
import { askYesNo } from '../run/progress/confirm.ts'
import { newStatus } from '../../connection/node-process.ts'
import { continuingJobs } from '../../job-text/node-stop.ts'

export interface RestartFlags extends DrainFlags {
  yes?: true
  drain?: true
}

/** What `--json` says of the node. */
interface Restarted {
  running: boolean
  restarted: boolean
}

export async function restartNode(
  invocation: Invocation<RestartFlags>,
  deadlineMs: number | undefined
): Promise<{ exitCode: number; node: Restarted }> {
  const { flags, env, output } = invocation
  const { err } = output
  const place = await findNode(flags, env)
  const where = placeFlags(flags)
  const done = (running: boolean, text: string, exitCode: number = ExitCode.ok) => {
    if (text !== '') err.line(text)
    return { exitCode, node: { running, restarted: false } }
  }
  if (!(await isAlive(place.socket))) return done(false, `no node is running; start one: ${TYPED.swarm} start${where}`)
  const client = apiClient(place.socket)
  const status = await answer(client.status.$get())
  const { installed } = status
  if (installed === undefined)
    return done(true, `the running node cannot restart itself. Run: ${TYPED.swarm} stop${where}, then start it`)
  if (installed.folder !== INSTALLED_IN)
    return done(true, `the running node was started from ${installed.folder}, and stays at ${installed.running}`)
  if (installed.newer === undefined) return done(true, 'the running node already has this version')
  if (!(await agrees(invocation, status)))
    return done(
      true,
      `the running node stays at ${installed.running}. To restart it: ${TYPED.swarm} update --yes${where}, or use --drain to let hosted jobs finish first`
    )
  // Then the node can put its new copy in the place of this one, whose modules Node's compile cache knows.
  if (COPY !== undefined) leaveCopy(ROOT)
  if (flags.drain === true) {
    const { result } = await drain(client, { deadlineMs, stop: true, restart: true, err })
    if (result === 'interrupted') return done(true, '', interrupted(err, where, true))
    if (result === 'offering') throw offersAgain()
  } else await answer(client.shutdown.$post({ json: { force: true, restart: true } }))
  const now = await newStatus(client, status, backgroundLog(place.dataDir))
  const jobs = continuingJobs(now, status.provider.leases).length
  err.line(
    `the node is running ${now.installed?.running ?? now.version} now (pid ${now.pid})${jobs === 0 ? '' : `; ${count(jobs, 'job')} of yours ${jobs === 1 ? 'keeps' : 'keep'} running`}`
  )
  return { exitCode: ExitCode.ok, node: { running: true, restarted: true } }
}

async function agrees(
  { flags, output: { err, json } }: Invocation<RestartFlags>,
  status: NodeStatus
): Promise<boolean> {
  if (flags.yes === true || flags.drain === true) return true
  if (json || !err.isTerminal || !process.stdin.isTTY) return false
  const { leases } = status.provider
  if (leases.length > 0) printLeases(err, leases)
  const question = leases.length > 0 ? 'Stop them and restart the node now?' : 'Restart the running node now?'
  return await askYesNo(err, question, leases.length === 0, new AbortController().signal)
}
