/** Keeps one session in sync for as long as it runs, across lost connections and providers. */
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { Queue } from '../../../core/queues.ts'
import { Inside } from '../../../lease/sandbox/spec.ts'
import { attach } from '../../http/attach-client.ts'
import { answer, type ApiClient, apiClient } from '../../http/client.ts'
import { runRemotely } from '../copy/remote-program.ts'
import { plain } from '../../format/text.ts'
import { Baseline } from './baseline.ts'
import { LocalTree } from './local-tree.ts'
import { RemoteTree } from './remote-tree.ts'
import { diverged, pull, type Pulled, type PullRequest } from './pull.ts'
import { push, type Sides } from './push.ts'
import {
  isOver,
  outdatedEnvironment,
  type Place,
  remoteCommand,
  type Session,
  sessionFolder,
  viewOf
} from './session.ts'
import { readStartLog } from './start-log.ts'
import { NOTICES_FILE, type SyncStatus } from './sync-client.ts'

/** A save is several steps, such as truncate and write. They are sent together. */
const QUIET_MS = 25
const MAX_DELAY_MS = 150
const HEARTBEAT_MS = 5000
/** Scans find what no event reports, as on network file systems. They take at most 1 % of the time. */
const SCAN_MS = 30_000
const SCAN_PAUSE_FACTOR = 100
/** Enough for a restart of the node. After a longer stop, the next command or SSH connection starts the sync again. */
const WITHOUT_NODE_MS = 60_000
const ADMITTED_AT_ONCE = 200

export class Syncer {
  readonly #end = Promise.withResolvers<void>()
  /** Resolves when the job or the node is gone. */
  readonly ended = this.#end.promise
  readonly #place: Place
  readonly #session: Session
  readonly #client: ApiClient
  readonly #tree: LocalTree
  readonly #baseline: Baseline
  readonly #queue = new Queue()
  readonly #heartbeat = setInterval(() => this.#beat(), HEARTBEAT_MS)
  #status: SyncStatus = { state: 'starting', detail: '', shells: [], programs: [] }
  #remote: RemoteTree | undefined
  #attempt = 0
  #isReady = false
  #known: Set<string> | undefined
  #pending: { timer: NodeJS.Timeout; sinceMs: number } | undefined
  #scanAtMs = 0
  #nodeSeenMs = performance.now()

  constructor(place: Place, session: Session) {
    this.#place = place
    this.#session = session
    this.#client = apiClient(place.socket)
    this.#tree = new LocalTree(session.dir, session.without, () => this.#schedule())
    this.#baseline = new Baseline(join(sessionFolder(place, session.job), 'baseline.json'))
  }

