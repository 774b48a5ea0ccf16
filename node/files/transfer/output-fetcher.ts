/** Fetches the output of one provider to the requester, and unpacks it into the user's folder. */
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Effect } from '../../../protocol/effects.ts'
import type { Blob, JobId, Output, PeerId } from '../../../protocol/messages/messages.ts'
import { ArchiveError, ArchiveErrorCode } from '../archive/errors.ts'
import { formatMib } from '../archive/limits.ts'
import { type ArchiveSource, tarStreamOf } from '../archive/read-tar.ts'
import type { Clock } from '../../core/clock.ts'
import { diskSpace } from '../../core/disk/disk-space.ts'
import { deadline } from '../../core/waiting.ts'
import type { EmitTo } from '../../network/interpreter/world.ts'
import type { BlobStore } from './blobs.ts'
import type { DownloadListeners, TransferClient } from './client.ts'
import { isTransient, TransferError, TransferErrorCode } from './errors.ts'
import { type JobFiles, type JobRecord, type UnpackedOutput, isSingleOutput } from './job-files.ts'
import type { RemainderRequest } from './wire.ts'
import { logNumberOf, outputFolderName, type UnpackedFolder, unpackToNewFolder } from './output-folder.ts'

type FetchResult = Extract<Effect, { type: 'fetchResult' }>

type Unpack = (archive: ArchiveSource) => Promise<UnpackedFolder>

/** Allowance for archive overhead: an archive of incompressible data is slightly larger than its content. */
const ARCHIVE_OVERHEAD = 1 / 128
/** Allowance for the notes on what is missing from a result, which a provider adds beyond the limit. */
const NOTES_BYTES = 4 * 1024 * 1024
/** Larger archives are deleted once unpacked. Keeping both would double the disk usage for days. */
const MAX_KEPT_ARCHIVE_BYTES = 512 * 1024 * 1024
/** How long a provider may take to unpack a result that it stores. After that, the result is downloaded instead. */
const KEEP_TIMEOUT_MS = 3_600_000
/** How often download progress is reported for a large result. */
const PROGRESS_MS = 2000

/** The blob store's owner key for a job's downloaded results. */
export const resultOwner = (job: JobId): string => `${job}/result`
export const isResultOwner = (owner: string): boolean => owner.endsWith('/result')

/** See `storage/remainder.ts`. */
export interface RebuildOptions extends Omit<RemainderRequest, 'kind' | 'copiedAt'> {
  holder: PeerId
  /** The size of the archive. */
  sizeBytes: number
  /** Resolves with the path of the remainder. */
  download: (remainder: Blob) => Promise<string>
  signal: AbortSignal
}

export interface OutputFetcherOptions {
  client: TransferClient
  blobs: BlobStore
  files: JobFiles
  clock: Clock
  /** Largest result of one provider that is fetched. */
  maxBytes: () => number
  /** Whether small archives stay after they are unpacked. Default: true. */
  keepsArchives?: boolean
  /** Whether the job's program succeeded. */
  hasSucceeded?: (job: JobId) => boolean
  /** Completes the result of a job that has restarted or lost workers. */
  reconciler?: { hasLostWorkers(job: JobId): boolean; reconcile(job: JobId, signal: AbortSignal): Promise<void> }
  /** Downloads only what this node's backup lacks of a result. */
  remainders?: { rebuild(options: RebuildOptions, unpack: Unpack): Promise<UnpackedFolder | undefined> }
  /** The member that has the job's backup, and its lead. */
  rolesOf?: (job: JobId) => { holder: PeerId | undefined; lead: PeerId | undefined }
  emit: EmitTo
}

/** One output: the row for the job's record, and whether a missing one may still be fetched later. */
export interface FetchedOutput {
  row: UnpackedOutput
  isRetryable: boolean
}

export class OutputFetcher {
  #options: OutputFetcherOptions
  /** Bytes received for each download in progress, by digest. */
  #received = new Map<string, number>()

  constructor(options: OutputFetcherOptions) {
    this.#options = options
  }

