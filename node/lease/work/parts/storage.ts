/**
 * A member's role in a job's shared storage. The member with the Ray head serves the storage. The others forward
 * requests to it, and one of them keeps a replica.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import type { MeshAgent } from '../../../files/job-api/mesh-agent.ts'
import type { JobApiServer } from '../../../files/job-api/server.ts'
import { fetchMissing, restoreStorage, type RestoreOptions } from '../../../files/storage/restore.ts'
import type { StorageEntry } from '../../../files/storage/entry.ts'
import { PrimaryStorage } from '../../../files/storage/primary.ts'
import { replicaRoute } from '../../../files/storage/replica-route.ts'
import { PROGRAM_STORAGE, type StorageSpec } from '../../../files/storage/room.ts'
import { type ReplicaMember, Replicas } from '../../../files/storage/replicas.ts'
import { forwardRoute, storageRoute, withoutWrites } from '../../../files/storage/storage-route.ts'
import type { DiskStore } from '../../../files/storage/disk-store.ts'
import type { StorageService } from '../../../files/storage/service.ts'
import type { LeaseContext, StorageInfo } from './context.ts'
import { JobApiRefusal, type JobApiRoute } from '../../../files/job-api/route.ts'

/** The retry interval when no other member accepts a replica. */
const COPY_RETRY_MS = 10_000
/** Changes reach the requester in heartbeats, so more frequent reports would be wasted. */
const REPORT_MS = 1_000

interface JobApi {
  /** Serves the job's processes on this member. */
  own: JobApiServer
  /** Serves the other members. */
  mesh: JobApiServer
  /** Sends requests to the other members. */
  agent: MeshAgent
}

export interface LeaseStorageOptions extends Pick<LeaseContext, 'self' | 'job' | 'attempt' | 'clock' | 'emit'> {
  storages: Pick<StorageService, 'stores' | 'maxBytes' | 'source'> &
    Partial<Pick<StorageService, 'copied' | 'forgetCopied'>>
  /** Selects the program's storage (the default), or the storage for automatic checkpoints. */
  room?: StorageSpec
  /** Called with the number of changes, at most every `REPORT_MS`. */
  onChange?: (changes: number) => void
  /** The idle timeout of `Replicas`; for tests. */
  silenceMs?: number
  /** See `restoreStorage`; for tests. */
  restoreTimeoutMs?: number
}

/** One member's part in a run's storage. Call `begin` once, before the job API servers open. */
export class LeaseStorage {
  readonly #options: LeaseStorageOptions
  readonly #storageKind: StorageSpec
  readonly #stopping = new AbortController()
  #store: Promise<DiskStore> | undefined
  #replicas: Replicas | undefined
  readonly #lostPeers = new Set<PeerId>()
  readonly #addedMembers = new Map<PeerId, ReplicaMember>()
  #routeForHead: ((head: PeerId, moved: AbortSignal) => JobApiRoute) | undefined
  #currentRoute: { head: PeerId; route: JobApiRoute; moved: AbortController } | undefined
  #changes = 0
  #reportTimer: NodeJS.Timeout | undefined

  constructor(options: LeaseStorageOptions) {
    this.#options = options
    this.#storageKind = options.room ?? PROGRAM_STORAGE
  }

