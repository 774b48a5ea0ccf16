/**
 * `swarm dev`: opens a shell on a leased machine and syncs local edits to it. A session is an ordinary job whose
 * program just waits.
 */
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { apiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { plain, shellWord } from '../../format/text.ts'
import { waitForJob } from '../job/manage.ts'
import { stopJobs } from '../job/stop.ts'
import { warn } from '../../terminal/output.ts'
import { printSession, printWarnings } from './manage.ts'
import { hasSessionEnded, type NodePaths, type Session, fetchSessionJob } from '../dev-sync/session.ts'
import { openShell, runCommand } from './shell.ts'
import {
  checkFlags,
  type DevFlags,
  findSession,
  idleMsOf,
  cleanUpEndedSession,
  startLockPath,
  startSession
} from './start.ts'
import { readStartLog } from '../dev-sync/start-log.ts'
import { isAttachDisabled, syncError, waitForSync } from '../dev-sync/sync-client.ts'

export async function openSession(invocation: Invocation<DevFlags>): Promise<number> {
  const { flags, args, output, env } = invocation
  const isDetached = flags.detach === true || output.json
  // Require `--` before a command, so that a mistyped `stop` does not lease a machine.
  if (args.length > 0 && process.argv.at(-args.length - 1) !== '--')
    throw new UsageError(
      `unknown command '${args[0]}'`,
      `to run it in the session: swarm dev -- ${args.map(shellWord).join(' ')}`
    )
  if (args.length > 0 && isDetached)
    throw new UsageError('a command cannot be combined with --detach or --json', 'start the session first, then run it')
  idleMsOf(flags)
  const nodePaths = await findNode(flags, env)
  const lock = startLockPath(nodePaths, flags)
  await ensureNode(nodePaths, invocation)
  const { session, isNew } = await withFileLock(
    lock,
    async () => await findOrStart(nodePaths, invocation),
    () => output.err.line('waiting for the session that another terminal is starting')
  )
  if (typeof session === 'number') return session
  const jobInvocation = { ...invocation, args: [session.job] }
  if (isNew) await readStartLog(apiClient(nodePaths.socket), session.job, (line) => output.err.line(plain(line)))
  const status = await waitForSync(nodePaths, session.job, output.err)
  // An existing session may have ended while the node was offline, and the node has only just found out. In that case,
  // start over.
  if (status.state === 'ended')
    return isNew ? (await waitForJob(jobInvocation)) || ExitCode.lost : await openSession(invocation)
  if (isNew && isAttachDisabled(status))
    await stopJobs({ ...jobInvocation, flags: { ...flags, wait: false }, output: { ...output, json: false } })
  const isInteractive = !isDetached && args.length === 0 && process.stdin.isTTY && process.stdout.isTTY
  // Open the shell anyway: the user may need it to fix the cause, such as a full disk.
  if (status.state === 'failed' && isInteractive) warn(output.err, syncError(status).message)
  else if (status.state !== 'synced') throw syncError(status)
  if (isDetached || isInteractive || isNew)
    await printSession(nodePaths, session, status, invocation, isDetached ? output.out : output.err)
  else await printWarnings(nodePaths, session, status, output.err)
  if (isDetached) return ExitCode.ok
  return isInteractive
    ? await openShell(nodePaths, session, status, invocation)
    : await runCommand(nodePaths, session, invocation)
}

/** `session` is an exit code if the session failed to start. */
async function findOrStart(
  nodePaths: NodePaths,
  invocation: Invocation<DevFlags>
): Promise<{ session: Session | number; isNew: boolean }> {
  const client = apiClient(nodePaths.socket)
  const session = await findSession(nodePaths, client, invocation.flags)
  if (session !== undefined && !hasSessionEnded(await fetchSessionJob(client, session.job))) {
    checkFlags(session, invocation)
    return { session, isNew: false }
  }
  if (session !== undefined) await cleanUpEndedSession(nodePaths, client, session, invocation)
  return { session: await startSession(nodePaths, invocation), isNew: true }
}
