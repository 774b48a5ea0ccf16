/** Connects this terminal to a session. */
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
import { endText } from './manage.ts'
import { type Place, remoteCommand, type Session, sessionFolder, viewOf } from '../dev-sync/session.ts'
import { ensureSync, syncError, type SyncStatus, waitForSync } from '../dev-sync/sync-client.ts'

const CHECK_SYNC_MS = 5000
const NODE_RESTART_MS = 60_000
/** As long as a job survives without a network. */
const RECONNECT_MS = 600_000

async function enter(place: Place, job: string, argv: string[], env: NodeJS.ProcessEnv): Promise<SessionEnd> {
  const { socket, provider } = await attach(place.socket, job, { program: 'shell' })
  // If the sync cannot start, the session itself warns in its terminals.
  using _ = setInterval(() => void ensureSync(place, job).catch(() => {}), CHECK_SYNC_MS)
  const running = runSession(socket, { argv, env, place: `dev@${plain(provider).replaceAll(/[^\w.-]/g, '')}` })
  // An earlier connection has paused it.
  process.stdin.resume()
  return await running
}

export async function runCommand(place: Place, { job }: Session, { args, env }: Invocation<unknown>): Promise<number> {
  const end = await enter(place, job, args, env)
  if ('exitCode' in end) return end.exitCode
  const hint = 'see `swarm dev status`; programs in the shell of `swarm dev` survive a lost connection'
  throw new CliError(ExitCode.lost, 'ERR_DEV_LOST', 'the connection was closed, which stops the command', hint)
}

/** Returns to the same shell after each lost connection. */
export async function openShell(
  place: Place,
  session: Session,
  { shells }: SyncStatus,
  { env, output: { err } }: Invocation<unknown>
): Promise<number> {
  const { job } = session
  const client = apiClient(place.socket)
  const folder = sessionFolder(place, job)
  using shell = await withFileLock(
    join(folder, 'shell.lock'),
    async () => await claimShell(folder, shells),
    () => {}
  )
  for (;;) {
    const before = await viewOf(client, job)
    const end = await enter(place, job, remoteCommand(session, 'terminal', String(shell.number)), env)
    if (!('lost' in end)) {
      err.line('the session keeps running until it is idle: `swarm dev` returns to it, and `swarm dev stop` ends it')
      return 'exitCode' in end ? end.exitCode : ExitCode.ok
    }
    err.line('the connection was closed; reconnecting (Ctrl+C leaves)')
    await delay(1000)
    await until(async () => await isAlive(place.socket), NODE_RESTART_MS, 500)
    if (!(await isAlive(place.socket)))
      throw internalError(
        'ERR_NODE_GONE',
        'the local node has stopped',
        '`swarm dev` starts it and returns to this shell'
      )
    const status = await waitForSync(place, job, err, RECONNECT_MS)
    const view = await viewOf(client, job)
    if (status.state === 'ended') {
      err.line(endText(view))
      return view?.outcome?.cause.endsWith('lost') === true ? ExitCode.lost : ExitCode.stopped
    }
    if (status.state === 'disconnected') throw syncError(status)
    if (status.state === 'failed') warn(err, syncError(status).message)
    if (view?.attempt !== before?.attempt)
      warn(err, 'the provider was lost; the session has restarted with your files, but without its programs')
  }
}

/** Picks a shell that no local terminal shows, an existing one if possible. A socket is a lock that ends with its process. */
async function claimShell(folder: string, existing: readonly number[]): Promise<Disposable & { number: number }> {
  for (let at = 0; ; at++) {
    const number = existing[at] ?? at - existing.length + 1
    const path = socketPath(join(folder, String(number)))
    if (await isAlive(path)) continue
    const server = createServer()
    await listenOn(server, path)
    return { number, [Symbol.dispose]: () => void server.close() }
  }
}
