/** Starts the background process that syncs local edits to a `swarm dev` session, and sends it requests. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { open, readFile, rename, rm } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { join, resolve } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { apiClient } from '../../http/client.ts'
import { tokenHeaders } from '../../http/api-token.ts'
import { isAlive, socketPath } from '../../http/socket.ts'
import { request } from '../../http/unix-fetch.ts'
import type { Invocation } from '../../command/command.ts'
import { CliError, internalError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { findNode } from '../../connection/connect.ts'
import { createSteps } from '../../format/steps.ts'
import { plain } from '../../format/text.ts'
import { type Sink, warn } from '../../terminal/output.ts'
import type { PullResult, PullRequest } from './pull.ts'
import { hasSessionEnded, type NodePaths, readSession, sessionFolder, fetchSessionJob } from './session.ts'

const SYNC_SCRIPT = fileURLToPath(new URL('sync-main.ts', import.meta.url))
const RESPONSE_TIMEOUT_MS = 60_000
const RETRY_MS = 500
export const NOTICES_FILE = 'notices.txt'

/**
 * A flush (send all pending edits now) or a pull (download remote changes). `isUse` says whether the flush counts as
 * user activity, which resets the idle timeout.
 */
export type SyncRequest = { isUse: boolean } | PullRequest

export interface SyncStatus {
  state: 'starting' | 'synced' | 'failed' | 'disconnected' | 'ended'
  detail: string
  /** The numbers of the session's shells. */
  shells: number[]
  /** The running programs that keep the session from being idle. */
  programs: string[]
  /** The remote working directory. */
  work?: string | undefined
  /** Local paths that were changed or deleted in the session. */
  diverged?: string[]
}

export function syncSocket(nodePaths: NodePaths, job: string): string {
  return socketPath(sessionFolder(nodePaths, job))
}

export async function ensureSync(nodePaths: NodePaths, job: string): Promise<void> {
  const folder = sessionFolder(nodePaths, job)
  const socket = syncSocket(nodePaths, job)
  const start = async (): Promise<void> => {
    if (await isAlive(socket)) return
    const logFile = join(folder, 'sync.log')
    await using log = await open(logFile, 'a', 0o600)
    const args = ['--disable-sigusr1', SYNC_SCRIPT, resolve(nodePaths.dataDir), resolve(nodePaths.socket), job]
    const child = spawn(process.execPath, args, { cwd: '/', detached: true, stdio: ['ignore', log.fd, log.fd] })
    await once(child, 'spawn')
    child.unref()
    await until(async () => child.exitCode !== null || (await isAlive(socket)), RESPONSE_TIMEOUT_MS, 50)
    if (!(await isAlive(socket))) throw internalError('ERR_DEV_SYNC', 'the sync did not start', `see ${logFile}`)
  }
  if (!(await isAlive(socket))) await withFileLock(join(folder, 'sync.lock'), start, () => {})
}

async function sendRequest<T>(nodePaths: NodePaths, job: string, body: SyncRequest): Promise<T> {
  await ensureSync(nodePaths, job)
  const httpRequest = request({
    socketPath: syncSocket(nodePaths, job),
    method: 'POST',
    headers: tokenHeaders(nodePaths.socket),
    agent: false,
    timeout: RESPONSE_TIMEOUT_MS
  })
  httpRequest.on('timeout', () => httpRequest.destroy()).on('error', () => {})
  const result = (await once(httpRequest.end(JSON.stringify(body)), 'response')
    .then(async ([response]) => await json(response as IncomingMessage))
    .catch((cause: unknown) => {
      throw internalError('ERR_DEV_SYNC', 'the sync process does not answer', 'run the command again', { cause })
    })) as T & { error?: string }
  if (result.error !== undefined) throw new CliError(ExitCode.badResult, 'ERR_DEV_SYNC', plain(result.error))
  return result
}

export async function flush(nodePaths: NodePaths, job: string, isUse: boolean): Promise<SyncStatus> {
  if (hasSessionEnded(await fetchSessionJob(apiClient(nodePaths.socket), job)))
    return { state: 'ended', detail: '', shells: [], programs: [] }
  return await sendRequest(nodePaths, job, { isUse })
}

export async function requestPull(nodePaths: NodePaths, job: string, pullRequest: PullRequest): Promise<PullResult> {
  return await sendRequest(nodePaths, job, pullRequest)
}

/**
 * Retries `flush` until the session is reachable. Startup time does not count against `timeoutMs`, since the job's own
 * timeouts limit it.
 */
export async function waitForSync(
  nodePaths: NodePaths,
  job: string,
  err: Sink,
  timeoutMs = 120_000
): Promise<SyncStatus> {
  const steps = createSteps(err, Date.now())
  steps.now('syncing')
  try {
    for (let sinceMs = performance.now(); ; await delay(RETRY_MS)) {
      const status = await flush(nodePaths, job, true)
      const { state, detail } = status
      if (state === 'starting') sinceMs = performance.now()
      else if (state !== 'disconnected' || isAttachDisabled(status) || performance.now() - sinceMs > timeoutMs)
        return status
      steps.now(state === 'starting' ? detail : `reconnecting: ${detail}`)
    }
  } finally {
    steps.close()
  }
}

/** Whether the provider has disabled attaching to jobs (`--no-attach`). */
export function isAttachDisabled({ state, detail }: SyncStatus): boolean {
  return state === 'disconnected' && detail.endsWith('(--no-attach)')
}

export function syncError({ state, detail }: SyncStatus): CliError {
  if (state === 'failed')
    return new CliError(ExitCode.badResult, 'ERR_DEV_SYNC', `local edits are not synced: ${detail}`)
  const message = state === 'ended' ? 'the session has ended' : `the session is not connected: ${detail}`
  return new CliError(ExitCode.lost, 'ERR_DEV_SYNC', message, 'run `swarm dev` again')
}

/** Prints the conflicts and other notices that no command has printed yet, and returns them. */
export async function printNotices(nodePaths: NodePaths, job: string, err: Sink): Promise<string[]> {
  const file = join(sessionFolder(nodePaths, job), NOTICES_FILE)
  const claimedFile = `${file}.${process.pid}`
  const text = await rename(file, claimedFile).then(
    async () => await readFile(claimedFile, 'utf8'),
    () => ''
  )
  await rm(claimedFile, { force: true })
  const notices = text.split('\n').slice(0, -1)
  for (const notice of notices) warn(err, notice)
  return notices
}

/**
 * Syncs a dev session before SSH or `swarm exec` attaches to it. A failed sync is only a warning, so that the user can
 * get in to fix it.
 */
export async function syncIfSession({ flags, env, output }: Invocation<unknown>, job: string): Promise<void> {
  const nodePaths = await findNode(flags, env)
  if (readSession(nodePaths, job) === undefined) return
  const { state, detail } = await flush(nodePaths, job, true).catch((error: Error) => ({
    state: 'failed',
    detail: error.message
  }))
  await printNotices(nodePaths, job, output.err)
  if (state !== 'synced' && state !== 'ended') warn(output.err, `local edits are not synced: ${detail}`)
}
