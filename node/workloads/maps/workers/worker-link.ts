/**
 * The HTTP client for one map worker: sends it pieces and downloads its results. See `worker/_swarm_map.py` for the
 * protocol.
 */
import { randomUUID } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { open } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { MAX_RESULTS_PER_PIECE } from '../../../../protocol/map/checks.ts'
import { forEachConcurrently } from '../../../core/concurrently.ts'
import { Queue } from '../../../core/queues.ts'
import type { Replica } from '../../base/replicas/replica.ts'
import { WorkloadError } from '../../base/errors.ts'
import { checkUnchanged, type PieceInput, type PieceList } from '../inputs/piece-list.ts'
import { fillCommand, placeholdersIn } from '../inputs/placeholders.ts'
import type { InputFile } from '../inputs/sources.ts'
import {
  type PieceResult,
  parseAfterLoopReport,
  bodyOf,
  parseRecalled,
  parseWorkerState,
  type WrittenFile
} from './answers.ts'
import { Failures } from './failures.ts'

/** The upload chunk size, for input files and for batches of pieces. */
const CHUNK_BYTES = 4 * 1024 * 1024
/** The long-poll timeout for results. */
const LONG_POLL_S = 20
const RESPONSE_TIMEOUT_MS = 60_000
/**
 * The minimum interval between polls, so that results of short pieces are batched. A worker's queue lasts longer than
 * this.
 */
const MIN_POLL_INTERVAL_MS = 300
const RETRY_MS = 500
/** How many files of a piece are downloaded concurrently. */
const PARALLEL_FILES = 8
/** The file that holds a piece's lines, for commands that expect a file name. */
const LINES_FILE = 'piece-lines.txt'
const LOOP_UNVERIFIED_WARNING =
  'a worker was lost before its loop over swarm.pieces() ended: if the program saves results later than their piece, such as after the loop, those are missing'

/** A piece's result, with all its files downloaded to the temporary directory. */
export interface DownloadedResult extends PieceResult {
  /** The file with its stdout, if that is too large to keep in memory. */
  outputFile: string | undefined
  /** Its files, each with its local path in `at`. */
  arrivedFiles: Array<WrittenFile & { at: string }>
}

export interface WorkerLinkOptions {
  /** The worker's job. `ask` sends it an HTTP request, and `isThere` says whether it still accepts connections. */
  replica: Pick<Replica, 'id' | 'ask' | 'isThere'>
  list: Pick<PieceList, 'count' | 'read'>
  /** The command, with `{}` as the placeholder for a piece. */
  command: readonly string[]
  /** The temporary directory for downloads. */
  arriving: string
  /**
   * Called on first contact, after the worker or this node has started.
   * @param has the pieces that the worker already holds
   */
  onHello: (has: number[]) => void
  /** Whether a result for this piece is still needed. */
  isWanted: (piece: number) => boolean
  /** Resolves once the results are on disk. The worker then discards them. */
  onAnswers: (answers: DownloadedResult[]) => Promise<void>
  /** Called if a piece cannot be sent, for example because its file is gone. */
  onNoInput: (piece: number, reason: string) => void
  onWarning: (warning: string) => void
  /** Called if a piece has written files that are not returned. */
  onMissing: (warning: string) => void
  /** Called once the worker's last results are stored, if it takes no more pieces. */
  onSpent: () => void
  /** Called if the program's behavior after its loop over `swarm.pieces()` makes the results incomplete. */
  onLoopProblem: (problem: string) => void
  /** Called if the worker is reachable, but requests to it keep failing. */
  onBroken: (reason: string) => void
  signal: AbortSignal
}

export class WorkerLink {
  readonly #options: WorkerLinkOptions
  readonly #sending = new Queue()
  readonly #downloadFailures: Failures
  readonly #uploadFailures: Failures
  #workerId = ''
  /** Whether the worker got no pieces since the last recall. */
  #isRecalled = false
  #usesLoop = false
  #loopEnd: Promise<void> | undefined
  /** Numbers the piece assignments. It starts at the current time, so that it stays unique across node restarts. */
  #nextAssignment = Date.now()

  constructor(options: WorkerLinkOptions) {
    const { replica, onBroken } = options
    this.#options = options
    this.#downloadFailures = new Failures(replica, (reason) => onBroken(`its results cannot be collected: ${reason}`))
    this.#uploadFailures = new Failures(replica, (reason) => onBroken(`it cannot accept pieces: ${reason}`))
  }

  /** Why this node cannot store results at the moment, or ''. */
  get trouble(): string {
    return this.#downloadFailures.trouble
  }

