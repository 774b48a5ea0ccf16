/**
 * The second copy of a run's storage: every change goes to one other member before it counts. That member is given up
 * if it is silent for as long as the protocol waits for members, and at once if its job API is closed. The next member
 * then gets a whole copy. If none is left, the head's member goes on with one copy. A member that was given up may be
 * used again once it has answered.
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

/** As long as the protocol waits for a member's heartbeats (protocol/README.md, section 9). */
const SILENCE_MS = 10_000
/** How often members are asked whether they are there, from the first change on. */
const PING_MS = 1_000
const RETRY_MS = 250
/** A member that was given up is used again after this time if it has answered since. */
const RETRY_MEMBER_AFTER_MS = 30_000
/** A member that answers but refuses a change this many times in a row is given up too. */
const MAX_TRIES = 8
const MAX_ANSWER_BYTES = 8 * 1024 * 1024
/**
 * Longest silence while a member writes the end of a large file to its disk. A member that is gone is noticed earlier,
 * by its silence to pings.
 */
const OBJECT_SILENCE_MS = 90_000

/** A member that may have the second copy. */
export interface ReplicaMember {
  peer: PeerId
  /** Address in the job's mesh. */
  address: string
}

export interface ReplicasOptions {
  store: DiskStore
  agent: Pick<MeshAgent, 'ask'>
  /** In the order in which they are used. */
  members: readonly ReplicaMember[]
  /** Where members keep this storage's copy. */
  path: string
  clock: Clock
  /**
   * Silence after which a member is given up.
   * @default 10000
   */
  silenceMs?: number
  signal: AbortSignal
  emit: (event: string, fields: Record<string, unknown>) => void
}

interface Candidate extends ReplicaMember {
  heardMonoMs: number
  isSynced: boolean
  givenUpMonoMs: number | undefined
  /**
   * Aborts the requests to the member when it is given up. A connection to a host that is gone would hang for longer.
   */
  requests: AbortController
}

/** On the head's member, one for each attempt. */
export class Replicas {
  readonly #options: ReplicasOptions
  #candidates: Candidate[]
  /** The member that has the second copy. */
  #holder: PeerId | undefined
  #isPinging = false

