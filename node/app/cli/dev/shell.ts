/** Connects this terminal to a `swarm dev` session. */
import { rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { attach } from '../../http/attach-client.ts'
import { apiClient } from '../../http/client.ts'
import { isAlive, listenOn, socketPath } from '../../http/socket.ts'
import { runSession, type SessionEnd } from '../attach/shell-session.ts'
import type { Invocation } from '../../command/command.ts'
import { CliError, internalError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { warn } from '../../terminal/output.ts'
import { sessionEndedText } from './manage.ts'
import { type NodePaths, remoteCommand, type Session, sessionFolder, fetchSessionJob } from '../dev-sync/session.ts'
import { ensureSync, syncError, type SyncStatus, waitForSync } from '../dev-sync/sync-client.ts'

const CHECK_SYNC_MS = 5000
const NODE_RESTART_MS = 60_000
/** Matches how long a job survives without a network connection. */
const RECONNECT_TIMEOUT_MS = 600_000

async function attachAndRun(
  nodePaths: NodePaths,
  job: string,
  argv: string[],
  env: NodeJS.ProcessEnv
): Promise<SessionEnd> {
  const { socket, provider } = await attach(nodePaths.socket, job, { program: 'shell' })
  // Restart the sync process if it dies. Errors are ignored, because the session itself warns in its terminals.
  using _ = setInterval(() => void ensureSync(nodePaths, job).catch(() => {}), CHECK_SYNC_MS)
  const running = runSession(socket, { argv, env, place: `dev@${plain(provider).replaceAll(/[^\w.-]/g, '')}` })
  // A previous connection may have paused stdin.
  process.stdin.resume()
  return await running
}

export async function runCommand(
  nodePaths: NodePaths,
  { job }: Session,
  { args, env }: Invocation<unknown>
): Promise<number> {
  const end = await attachAndRun(nodePaths, job, args, env)
  if ('exitCode' in end) return end.exitCode
  const hint = 'see `swarm dev status`; programs in the shell of `swarm dev` survive a lost connection'
  throw new CliError(ExitCode.lost, 'ERR_DEV_LOST', 'the connection was closed, which stops the command', hint)
}

/** Opens an interactive shell, and reattaches to the same shell after each lost connection. */
export async function openShell(
  nodePaths: NodePaths,
  session: Session,
  { shells }: SyncStatus,
  { env, output: { err } }: Invocation<unknown>
): Promise<number> {
  const { job } = session
  const client = apiClient(nodePaths.socket)
  const folder = sessionFolder(nodePaths, job)
  using shell = await withFileLock(
    join(folder, 'shell.lock'),
    async () => await claimShell(folder, shells),
    () => {}
  )
  for (;;) {
    const previousView = await fetchSessionJob(client, job)
    const end = await attachAndRun(nodePaths, job, remoteCommand(session, 'terminal', String(shell.number)), env)
    if (!('lost' in end)) {
      err.line('the session keeps running until it is idle: `swarm dev` returns to it, and `swarm dev stop` ends it')
      return 'exitCode' in end ? end.exitCode : ExitCode.ok
    }
    err.line('the connection was closed; reconnecting (Ctrl+C leaves)')
    await delay(1000)
    await until(async () => await isAlive(nodePaths.socket), NODE_RESTART_MS, 500)
    if (!(await isAlive(nodePaths.socket)))
      throw internalError(
        'ERR_NODE_GONE',
        'the local node has stopped',
        '`swarm dev` starts it and returns to this shell'
      )
    const status = await waitForSync(nodePaths, job, err, RECONNECT_TIMEOUT_MS)
    const view = await fetchSessionJob(client, job)
    if (status.state === 'ended') {
      err.line(sessionEndedText(view))
      return view?.outcome?.cause.endsWith('lost') === true ? ExitCode.lost : ExitCode.stopped
    }
    if (status.state === 'disconnected') throw syncError(status)
    if (status.state === 'failed') warn(err, syncError(status).message)
    if (view?.attempt !== previousView?.attempt)
      warn(err, 'the provider was lost; the session has restarted with your files, but without its programs')
  }
}

/**
 * Picks a shell number that no local terminal is using, preferring an existing shell. A listening socket serves as the
 * lock, since it is released when its process exits.
 */
async function claimShell(folder: string, existing: readonly number[]): Promise<Disposable & { number: number }> {
  for (let index = 0; ; index++) {
    const number = existing[index] ?? index - existing.length + 1
    const path = socketPath(join(folder, String(number)))
    if (await isAlive(path)) continue
    const server = createServer()
    await listenOn(server, path)
    const release = (): void => {
      rmSync(path, { force: true })
      server.close()
    }
    return { number, [Symbol.dispose]: release }
  }
}