  /** Polls the worker for results until the signal aborts. Never rejects. */
  async pollResults(): Promise<void> {
    const { signal, list, onHello, onAnswers, onWarning, onMissing, onSpent, isWanted } = this.#options
    for (let after = 0; !signal.aborted; ) {
      const polledAt = performance.now()
      try {
        // The first request only identifies the worker, so it does not long-poll.
        const body = await this.#request(
          'GET',
          `/results?after=${after}&wait=${this.#workerId === '' ? 0 : LONG_POLL_S}`
        )
        const state = parseWorkerState(body, MAX_RESULTS_PER_PIECE * list.count)
        if (state.worker !== this.#workerId) {
          this.#workerId = state.worker
          // A restarted worker numbers its results from the beginning again.
          after = 0
          onHello(state.has)
        }
        this.#usesLoop ||= state.loops
        for (const warning of state.warnings) onWarning(warning)
        for (const warning of state.missing) onMissing(warning)
        const downloaded: DownloadedResult[] = []
        let lastResultNumber = after
        try {
          for (const answer of state.answers) {
            if (isWanted(answer.piece)) downloaded.push(await this.#fetchAll(answer))
            lastResultNumber = answer.number
          }
        } finally {
          // Store the results so far, even if a later one could not be downloaded.
          await onAnswers(downloaded)
          after = lastResultNumber
        }
        this.#downloadFailures.clear()
        if (state.isSpent) return onSpent()
        const remainingMs = polledAt + MIN_POLL_INTERVAL_MS - performance.now()
        if (state.answers.length > 0 && remainingMs > 0) await this.#pause(remainingMs)
      } catch (error) {
        if (!signal.aborted) await this.#downloadFailures.add(error)
        await this.#pause(RETRY_MS)
      }
    }
  }

