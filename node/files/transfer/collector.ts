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
import type { Blob, JobId, Output } from '../../../protocol/messages/messages.ts'
import type { ReportTo } from '../../network/interpreter/world.ts'
import { isTransient } from './errors.ts'
import type { JobRecord, LogPart, UnpackedOutput } from './job-files.ts'
import { MissingLines } from '../logs/log-marks.ts'
import { type OutputFetcherOptions, OutputFetcher } from './output-fetcher.ts'
import { outputFolderName, placeLog, type Provider } from './output-folder.ts'
import { digestOfFile } from '../../core/disk/file-bytes.ts'
import { syncToDisk } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { findUnshared } from './unshared/compare.ts'
import { gapBytes, MISSING_END_LINE, WHOLE_LOG_BYTES } from '../../core/text/log-gap.ts'
import { deadline } from '../../core/waiting.ts'
import { LiveLog } from '../logs/live-log.ts'
import { copyLogFile, LogWriter, segmentsOf, storedLog } from '../logs/log-segments.ts'
import { BACKLOG_CHUNK_BYTES, openFinalLog } from '../logs/sparse-log.ts'

type FollowLogs = Extract<Effect, { type: 'followLogs' }>
type FetchResult = Extract<Effect, { type: 'fetchResult' }>

/** The delay before requesting the log again. It doubles up to `MAX_RETRY_MS`. */
const RETRY_MS = 100
const MAX_RETRY_MS = 3_000
/** The maximum size of a final log. The lead keeps about 64 MiB, so only a dishonest provider sends more. */
const MAX_LOG_BYTES = 256 * 1024 * 1024
/**
 * The base timeout for one round of fetching, extended by the time that the outputs take at
 * `SLOWEST_FETCH_BYTES_PER_MS`. After a timeout, the requester's state machine starts another round, which resumes the
 * download.
 */
const FETCH_TIMEOUT_MS = 600_000
const INCOMPLETE_LOG_NOTICE = `\n${MISSING_END_LINE}\n`
export interface CollectorOptions extends OutputFetcherOptions {
  report: ReportTo
  /** Uploads a result to its bucket, if it has one. */
  resultUploads?: {
    tryDirect: (effect: FetchResult, signal: AbortSignal) => Promise<void>
    finish: (job: JobId) => Promise<void>
  }
  /** Returns the providers of an attempt, if they are still known. */
  membersOf?: (job: JobId, attempt: number) => LogPart['members'] | undefined
  /** Whether the members should have seen one directory, and did not. */
  hasSeparateCopies?: (job: JobId) => boolean
  /** The last lines of a program that has failed. */
  errorLinesOf?: (job: JobId) => readonly string[]
  /** Whether the lead of an attempt has changed since its start. */
  hasNewLead?: (job: JobId, attempt: number) => boolean
  /** Whether the job was lost, and its workload has given its result folder to a retry. */
  isReplaced?: (job: JobId) => boolean
}

interface LogFollower {
  attempt: number
  /** The peer that the log is streamed from. */
  from: string
  stop: AbortController
  ended: Promise<void>
}

/**
 * Executes two effects (commands) of the requester's state machine: `followLogs` and `fetchResult`. Both are
 * idempotent.
 */
export class Collector {
  #options: CollectorOptions
  #outputs: OutputFetcher
  #followers = new Map<JobId, LogFollower>()
  #fetching = new Set<JobId>()
  /** The digest of each job's fully downloaded log, so that later rounds do not fetch it again. */
  #completeLogDigests = new Map<JobId, string>()
  /** How far a new lead's log was merged into each log. A log with gaps does not show that. */
  #merges = new WeakMap<LiveLog, { attempt: number; lead: string | undefined; lines: MissingLines }>()
  /** Serializes log copies, because a late result can arrive during one. */
  #logCopies = new KeyedQueue()
  #stopping = new AbortController()

  constructor(options: CollectorOptions) {
    this.#options = options
    this.#outputs = new OutputFetcher(options)
  }