  /** Sends everything that was saved before the call. @param isUse whether this restarts the idle timeout */
  async flush(isUse: boolean): Promise<SyncStatus> {
    return await this.#queue.run(async () => {
      this.#tree.needsScan = true
      await this.#round(isUse)
      return this.#status
    })
  }

  async pull(request: PullRequest): Promise<Pulled> {
    return await this.#queue.run(async () => {
      if (this.#remote === undefined || !this.#isReady) throw new Error('the session is not connected')
      return await pull(this.#sides(this.#remote), request)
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
    const round = async (): Promise<void> => {
      this.#pending = undefined
      await this.#round()
    }
    this.#pending = { timer: setTimeout(() => void this.#queue.run(round), QUIET_MS), sinceMs: performance.now() }
  }

  #beat(): void {
    // A failure closes the connection, which the next round notices.
    this.#remote?.ask('status', false).catch(() => {})
    if (performance.now() > this.#scanAtMs) this.#tree.needsScan = true
    // Each try may send large files again, so it waits for the next edit or scan.
    else if (this.#status.state === 'failed' && this.#remote?.isClosed === false) return
    if (this.#queue.isIdle) this.#schedule()
  }

  /** @param isUse given if somebody waits for the status */
  async #round(isUse?: boolean): Promise<void> {
    try {
      const remote = await this.#connect(isUse)
      if (remote === undefined) return
      const isScan = this.#tree.needsScan
      const beganMs = performance.now()
      const sent = await push(this.#sides(remote))
      if (isScan) this.#planScan(sent.length === 0 ? performance.now() - beganMs : 0)
      this.#report(sent)
      if (isUse !== undefined) this.#status.diverged = await diverged(this.#sides(remote))
      if (this.#status.state === 'failed') this.#tell('sync works again')
      this.#enter('synced')
    } catch (error) {
      const detail = plain((error as Error).message)
      if (performance.now() - this.#nodeSeenMs > WITHOUT_NODE_MS && this.#remote === undefined) this.#end.resolve()
      if (this.#remote?.isClosed !== false) return this.#enter('disconnected', detail)
      if (detail !== this.#status.detail) this.#tell(`sync failed, so files here may be outdated: ${detail}`)
      this.#enter('failed', detail)
      this.#planScan(0)
    }
  }

  /** Undefined while there is nothing to sync with. */
  async #connect(isUse: boolean | undefined): Promise<RemoteTree | undefined> {
    const { job } = this.#session
    if (this.#remote?.isClosed === true) this.#remote = undefined
    const view = await viewOf(this.#client, job)
    this.#nodeSeenMs = performance.now()
    if (view === undefined || view.phase === 'ended') this.#end.resolve()
    if (view?.phase !== 'running') {
      this.#enter(isOver(view) ? 'ended' : 'starting', plain(view?.preparing ?? 'waiting for a provider'))
      return undefined
    }
    const settingUp = `setting up; its output: swarm logs ${job}`
    // The provider does not keep the result of a setup script during which anybody has entered the job.
    if (this.#attempt === 0 && 'setup' in this.#session.flags && !(await readStartLog(this.#client, job))) {
      this.#enter('starting', settingUp)
      return undefined
    }
    if (this.#remote === undefined || view.attempt !== this.#attempt) {
      this.#remote?.close()
      this.#isReady = false
      const { socket } = await attach(this.#place.socket, job, { program: 'shell' })
      const argv = remoteCommand(this.#session, 'mirror', Inside.work, Inside.sent, Inside.changes)
      this.#remote = new RemoteTree(runRemotely(socket, argv))
      this.#attempt = view.attempt
      this.#tree.needsScan = true
    }
    if (this.#isReady && isUse === undefined) return this.#remote
    const { isReady, shells, programs, work } = await this.#remote.ask('status', isUse === true)
    this.#status = { ...this.#status, shells, programs, work }
    if (isReady) await this.#baseline.connect(this.#remote, view.attempt)
    else this.#enter('starting', settingUp)
    this.#isReady = isReady
    return isReady ? this.#remote : undefined
  }

  #planScan(tookMs: number): void {
    const pauseMs = this.#tree.watchProblem === undefined ? Math.max(SCAN_MS, tookMs * SCAN_PAUSE_FACTOR) : 0
    this.#scanAtMs = performance.now() + pauseMs
  }

  #report(sent: readonly string[]): void {
    const { leftOut, warnings, watchProblem, dir } = this.#tree
    const notes = leftOut.filter((note) => !note.includes('it was deleted while')).map((note) => `not synced: ${note}`)
    notes.push(...warnings)
    // The upload has printed the first ones.
    this.#known ??= new Set(notes)
    if (watchProblem !== undefined)
      notes.push(`cannot watch all directories (${watchProblem}), so edits take up to ${HEARTBEAT_MS / 1000} s`)
    for (const note of notes) {
      if (this.#known.has(note)) continue
      this.#known.add(note)
      this.#notify(note)
    }
    const outdated = sent.some((path) => join(dir, path) in this.#session.inputs) && outdatedEnvironment(this.#session)
    if (outdated) this.#tell(outdated)
  }

  #enter(state: SyncStatus['state'], detail = ''): void {
    this.#status = { ...this.#status, state, detail }
  }

  #tell(text: string): void {
    this.#remote?.ask('tell', plain(text)).catch(() => {})
  }

  /** Nobody may be looking at a terminal, so the next command prints it too. */
  #notify(text: string): void {
    appendFileSync(join(sessionFolder(this.#place, this.#session.job), NOTICES_FILE), `${plain(text)}\n`)
    this.#tell(text)
  }

  #sides(remote: RemoteTree): Sides {
    const admit = async (files: string[]): Promise<void> => {
      for (let at = 0; at < files.length; at += ADMITTED_AT_ONCE) {
        const [path = '', ...morePaths] = files.slice(at, at + ADMITTED_AT_ONCE)
        const { paths } = await answer(
          this.#client.data.admit.$post({ json: { job: this.#session.job, path, morePaths } })
        )
        if (paths !== morePaths.length + 1) throw new Error('the local node runs an older version of Swarm; restart it')
      }
    }
    return { tree: this.#tree, baseline: this.#baseline, remote, admit, notify: (text) => this.#notify(text) }
  }
}
