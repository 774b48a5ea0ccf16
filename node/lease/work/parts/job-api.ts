/**
 * The two job API servers of one lease. The job's own processes use `http://127.0.0.1:20080` inside
 * the job's namespace. The nodes of the other members use port 20081 on this member's mesh address. Each feature adds
 * its routes before `open`.
 */
import { createHmac } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import type { Report } from '../../../../protocol/inputs.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { JobApiServer } from '../../../files/job-api/server.ts'
import { MESH_JOB_API_PORT, MeshAgent } from '../../../files/job-api/mesh-agent.ts'
import { Reporter, reportRoute } from '../../../files/job-api/report.ts'
import { ScalarCollector } from '../../../files/job-api/scalars.ts'
import type { ReplicaMember } from '../../../files/storage/replicas.ts'
import { BACKUP_STORAGE } from '../../../files/storage/room.ts'
import { unlessAborted } from '../../../core/shared-work.ts'
import { within } from '../../../core/waiting.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import type { StorageService } from '../../../files/storage/service.ts'
import { JOB_API_URL } from '../../sandbox/spec.ts'
import type { LeaseContext } from './context.ts'
import { LeaseStorage } from './storage.ts'
import type { Meter } from '../../../core/usage/web-meter.ts'

/** The polling interval and response timeout for checking another member's job API. */
const POLL_INTERVAL_MS = 250
const RESPONSE_TIMEOUT_MS = 5000
/** How long a default backup outlasts its lease. Only the download of the result still needs it. */
const DEFAULT_BACKUP_RETENTION_MS = 3_600_000

export interface LeaseJobApiOptions
  extends Pick<LeaseContext, 'lease' | 'job' | 'attempt' | 'epoch' | 'name' | 'self' | 'clock' | 'info' | 'emit'> {
  privileged: Privileged
  meter?: Meter | undefined
  report: (report: Extract<Report, { type: 'reported' | 'scalarsLogged' | 'stored' }>) => void
  storages?: StorageService
  /** Stores checkpoints of the files that the program writes outside `$SWARM_STORAGE`. */
  saved?: StorageService
}

/** The job API servers of one lease. */
export class LeaseJobApi {
  /** The server for the job's processes on this member. */
  readonly own: JobApiServer
  /** The server for the other members' nodes. */
  readonly mesh: JobApiServer
  /** Sends requests to the job API servers of the other members. */
  readonly agent: MeshAgent
  readonly #options: LeaseJobApiOptions
  readonly #reporter: Reporter
  readonly #scalars: ScalarCollector
  readonly #storage: LeaseStorage | undefined
  readonly #checkpointStorage: LeaseStorage | undefined
  /** The checkpoint storage, if it has a replica and follows the head. */
  #replicated: LeaseStorage | undefined
  #bearerToken: string | undefined

