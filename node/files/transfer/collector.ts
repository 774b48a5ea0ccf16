/**
 * The requester's side of a result: follows the program's log while it runs, then fetches log and outputs, verifies
 * them, and unpacks them into the user's folder.
 */
import { SLOWEST_FETCH_BYTES_PER_MS } from '../../../protocol/limits.ts'
import { createReadStream, createWriteStream } from 'node:fs'
import { appendFile, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { Effect } from '../../../protocol/effects.ts'
import type { JobId, Output } from '../../../protocol/messages/messages.ts'
import type { ReportTo } from '../../network/interpreter/world.ts'
import { isTransient } from './errors.ts'
import type { JobRecord, LogPart } from './job-files.ts'
import { copyLogFile, missingLines } from './log-marks.ts'
import { type OutputFetcherOptions, OutputFetcher } from './output-fetcher.ts'
import { outputFolderName, placeLog, type Provider } from './output-folder.ts'
import { syncToDisk } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { KeyedQueue } from '../../core/queues.ts'

type FollowLogs = Extract<Effect, { type: 'followLogs' }>
type FetchResult = Extract<Effect, { type: 'fetchResult' }>

/** Pause before the log is asked for again; doubles up to `MAX_RETRY_MS`. */
const RETRY_MS = 100
const MAX_RETRY_MS = 3_000
/**
 * Most bytes of a log that are kept. The lead ends a program at 64 MiB of log, so only a dishonest provider sends more.
 */
const MAX_LOG_BYTES = 256 * 1024 * 1024
/**
 * Longest round of fetching, for logs and small outputs. Large ones get as long as they take at `SLOWEST_FETCH_BYTES_PER_MS`. The requester's
 * state machine then asks for another round, which goes on where this one was.
 */
const FETCH_MS = 600_000
const INCOMPLETE_LOG = '\n[swarm: the end of this log could not be downloaded]\n'
export interface CollectorOptions extends OutputFetcherOptions {
  report: ReportTo
  /** Uploads a result to its bucket, if it has one. */
  resultUploads?: {
    tryDirect: (effect: FetchResult, signal: AbortSignal) => Promise<void>
    finish: (job: JobId) => Promise<void>
  }
  /** The providers of an attempt, as long as they are known. */
  membersOf?: (job: JobId, attempt: number) => LogPart['members'] | undefined
  /** Whether the lead of an attempt has changed since its start. */
  hasNewLead?: (job: JobId, attempt: number) => boolean
}

interface Following {
  attempt: number
  from: string
  stop: AbortController
  ended: Promise<void>
}

/** Handles the effects `followLogs` and `fetchResult`. Repeating one changes nothing. */
export class Collector {
  #options: CollectorOptions
  #outputs: OutputFetcher
  #following = new Map<JobId, Following>()
  #fetching = new Set<JobId>()
  /** The digests of logs that are in their place, of jobs whose files are asked for again and again. */
  #placedLogs = new Map<JobId, string>()
  /** A late result can arrive while the log is being copied. */
  #logCopies = new KeyedQueue()
  #stopping = new AbortController()

  constructor(options: CollectorOptions) {
    this.#options = options
    this.#outputs = new OutputFetcher(options)
  }

  /** Resolves when the log is no longer followed. */
  async follow(effect: FollowLogs): Promise<void> {
    const { job, attempt, from } = effect
    const before = this.#following.get(job)
    if ((before?.attempt === attempt && before.from === from) || this.#fetching.has(job)) return await before?.ended
    before?.stop.abort()
    const stop = new AbortController()
    const signal = AbortSignal.any([stop.signal, this.#stopping.signal])
    const ended = (before?.ended ?? Promise.resolve())
      .then(async () => await this.#follow(effect, signal))
      .catch(() => {})
    const following = { attempt, from, stop, ended }
    this.#following.set(job, following)
    await ended
    if (this.#following.get(job) === following) this.#following.delete(job)
  }

  /**
   * Appends the log to its file as it arrives. After a lost connection it continues at the next byte, unless the job has
   * ended: if its lead is lost, there may be no result to fetch, and nobody else ends this.
   */
  async #follow({ job, attempt, from }: FollowLogs, signal: AbortSignal): Promise<void> {
    const { client, files, emit } = this.#options
    const base = await files.beginLog(job, attempt, this.#options.membersOf?.(job, attempt))
    const file = files.logFile(job)
    const log = files.log(job)
    for (let tries = 0; !signal.aborted && !log.isComplete; tries++) {
      try {
        let { size } = await stat(file)
        const read = (offset = 0): AsyncIterable<Uint8Array> => client.followLog(from, job, attempt, offset, signal)
        const isMergedAgain = this.#options.hasNewLead?.(job, attempt) === true
        for await (const piece of isMergedAgain ? missingLines(file, base, read) : read(size - base)) {
          size += piece.length
          if (size > MAX_LOG_BYTES) return emit({ event: 'log:cut', job, attempt, peer: from, sizeBytes: size })
          await appendFile(file, piece)
          log.wake()
          tries = 0
        }
        if (!signal.aborted) return
      } catch (error) {
        if (tries === 3) emit({ event: 'log:interrupted', job, attempt, peer: from, reason: (error as Error).message })
      }
      await delay(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** Math.min(tries, 6)), undefined, { signal })
    }
  }

  fetch(effect: FetchResult): void {
    const { job, attempt } = effect
    if (this.#fetching.has(job)) return
    this.#fetching.add(job)
    const bytes = effect.outputs.reduce((sum, { blob }) => sum + blob.sizeBytes, 0)
    const longestMs = Math.min(FETCH_MS + Math.ceil(bytes / SLOWEST_FETCH_BYTES_PER_MS), 2 ** 31 - 1)
    const signal = AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(longestMs)])
    void this.#fetch(effect, signal)
      .catch((error: unknown) => {
        this.#reportFailure(effect, error)
        return { missing: effect.outputs, isFinal: false }
      })
      .then((result) => {
        this.#fetching.delete(job)
        if (!this.#stopping.signal.aborted) this.#options.report({ type: 'resultFetched', job, attempt, ...result })
      })
  }

  async #fetch(effect: FetchResult, signal: AbortSignal): Promise<{ missing: Output[]; isFinal: boolean }> {
    const { files } = this.#options
    const record = files.get(effect.job)
    if (record === undefined) return { missing: [], isFinal: true }
    // A problem with the log or its folder must not keep the outputs from being fetched: their providers delete them
    // after this.
    const { job, log } = effect
    const fetchLog = async (): Promise<'interrupted' | 'done' | void> =>
      await this.#fetchLog(effect, signal).catch((error: unknown) => this.#reportFailure(effect, error))
    const isLogInterrupted = this.#placedLogs.get(job) !== log.sha256 && (await fetchLog()) === 'interrupted'
    await this.#options.resultUploads?.tryDirect(effect, signal)
    const fetched = await Promise.all(
      effect.outputs.map(async (output) => await this.#outputs.fetch(effect, output, files.get(job) ?? record, signal))
    )
    await files.save({ ...(files.get(effect.job) ?? record), unpacked: fetched.map(({ row }) => row) })
    const missing = effect.outputs.filter((_, index) => fetched[index]?.row.missing)
    const isFinal = !fetched.some(({ isRetryable }) => isRetryable)
    // The link may have come back between the log and the outputs, and no further round follows.
    if (isFinal && isLogInterrupted && (await fetchLog()) === 'interrupted')
      await this.#markLogIncomplete(job).catch((error: unknown) => this.#reportFailure(effect, error))
    if (isFinal) this.#placedLogs.delete(job)
    // The job ends after the upload, so a restart repeats it.
    if (isFinal) await this.#options.resultUploads?.finish(job)
    return { missing, isFinal }
  }

  /**
   * Fetches the rest of the log and verifies the whole. If it has no digest, because its holder is gone, the log is
   * what arrived live.
   */
  async #fetchLog(
    { job, attempt, log, holders, outputs }: FetchResult,
    signal: AbortSignal
  ): Promise<'interrupted' | 'done'> {
    const { client, files } = this.#options
    const following = this.#following.get(job)
    following?.stop.abort()
    await following?.ended
    this.#following.delete(job)
    const base = await files.beginLog(job, attempt, this.#options.membersOf?.(job, attempt))
    const file = files.logFile(job)
    try {
      let isInterrupted = false
      let isWhole = log.sizeBytes > 0 && log.sizeBytes <= MAX_LOG_BYTES && log.sha256 !== ''
      const complete = async (tail: string): Promise<void> =>
        await client.fetchBlob({ kind: 'blob', job, attempt, blob: log }, holders, tail, signal)
      const finish = this.#options.hasNewLead?.(job, attempt) === true ? continueLog : completeLog
      if (isWhole)
        await finish(file, base, complete).catch((error: unknown) => {
          isWhole = false
          isInterrupted = isTransient(error)
          this.#reportFailure({ job, attempt }, error, log.sha256)
        })
      await this.copyLog(job, outputs)
      if (isWhole) this.#placedLogs.set(job, log.sha256)
      return isInterrupted ? 'interrupted' : 'done'
    } finally {
      files.log(job).complete()
    }
  }

  async #markLogIncomplete(job: JobId): Promise<void> {
    const record = this.#options.files.get(job)
    if (record?.logName !== undefined) await appendFile(join(record.output, record.logName), INCOMPLETE_LOG)
  }

  /** Copies the log into the result's folder. When it is fetched again, it keeps the name that it got there. */
  async copyLog(job: JobId, outputs: readonly Provider[]): Promise<void> {
    const { files } = this.#options
    await this.#logCopies.run(job, async () => {
      const record = files.get(job)
      if (record !== undefined) await this.#copyLog(files.logFile(job), record, outputs)
    })
  }

  async #copyLog(file: string, record: JobRecord, outputs: readonly Provider[]): Promise<void> {
    const { output, logName, hasLogMarks = false } = record
    await makeFolder(output)
    await syncToDisk(file)
    if (logName !== undefined) {
      await copyLogFile(file, join(output, logName), hasLogMarks)
      return await syncToDisk(join(output, logName))
    }
    const folders = outputs.map((each) => outputFolderName(each, outputs))
    await this.#options.files.save({ ...record, logName: await placeLog(file, output, folders, hasLogMarks) })
  }

  #reportFailure({ job, attempt }: Pick<FetchResult, 'job' | 'attempt'>, error: unknown, sha256?: string): void {
    const what = sha256 === undefined ? {} : { sha256 }
    this.#options.emit({ event: 'transfer:failed', job, attempt, ...what, reason: (error as Error).message })
  }

  stop(): void {
    this.#stopping.abort()
  }
}

/**
 * Completes the log of an attempt, which begins at `base` in the file. The work happens in a copy: if the result is
 * wrong, the log stays as it is, and its readers see no gap. The completed bytes are then written into the same file,
 * since it is being read.
 */
async function completeLog(file: string, base: number, complete: (tail: string) => Promise<void>): Promise<void> {
  const tail = `${file}.tail`
  try {
    await pipeline(createReadStream(file, { start: base }), createWriteStream(tail))
    await complete(tail)
    const { size } = await stat(tail)
    if ((await stat(file)).size > base + size) await truncate(file, base + size)
    await pipeline(createReadStream(tail), createWriteStream(file, { flags: 'r+', start: base }))
  } finally {
    await rm(tail, { force: true })
  }
}

/** Adds what only the log of a new lead has. The lines of lost members stay. */
async function continueLog(file: string, base: number, fetch: (into: string) => Promise<void>): Promise<void> {
  const merged = `${file}.tail`
  try {
    await fetch(merged)
    for await (const piece of missingLines(file, base, () => createReadStream(merged))) await appendFile(file, piece)
  } finally {
    await rm(merged, { force: true })
  }
}
