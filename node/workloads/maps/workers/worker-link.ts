/** Talks with one worker: brings it pieces, and fetches what it has done. See `worker/_swarm_map.py` for its words. */
import { createWriteStream } from 'node:fs'
import { open } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { MAX_OPINIONS } from '../../../../protocol/map/checks.ts'
import { Queue } from '../../../core/queues.ts'
import type { Replica } from '../../base/replicas/replica.ts'
import { WorkloadError } from '../../base/errors.ts'
import { checkUnchanged, type PieceInput, type PieceList } from '../inputs/piece-list.ts'
import { fillCommand, placeholdersIn } from '../inputs/placeholders.ts'
import type { InputFile } from '../inputs/sources.ts'
import { type Answer, afterLoop, bodyOf, stateIn, type WrittenFile } from './answers.ts'
import { Failures } from './failures.ts'

/** Parts of input files, and of batches of pieces. */
const PART_BYTES = 4 * 1024 * 1024
/** How long a worker waits for results before it answers that there are none. */
const WAIT_S = 20
const ANSWER_MS = 60_000
/** Results are asked for this often at most, so that short pieces come in groups. A worker has pieces for longer. */
const GATHER_MS = 300
const RETRY_MS = 500
/** So many files of a piece are downloaded at once. */
const PARALLEL_FILES = 8
/** The name of the lines of a piece, for programs that want a file. */
const LINES_FILE = 'piece-lines.txt'
const UNCHECKED =
  'a worker was lost before its loop over swarm.pieces() ended: if the program saves results later than their piece, such as after the loop, those are missing'

/** An answer with all its files, which lie in a folder for things that arrive. */
export interface Arrived extends Answer {
  /** File with the output, if that is too long for the memory. */
  outputFile: string | undefined
  arrivedFiles: Array<WrittenFile & { at: string }>
}

export interface WorkerLinkOptions {
  replica: Pick<Replica, 'id' | 'ask' | 'isThere'>
  list: Pick<PieceList, 'count' | 'read'>
  /** The program, with `{}` where a piece stands. */
  command: readonly string[]
  /** Folder for files on their way. */
  arriving: string
  /** It has started, or this node has. @param has pieces that it has already */
  onHello: (has: number[]) => void
  /** Whether somebody still wants a result of this piece. */
  isWanted: (piece: number) => boolean
  /** Resolves when the results are on the disk. The worker forgets them then. */
  onAnswers: (answers: Arrived[]) => Promise<void>
  /** A piece cannot be sent, for example because its file is gone. */
  onNoInput: (piece: number, reason: string) => void
  onWarning: (warning: string) => void
  /** What a program did after its loop over `swarm.pieces()` makes the results incomplete. */
  onLoopProblem: (problem: string) => void
  /** The worker can be reached, but requests to it keep failing. */
  onBroken: (reason: string) => void
  signal: AbortSignal
}

export class WorkerLink {
  readonly #options: WorkerLinkOptions
  readonly #sending = new Queue()
  readonly #collecting: Failures
  readonly #delivering: Failures
  #worker = ''
  #loops = false
  #loopEnd: Promise<void> | undefined
  /** Tells apart the times when a piece was given, also after a restart of this node. */
  #gives = Date.now()

  constructor(options: WorkerLinkOptions) {
    const { replica, onBroken } = options
    this.#options = options
    this.#collecting = new Failures(replica, (reason) => onBroken(`its results cannot be collected: ${reason}`))
    this.#delivering = new Failures(replica, (reason) => onBroken(`it cannot accept pieces: ${reason}`))
  }

  /** Why this node cannot take results at the moment, or ''. */
  get trouble(): string {
    return this.#collecting.trouble
  }

