/** `swarm dev`: a shell on a leased machine, to which local edits are synced. It is an ordinary job that waits. */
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
import { isOver, type Place, type Session, viewOf } from '../dev-sync/session.ts'
import { openShell, runCommand } from './shell.ts'
import { checkFlags, type DevFlags, findSession, idleMsOf, retire, startLock, startSession } from './start.ts'
import { readStartLog } from '../dev-sync/start-log.ts'
import { isRefused, syncError, waitForSync } from '../dev-sync/sync-client.ts'

export async function openSession(invocation: Invocation<DevFlags>): Promise<number> {
  const { flags, args, output, env } = invocation
  const leaves = flags.detach === true || output.json
  // A mistyped `stop` must not lease a machine.
  if (args.length > 0 && process.argv.at(-args.length - 1) !== '--')
    throw new UsageError(
      `unknown command '${args[0]}'`,
      `to run it in the session: swarm dev -- ${args.map(shellWord).join(' ')}`
    )
  if (args.length > 0 && leaves)
    throw new UsageError('a command cannot be combined with --detach or --json', 'start the session first, then run it')
  idleMsOf(flags)
  const place = await findNode(flags, env)
  const lock = startLock(place, flags)
  await ensureNode(place, invocation)
  const { session, isNew } = await withFileLock(
    lock,
    async () => await findOrStart(place, invocation),
    () => output.err.line('waiting for the session that another terminal is starting')
  )
  if (typeof session === 'number') return session
  const ofJob = { ...invocation, args: [session.job] }
  if (isNew) await readStartLog(apiClient(place.socket), session.job, (line) => output.err.line(plain(line)))
  const status = await waitForSync(place, session.job, output.err)
  // A node that was offline has only now learned of the end.
  if (status.state === 'ended')
    return isNew ? (await waitForJob(ofJob)) || ExitCode.lost : await openSession(invocation)
  if (isNew && isRefused(status))
    await stopJobs({ ...ofJob, flags: { ...flags, wait: false }, output: { ...output, json: false } })
  const isInteractive = !leaves && args.length === 0 && process.stdin.isTTY && process.stdout.isTTY
  // The cause, such as a full disk, may need a shell.
  if (status.state === 'failed' && isInteractive) warn(output.err, syncError(status).message)
  else if (status.state !== 'synced') throw syncError(status)
  if (leaves || isInteractive || isNew)
    await printSession(place, session, status, invocation, leaves ? output.out : output.err)
  else await printWarnings(place, session, status, output.err)
  if (leaves) return ExitCode.ok
  return isInteractive
    ? await openShell(place, session, status, invocation)
    : await runCommand(place, session, invocation)
}

async function findOrStart(
  place: Place,
  invocation: Invocation<DevFlags>
): Promise<{ session: Session | number; isNew: boolean }> {
  const client = apiClient(place.socket)
  const session = await findSession(place, client, invocation.flags)
  if (session !== undefined && !isOver(await viewOf(client, session.job))) {
    checkFlags(session, invocation)
    return { session, isNew: false }
  }
  if (session !== undefined) await retire(place, client, session, invocation)
  return { session: await startSession(place, invocation), isNew: true }
}