  /** Ends the program's loop over `swarm.pieces()`, and reports what the program does afterwards. Never rejects. */
  async endLoop(): Promise<void> {
    const { onLoopProblem, onWarning } = this.#options
    this.#loopEnd ??= this.#request('POST', '/end')
      .then(parseAfterLoopReport)
      .then(({ problem, warnings }) => {
        if (problem !== undefined) onLoopProblem(problem)
        else for (const warning of warnings) onWarning(warning)
      })
      .catch(() => this.#warnIfLoopUnverified())
    await this.#loopEnd
  }

  /** Called when the worker is gone. What its program would have done after its loop then remains unknown. */
  noteLoss(): void {
    if (this.#loopEnd === undefined) this.#warnIfLoopUnverified()
  }

  #warnIfLoopUnverified(): void {
    if (this.#usesLoop) this.#options.onWarning(LOOP_UNVERIFIED_WARNING)
  }

  /** Queues pieces for sending, in order. */
  assign(pieces: readonly number[]): void {
    this.#isRecalled = false
    void this.#sending.run(async () => await this.#sendPieces(pieces))
  }

  /** Cancels pieces that the worker no longer needs to run. */
  drop(pieces: readonly number[]): void {
    const body = Buffer.from(JSON.stringify(pieces))
    void this.#sending.run(async () => await this.#retry(async () => await this.#request('POST', '/drop', body)))
  }

  /** Asks for the unstarted pieces back. Only the worker knows which these are, since its results arrive late. */
  recall(onRecalled: (pieces: number[]) => void): void {
    if (this.#isRecalled) return
    this.#isRecalled = true
    const path = `/drop?recall=${randomUUID()}`
    const ask = async (): Promise<void> =>
      onRecalled(parseRecalled(await this.#request('POST', path, Buffer.from('[]'))))
    void this.#sending.run(async () => await this.#retry(ask))
  }

  async #sendPieces(pieces: readonly number[]): Promise<void> {
    // A check verifies a result by re-running the piece under a higher number, so the input is that of `piece % count`.
    const { count } = this.#options.list
    let batch: Buffer[] = []
    let bytes = 0
    const send = async (): Promise<void> => {
      const body = Buffer.concat(batch)
      batch = []
      bytes = 0
      if (body.length > 0) await this.#retry(async () => await this.#request('POST', '/pieces', body))
    }
    for (const piece of pieces) {
      if (this.#options.signal.aborted) return
      try {
        const input = await this.#options.list.read(piece % count)
        const id = `${piece}-${this.#nextAssignment++}`
        const mtimeNs = input.file === undefined ? undefined : await this.#sendFile(id, input.file)
        const { text, ...spec } = toPieceRequest(this.#options.command, input)
        const line = `${JSON.stringify({ piece: id, number: 1 + (piece % count), ...spec, mtimeNs, bytes: text.length })}\n`
        batch.push(Buffer.from(line), text)
        bytes += line.length + text.length
      } catch (error) {
        this.#options.onNoInput(piece, (error as Error).message)
      }
      if (bytes > CHUNK_BYTES) await send()
    }
    await send()
  }

  /**
   * Uploads an input file. Resolves with its modification time as a string, because a number cannot hold its
   * nanoseconds.
   */
  async #sendFile(id: string, file: InputFile): Promise<string> {
    await using handle = await open(file.path)
    const { mtimeNs } = await handle.stat({ bigint: true })
    await checkUnchanged(file, await handle.stat())
    const size = file.bytes
    for (let offset = 0; offset === 0 || offset < size; offset += CHUNK_BYTES) {
      const part = Buffer.alloc(Math.min(CHUNK_BYTES, size - offset))
      await handle.read(part, 0, part.length, offset)
      await this.#retry(async () => await this.#request('POST', `/file?piece=${id}&file=0&at=${offset}`, part))
    }
    return String(mtimeNs)
  }

  async #fetchAll(answer: PieceResult): Promise<DownloadedResult> {
    const { id, output, outputBytes, files } = answer
    const outputFile = output === undefined ? await this.#fetch(id, 'out', outputBytes) : undefined
    const arrivedFiles: DownloadedResult['arrivedFiles'] = []
    // No download may go on after a failure, because a retry would write the same files.
    await forEachConcurrently(files, PARALLEL_FILES, async (file, index) => {
      arrivedFiles[index] = { ...file, at: await this.#fetch(id, index, file.bytes) }
    })
    return { ...answer, outputFile, arrivedFiles }
  }

  async #fetch(id: string, file: number | 'out', bytes: number): Promise<string> {
    const localPath = join(this.#options.arriving, `${this.#options.replica.id}-${id}-${file}`)
    const stalled = new AbortController()
    using timer = setTimeout(() => stalled.abort(), RESPONSE_TIMEOUT_MS)
    const signal = AbortSignal.any([this.#options.signal, stalled.signal])
    const response = await this.#open('GET', `/content?piece=${id}&file=${file}`, signal)
    // This throws with the worker's error message.
    if (response.statusCode !== 200) await bodyOf(response)
    let remainingBytes = bytes
    await pipeline(
      response,
      async function* (parts: AsyncIterable<Buffer>) {
        for await (const part of parts) {
          timer.refresh()
          remainingBytes -= part.length
          if (remainingBytes < 0) throw new Error('the worker sent more data than it announced')
          yield part
        }
      },
      createWriteStream(localPath)
    )
    if (remainingBytes > 0) throw new Error('the worker sent less data than it announced')
    return localPath
  }

  /** Retries until the request succeeds, or the signal aborts. */
  async #retry(work: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#options
    while (!signal.aborted) {
      try {
        await work()
        return this.#uploadFailures.clear()
      } catch (error) {
        if (error instanceof WorkloadError) throw error
        if (!signal.aborted) await this.#uploadFailures.add(error)
        await this.#pause(RETRY_MS)
      }
    }
  }

  async #pause(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.#options.signal }).catch(() => {})
  }

  async #request(method: string, path: string, body?: Buffer): Promise<Buffer> {
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(RESPONSE_TIMEOUT_MS)])
    return await bodyOf(await this.#open(method, path, signal, body))
  }

  async #open(
    method: string,
    path: string,
    signal: AbortSignal,
    body: Buffer = Buffer.alloc(0)
  ): Promise<IncomingMessage> {
    return await this.#options.replica.ask({ method, path, headers: { host: 'localhost' }, body, signal })
  }
}

interface PieceRequest {
  command: string[]
  /** The piece's value. Empty if the piece consists of lines of a file. */
  word: string
  files: string[]
  /** Whether its file is executable. */
  executable?: true
  csv?: true
  /** Its stdin, or the content of the file named by `as`. */
  text: Buffer
  /** The input file to use as its stdin. */
  stdin?: string
  /** The name of the file to which the worker writes `text`. */
  as?: string
}

/** Builds the worker's request for a piece. Without `{}` in the command, the piece is passed on stdin. */
function toPieceRequest(command: readonly string[], { word, text, file, isCsv }: PieceInput): PieceRequest {
  const placeholders = placeholdersIn(command)
  const hasPlaceholder = placeholders.includes('{}')
  const as = text !== undefined && placeholders.length > 0 ? LINES_FILE : undefined
  return {
    command: fillCommand(command, as ?? word, file !== undefined),
    word,
    files: file === undefined ? [] : [file.name],
    ...(file?.isExecutable === true ? { executable: true as const } : {}),
    ...(isCsv === true ? { csv: true as const } : {}),
    text: text ?? (file === undefined && !hasPlaceholder ? Buffer.from(`${word}\n`) : Buffer.alloc(0)),
    ...(file !== undefined && !hasPlaceholder ? { stdin: file.name } : {}),
    ...(as === undefined ? {} : { as })
  }
}