  async fetch(effect: FetchResult, output: Output, record: JobRecord, signal: AbortSignal): Promise<FetchedOutput> {
    const { blobs } = this.#options
    const maxBytes = this.#options.maxBytes()
    const { job, outputs } = effect
    const { peer, name, blob } = output
    const existingRow = [...record.unpacked, ...(record.setAside ?? [])].find(
      (each) => each.peer === peer && each.name === name && each.sha256 === blob.sha256 && !each.missing
    )
    if (existingRow !== undefined) return { row: existingRow, isRetryable: false }
    const baseRow = {
      peer,
      name,
      folder: '',
      sha256: blob.sha256,
      sizeBytes: blob.sizeBytes,
      missing: false,
      reason: ''
    }
    // A result from several providers must be assembled here, so only a single output can stay with its provider. With
    // `comesToo`, it is downloaded as well.
    const { kept, ...reported } = isSingleOutput(record, outputs)
      ? await this.#keep(effect, output, record, signal)
      : {}
    if (kept !== undefined && record.keep?.comesToo !== true)
      return { row: { ...baseRow, sizeBytes: kept.sizeBytes, kept, ...reported }, isRetryable: false }
    try {
      if (blob.sizeBytes > maxBytes * (1 + ARCHIVE_OVERHEAD))
        throw new Error(`it has ${formatMib(blob.sizeBytes)}, but --max-result allows ${formatMib(maxBytes)} here`)
      const folder = outputFolderName(output, outputs)
      const unpack: Unpack = async (archive) => {
        const firstNumber = logNumberOf(this.#options.files.get(job)?.logName)
        return await unpackToNewFolder(archive, record.output, folder, firstNumber, maxBytes + NOTES_BYTES)
      }
      const { listing, ...unpackResult } =
        (await this.#completeBackup(effect, output, unpack, signal)) ??
        (await this.#downloadAndUnpack(effect, output, unpack, signal))
      const row = { ...baseRow, ...(kept && { kept }), ...unpackResult }
      await this.#options.files.saveListing(job, blob.sha256, listing)
      await this.#saveUnpacked(record, row)
      if (!this.#keepsArchive(blob)) await blobs.release(blob.sha256, resultOwner(job))
      return { row, isRetryable: false }
    } catch (error) {
      const isTooLarge = error instanceof ArchiveError && error.code === ArchiveErrorCode.tooLarge
      const limit = isTooLarge ? `; --max-result allows ${formatMib(maxBytes)} here` : ''
      const reason = (error as Error).message + limit
      return { row: { ...baseRow, missing: true, reason }, isRetryable: isTransient(error) }
    }
  }

  #keepsArchive({ sizeBytes }: Blob): boolean {
    return sizeBytes <= MAX_KEPT_ARCHIVE_BYTES && this.#options.keepsArchives !== false
  }

  /** A large archive is unpacked while it arrives. If that fails, or the download was resumed, it is unpacked after. */
  async #downloadAndUnpack(
    effect: FetchResult,
    output: Output,
    unpack: Unpack,
    signal: AbortSignal
  ): Promise<UnpackedFolder> {
    const { blobs, clock } = this.#options
    const { blob, peer } = output
    let unpacked: UnpackedFolder | undefined
    const read = async (bytes: AsyncIterable<Buffer>): Promise<void> => {
      unpacked = await unpack(tarStreamOf(bytes))
    }
    try {
      await blobs.obtain(blob, resultOwner(effect.job), clock.wallMs(), async (partialFile) => {
        await this.#download(effect, output, [...new Set([...effect.holders, peer])], partialFile, signal, read)
        return unpacked === undefined || this.#keepsArchive(blob) ? undefined : 'discard'
      })
    } catch (error) {
      // Once the files are in place, the archive is only a spare copy.
      if (unpacked === undefined) throw error
    }
    return unpacked ?? (await unpack(blobs.path(blob.sha256)))
  }

  async #download(
    effect: FetchResult,
    output: Output,
    sources: PeerId[],
    file: string,
    signal: AbortSignal,
    read?: DownloadListeners['read']
  ): Promise<void> {
    const { job, attempt } = effect
    const { blob } = output
    await checkDiskSpace(file, blob)
    const listeners = { onBytes: this.#progressReporter(effect, output), read }
    await this.#options.client.fetchBlob({ kind: 'blob', job, attempt, blob }, sources, file, signal, listeners)
  }

  /** Resolves with undefined if the whole archive must be downloaded. */
  async #completeBackup(
    effect: FetchResult,
    output: Output,
    unpack: Unpack,
    signal: AbortSignal
  ): Promise<UnpackedFolder | undefined> {
    const { remainders, rolesOf, blobs, clock, emit } = this.#options
    const { job, attempt } = effect
    const { holder, lead } = rolesOf?.(job) ?? {}
    if (holder === undefined || blobs.sizeOf(output.blob.sha256, resultOwner(job)) !== undefined) return undefined
    await using downloads = new AsyncDisposableStack()
    const download = async (blob: Blob): Promise<string> => {
      downloads.defer(async () => await blobs.release(blob.sha256, resultOwner(job)).catch(() => {}))
      await blobs.obtain(blob, resultOwner(job), clock.wallMs(), async (partialFile) => {
        await this.#download(effect, { ...output, blob }, [holder], partialFile, signal)
      })
      emit({ event: 'result:remainder', job, attempt, name: output.name, sizeBytes: blob.sizeBytes })
      return blobs.path(blob.sha256)
    }
    const worker = output.peer === lead ? undefined : output.peer
    const options = { job, attempt, ...output.blob, holder, worker, download, signal }
    return await remainders?.rebuild(options, unpack).catch(({ message }: Error) => {
      emit({ event: 'transfer:failed', job, attempt, reason: message })
      return undefined
    })
  }

  /** Leaves the result with its provider if a later job needs it. Returns no `kept` if it must be downloaded. */
  async #keep(
    { job, attempt }: FetchResult,
    { peer, blob }: Output,
    { keep }: JobRecord,
    signal: AbortSignal
  ): Promise<Pick<UnpackedOutput, 'kept' | 'writtenOutside'>> {
    const { client, emit, reconciler, hasSucceeded = () => true } = this.#options
    // The output of a failed program is for the user, not for later jobs.
    if (keep === undefined || !hasSucceeded(job) || reconciler?.hasLostWorkers(job) === true) return {}
    const request = { job, attempt, sha256: blob.sha256, keepMs: keep.ms }
    try {
      using limit = deadline(KEEP_TIMEOUT_MS, signal)
      const { writtenOutside, ...kept } = await client.keepResult(peer, request, limit.signal)
      return { kept, ...(writtenOutside && { writtenOutside }) }
    } catch (error) {
      // The result is empty, or its provider is out of space or offline. Other members may have the archive.
      emit({ event: 'result:not-kept', job, attempt, peer, reason: (error as Error).message })
      return {}
    }
  }

