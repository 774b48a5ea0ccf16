/** Starts the background process that syncs a session, and talks to it. */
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
import type { Pulled, PullRequest } from './pull.ts'
import { isOver, type Place, readSession, sessionFolder, viewOf } from './session.ts'

const MAIN = fileURLToPath(new URL('sync-main.ts', import.meta.url))
const ANSWER_MS = 60_000
const RETRY_MS = 500
export const NOTICES_FILE = 'notices.txt'

export type SyncRequest = { isUse: boolean } | PullRequest

export interface SyncStatus {
  state: 'starting' | 'synced' | 'failed' | 'disconnected' | 'ended'
  detail: string
  /** The numbers of the session's shells. */
  shells: number[]
  /** What keeps it from being idle. */
  programs: string[]
  /** The remote working directory. */
  work?: string | undefined
  /** Local paths that were changed or deleted in the session. */
  diverged?: string[]
}

export function syncSocket(place: Place, job: string): string {
  return socketPath(sessionFolder(place, job))
}

export async function ensureSync(place: Place, job: string): Promise<void> {
  const folder = sessionFolder(place, job)
  const socket = syncSocket(place, job)
  const start = async (): Promise<void> => {
    if (await isAlive(socket)) return
    const logFile = join(folder, 'sync.log')
    await using log = await open(logFile, 'a', 0o600)
    const args = ['--disable-sigusr1', MAIN, resolve(place.dataDir), resolve(place.socket), job]
    const child = spawn(process.execPath, args, { cwd: '/', detached: true, stdio: ['ignore', log.fd, log.fd] })
    await once(child, 'spawn')
    child.unref()
    await until(async () => child.exitCode !== null || (await isAlive(socket)), ANSWER_MS, 50)
    if (!(await isAlive(socket))) throw internalError('ERR_DEV_SYNC', 'the sync did not start', `see ${logFile}`)
  }
  if (!(await isAlive(socket))) await withFileLock(join(folder, 'sync.lock'), start, () => {})
}

async function ask<T>(place: Place, job: string, body: SyncRequest): Promise<T> {
  await ensureSync(place, job)
  const asked = request({
    socketPath: syncSocket(place, job),
    method: 'POST',
    headers: tokenHeaders(place.socket),
    agent: false,
    timeout: ANSWER_MS
  })
  asked.on('timeout', () => asked.destroy()).on('error', () => {})
  const result = (await once(asked.end(JSON.stringify(body)), 'response')
    .then(async ([response]) => await json(response as IncomingMessage))
    .catch((cause: unknown) => {
      throw internalError('ERR_DEV_SYNC', 'the sync process does not answer', 'run the command again', { cause })
    })) as T & { error?: string }
  if (result.error !== undefined) throw new CliError(ExitCode.badResult, 'ERR_DEV_SYNC', plain(result.error))
  return result
}

export async function flush(place: Place, job: string, isUse: boolean): Promise<SyncStatus> {
  if (isOver(await viewOf(apiClient(place.socket), job)))
    return { state: 'ended', detail: '', shells: [], programs: [] }
  return await ask(place, job, { isUse })
}

export async function requestPull(place: Place, job: string, wanted: PullRequest): Promise<Pulled> {
  return await ask(place, job, wanted)
}

/** Flushes until the session is reached. The job's own timeouts limit its start. */
export async function waitForSync(place: Place, job: string, err: Sink, patienceMs = 120_000): Promise<SyncStatus> {
  const steps = createSteps(err, Date.now())
  steps.now('syncing')
  try {
    for (let sinceMs = performance.now(); ; await delay(RETRY_MS)) {
      const status = await flush(place, job, true)
      const { state, detail } = status
      if (state === 'starting') sinceMs = performance.now()
      else if (state !== 'disconnected' || isRefused(status) || performance.now() - sinceMs > patienceMs) return status
      steps.now(state === 'starting' ? detail : `reconnecting: ${detail}`)
    }
  } finally {
    steps.close()
  }
}

/** Whether the provider's owner lets nobody into jobs. */
export function isRefused({ state, detail }: SyncStatus): boolean {
  return state === 'disconnected' && detail.endsWith('(--no-attach)')
}

export function syncError({ state, detail }: SyncStatus): CliError {
  if (state === 'failed')
    return new CliError(ExitCode.badResult, 'ERR_DEV_SYNC', `local edits are not synced: ${detail}`)
  const message = state === 'ended' ? 'the session has ended' : `the session is not connected: ${detail}`
  return new CliError(ExitCode.lost, 'ERR_DEV_SYNC', message, 'run `swarm dev` again')
}

/** Prints the conflicts and other notices that no command has printed yet, and returns them. */
export async function printNotices(place: Place, job: string, err: Sink): Promise<string[]> {
  const file = join(sessionFolder(place, job), NOTICES_FILE)
  const taken = `${file}.${process.pid}`
  const text = await rename(file, taken).then(
    async () => await readFile(taken, 'utf8'),
    () => ''
  )
  await rm(taken, { force: true })
  const notices = text.split('\n').slice(0, -1)
  for (const notice of notices) warn(err, notice)
  return notices
}

/** Brings a session up to date before SSH or `swarm exec` enters it. They get in even if that fails, to repair it. */
export async function syncIfSession({ flags, env, output }: Invocation<unknown>, job: string): Promise<void> {
  const place = await findNode(flags, env)
  if (readSession(place, job) === undefined) return
  const { state, detail } = await flush(place, job, true).catch((error: Error) => ({
    state: 'failed',
    detail: error.message
  }))
  await printNotices(place, job, output.err)
  if (state !== 'synced' && state !== 'ended') warn(output.err, `local edits are not synced: ${detail}`)
}
