/**
 * Keeps the files of one `swarm dev` session in sync for as long as it runs, surviving lost connections and lost
 * providers.
 */
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { Queue } from '../../../core/queues.ts'
import { SandboxPaths } from '../../../lease/sandbox/spec.ts'
import { describeFailure } from '../../command/errors.ts'
import { attach } from '../../http/attach-client.ts'
import { responseJson, type ApiClient, apiClient } from '../../http/client.ts'
import { runRemotely } from '../copy/remote-program.ts'
import { plain } from '../../format/text.ts'
import { Baseline } from './baseline.ts'
import { LocalTree } from './local-tree.ts'
import { RemoteTree } from './remote-tree.ts'
import { findDivergedPaths, pull, type PullResult, type PullRequest } from './pull.ts'
import { push, type SyncContext } from './push.ts'
import {
  hasSessionEnded,
  outdatedEnvironment,
  type NodePaths,
  remoteCommand,
  type Session,
  sessionFolder,
  fetchSessionJob
} from './session.ts'
import { readStartLog } from './start-log.ts'
import { NOTICES_FILE, type SyncStatus } from './sync-client.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'

/**
 * The debounce delay. Saving a file takes several operations, such as truncate and write, which should be sent
 * together.
 */
const DEBOUNCE_MS = 25
const MAX_DELAY_MS = 150
const HEARTBEAT_MS = 5000
/**
 * Periodic scans catch changes that raise no event, as on network file systems. They are spaced to use at most 1 % of
 * the time.
 */
const SCAN_INTERVAL_MS = 30_000
const SCAN_PAUSE_FACTOR = 100
/**
 * Exit after this long without the node, which is enough for a node restart. The next command or SSH connection
 * restarts the sync.
 */
const NODE_GONE_TIMEOUT_MS = 60_000
/** How many paths are checked per request against the datasets' `--only` rules. */
const ADMIT_BATCH_SIZE = 200

export class Syncer {
  readonly #end = Promise.withResolvers<void>()
  /** Resolves when the job or the node is gone. */
  readonly ended = this.#end.promise
  readonly #nodePaths: NodePaths
  readonly #session: Session
  readonly #client: ApiClient
  readonly #tree: LocalTree
  readonly #baseline: Baseline
  readonly #queue = new Queue()
  readonly #heartbeat = setInterval(() => this.#onHeartbeat(), HEARTBEAT_MS)
  #status: SyncStatus = { state: 'starting', detail: '', shells: [], programs: [] }
  #remote: RemoteTree | undefined
  #attempt = 0
  #isReady = false
  #reportedNotes: Set<string> | undefined
  #pending: { timer: NodeJS.Timeout; sinceMs: number } | undefined
  #nextScanAtMs = 0
  #nodeSeenMs = performance.now()