  constructor(options: ReplicasOptions) {
    this.#options = options
    const heardMonoMs = options.clock.monoMs()
    this.#candidates = options.members.map((member) => ({
      ...member,
      heardMonoMs,
      isSynced: false,
      givenUpMonoMs: undefined,
      requests: new AbortController()
    }))
  }

  /** A member has left the job for good: no request waits for it, and it gets none. */
  lost(peer: PeerId): void {
    const candidate = this.#candidates.find((each) => each.peer === peer)
    if (candidate === undefined) return
    this.#candidates = this.#candidates.filter((each) => each !== candidate)
    this.#giveUp(candidate)
  }

  /** Sends a change that is not in the store yet to another member. Resolves with whether one has it. */
  async apply(op: StorageOp): Promise<boolean> {
    this.#startPings()
    for (;;) {
      const candidate = this.#next()
      if (candidate === undefined) return false
      if (await this.#replicateTo(candidate, op)) return true
    }
  }

  /**
   * Has another member copy what is in the store. Resolves with whether one has it. A member that does not answer is
   * not given up for it: when an attempt begins, some job API servers are not open yet.
   */
  async replicate(): Promise<boolean> {
    if (this.#candidates.some(({ isSynced }) => isSynced)) return true
    for (const candidate of this.#usable()) {
      if (!(await this.#answers(candidate))) continue
      this.#startPings()
      if (await this.#replicateTo(candidate)) return true
    }
    return false
  }

  /**
   * Sends an object that was missing here and has now been fetched to the second copy. Never rejects: if this fails,
   * the object is missing there.
   */
  async sendRestored(sha256: string): Promise<void> {
    const candidate = this.#candidates.find(({ peer, isSynced }) => peer === this.#holder && isSynced)
    if (candidate !== undefined) await this.#sendObject(candidate, sha256).catch(() => {})
  }

  /** Pings the members from the first change on; before it there is nothing to keep. */
  #startPings(): void {
    if (!this.#isPinging) for (const candidate of this.#candidates) void this.#ping(candidate)
    this.#isPinging = true
  }

  /** Members that were not given up, or long enough ago and have answered since. */
  #usable(): Candidate[] {
    const now = this.#options.clock.monoMs()
    return this.#candidates.filter(
      ({ givenUpMonoMs, heardMonoMs }) =>
        givenUpMonoMs === undefined || (now - givenUpMonoMs > RETRY_MEMBER_AFTER_MS && heardMonoMs > givenUpMonoMs)
    )
  }

  #next(): Candidate | undefined {
    const usable = this.#usable()
    return usable.find(({ peer }) => peer === this.#holder) ?? usable[0]
  }

  /**
   * Sends a change, or without one all that the store has, until the member takes it or is given up. Resolves with
   * whether it has it.
   */
  async #replicateTo(candidate: Candidate, op?: StorageOp): Promise<boolean> {
    const { clock, signal } = this.#options
    // One try shows whether a member that was given up before is back.
    const isSecondTry = candidate.givenUpMonoMs !== undefined
    for (let tries = 1; ; tries++) {
      signal.throwIfAborted()
      if (candidate.givenUpMonoMs !== undefined && !isSecondTry) return false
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
        // Its job API was open before. A refused connection is therefore not a short silence: the member has left the
        // job.
        const hasLeft = candidate.peer === this.#holder && isConnectionRefused(error)
        const isOver =
          isSecondTry || isFull || hasLeft || tries >= MAX_TRIES * (error instanceof ReplicaRefusal ? 1 : 5)
        if (isOver || this.#isSilent(candidate) || candidate.givenUpMonoMs !== undefined) {
          this.#giveUp(candidate, (error as Error).message)
          return false
        }
        await delay(RETRY_MS, undefined, { signal })
      }
    }
  }

  #isSilent({ heardMonoMs }: Candidate): boolean {
    return this.#options.clock.monoMs() - heardMonoMs > (this.#options.silenceMs ?? SILENCE_MS)
  }

  #giveUp(candidate: Candidate, reason = 'lost'): void {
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
    // A program that got no answer sends its file again. The member has the object from the first time. If it does not,
    // it refuses the change and gets a whole copy.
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
    const theirs: unknown = await this.#post(candidate, 'version', {})
    if (!isVersion(theirs)) throw new Error('it sent no valid version')
    if (compareVersions(theirs, version) !== 0 || version.seq > 0) {
      const { missing } = (await this.#post(candidate, 'missing', { entries })) as {
        missing: unknown
      }
      // Only objects of this storage are sent, whatever digests the other member names.
      const ours = new Set(entries.map(({ sha256 }) => sha256).filter((sha256) => store.has(sha256)))
      const wanted = Array.isArray(missing) ? missing.filter((each) => ours.has(each as string)) : []
      for (const sha256 of new Set(wanted as string[])) await this.#sendObject(candidate, sha256)
      const lacking = store.missing().map(({ sha256 }) => sha256)
      await this.#post(candidate, 'reset', { version, entries, missing: lacking })
    }
    candidate.isSynced = true
  }

  async #sendObject(candidate: Candidate, sha256: string): Promise<void> {
    const { signal } = candidate.requests
    const file = this.#options.store.path(sha256)
    const headers = { 'content-length': String((await stat(file)).size) }
    const body = createReadStream(file, { highWaterMark: 256 * 1024 })
    const request = { method: 'PUT', path: `object/${sha256}`, headers, body, silenceMs: OBJECT_SILENCE_MS }
    await this.#ask(candidate, request, signal)
  }

  async #post(candidate: Candidate, path: string, value: unknown): Promise<unknown> {
    const body = Buffer.from(JSON.stringify(value))
    return await this.#ask(candidate, { method: 'POST', path, body }, candidate.requests.signal)
  }

  /** Whether the member answers now. */
  async #answers(candidate: Candidate): Promise<boolean> {
    const asked = this.#ask(candidate, { method: 'POST', path: 'version' }, AbortSignal.timeout(2 * PING_MS))
    return await asked.then(isVersion, () => false)
  }

  async #ask({ address }: Candidate, request: MeshRequest, wanted: AbortSignal): Promise<unknown> {
    const path = `${this.#options.path}/${request.path}`
    const signal = AbortSignal.any([this.#options.signal, wanted])
    return await readAnswer(await this.#options.agent.ask(address, { ...request, path, signal }))
  }

  /**
   * Asks a member every second whether it is there. A change that comes minutes after the member was lost then need not
   * wait for it, and a member that is back is noticed.
   */
  async #ping(candidate: Candidate): Promise<void> {
    const { clock, signal } = this.#options
    while (!signal.aborted && this.#candidates.includes(candidate)) {
      if (await this.#answers(candidate)) candidate.heardMonoMs = clock.monoMs()
      else if (candidate.givenUpMonoMs === undefined && this.#isSilent(candidate)) this.#giveUp(candidate, 'silent')
      await delay(PING_MS, undefined, { signal, ref: false }).catch(() => {})
    }
  }
}

/** The member answered and refused. */
class ReplicaRefusal extends SwarmError {
  readonly status: number

  constructor(status: number, text: string) {
    super('ReplicaRefusal', 'ERR_REPLICA_REFUSED', `it returned HTTP ${status}: ${text.slice(0, 200)}`)
    this.status = status
  }
}

/** Reads the JSON of an answer. Rejects with `ReplicaRefusal` if its status is an error. */
async function readAnswer(answer: IncomingMessage): Promise<unknown> {
  try {
    const text = Buffer.from(await new ByteReader(answer).all(MAX_ANSWER_BYTES)).toString('utf8')
    const { statusCode = 0 } = answer
    if (statusCode < 200 || statusCode > 299) throw new ReplicaRefusal(statusCode, text)
    return text === '' ? undefined : (JSON.parse(text) as unknown)
  } finally {
    // Closes the connection of an answer that is too large. After a whole answer, the next request uses it again.
    answer.destroy()
  }
}