  /** Resolves when the log is no longer followed. */
  async follow(effect: FollowLogs): Promise<void> {
    const { job, attempt, from } = effect
    const previous = this.#followers.get(job)
    if ((previous?.attempt === attempt && previous.from === from) || this.#fetching.has(job))
      return await previous?.ended
    previous?.stop.abort()
    const stop = new AbortController()
    const signal = AbortSignal.any([stop.signal, this.#stopping.signal])
    const ended = (previous?.ended ?? Promise.resolve())
      .then(async () => await this.#follow(effect, signal))
      .catch(() => {})
    const follower = { attempt, from, stop, ended }
    this.#followers.set(job, follower)
    await ended
    if (this.#followers.get(job) === follower) this.#followers.delete(job)
  }

  /**
   * Appends the log to its file as it arrives, and resumes after a lost connection. It stops once the job has ended: if
   * the lead is lost, there may be no result fetch that would stop it.
   */
  async #follow({ job, attempt, from }: FollowLogs, signal: AbortSignal): Promise<void> {
    const { client, files, emit } = this.#options
    const startOffset = await files.beginLog(job, attempt, this.#options.membersOf?.(job, attempt))
    const log = files.log(job)
    for (let tries = 0; !signal.aborted && !log.isComplete; tries++) {
      try {
        await this.#append({ job, attempt, holders: [from] }, startOffset, async function* (offset) {
          for await (const chunk of client.followLog(from, job, attempt, offset, signal)) {
            yield chunk
            tries = 0
          }
        })
        if (!signal.aborted) return
      } catch (error) {
        if (tries === 3) emit({ event: 'log:interrupted', job, attempt, peer: from, reason: (error as Error).message })
      }
      await delay(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** Math.min(tries, 6)), undefined, { signal })
    }
  }

  /**
   * Appends what the stored log lacks of the lead's. After a change of the lead, the lines of lost members stay.
   * @param startOffset where the attempt begins in the stored log
   */
  async #append(
    { job, attempt, holders }: Pick<FetchResult, 'job' | 'attempt' | 'holders'>,
    startOffset: number,
    read: (offset: number) => AsyncIterable<Uint8Array>
  ): Promise<void> {
    const log = this.#options.files.log(job)
    const writer = await LogWriter.open(log.file)
    let lines: MissingLines | undefined
    if (this.#options.hasNewLead?.(job, attempt) === true) {
      const merge = this.#merges.get(log)
      const canResume = !writer.isOneFile && merge?.attempt === attempt && merge.lead === holders[0]
      lines = canResume ? merge.lines : await MissingLines.after(storedLog(log.file).read(startOffset))
      this.#merges.set(log, { attempt, lead: holders[0], lines })
    }
    for await (const chunk of read(lines?.offset ?? writer.end - startOffset)) {
      const gap = lines === undefined ? gapBytes(chunk, writer.end - startOffset) : undefined
      await (gap === undefined ? writer.append(lines?.take(chunk) ?? chunk) : writer.skip(gap))
      log.wake()
    }
  }

  fetch(effect: FetchResult): void {
    const { job, attempt } = effect
    if (this.#fetching.has(job)) return
    this.#fetching.add(job)
    const bytes = effect.outputs.reduce((sum, { blob }) => sum + blob.sizeBytes, 0)
    const timeoutMs = Math.min(FETCH_TIMEOUT_MS + Math.ceil(bytes / SLOWEST_FETCH_BYTES_PER_MS), 2 ** 31 - 1)
    const limit = deadline(timeoutMs, this.#stopping.signal)
    void this.#fetch(effect, limit.signal)
      .catch((error: unknown) => {
        this.#reportFailure(effect, error)
        return { missing: effect.outputs, isFinal: false }
      })
      .then((result) => {
        limit[Symbol.dispose]()
        this.#fetching.delete(job)
        if (!this.#stopping.signal.aborted) this.#options.report({ type: 'resultFetched', job, attempt, ...result })
      })
  }

  async #fetch(effect: FetchResult, signal: AbortSignal): Promise<{ missing: Output[]; isFinal: boolean }> {
    const { files, reconciler } = this.#options
    const record = files.get(effect.job)
    if (record === undefined) return { missing: [], isFinal: true }
    await this.#avoidRetry(record)
    // An error with the log or its folder must not prevent fetching the outputs, because their providers delete them
    // afterwards.
    const { job, log } = effect
    const fetchLog = async (): Promise<'interrupted' | 'done' | void> =>
      await this.#fetchLog(effect, signal).catch((error: unknown) => this.#reportFailure(effect, error))
    const isLogInterrupted = this.#completeLogDigests.get(job) !== log.sha256 && (await fetchLog()) === 'interrupted'
    if (reconciler?.hasLostWorkers(job) !== true) await this.#options.resultUploads?.tryDirect(effect, signal)
    const fetched = await Promise.all(
      effect.outputs.map(async (output) => await this.#outputs.fetch(effect, output, files.get(job) ?? record, signal))
    )
    const unpacked = fetched.map(({ row }) => row)
    const unshared =
      this.#options.hasSeparateCopies?.(job) === true
        ? await this.#compare(job, unpacked).catch((error: unknown) => this.#reportFailure(effect, error))
        : undefined
    const current = files.get(job) ?? record
    const backups = backupsToKeep(current.unpacked, unpacked, this.#options.hasSucceeded?.(job) === true)
    const rows = [...backups, ...unpacked.filter((row) => !backups.some((backup) => isSameOutput(row, backup)))]
    await files.save({ ...current, unpacked: rows, unshared: unshared ?? undefined })
    const missing = effect.outputs.filter((_, index) => fetched[index]?.row.missing)
    const isFinal = !fetched.some(({ isRetryable }) => isRetryable)
    // Retry the log once more: the connection may have recovered while the outputs were fetched, and this is the last
    // round.
    if (isFinal && isLogInterrupted && (await fetchLog()) === 'interrupted')
      await this.#markLogIncomplete(job).catch((error: unknown) => this.#reportFailure(effect, error))
    if (isFinal) this.#completeLogDigests.delete(job)
    if (isFinal) await reconciler?.reconcile(job, this.#stopping.signal)
    // The job ends only after the upload, so a restart repeats it.
    if (isFinal) await this.#options.resultUploads?.finish(job)
    return { missing, isFinal }
  }

  /** The files of a provider that comes back must not pass for a part of the retry's result. */
  async #avoidRetry({ logName: _, ...record }: JobRecord): Promise<void> {
    const suffix = `-lost-${record.job}`
    if (this.#options.isReplaced?.(record.job) !== true || record.output.endsWith(suffix)) return
    await this.#options.files.save({ ...record, output: record.output + suffix })
  }

  async #compare(job: JobId, rows: JobRecord['unpacked']): Promise<JobRecord['unshared']> {
    const { files, errorLinesOf } = this.#options
    const members = rows
      .filter(({ missing, kept }) => !missing && kept === undefined)
      .map(async ({ folder, sha256 }) => ({ folder, files: await files.listing(job, sha256) }))
    const { localPaths, comparison } = files.get(job) ?? {}
    const inWork = (line: string): string => (localPaths ? line.replaceAll(`${localPaths.project}/`, '/work/') : line)
    return await findUnshared(await Promise.all(members), (errorLinesOf?.(job) ?? []).map(inWork), comparison?.subdir)
  }

  /**
   * Fetches the rest of the log and verifies all of it. If there is no digest, because its provider is gone, the part
   * that was streamed live is kept as is.
   */
  async #fetchLog(
    { job, attempt, log, holders, outputs }: FetchResult,
    signal: AbortSignal
  ): Promise<'interrupted' | 'done'> {
    const { client, files } = this.#options
    const follower = this.#followers.get(job)
    follower?.stop.abort()
    await follower?.ended
    this.#followers.delete(job)
    const startOffset = await files.beginLog(job, attempt, this.#options.membersOf?.(job, attempt))
    const file = files.logFile(job)
    try {
      let isInterrupted = false
      let isLogVerified = log.sizeBytes > 0 && log.sizeBytes <= MAX_LOG_BYTES && log.sha256 !== ''
      const downloadInto = async (tempFile: string): Promise<void> =>
        await client.fetchBlob({ kind: 'blob', job, attempt, blob: log }, holders, tempFile, signal)
      const finish = async (): Promise<void> => {
        const isWhole = log.sizeBytes <= WHOLE_LOG_BYTES && (await segmentsOf(file)).length === 1
        if (isWhole && startOffset === 0 && (await hasContent(file, log))) return
        if (isWhole && this.#options.hasNewLead?.(job, attempt) !== true)
          return await completeLog(file, startOffset, downloadInto)
        const final = new LiveLog(`${file}.tail`, true, openFinalLog)
        await using _ = { [Symbol.asyncDispose]: async () => await rm(final.file, { force: true }) }
        await downloadInto(final.file)
        await this.#append({ job, attempt, holders }, startOffset, (offset) => final.read(offset))
      }
      if (isLogVerified)
        await finish().catch((error: unknown) => {
          isLogVerified = false
          isInterrupted = isTransient(error)
          this.#reportFailure({ job, attempt }, error, log.sha256)
        })
      await this.copyLog(job, outputs)
      if (isLogVerified) this.#completeLogDigests.set(job, log.sha256)
      return isInterrupted ? 'interrupted' : 'done'
    } finally {
      files.log(job).complete()
    }
  }

  async #markLogIncomplete(job: JobId): Promise<void> {
    const record = this.#options.files.get(job)
    if (record?.logName !== undefined) await appendFile(join(record.output, record.logName), INCOMPLETE_LOG_NOTICE)
  }

  /** Copies the log into the result's folder. Later copies reuse the file name chosen the first time. */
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
    for (const { path } of await segmentsOf(file)) await syncToDisk(path)
    if (logName !== undefined) {
      await copyLogFile(file, join(output, logName), hasLogMarks)
      return await syncToDisk(join(output, logName))
    }
    const folders = outputs.map((each) => outputFolderName(each, outputs))
    await this.#options.files.save({ ...record, logName: await placeLog(file, output, folders, hasLogMarks) })
  }

  #reportFailure({ job, attempt }: Pick<FetchResult, 'job' | 'attempt'>, error: unknown, sha256?: string): void {
    const digestField = sha256 === undefined ? {} : { sha256 }
    this.#options.emit({ event: 'transfer:failed', job, attempt, ...digestField, reason: (error as Error).message })
  }

  stop(): void {
    this.#stopping.abort()
  }
}

/**
 * A restored backup stays until the provider's own files are here. It may be back without them. A program that has
 * not succeeded can only resume from the files of one moment, so all its backups stay while one does.
 */
function backupsToKeep(rows: UnpackedOutput[], fetched: UnpackedOutput[], hasSucceeded: boolean): UnpackedOutput[] {
  const backups = rows.filter(({ sha256 }) => sha256 === '')
  const newerOf = (backup: Provider): UnpackedOutput | undefined =>
    fetched.find((row) => isSameOutput(row, backup) && !row.missing)
  const allStay = !hasSucceeded && backups.some((backup) => !backup.missing && newerOf(backup) === undefined)
  return backups.flatMap((backup) => {
    const newer = newerOf(backup)
    if (newer === undefined) return backup
    if (!allStay || backup.missing) return []
    const hint = `; its newer files are in ${newer.folder}`
    return { ...backup, reason: backup.reason.replace(hint, '') + hint }
  })
}

function isSameOutput(a: Provider, b: Provider): boolean {
  return a.peer === b.peer && a.name === b.name
}

/** Usually the whole log has been streamed by the time that the result is announced. */
async function hasContent(file: string, { sizeBytes, sha256 }: Blob): Promise<boolean> {
  return (await stat(file)).size === sizeBytes && (await digestOfFile(file)) === sha256
}

/**
 * Completes the log of an attempt, which starts at offset `startOffset` in the file. The download goes into a temporary
 * copy, so that a failure leaves the log intact for its readers. The verified bytes are then written back in place,
 * since the file is being read.
 */
async function completeLog(
  file: string,
  startOffset: number,
  downloadInto: (tempFile: string) => Promise<void>
): Promise<void> {
  const tempFile = `${file}.tail`
  const highWaterMark = BACKLOG_CHUNK_BYTES
  try {
    await pipeline(createReadStream(file, { start: startOffset, highWaterMark }), createWriteStream(tempFile))
    await downloadInto(tempFile)
    const { size } = await stat(tempFile)
    if ((await stat(file)).size > startOffset + size) await truncate(file, startOffset + size)
    await pipeline(
      createReadStream(tempFile, { highWaterMark }),
      createWriteStream(file, { flags: 'r+', start: startOffset })
    )
  } finally {
    await rm(tempFile, { force: true })
  }
}