  constructor(nodePaths: NodePaths, session: Session) {
    this.#nodePaths = nodePaths
    this.#session = session
    this.#client = apiClient(nodePaths.socket)
    this.#tree = new LocalTree(
      uploadRoot(session.dir, session),
      session.without,
      () => this.#schedule(),
      session.repository
    )
    this.#tree.included = session.included ?? []
    this.#baseline = new Baseline(join(sessionFolder(nodePaths, session.job), 'baseline.json'))
  }

  /**
   * Sends all edits saved before this call.
   * @param isUserActivity whether this counts as user activity, which resets the idle timeout
   */
  async flush(isUserActivity: boolean): Promise<SyncStatus> {
    return await this.#queue.run(async () => {
      this.#tree.needsScan = true
      await this.#syncOnce(isUserActivity)
      return this.#status
    })
  }

  async pull(request: PullRequest): Promise<PullResult> {
    return await this.#queue.run(async () => {
      if (this.#remote === undefined || !this.#isReady) throw new Error('the session is not connected')
      return await pull(this.#syncContext(this.#remote), request)
    })
  }

  close(): void {
    clearInterval(this.#heartbeat)
    clearTimeout(this.#pending?.timer)
    this.#tree.close()
    this.#remote?.close()
  }

  #schedule(): void {
    if (this.#pending !== undefined) {
      if (performance.now() - this.#pending.sinceMs < MAX_DELAY_MS) this.#pending.timer.refresh()
      return
    }
    const runSync = async (): Promise<void> => {
      this.#pending = undefined
      await this.#syncOnce()
    }
    this.#pending = { timer: setTimeout(() => void this.#queue.run(runSync), DEBOUNCE_MS), sinceMs: performance.now() }
  }

  #onHeartbeat(): void {
    // A failure closes the connection, which the next sync detects.
    this.#remote?.request('status', false).catch(() => {})
    if (performance.now() > this.#nextScanAtMs) this.#tree.needsScan = true
    // After a failed sync, wait for the next edit or scan, because each retry may resend large files.
    else if (this.#status.state === 'failed' && this.#remote?.isClosed === false) return
    if (this.#queue.isIdle) this.#schedule()
  }

  /** @param isUserActivity defined only if a caller is waiting for the status */
  async #syncOnce(isUserActivity?: boolean): Promise<void> {
    try {
      const remote = await this.#connect(isUserActivity)
      if (remote === undefined) return
      const isScan = this.#tree.needsScan
      const beganMs = performance.now()
      const sent = await push(this.#syncContext(remote))
      if (isScan) this.#scheduleNextScan(sent.length === 0 ? performance.now() - beganMs : 0)
      this.#report(sent)
      if (isUserActivity !== undefined) this.#status.diverged = await findDivergedPaths(this.#syncContext(remote))
      if (this.#status.state === 'failed') this.#showInSession('sync works again')
      this.#setState('synced')
    } catch (error) {
      const { code, message, hint } = describeFailure(error)
      const detail = plain(code === 'ERR_SECRET' ? `${message}; ${hint}` : (error as Error).message)
      if (performance.now() - this.#nodeSeenMs > NODE_GONE_TIMEOUT_MS && this.#remote === undefined) this.#end.resolve()
      if (this.#remote?.isClosed !== false) return this.#setState('disconnected', detail)
      if (detail !== this.#status.detail) this.#showInSession(`sync failed, so files here may be outdated: ${detail}`)
      this.#setState('failed', detail)
      this.#scheduleNextScan(0)
    }
  }

  /** Returns undefined while the session is not ready. */
  async #connect(isUserActivity: boolean | undefined): Promise<RemoteTree | undefined> {
    const { job } = this.#session
    if (this.#remote?.isClosed === true) this.#remote = undefined
    const view = await fetchSessionJob(this.#client, job)
    this.#nodeSeenMs = performance.now()
    if (view === undefined || view.phase === 'ended') this.#end.resolve()
    if (view?.phase !== 'running') {
      this.#setState(hasSessionEnded(view) ? 'ended' : 'starting', plain(view?.preparing ?? 'waiting for a provider'))
      return undefined
    }
    const settingUp = `setting up; its output: swarm logs ${job}`
    // Wait for the setup script to finish: the provider does not cache its result if anyone attaches to the job while
    // it runs.
    if (this.#attempt === 0 && 'setup' in this.#session.flags && !(await readStartLog(this.#client, job))) {
      this.#setState('starting', settingUp)
      return undefined
    }
    if (this.#remote === undefined || view.attempt !== this.#attempt) {
      this.#remote?.close()
      this.#isReady = false
      const { socket } = await attach(this.#nodePaths.socket, job, { program: 'shell' })
      const argv = remoteCommand(this.#session, 'mirror', SandboxPaths.work, SandboxPaths.sent, SandboxPaths.changes)
      this.#remote = new RemoteTree(runRemotely(socket, argv))
      this.#attempt = view.attempt
      this.#tree.needsScan = true
    }
    if (this.#isReady && isUserActivity === undefined) return this.#remote
    const { isReady, shells, programs, work } = await this.#remote.request('status', isUserActivity === true)
    this.#status = { ...this.#status, shells, programs, work }
    if (isReady) await this.#baseline.connect(this.#remote, view.attempt)
    else this.#setState('starting', settingUp)
    this.#isReady = isReady
    return isReady ? this.#remote : undefined
  }

  #scheduleNextScan(scanDurationMs: number): void {
    const pauseMs =
      this.#tree.watchProblem === undefined ? Math.max(SCAN_INTERVAL_MS, scanDurationMs * SCAN_PAUSE_FACTOR) : 0
    this.#nextScanAtMs = performance.now() + pauseMs
  }

  #report(sent: readonly string[]): void {
    const { leftOut, warnings, watchProblem, dir } = this.#tree
    const notes = leftOut.filter((note) => !note.includes('it was deleted while')).map((note) => `not synced: ${note}`)
    notes.push(...warnings)
    // The initial upload has already printed the first set of notes.
    this.#reportedNotes ??= new Set(notes)
    if (watchProblem !== undefined)
      notes.push(`cannot watch all directories (${watchProblem}), so edits take up to ${HEARTBEAT_MS / 1000} s`)
    for (const note of notes) {
      if (this.#reportedNotes.has(note)) continue
      this.#reportedNotes.add(note)
      this.#notify(note)
    }
    const outdated = sent.some((path) => join(dir, path) in this.#session.inputs) && outdatedEnvironment(this.#session)
    if (outdated) this.#showInSession(outdated)
  }

  #setState(state: SyncStatus['state'], detail = ''): void {
    this.#status = { ...this.#status, state, detail }
  }

  #showInSession(text: string): void {
    this.#remote?.request('tell', plain(text)).catch(() => {})
  }

  /**
   * Shows a notice in the session, and saves it for the next command to print, since the user may not be watching a
   * terminal.
   */
  #notify(text: string): void {
    appendFileSync(join(sessionFolder(this.#nodePaths, this.#session.job), NOTICES_FILE), `${plain(text)}\n`)
    this.#showInSession(text)
  }

  #syncContext(remote: RemoteTree): SyncContext {
    // Rejects if a secret or a dataset's `--only` rule forbids sending one of these files to the job's providers.
    const admit = async (files: string[]): Promise<void> => {
      for (let offset = 0; offset < files.length; offset += ADMIT_BATCH_SIZE) {
        const [path = '', ...morePaths] = files.slice(offset, offset + ADMIT_BATCH_SIZE)
        await responseJson(this.#client.data.admit.$post({ json: { job: this.#session.job, path, morePaths } }))
      }
    }
    return { tree: this.#tree, baseline: this.#baseline, remote, admit, notify: (text) => this.#notify(text) }
  }
}
