/**
 * Stores the workers' results: stdout, files and failure logs. A full disk delays storing, but loses nothing. `written`
 * is the manifest of the files that the map has written, and a file's `owner` is the ID of the result that it belongs
 * to. The `at` of a downloaded file is its temporary local path.
 */
import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { chmod, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { PiecePhase } from '../../../../protocol/map/pieces.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { syncToDisk } from '../../../core/disk/sync.ts'
import { failureReasonIn } from '../../../core/text/last-words.ts'
import { Queue } from '../../../core/queues.ts'
import type { PieceList } from '../inputs/piece-list.ts'
import type { MapSetup, MapView } from '../setup.ts'
import type { DownloadedResult } from '../workers/worker-link.ts'
import { type Outcome, Outcomes } from './outcomes.ts'
import { Outputs, RESULTS_FILE } from './outputs.ts'
import { type Arrival, logOwner, type Owner, ResultFolder } from './result-folder.ts'
import { TABLE_FILE, writeTable } from './table.ts'

const RETRY_MS = 2_000
/** The limit on the failures that are listed for the user. */
const MAX_FAILURES = 20

/** The exit code for SIGKILL (128 + 9), with which a sandbox that is out of memory kills its largest process. */
const SIGKILL_EXIT_CODE = 137
const OOM_REASON = 'it was killed, probably because it exceeded --memory'

/** Maps a piece's file names to local paths. Its stdout has the name ''. */
export type PieceFiles = ReadonlyMap<string, string>

/** The final result of a piece, after any retries. */
export interface FinalResult {
  provider: string
  tries: number
  /** The result as the worker returned it. */
  answer: Pick<
    DownloadedResult,
    'piece' | 'exit' | 'tookMs' | 'log' | 'output' | 'outputFile' | 'arrivedFiles' | 'folders' | 'hasSetup'
  >
}

interface PreparedResult {
  outcome: Omit<Outcome, 'files'>
  files: Arrival[]
  log: Arrival[]
}

export class Collector {
  readonly outcomes: Outcomes
  /** The first pieces that have failed. */
  readonly failures: MapView['failures'] = []
  readonly #list: PieceList
  readonly #folder: string
  readonly #outputs: Outputs
  readonly #storing = new Queue()
  readonly #pendingResults: FinalResult[] = []
  readonly #closed = new AbortController()
  readonly #results: ResultFolder
  #storeError = ''

  private constructor(list: PieceList, folder: string, results: ResultFolder, outcomes: Outcomes, outputs: Outputs) {
    this.#list = list
    this.#folder = folder
    this.#results = results
    this.#outputs = outputs
    this.outcomes = outcomes
  }

  /**
   * Opens the result directory, and keeps only the results that are valid for this list of pieces.
   * @param dir the map's state directory
   * @param shouldRetryFailed whether failed pieces are retried
   * @throws WorkloadError DAMAGED, DIFFERS
   */
  static async open(dir: string, setup: MapSetup, list: PieceList, shouldRetryFailed: boolean): Promise<Collector> {
    const { output: folder, isNumbered = false } = setup
    const results = new ResultFolder(dir, setup)
    await results.open()
    const outcomes = new Outcomes(dir, list, { isNumbered, namesOf: (owner) => results.namesOf(owner) })
    if (shouldRetryFailed) outcomes.retry()
    outcomes.redoForSetup()
    await results.retain(outcomes.owners)
    await rm(downloadDirIn(folder), { recursive: true, force: true })
    await makeFolder(downloadDirIn(folder))
    const outputs = await Outputs.open(dir, folder, outcomes)
    results.written.recordOnDisk(RESULTS_FILE)
    return new Collector(list, folder, results, outcomes, outputs)
  }

  /** Warnings about existing files that conflicted with results. */
  get warnings(): string[] {
    return this.#results.warnings
  }

  /** Why results cannot be stored at the moment. Empty if they can. */
  get trouble(): string {
    return this.#storeError
  }

  /** The temporary directory into which results are downloaded. */
  get arriving(): string {
    return downloadDirIn(this.#folder)
  }

  /** Resolves once all results are on disk, or after `close`. */
  async store(finalResults: readonly FinalResult[]): Promise<void> {
    if (finalResults.length === 0) return
    this.#pendingResults.push(...finalResults)
    await this.#storing.run(async () => {
      // Batch all results that have arrived meanwhile, from any worker, into one disk sync.
      const batch = this.#pendingResults.splice(0)
      if (batch.length === 0) return
      const prepared: PreparedResult[] = []
      for (const finalResult of batch)
        await this.#retryUntilStored(async () => void prepared.push(await this.#prepare(finalResult)))
      await this.#retryUntilStored(async () => {
        const arrivals = prepared.flatMap(({ files, log }) => [...files, ...log])
        await this.#results.place(arrivals)
        if (arrivals.length > 0) await this.#results.written.sync()
        await this.#outputs.sync()
        const outcomes = prepared.map(({ outcome, files }) => ({
          ...outcome,
          files: files.flatMap(({ name }) => name ?? [])
        }))
        this.#results.folders.add(
          outcomes.flatMap(({ owner, exit }, at) =>
            owner === undefined || exit !== 0 ? [] : [[owner, batch[at]?.answer.folders ?? []] as const]
          )
        )
        this.outcomes.save(outcomes)
      })
      await this.#retryUntilStored(async () => await this.#writeResults(async () => await this.#outputs.arrange()))
    })
  }

  /** Deletes the downloaded files of results that are not used. */
  async discard(results: readonly DownloadedResult[]): Promise<void> {
    for (const { outputFile, arrivedFiles } of results)
      for (const file of [...(outputFile === undefined ? [] : [outputFile]), ...arrivedFiles.map(({ at }) => at)])
        await rm(file, { force: true })
  }

  /** The stdout and files of a completed piece. Undefined if it is being redone. */
  async filesOf(piece: number): Promise<PieceFiles | undefined> {
    return await this.#storing.run(async () => {
      const outcome = this.outcomes.of(piece)
      if (outcome === undefined) return undefined
      const output = join(this.arriving, `first-${piece}`)
      await this.#outputs.copy(outcome, output)
      return new Map([
        ['', output],
        ...outcome.files.map((name) => {
          const path = this.#results.written.files.get(name)?.path ?? name
          return [withoutPieceDir(piece, path), join(this.#folder, name)] as const
        })
      ])
    })
  }

  /** Discards all results from a provider. @returns the affected pieces */
  async redo(provider: string): Promise<number[]> {
    let pieces: number[] = []
    await this.#storing.run(async () => {
      await this.#retryUntilStored(async () => void (pieces = this.outcomes.redo(provider)))
      await this.#retryUntilStored(async () => await this.#results.retain(this.outcomes.owners))
      await this.#retryUntilStored(
        async () => await this.#writeResults(async () => await this.#outputs.rebuildOrdered())
      )
    })
    return pieces
  }

  /** Writes `pieces.csv`, and removes the temporary files. */
  async finish(): Promise<void> {
    await this.#storing.run(async () => {
      await this.#retryUntilStored(async () => {
        const { owners, pieces } = this.outcomes
        const { written } = this.#results
        await this.#writeResults(async () => await this.#outputs.arrange())
        const done = owners.filter(({ piece }) => pieces.phaseOf(piece) === PiecePhase.done)
        await this.#results.arrange(done, this.arriving)
        await this.#results.folders.create()
        await written.discard(TABLE_FILE)
        await writeTable(this.#folder, this.#list, this.outcomes)
        written.adopt(TABLE_FILE)
        await syncToDisk(written.pathOf(RESULTS_FILE))
        await written.save()
      })
      // A later step reads the directory as soon as the map has ended, and must not see partial downloads of late
      // results.
      if (this.outcomes.isComplete) await rm(this.arriving, { recursive: true, force: true }).catch(() => {})
    })
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await this.#storing.idle()
    this.#list.close()
    await this.#outputs.close()
    await rm(this.arriving, { recursive: true, force: true })
  }

  /** Updates the manifest entry of `results.txt` after writing it, so that an edit by the user can be detected. */
  async #writeResults(write: () => Promise<void>): Promise<void> {
    await write()
    this.#results.written.recordOnDisk(RESULTS_FILE)
  }

  async #retryUntilStored(work: () => Promise<void>): Promise<void> {
    while (!this.#closed.signal.aborted) {
      try {
        await work()
        this.#storeError = ''
        return
      } catch (error) {
        this.#storeError = `results cannot be stored (${(error as Error).message}): free some space; the workers keep them until then`
        await delay(RETRY_MS, undefined, { signal: this.#closed.signal }).catch(() => {})
      }
    }
  }

  /** Stores a result's output, and readies its files for the result directory. */
  async #prepare({ provider, tries, answer }: FinalResult): Promise<PreparedResult> {
    const { piece, exit, tookMs, output, outputFile, arrivedFiles, folders = [], hasSetup } = answer
    const owner = randomUUID()
    const { offset, bytes } =
      outputFile === undefined
        ? this.#outputs.add(output ?? Buffer.alloc(0))
        : await this.#outputs.addLong(createReadStream(outputFile))
    // Not every file system has modes.
    for (const { at, mode } of arrivedFiles) await chmod(at, mode).catch(() => {})
    // A failed piece's files may be incomplete.
    const topDir = exit === 0 ? 'files' : 'failed'
    const files = arrivedFiles.map(({ path, at, mtimeMs }): Arrival => ({ piece, owner, topDir, path, at, mtimeMs }))
    const log = exit === 0 ? [] : [await this.#recordFailure({ piece, owner }, exit, answer.log)]
    if (outputFile !== undefined) await rm(outputFile, { force: true })
    const isOwner = exit !== 0 || files.length + folders.length > 0
    return {
      outcome: { piece, exit, tookMs, tries, provider, offset, bytes, ...(isOwner && { owner, hasSetup }) },
      files,
      log
    }
  }

  /** @returns the piece's log */
  async #recordFailure({ piece, owner }: Owner, exit: number, log: string): Promise<Arrival> {
    const at = join(this.arriving, `log-${owner}`)
    await makeFolder(this.arriving)
    await writeFile(at, log)
    const detail = failureReasonIn(log.trimEnd().split('\n')) ?? (exit === SIGKILL_EXIT_CODE ? OOM_REASON : '')
    const reason = `exit code ${exit}${detail === '' ? '' : `: ${detail}`}`
    if (this.failures.length < MAX_FAILURES)
      this.failures.push({ piece: piece + 1, input: this.#list.nameOf(piece), reason })
    return { piece, owner: logOwner(owner), topDir: 'failed', at }
  }
}

/** Strips the `piece-N/` prefix from a file's name, so that it is the same whichever provider ran the piece. */
export function withoutPieceDir(piece: number, path: string): string {
  return path.replace(new RegExp(`^piece-${piece + 1}(?:-\\d+)?/`), '')
}

function downloadDirIn(folder: string): string {
  return join(folder, '.arriving')
}