  /** Follows the worker until the signal aborts. Never rejects. */
  async follow(): Promise<void> {
    const { signal, list, onHello, onAnswers, onWarning, isWanted } = this.#options
    for (let after = 0; !signal.aborted; ) {
      const askedAt = performance.now()
      try {
        // The first time, only who is there is of interest.
        const body = await this.#ask('GET', `/results?after=${after}&wait=${this.#worker === '' ? 0 : WAIT_S}`)
        const state = stateIn(body, MAX_OPINIONS * list.count)
        if (state.worker !== this.#worker) {
          this.#worker = state.worker
          // One that has started again counts its results from the beginning.
          after = 0
          onHello(state.has)
        }
        this.#loops ||= state.loops
        for (const warning of state.warnings) onWarning(warning)
        const arrived: Arrived[] = []
        let last = after
        try {
          for (const answer of state.answers) {
            if (isWanted(answer.piece)) arrived.push(await this.#fetchAll(answer))
            last = answer.number
          }
        } finally {
          // An answer that cannot be fetched does not hold up those before it.
          await onAnswers(arrived)
          after = last
        }
        this.#collecting.clear()
        const earlyMs = askedAt + GATHER_MS - performance.now()
        if (state.answers.length > 0 && earlyMs > 0) await this.#pause(earlyMs)
      } catch (error) {
        if (!signal.aborted) await this.#collecting.add(error)
        await this.#pause(RETRY_MS)
      }
    }
  }

  /** Ends the loop of a program over `swarm.pieces()`, and reports what it does then. Never rejects. */
  async endLoop(): Promise<void> {
    const { onLoopProblem, onWarning } = this.#options
    this.#loopEnd ??= this.#ask('POST', '/end')
      .then(afterLoop)
      .then(({ problem, warnings }) => {
        if (problem !== undefined) onLoopProblem(problem)
        else for (const warning of warnings) onWarning(warning)
      })
      .catch(() => this.#warnOfLoop())
    await this.#loopEnd
  }

  /** The worker is gone, so what its program would have done after its loop stays unknown. */
  noteLoss(): void {
    if (this.#loopEnd === undefined) this.#warnOfLoop()
  }

  #warnOfLoop(): void {
    if (this.#loops) this.#options.onWarning(UNCHECKED)
  }

  /** Sends pieces, after all that were sent before. */
  give(pieces: readonly number[]): void {
    void this.#sending.run(async () => await this.#give(pieces))
  }

  /** The worker need not do these any more. */
  drop(pieces: readonly number[]): void {
    const body = Buffer.from(JSON.stringify(pieces))
    void this.#sending.run(async () => await this.#insist(async () => await this.#ask('POST', '/drop', body)))
  }

  async #give(pieces: readonly number[]): Promise<void> {
    // A check is the same piece once more, with a number of its own.
    const { count } = this.#options.list
    let batch: Buffer[] = []
    let bytes = 0
    const send = async (): Promise<void> => {
      const body = Buffer.concat(batch)
      batch = []
      bytes = 0
      if (body.length > 0) await this.#insist(async () => await this.#ask('POST', '/pieces', body))
    }
    for (const piece of pieces) {
      if (this.#options.signal.aborted) return
      try {
        const input = await this.#options.list.read(piece % count)
        const id = `${piece}-${this.#gives++}`
        const mtimeNs = input.file === undefined ? undefined : await this.#sendFile(id, input.file)
        const { text, ...asked } = asAsked(this.#options.command, input)
        const line = `${JSON.stringify({ piece: id, number: 1 + (piece % count), ...asked, mtimeNs, bytes: text.length })}\n`
        batch.push(Buffer.from(line), text)
        bytes += line.length + text.length
      } catch (error) {
        this.#options.onNoInput(piece, (error as Error).message)
      }
      if (bytes > PART_BYTES) await send()
    }
    await send()
  }

  /** Resolves with the file's modification time, as text because a number cannot hold its nanoseconds. */
  async #sendFile(id: string, file: InputFile): Promise<string> {
    await using handle = await open(file.path)
    const { mtimeNs } = await handle.stat({ bigint: true })
    await checkUnchanged(file, await handle.stat())
    const size = file.bytes
    for (let at = 0; at === 0 || at < size; at += PART_BYTES) {
      const part = Buffer.alloc(Math.min(PART_BYTES, size - at))
      await handle.read(part, 0, part.length, at)
      await this.#insist(async () => await this.#ask('POST', `/file?piece=${id}&file=0&at=${at}`, part))
    }
    return String(mtimeNs)
  }

  async #fetchAll(answer: Answer): Promise<Arrived> {
    const { id, output, outputBytes, files } = answer
    const outputFile = output === undefined ? await this.#fetch(id, 'out', outputBytes) : undefined
    const arrivedFiles: Arrived['arrivedFiles'] = []
    const waiting = files.entries()
    const fetchSome = async (): Promise<void> => {
      for (const [index, file] of waiting)
        arrivedFiles[index] = { ...file, at: await this.#fetch(id, index, file.bytes) }
    }
    // All have to be over before another try writes the same files.
    for (const ended of await Promise.allSettled(Array.from({ length: PARALLEL_FILES }, fetchSome)))
      if (ended.status === 'rejected') throw ended.reason
    return { ...answer, outputFile, arrivedFiles }
  }

  async #fetch(id: string, file: number | 'out', bytes: number): Promise<string> {
    const at = join(this.#options.arriving, `${this.#options.replica.id}-${id}-${file}`)
    const stalled = new AbortController()
    using timer = setTimeout(() => stalled.abort(), ANSWER_MS)
    const signal = AbortSignal.any([this.#options.signal, stalled.signal])
    const answer = await this.#open('GET', `/content?piece=${id}&file=${file}`, signal)
    // Throws the worker's reason.
    if (answer.statusCode !== 200) await bodyOf(answer)
    let left = bytes
    await pipeline(
      answer,
      async function* (parts: AsyncIterable<Buffer>) {
        for await (const part of parts) {
          timer.refresh()
          left -= part.length
          if (left < 0) throw new Error('the worker sent more data than it announced')
          yield part
        }
      },
      createWriteStream(at)
    )
    if (left > 0) throw new Error('the worker sent less data than it announced')
    return at
  }

  /** Tries again until it works, or nobody needs it any more. */
  async #insist(work: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#options
    while (!signal.aborted) {
      try {
        await work()
        return this.#delivering.clear()
      } catch (error) {
        if (error instanceof WorkloadError) throw error
        if (!signal.aborted) await this.#delivering.add(error)
        await this.#pause(RETRY_MS)
      }
    }
  }

  async #pause(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.#options.signal }).catch(() => {})
  }

  async #ask(method: string, path: string, body?: Buffer): Promise<Buffer> {
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(ANSWER_MS)])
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

interface Asked {
  command: string[]
  /** Empty for lines of a file. */
  word: string
  files: string[]
  /** Whether its file is executable. */
  executable?: true
  csv?: true
  /** Its standard input, or the content of the file `as`. */
  text: Buffer
  /** The input file that is its standard input. */
  stdin?: string
  as?: string
}

/** What a worker is told of a piece. Without `{}` in the command, the piece is the standard input. */
function asAsked(command: readonly string[], { word, text, file, isCsv }: PieceInput): Asked {
  const placeholders = placeholdersIn(command)
  const isNamed = placeholders.includes('{}')
  const as = text !== undefined && placeholders.length > 0 ? LINES_FILE : undefined
  return {
    command: fillCommand(command, as ?? word, file !== undefined),
    word,
    files: file === undefined ? [] : [file.name],
    ...(file?.isExecutable === true ? { executable: true as const } : {}),
    ...(isCsv === true ? { csv: true as const } : {}),
    text: text ?? (file === undefined && !isNamed ? Buffer.from(`${word}\n`) : Buffer.alloc(0)),
    ...(file !== undefined && !isNamed ? { stdin: file.name } : {}),
    ...(as === undefined ? {} : { as })
  }
}
