/**
 * Replicates a job's checkpoint storage from the head member, which has the primary copy. Every change goes to one
 * other member before it is committed. That member is marked as down after the protocol's heartbeat timeout, or
 * immediately if its job API is closed. The next member then gets a full copy. If none is left, the head member
 * continues with a single copy. A member that was marked as down may be used again once it has responded.
 */
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { SwarmError } from '../../../protocol/errors.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import { ByteReader } from '../blob/byte-reader.ts'
import { isConnectionRefused, type MeshAgent, type MeshRequest } from '../job-api/mesh-agent.ts'
import { compareVersions, isVersion, type StorageOp } from './entry.ts'
import type { DiskStore } from './disk-store.ts'

/** Equal to the protocol's heartbeat timeout for members (protocol/README.md, section 9). */
const MEMBER_TIMEOUT_MS = 10_000
/** The ping interval. Pings start with the first change. */
const PING_INTERVAL_MS = 1_000
const RETRY_MS = 250
/** A member that was marked as down is used again after this time, if it has responded since. */
const RETRY_MEMBER_AFTER_MS = 30_000
/** A member that rejects a change this many times in a row is marked as down too. */
const MAX_TRIES = 8
const MAX_RESPONSE_BYTES = 8 * 1024 * 1024
/**
 * The idle timeout while a member flushes the end of a large file to disk. A dead member is detected earlier, by pings.
 */
const OBJECT_IDLE_TIMEOUT_MS = 90_000

/** A member that can hold the replica. */
export interface ReplicaMember {
  peer: PeerId
  /** Its address in the job's private network (the mesh). */
  address: string
}

export interface ReplicasOptions {
  store: DiskStore
  agent: Pick<MeshAgent, 'ask'>
  /** In the order in which they are used. */
  members: readonly ReplicaMember[]
  /** The job API route through which members store this replica. */
  path: string
  clock: Clock
  /**
   * The time without a response after which a member is marked as down.
   * @default 10000
   */
  silenceMs?: number
  signal: AbortSignal
  emit: (event: string, fields: Record<string, unknown>) => void
}

interface Candidate extends ReplicaMember {
  /** When the member last responded, on the monotonic clock. */
  heardMonoMs: number
  isSynced: boolean
  /** When the member was marked as down. Undefined while it is up. */
  givenUpMonoMs: number | undefined
  /** Aborts pending requests when the member is marked as down. A connection to a dead host would hang for longer. */
  requests: AbortController
}

/** Runs on the head member, with one instance per attempt. */
export class Replicas {
  readonly #options: ReplicasOptions
  #candidates: Candidate[]
  /** The member that currently has the replica. */
  #holder: PeerId | undefined
  #isPinging = false