  constructor(options: LeaseJobApiOptions) {
    this.#options = options
    const { lease, epoch, emit, report, privileged, name } = options
    const onError = (path: string, error: unknown): void =>
      emit('door:failed', { path, reason: error instanceof Error ? error.message : String(error) })
    this.#scalars = new ScalarCollector((logged) => report({ type: 'scalarsLogged', lease, epoch, ...logged }))
    this.#reporter = new Reporter((progress) => {
      // Explicit reports replace the scalars that are collected automatically.
      this.#scalars.stop()
      report({ type: 'reported', lease, epoch, ...progress })
    })
    this.own = new JobApiServer({ onError, meter: options.meter })
      .add(reportRoute(this.#reporter))
      .add(this.#scalars.route)
    this.mesh = new JobApiServer({ onError, bearer: () => this.#bearerToken })
    const onChange = (changes: number): void => report({ type: 'stored', lease, epoch, changes })
    this.#storage = options.storages && new LeaseStorage({ ...options, storages: options.storages, onChange })
    this.#checkpointStorage =
      options.saved && new LeaseStorage({ ...options, storages: options.saved, room: BACKUP_STORAGE })
    this.agent = new MeshAgent(privileged, name, () => this.#bearerToken)
  }

  /**
   * Opens both job API servers, and starts the run's storage.
   * @param token the attempt's Ray cluster token as hex, from which the bearer token between the members' nodes is
   * derived. The job knows it too, but its processes already trust each other across members. The bearer token only
   * keeps out other attempts.
   * @param hasDefaultBackup whether one member keeps a backup for the requester to copy
   */
  async open(token: string, members: readonly ReplicaMember[], hasDefaultBackup = false): Promise<void> {
    const { privileged, name, lease, self, info } = this.#options
    const {
      storage: storageInfo,
      driver = self,
      isPerNode,
      isElastic,
      isReplacement: discardsWrites = false
    } = info() ?? {}
    const storage = storageInfo && { ...storageInfo, discardsWrites }
    if (storage !== undefined) this.#storage?.begin(this, members, storage)
    if (isElastic === true) this.#replicated = this.#checkpointStorage
    if (storage !== undefined) this.#replicated?.begin(this, members, storage)
    if (storage !== undefined && hasDefaultBackup) {
      // It lies where most is written: with rank 0, or else with the program. See `backupHolder`.
      const head = isPerNode === true ? storage.head : driver
      const placed = { head, holders: [], retentionMs: DEFAULT_BACKUP_RETENTION_MS, isForRequester: true }
      this.#checkpointStorage?.begin(this, members, { ...storage, ...placed })
    }
    const meshAddress = members.find(({ peer }) => peer === self)?.address ?? ''
    this.#bearerToken = createHmac('sha256', token).update(`swarm/door/v1|${lease}`).digest('hex')
    const { hostname, port } = new URL(JOB_API_URL)
    await Promise.all([
      privileged.listen(name, hostname, Number(port)).then((listener) => this.own.serve(listener)),
      privileged.listen(name, meshAddress, MESH_JOB_API_PORT).then((listener) => this.mesh.serve(listener))
    ])
  }

  /** The headers for a request to another member's job API. */
  get headers(): Record<string, string> {
    return { authorization: `Bearer ${this.#bearerToken ?? ''}` }
  }

  /** Sends the program's last report. Called when the program has ended, before its end is reported. */
  flush(): void {
    this.#reporter.flush()
    this.#scalars.flush()
  }

  moveStorage(head: PeerId): void {
    this.#storage?.moveTo(head)
    this.#replicated?.moveTo(head)
  }

  /** Lets a new worker hold the storage's replica. */
  added(member: ReplicaMember): void {
    this.#storage?.added(member)
    this.#replicated?.added(member)
  }

  /** Stops waiting for a member that is lost. */
  lost(peer: PeerId): void {
    this.#storage?.lost(peer)
    this.#replicated?.lost(peer)
  }

  /** Resolves when another member's job API is closed or unresponsive, or when the signal aborts. */
  async closedAt(address: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && (await this.#isOpen(address, signal)))
      await delay(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {})
  }

  async #isOpen(address: string, signal: AbortSignal): Promise<boolean> {
    const cancel = new AbortController()
    // Any response will do: no route exists at this path.
    const request = this.agent.ask(address, { method: 'GET', path: '/', signal: cancel.signal }).then(
      (response) => response.resume(),
      () => undefined
    )
    // A request ignores its abort signal while it is still connecting.
    const abortableRequest = unlessAborted(request, signal).catch(() => undefined)
    const reply = await within(RESPONSE_TIMEOUT_MS, abortableRequest)
    cancel.abort()
    return reply !== undefined
  }

  async close(): Promise<void> {
    this.#reporter.stop()
    this.#scalars.flush()
    this.#scalars.stop()
    this.own.close()
    this.mesh.close()
    this.agent.close()
    await Promise.all([this.#storage?.close(), this.#checkpointStorage?.close()])
  }
}
