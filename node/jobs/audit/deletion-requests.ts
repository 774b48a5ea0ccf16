/**
 * Sends deletion requests to holders, the providers that may have a job's data, and retries until they confirm. A
 * request is deferred while the job or its result is still needed.
 */
import { MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import { EndCause, type JobId, type PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { isSettled, settledAt } from '../../../protocol/requester/forget.ts'
import { gangOf, type Job, memberOf } from '../../../protocol/requester/job.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import { isLeadRemoved } from '../../../protocol/requester/losses.ts'
import type { Clock } from '../../core/clock.ts'
import { shuffled } from '../../core/shuffled.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { JobFiles, UnpackedOutput } from '../../files/transfer/job-files.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { History } from '../history/history.ts'
import type { TrailEntry } from './entry.ts'
import type { Holder } from './holder.ts'
import type { Trail } from './trail.ts'

const TICK_MS = 1000
const MAX_BACKOFF_MS = 300_000
const REQUEST_TIMEOUT_MS = 30_000
/**
 * How long to wait for a late result. A lost lead that reconnects sends its receipt first, and its Result message a
 * little later.
 */
const LATE_RESULT_MS = 60_000
/** A study submits its next trial within this time. */
const NEXT_TRIAL_MS = 5000
const MAX_PEERS_AT_ONCE = 16

export interface DeletionRequestsOptions {
  trail: Trail
  history: History
  files: Pick<JobFiles, 'get'>
  client: Pick<TransferClient, 'forget'>
  p2p: Pick<P2p, 'peers' | 'self'>
  clock: Clock
  stateOf: () => PeerState
}

interface Retry {
  backoffMs: number
  dueMonoMs: number
  reason: string
}

export class DeletionRequests {
  readonly #options: DeletionRequestsOptions
  readonly #stopping = new AbortController()
  readonly #timer = setInterval(() => this.#tick(), TICK_MS).unref()
  /** Keyed by `JOB/PEER`. */
  readonly #retries = new Map<string, Retry>()
  /** One request at a time per provider, so that an offline provider does not block the others. */
  readonly #inFlight = new Map<PeerId, Promise<void>>()
  #connected = new Set<PeerId>()

  constructor(options: DeletionRequestsOptions) {
    this.#options = options
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer)
    this.#stopping.abort()
    await Promise.all(this.#inFlight.values())
  }

  /** Skips the backoff of all open requests. */
  retryNow(): void {
    this.#retries.clear()
    this.#tick()
  }

  /** Returns why a deletion request is still unconfirmed. */
  whyOpen(job: JobId, peer: PeerId): string {
    return this.#retries.get(`${job}/${peer}`)?.reason ?? 'no answer yet'
  }

  /**
   * Returns why deletion at this holder must be deferred, or undefined. An output's `kept` field describes a result
   * that its provider still stores.
   */
  async whyDeferred(entry: TrailEntry, peer: PeerId): Promise<string | undefined> {
    const { stateOf, clock } = this.#options
    const job = stateOf().requester.jobs[entry.job]
    if (job !== undefined && job.state !== JobState.ended) return 'the job is still running'
    const { awaitedStudy: study } = entry
    if (study !== undefined && this.#hasTrials(study)) return `the study ${study} is still running`
    // Result files that are not downloaded yet may have a copy on any member.
    if (
      job !== undefined &&
      mayStillGetFiles(job, clock.wallMs()) &&
      memberOf(gangOf(job), peer) !== undefined &&
      clock.wallMs() < (job.endedAt ?? 0) + MAX_RETENTION_MS
    )
      return 'the result has not been downloaded yet'
    const { kept, folder, reason } = (await this.#outputOf(entry.job, peer)) ?? {}
    if (kept === undefined || kept.untilAt <= clock.wallMs()) return undefined
    const dependentJob = Object.values(stateOf().requester.jobs).find(
      ({ state, spec }) =>
        state !== JobState.ended && spec.data?.some(({ manifest }) => manifest.sha256 === kept.manifest.sha256)
    )
    if (dependentJob !== undefined) return `${dependentJob.job} reads its result`
    if (entry.isResultReleased === true || (folder !== '' && reason === '')) return undefined
    if (entry.resultGoneAt !== undefined) return undefined
    if (entry.downloadedTo !== undefined)
      return `a pipeline step needs the result; if that pipeline is completed or removed, repeat: swarm job result ${entry.job} --output DIR`
    return `it has the only copy of the result; download it with: swarm job result ${entry.job} --output DIR`
  }

  #hasTrials(study: string): boolean {
    const { stateOf, files, clock } = this.#options
    return Object.values(stateOf().requester.jobs).some(
      ({ job, endedAt = Infinity }) =>
        files.get(job)?.origin?.study === study && clock.wallMs() < endedAt + NEXT_TRIAL_MS
    )
  }

  async #outputOf(job: JobId, peer: PeerId): Promise<UnpackedOutput | undefined> {
    const { files, history } = this.#options
    const record = files.get(job) ?? (await history.get(job))?.record
    return record?.unpacked.find((output) => output.peer === peer)
  }

  #tick(): void {
    const { trail, p2p, clock } = this.#options
    if (trail.pending.size === 0 || this.#stopping.signal.aborted) return
    const previouslyConnected = this.#connected
    this.#connected = new Set(p2p.peers().flatMap(({ peer, connected }) => (connected ? peer : [])))
    const due = new Map<PeerId, TrailEntry[]>()
    for (const entry of trail.pending.values())
      for (const { peer, confirmedAt } of entry.holders) {
        const key = `${entry.job}/${peer}`
        if (this.#connected.has(peer) && !previouslyConnected.has(peer)) this.#retries.delete(key)
        if (confirmedAt !== undefined || (this.#retries.get(key)?.dueMonoMs ?? 0) > clock.monoMs()) continue
        if (!due.has(peer)) due.set(peer, [])
        due.get(peer)?.push(entry)
      }
    // Shuffled, so that the same providers do not take all slots each time.
    for (const [peer, entries] of shuffled([...due])) {
      if (this.#inFlight.has(peer) || this.#inFlight.size >= MAX_PEERS_AT_ONCE) continue
      this.#inFlight.set(
        peer,
        this.#requestAll(peer, entries).finally(() => this.#inFlight.delete(peer))
      )
    }
  }

  async #requestAll(peer: PeerId, entries: readonly TrailEntry[]): Promise<void> {
    let offlineReason: string | undefined
    for (const entry of entries) {
      if (this.#stopping.signal.aborted) return
      let reason: string | undefined
      try {
        if ((await this.whyDeferred(entry, peer)) !== undefined) continue
        reason = offlineReason ?? (await this.#request(entry, peer))
      } catch (error) {
        if (!this.#connected.has(peer) && peer !== this.#options.p2p.self)
          offlineReason = 'not reachable; it will be asked when it returns'
        reason = offlineReason ?? (error as Error).message
      }
      const key = `${entry.job}/${peer}`
      const backoffMs = Math.min(2 * (this.#retries.get(key)?.backoffMs ?? TICK_MS / 4), MAX_BACKOFF_MS)
      if (reason === undefined) this.#retries.delete(key)
      else this.#retries.set(key, { backoffMs, dueMonoMs: this.#options.clock.monoMs() + backoffMs, reason })
    }
  }

  /** Sends one deletion request. @returns the reason if it must be retried */
  async #request({ job, digests }: TrailEntry, peer: PeerId): Promise<string | undefined> {
    const { client, clock } = this.#options
    const storedResultDigest = (await this.#outputOf(job, peer))?.kept?.manifest.sha256
    const signal = AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
    const response = await client.forget(
      peer,
      { job, digests: [...new Set(digests.concat(storedResultDigest ?? []))] },
      signal
    )
    if (response.status === 'not-yet') return response.reason
    const { remaining } = response.statement
    const isInUse = remaining.some(({ reason }) => reason === 'in-use')
    const confirmedAt = isInUse ? undefined : clock.wallMs()
    await this.#save(job, peer, { statement: response.signed, remaining, confirmedAt })
    return isInUse ? 'it says that another job still uses some of the content' : undefined
  }

  async #save(job: JobId, peer: PeerId, change: Partial<Holder>): Promise<void> {
    const changed = (holder: Holder): Holder => (holder.peer === peer ? { ...holder, ...change } : holder)
    await this.#options.trail.update(job, (entry) => entry && { ...entry, holders: entry.holders.map(changed) })
  }
}

/** Whether result files may still arrive for an ended job. `driverLost` means that its lead was lost. */
function mayStillGetFiles(job: Job, nowAt: number): boolean {
  if (job.awaitsFiles === true) return true
  const isLeadLost = job.outcome?.cause === EndCause.driverLost && job.result === undefined
  return isLeadLost && !isLeadRemoved(job) && (!isSettled(job) || nowAt < settledAt(job) + LATE_RESULT_MS)
}
