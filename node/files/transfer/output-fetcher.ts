/** Fetches the output of one provider to the requester, and unpacks it into the user's folder. */
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Effect } from '../../../protocol/effects.ts'
import { OLD_RESULT_BYTES } from '../../../protocol/messages/gang.ts'
import type { Blob, JobId, Output } from '../../../protocol/messages/messages.ts'
import { formatMib } from '../archive/limits.ts'
import type { Clock } from '../../core/clock.ts'
import type { KeptResult } from '../data/kept-result.ts'
import { diskSpace } from '../../core/disk/disk-space.ts'
import type { EmitTo } from '../../network/interpreter/world.ts'
import type { BlobStore } from './blobs.ts'
import type { TransferClient } from './client.ts'
import { isTransient, TransferError, TransferErrorCode } from './errors.ts'
import type { JobFiles, JobRecord, UnpackedOutput } from './job-files.ts'
import { numberOf, outputFolderName, unpackFresh } from './output-folder.ts'

type FetchResult = Extract<Effect, { type: 'fetchResult' }>

/** An archive of random bytes is a little larger than these. */
const PACKING_SHARE = 1 / 128
/** Larger archives are deleted once they are unpacked: both together would take twice the room for days. */
const MAX_KEPT_ARCHIVE_BYTES = 512 * 1024 * 1024
/** How long a provider may take to unpack a result that it keeps. After that, the result comes here. */
const KEEPING_MS = 3_600_000
/** How often a user is told how much of a large result is here. */
const PROGRESS_MS = 2000

/** Owner of what the providers of a job sent back. */
export const resultOwner = (job: JobId): string => `${job}/result`
export const isResultOwner = (owner: string): boolean => owner.endsWith('/result')

export interface OutputFetcherOptions {
  client: TransferClient
  blobs: BlobStore
  files: JobFiles
  clock: Clock
  /** Largest result of one provider that is fetched. */
  maxBytes: () => number
  /** Whether the program of a job has ended well. */
  hasSucceeded?: (job: JobId) => boolean
  emit: EmitTo
}

/** One output: the row for the job's record, and whether a missing one may still be fetched later. */
export interface Fetched {
  row: UnpackedOutput
  isRetryable: boolean
}

export class OutputFetcher {
  #options: OutputFetcherOptions
  /** How much has arrived of outputs that are under way. */
  #received = new Map<string, number>()

  constructor(options: OutputFetcherOptions) {
    this.#options = options
  }

  async fetch(effect: FetchResult, output: Output, record: JobRecord, signal: AbortSignal): Promise<Fetched> {
    const { client, blobs, clock } = this.#options
    const maxBytes = this.#options.maxBytes()
    const { job, attempt, holders, outputs } = effect
    const { peer, name, blob } = output
    const before = record.unpacked.find((each) => each.peer === peer && each.sha256 === blob.sha256 && !each.missing)
    if (before !== undefined) return { row: before, isRetryable: false }
    const unpacked = {
      peer,
      name,
      folder: '',
      sha256: blob.sha256,
      sizeBytes: blob.sizeBytes,
      missing: false,
      reason: ''
    }
    // That of several providers is put together here.
    const kept = outputs.length === 1 ? await this.#keep(effect, output, record, signal) : undefined
    if (kept !== undefined && record.keep?.comesToo !== true)
      return { row: { ...unpacked, sizeBytes: kept.sizeBytes, kept }, isRetryable: false }
    try {
      if (blob.sizeBytes > maxBytes * (1 + PACKING_SHARE))
        throw new Error(`it has ${formatMib(blob.sizeBytes)}, but --max-result allows ${formatMib(maxBytes)} here`)
      await blobs.obtain(blob, resultOwner(job), clock.wallMs(), async (part) => {
        await checkRoom(part, blob)
        const onBytes = this.#teller(effect, output)
        const all = [...new Set([...holders, peer])]
        await client.fetchBlob({ kind: 'blob', job, attempt, blob }, all, part, signal, onBytes)
      })
      const folder = outputFolderName(output, outputs)
      const first = numberOf(this.#options.files.get(job)?.logName)
      // Providers of older versions know only how large an archive may be.
      const mostBytes = Math.max(maxBytes, OLD_RESULT_BYTES)
      const fresh = await unpackFresh(blobs.path(blob.sha256), record.output, folder, first, mostBytes)
      const row = { ...unpacked, ...(kept && { kept }), ...fresh }
      await this.#saveUnpacked(record, row)
      if (blob.sizeBytes > MAX_KEPT_ARCHIVE_BYTES) await blobs.release(blob.sha256, resultOwner(job))
      return { row, isRetryable: false }
    } catch (error) {
      return { row: { ...unpacked, missing: true, reason: (error as Error).message }, isRetryable: isTransient(error) }
    }
  }

  /** Leaves the result with its provider if a later job needs it. Undefined if it has to come here. */
  async #keep(
    { job, attempt }: FetchResult,
    { peer, blob }: Output,
    { keep }: JobRecord,
    signal: AbortSignal
  ): Promise<KeptResult | undefined> {
    const { client, emit, hasSucceeded = () => true } = this.#options
    // What a program has left that failed is for people.
    if (keep === undefined || !hasSucceeded(job)) return undefined
    const request = { job, attempt, sha256: blob.sha256, keepMs: keep.ms }
    try {
      return await client.keepResult(peer, request, AbortSignal.any([signal, AbortSignal.timeout(KEEPING_MS)]))
    } catch (error) {
      // It is empty, its provider has no room or is older, or it is away: then others may have the packed result.
      emit({ event: 'result:not-kept', job, attempt, peer, reason: (error as Error).message })
      return undefined
    }
  }

  /** Tells now and then how much of a large output has come. After a lost connection it counts on. */
  #teller({ job, attempt }: FetchResult, { name, blob }: Output): (bytes: number) => void {
    let toldMs = this.#options.clock.monoMs()
    return (bytes) => {
      const haveBytes = Math.min(blob.sizeBytes, (this.#received.get(blob.sha256) ?? 0) + bytes)
      this.#received.set(blob.sha256, haveBytes)
      if (haveBytes === blob.sizeBytes) this.#received.delete(blob.sha256)
      const nowMs = this.#options.clock.monoMs()
      if (nowMs - toldMs < PROGRESS_MS) return
      toldMs = nowMs
      this.#options.emit({ event: 'job:fetching', job, attempt, name, haveBytes, sizeBytes: blob.sizeBytes })
    }
  }

  /**
   * Saves each unpacked output at once. If the node is killed while others are still being fetched, this one is not
   * unpacked a second time into another folder.
   */
  async #saveUnpacked(record: JobRecord, row: UnpackedOutput): Promise<void> {
    const { files } = this.#options
    const known = files.get(record.job) ?? record
    await files.save({ ...known, unpacked: [...known.unpacked.filter(({ peer }) => peer !== row.peer), row] })
  }
}

/**
 * Otherwise a large result would fill this disk before anybody learns that it does not fit.
 * @throws TransferError diskFull
 */
async function checkRoom(part: string, { sizeBytes }: Blob): Promise<void> {
  const { blocks = 0 } = await stat(part).catch(() => ({ blocks: 0 }))
  const missingMib = (sizeBytes - blocks * 512) / 2 ** 20
  const { freeMib } = await diskSpace(dirname(part))
  if (missingMib > freeMib)
    throw new TransferError(
      TransferErrorCode.diskFull,
      `${formatMib(missingMib * 2 ** 20)} do not fit on the disk of ${dirname(part)}, which has ${Math.floor(freeMib)} MiB left: free some space, and the download resumes automatically`
    )
}