  constructor(options: ReplicasOptions) {
    this.#options = options
    const lastSeenMonoMs = options.clock.monoMs()
    this.#candidates = options.members.map((member) => ({
      ...member,
      heardMonoMs: lastSeenMonoMs,
      isSynced: false,
      givenUpMonoMs: undefined,
      requests: new AbortController()
    }))
  }

  /** Adds a member that is still starting. It counts as down until it has responded, so that no change waits for it. */
  add(member: ReplicaMember): void {
    this.lost(member.peer)
    this.#startPings()
    const longAgo = this.#options.clock.monoMs() - RETRY_MEMBER_AFTER_MS
    const requests = new AbortController()
    const candidate = { ...member, heardMonoMs: longAgo, givenUpMonoMs: longAgo, isSynced: false, requests }
    this.#candidates.push(candidate)
    void this.#ping(candidate)
  }

  /** Removes a member that has left the job permanently, and aborts its requests. */
  lost(peer: PeerId): void {
    const candidate = this.#candidates.find((each) => each.peer === peer)
    if (candidate === undefined) return
    this.#candidates = this.#candidates.filter((each) => each !== candidate)
    this.#markDown(candidate)
  }

  /** Replicates a change before it is applied to the local store. Resolves with whether another member has it. */
  async apply(op: StorageOp): Promise<boolean> {
    this.#startPings()
    for (;;) {
      const candidate = this.#nextCandidate()
      if (candidate === undefined) return false
      if (await this.#replicateTo(candidate, op)) return true
    }
  }

  /**
   * Copies the store to another member. Resolves with whether one has it. An unresponsive member is not marked as down
   * here, because some job API servers are not open yet when an attempt begins.
   */
  async replicate(): Promise<boolean> {
    if (this.#candidates.some(({ isSynced }) => isSynced)) return true
    for (const candidate of this.#usable()) {
      if (!(await this.#isReachable(candidate))) continue
      this.#startPings()
      if (await this.#replicateTo(candidate)) return true
    }
    return false
  }

  /**
   * Forwards a previously missing object to the replica, after it has been fetched. Never rejects: on failure, the
   * object stays missing there.
   */
  async sendRestored(sha256: string): Promise<void> {
    const candidate = this.#candidates.find(({ peer, isSynced }) => peer === this.#holder && isSynced)
    if (candidate !== undefined) await this.#sendObject(candidate, sha256).catch(() => {})
  }

  /** Starts the pings. Before the first change there is nothing to replicate. */
  #startPings(): void {
    if (!this.#isPinging) for (const candidate of this.#candidates) void this.#ping(candidate)
    this.#isPinging = true
  }

  /** Members that are not down, or that went down long enough ago and have responded since. */
  #usable(): Candidate[] {
    const now = this.#options.clock.monoMs()
    return this.#candidates.filter(
      ({ givenUpMonoMs: downSinceMonoMs, heardMonoMs: lastSeenMonoMs }) =>
        downSinceMonoMs === undefined ||
        (now - downSinceMonoMs > RETRY_MEMBER_AFTER_MS && lastSeenMonoMs > downSinceMonoMs)
    )
  }

  #nextCandidate(): Candidate | undefined {
    const usable = this.#usable()
    return usable.find(({ peer }) => peer === this.#holder) ?? usable[0]
  }

  /**
   * Sends a change, or the whole store if `op` is omitted. Retries until the member accepts it or is marked as down.
   * Resolves with whether it succeeded.
   */
  async #replicateTo(candidate: Candidate, op?: StorageOp): Promise<boolean> {
    const { clock, signal } = this.#options
    // A member that was down gets only one try.
    const wasDown = candidate.givenUpMonoMs !== undefined
    for (let tries = 1; ; tries++) {
      signal.throwIfAborted()
      if (candidate.givenUpMonoMs !== undefined && !wasDown) return false
      try {
        await this.#send(candidate, op)
        candidate.heardMonoMs = clock.monoMs()
        candidate.givenUpMonoMs = undefined
        if (this.#holder !== candidate.peer) this.#options.emit('storage:replica', { peer: candidate.peer })
        this.#holder = candidate.peer
        return true
      } catch (error) {
        signal.throwIfAborted()
        candidate.isSynced = false
        const isFull = error instanceof ReplicaRefusal && error.status === 507
        // The member's job API was open before, so a refused connection is not transient: it has left the job.
        const hasLeft = candidate.peer === this.#holder && isConnectionRefused(error)
        const shouldStop =
          wasDown || isFull || hasLeft || tries >= MAX_TRIES * (error instanceof ReplicaRefusal ? 1 : 5)
        if (shouldStop || this.#hasTimedOut(candidate) || candidate.givenUpMonoMs !== undefined) {
          this.#markDown(candidate, (error as Error).message)
          return false
        }
        await delay(RETRY_MS, undefined, { signal })
      }
    }
  }

  #hasTimedOut({ heardMonoMs: lastSeenMonoMs }: Candidate): boolean {
    return this.#options.clock.monoMs() - lastSeenMonoMs > (this.#options.silenceMs ?? MEMBER_TIMEOUT_MS)
  }

  #markDown(candidate: Candidate, reason = 'lost'): void {
    candidate.isSynced = false
    candidate.givenUpMonoMs = this.#options.clock.monoMs()
    candidate.requests.abort()
    candidate.requests = new AbortController()
    if (this.#holder !== candidate.peer) return
    this.#holder = undefined
    this.#options.emit('storage:replica-lost', { peer: candidate.peer, reason })
  }

  async #send(candidate: Candidate, op?: StorageOp): Promise<void> {
    if (!candidate.isSynced) await this.#sync(candidate)
    if (op === undefined) return
    const { store } = this.#options
    // Skip the object if the key already has this content. A program that got no response resends its file, and the
    // member has the object from the first try. If it does not, it rejects the change and gets a full copy.
    const isNew = op.op === 'put' && store.get(op.entry.key)?.sha256 !== op.entry.sha256
    if (isNew && op.entry.sha256 !== '') await this.#sendObject(candidate, op.entry.sha256)
    const { attempt, seq } = store.version
    await this.#post(candidate, 'op', { version: { attempt, seq: seq + 1 }, op })
  }

  /** Brings the member's copy up to date: first the objects that it lacks, then the index. */
  async #sync(candidate: Candidate): Promise<void> {
    const { store } = this.#options
    const version = store.version
    const entries = store.entries()
    const remoteVersion: unknown = await this.#post(candidate, 'version', {})
    if (!isVersion(remoteVersion)) throw new Error('it sent no valid version')
    if (compareVersions(remoteVersion, version) !== 0 || version.seq > 0) {
      const { missing } = (await this.#post(candidate, 'missing', { entries })) as {
        missing: unknown
      }
      // Send only this storage's objects, whatever digests the other member requests.
      const localDigests = new Set(entries.map(({ sha256 }) => sha256).filter((sha256) => store.has(sha256)))
      const digestsToSend = Array.isArray(missing) ? missing.filter((each) => localDigests.has(each as string)) : []
      for (const sha256 of new Set(digestsToSend as string[])) await this.#sendObject(candidate, sha256)
      const missingLocally = store.missing().map(({ sha256 }) => sha256)
      await this.#post(candidate, 'reset', { version, entries, missing: missingLocally })
    }
    candidate.isSynced = true
  }

  async #sendObject(candidate: Candidate, sha256: string): Promise<void> {
    const { signal } = candidate.requests
    const file = this.#options.store.path(sha256)
    const headers = { 'content-length': String((await stat(file)).size) }
    const body = createReadStream(file, { highWaterMark: 256 * 1024 })
    const request = { method: 'PUT', path: `object/${sha256}`, headers, body, silenceMs: OBJECT_IDLE_TIMEOUT_MS }
    await this.#request(candidate, request, signal)
  }

  async #post(candidate: Candidate, path: string, value: unknown): Promise<unknown> {
    const body = Buffer.from(JSON.stringify(value))
    return await this.#request(candidate, { method: 'POST', path, body }, candidate.requests.signal)
  }

  /** Whether the member responds to a ping. */
  async #isReachable(candidate: Candidate): Promise<boolean> {
    const ping = this.#request(
      candidate,
      { method: 'POST', path: 'version' },
      AbortSignal.timeout(2 * PING_INTERVAL_MS)
    )
    return await ping.then(isVersion, () => false)
  }

  async #request({ address }: Candidate, request: MeshRequest, requestSignal: AbortSignal): Promise<unknown> {
    const path = `${this.#options.path}/${request.path}`
    const signal = AbortSignal.any([this.#options.signal, requestSignal])
    return await readResponse(await this.#options.agent.ask(address, { ...request, path, signal }))
  }

  /**
   * Pings a member every second, so that a later change does not wait for a member that died minutes ago, and so that a
   * recovered member is noticed.
   */
  async #ping(candidate: Candidate): Promise<void> {
    const { clock, signal } = this.#options
    while (!signal.aborted && this.#candidates.includes(candidate)) {
      if (await this.#isReachable(candidate)) candidate.heardMonoMs = clock.monoMs()
      else if (candidate.givenUpMonoMs === undefined && this.#hasTimedOut(candidate))
        this.#markDown(candidate, 'silent')
      await delay(PING_INTERVAL_MS, undefined, { signal, ref: false }).catch(() => {})
    }
  }
}

/** An error response from a member. */
class ReplicaRefusal extends SwarmError {
  readonly status: number

  constructor(status: number, text: string) {
    super('ReplicaRefusal', 'ERR_REPLICA_REFUSED', `it returned HTTP ${status}: ${text.slice(0, 200)}`)
    this.status = status
  }
}

/** Parses a JSON response. Rejects with `ReplicaRefusal` for an error status. */
async function readResponse(response: IncomingMessage): Promise<unknown> {
  try {
    const text = Buffer.from(await new ByteReader(response).all(MAX_RESPONSE_BYTES)).toString('utf8')
    const { statusCode = 0 } = response
    if (statusCode < 200 || statusCode > 299) throw new ReplicaRefusal(statusCode, text)
    return text === '' ? undefined : (JSON.parse(text) as unknown)
  } finally {
    // Closes the connection if the response was too large. After a complete response, the connection is reused.
    response.destroy()
  }
}