  /**
   * Adds the storage's routes to the job API servers.
   * @param members all members of the attempt, in the order of the signed list
   */
  begin(jobApi: JobApi, members: readonly ReplicaMember[], info: StorageInfo): void {
    const { self, storages } = this.#options
    const store = (): Promise<DiskStore> => this.#openStore(info)
    jobApi.mesh.add(replicaRoute(store, storages.maxBytes, this.#storageKind))
    this.#routeForHead = (head, moved) => {
      if (head !== self) {
        const address = members.find(({ peer }) => peer === head)?.address
        return forwardRoute(jobApi.agent, () => address, this.#storageKind.path, moved)
      }
      // A new head continues from the newest copy that any member has, even one from an earlier attempt.
      const reachableHolders = [...new Set([...members.map(({ peer }) => peer), ...info.holders])].filter(
        (peer) => !this.#lostPeers.has(peer)
      )
      return this.#serve(jobApi, members, info.head === self ? info : { ...info, holders: reachableHolders }, store)
    }
    const moved = new AbortController()
    const current = { head: info.head, route: this.#routeForHead(info.head, moved.signal), moved }
    this.#currentRoute = current
    const route: JobApiRoute = { ...current.route, handle: (...call) => current.route.handle(...call) }
    jobApi.own.add(info.discardsWrites === true ? withoutWrites(route) : route)
    jobApi.mesh.add({
      ...route,
      handle(...call) {
        if (current.head !== self) throw new JobApiRefusal(503, 'this member is not the head node; try again')
        return route.handle(...call)
      }
    })
  }

  /** Moves the storage to a new head after the old one was lost. Pending requests to the old head get a 503. */
  moveTo(head: PeerId): void {
    const current = this.#currentRoute
    if (current === undefined || this.#routeForHead === undefined || current.head === head) return
    current.moved.abort()
    current.moved = new AbortController()
    current.head = head
    current.route = this.#routeForHead(head, current.moved.signal)
  }

  added(member: ReplicaMember): void {
    this.#addedMembers.set(member.peer, member)
    this.#replicas?.add(member)
  }

  /** Stops waiting for a member that is lost. */
  lost(peer: PeerId): void {
    this.#lostPeers.add(peer)
    this.#addedMembers.delete(peer)
    this.#replicas?.lost(peer)
  }

  /** Aborts all pending operations. The files stay on this host for a later attempt. */
  async close(): Promise<void> {
    this.#stopping.abort()
    clearTimeout(this.#reportTimer)
    const store = this.#store
    this.#store = undefined
    if (store === undefined) return
    await store.catch(() => {})
    await this.#options.storages.stores.release(this.#options.job)
    this.#options.storages.forgetCopied?.(this.#options.job)
  }

  #openStore({ requester, retentionMs, isForRequester }: StorageInfo): Promise<DiskStore> {
    this.#stopping.signal.throwIfAborted()
    const kind = isForRequester === true ? 'default' : undefined
    this.#store ??= this.#options.storages.stores.acquire(this.#options.job, { requester, retentionMs, kind })
    return this.#store
  }

  /** Serves the storage. It is opened at its first use, or at once if earlier attempts may have left files. */
  #serve(
    jobApi: JobApi,
    members: readonly ReplicaMember[],
    info: StorageInfo,
    openStore: () => Promise<DiskStore>
  ): JobApiRoute {
    let opened: Promise<PrimaryStorage> | undefined
    const storage = (): Promise<PrimaryStorage> => {
      opened ??= openStore().then((store) => this.#open(store, jobApi, members, info))
      return opened
    }
    const mayHaveFiles = this.#options.attempt > 1 || info.head !== this.#options.self
    if (mayHaveFiles && info.isForRequester !== true) void storage().catch(() => {})
    return storageRoute(storage, this.#storageKind.path, () => this.#options.storages.copied?.(this.#options.job))
  }

  #open(
    store: DiskStore,
    { agent }: Pick<JobApi, 'agent'>,
    members: readonly ReplicaMember[],
    { requester, holders, head, isForRequester = false }: StorageInfo
  ): PrimaryStorage {
    const { self, job, attempt, clock, emit, storages, silenceMs, restoreTimeoutMs } = this.#options
    const { signal } = this.#stopping
    const others = members.filter(({ peer }) => peer !== self && !this.#lostPeers.has(peer))
    this.#replicas = new Replicas({
      store,
      agent,
      members: isForRequester ? [] : others,
      path: this.#storageKind.replicaPath,
      clock,
      signal,
      emit: (event, fields) => {
        emit(event, fields)
        if (event === 'storage:replica-lost') void this.#replicate(storage)
      },
      silenceMs
    })
    for (const member of this.#addedMembers.values()) this.#replicas.add(member)
    const restoreOptions: RestoreOptions = {
      job,
      attempt,
      store,
      source: storages.source(requester, job, attempt),
      holders: holders.filter((peer) => peer !== self),
      maxBytes: storages.maxBytes,
      isTakeover: head !== self,
      restoreTimeoutMs,
      signal,
      emit
    }
    const restored = restoreStorage(restoreOptions)
    restored.then(
      // The previous attempt's last writes may be unreported, and they count as progress.
      () => this.#onChange(store.version.seq),
      (error: unknown) => emit('storage:failed', { reason: (error as Error).message })
    )
    const fetch = async (entry: StorageEntry): Promise<void> => await fetchMissing(restoreOptions, entry)
    const storage = new PrimaryStorage({
      store,
      replicas: this.#replicas,
      clock,
      maxBytes: storages.maxBytes,
      sparesDisk: this.#storageKind.sparesDisk,
      restored,
      fetch,
      onChange: (changes) => this.#onChange(changes)
    })
    if (!isForRequester) void this.#replicate(storage)
    return storage
  }

  #onChange(changes: number): void {
    this.#changes = changes
    if (this.#stopping.signal.aborted) return
    this.#reportTimer ??= setTimeout(() => {
      this.#reportTimer = undefined
      this.#options.onChange?.(this.#changes)
    }, REPORT_MS)
  }

  /** Replicates at once. The next change may be an hour away, and this member could be lost before. */
  async #replicate(storage: PrimaryStorage): Promise<void> {
    const { signal } = this.#stopping
    try {
      while (!(await storage.replicate())) await delay(COPY_RETRY_MS, undefined, { signal })
    } catch {
      // Either restoring failed, which has an event of its own, or the attempt is over.
    }
  }
}