  /** Returns a callback that periodically reports download progress. The count continues after a reconnect. */
  #progressReporter({ job, attempt }: FetchResult, { name, blob }: Output): (bytes: number) => void {
    let lastReportMs = this.#options.clock.monoMs()
    return (bytes) => {
      const haveBytes = Math.min(blob.sizeBytes, (this.#received.get(blob.sha256) ?? 0) + bytes)
      this.#received.set(blob.sha256, haveBytes)
      if (haveBytes === blob.sizeBytes) this.#received.delete(blob.sha256)
      const nowMs = this.#options.clock.monoMs()
      if (nowMs - lastReportMs < PROGRESS_MS) return
      lastReportMs = nowMs
      this.#options.emit({ event: 'job:fetching', job, attempt, name, haveBytes, sizeBytes: blob.sizeBytes })
    }
  }

  /**
   * Saves each unpacked output at once. If the node is killed while others are still being fetched, this one is not
   * unpacked a second time into another folder.
   */
  async #saveUnpacked(record: JobRecord, row: UnpackedOutput): Promise<void> {
    const { files } = this.#options
    const current = files.get(record.job) ?? record
    const isOwn = ({ peer, name }: UnpackedOutput): boolean => peer === row.peer && name === row.name
    // The collector replaces the backups of all members at once.
    if (current.unpacked.some((each) => isOwn(each) && each.sha256 === '' && !each.missing))
      return await files.save({ ...current, setAside: [...(current.setAside ?? []), row] })
    await files.save({ ...current, unpacked: [...current.unpacked.filter((each) => !isOwn(each)), row] })
  }
}

/**
 * Checks free space up front, so that a result that does not fit cannot fill the disk.
 * @throws TransferError diskFull
 */
async function checkDiskSpace(partialFile: string, { sizeBytes }: Blob): Promise<void> {
  const { blocks = 0 } = await stat(partialFile).catch(() => ({ blocks: 0 }))
  const missingMib = (sizeBytes - blocks * 512) / 2 ** 20
  const { freeMib } = await diskSpace(dirname(partialFile))
  if (missingMib > freeMib)
    throw new TransferError(
      TransferErrorCode.diskFull,
      `${formatMib(missingMib * 2 ** 20)} do not fit on the disk of ${dirname(partialFile)}, which has ${Math.floor(freeMib)} MiB left: free some space, and the download resumes automatically`
    )
}
