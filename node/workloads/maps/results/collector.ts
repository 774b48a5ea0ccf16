/** Stores what workers answer: outputs, files, and why pieces have failed. A full disk delays it, and loses nothing. */
import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { chmod, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { PiecePhase } from '../../../../protocol/map/pieces.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { reasonIn } from '../../../core/text/last-words.ts'
import { Queue } from '../../../core/queues.ts'
import type { PieceList } from '../inputs/piece-list.ts'
import type { MapSetup, MapView } from '../setup.ts'
import type { Arrived } from '../workers/worker-link.ts'
import { type Outcome, Outcomes } from './outcomes.ts'
import { Outputs, RESULTS_FILE } from './outputs.ts'
import { type Owner, ResultFolder } from './result-folder.ts'
import { TABLE_FILE, writeTable } from './table.ts'

const RETRY_MS = 2_000
/** More reasons than this would tell nobody more. */
const MAX_FAILURES = 20

/** 128 plus the number of SIGKILL. A sandbox without memory ends the largest program so. */
const KILLED = 137
const NO_MEMORY = 'it was killed, probably because it exceeded --memory'

/** The standard output and the files of a piece, as files here, by their names. */
export type PieceFiles = ReadonlyMap<string, string>

/** An answer that decides about its piece. */
export interface Final {
  provider: string
  tries: number
  answer: Pick<Arrived, 'piece' | 'exit' | 'tookMs' | 'log' | 'output' | 'outputFile' | 'arrivedFiles' | 'hasSetup'>
}

export class Collector {
  readonly outcomes: Outcomes
  /** The first pieces that have failed. */
  readonly failures: MapView['failures'] = []
  readonly #list: PieceList
  readonly #folder: string
  readonly #outputs: Outputs
  readonly #storing = new Queue()
  readonly #waiting: Final[] = []
  readonly #closed = new AbortController()
  readonly #results: ResultFolder
  #trouble = ''

  private constructor(list: PieceList, folder: string, results: ResultFolder, outcomes: Outcomes, outputs: Outputs) {
    this.#list = list
    this.#folder = folder
    this.#results = results
    this.#outputs = outputs
    this.outcomes = outcomes
  }

  /**
   * Leaves only those results in the folder that hold for this list of pieces.
   * @param dir the folder of the map
   * @param retries whether pieces that have failed are tried again
   * @throws EntryError DAMAGED, DIFFERS
   */
  static async open(dir: string, setup: MapSetup, list: PieceList, retries: boolean): Promise<Collector> {
    const { output: folder, isNumbered = false } = setup
    const results = new ResultFolder(dir, setup)
    await results.open()
    const outcomes = new Outcomes(dir, list, { isNumbered, namesOf: (owner) => results.namesOf(owner) })
    if (retries) outcomes.retry()
    outcomes.redoForSetup()
    await results.retain(outcomes.owners)
    await rm(arrivingIn(folder), { recursive: true, force: true })
    await makeFolder(arrivingIn(folder))
    const outputs = await Outputs.open(dir, folder, outcomes)
    results.written.note(RESULTS_FILE)
    return new Collector(list, folder, results, outcomes, outputs)
  }

  /** What the user has to know about files that were in the way. */
  get warnings(): string[] {
    return this.#results.warnings
  }

  /** Why results cannot be stored at the moment. Empty if they can. */
  get trouble(): string {
    return this.#trouble
  }

  get arriving(): string {
    return arrivingIn(this.#folder)
  }

  /** Resolves when all are on the disk, or after `close`. */
  async store(finals: readonly Final[]): Promise<void> {
    if (finals.length === 0) return
    this.#waiting.push(...finals)
    await this.#storing.run(async () => {
      // The disk is asked once for all that has come meanwhile, also from other workers.
      const all = this.#waiting.splice(0)
      if (all.length === 0) return
      const outcomes: Outcome[] = []
      for (const final of all) {
        const owner = randomUUID()
        const placed = new Map<string, string>()
        await this.#insist(async () => void outcomes.push(await this.#place(final, owner, placed)))
      }
      await this.#insist(async () => {
        await this.#outputs.sync()
        await this.#results.written.sync(outcomes.flatMap(({ files }) => files))
        this.outcomes.save(outcomes)
      })
      await this.#insist(async () => await this.#writeResults(async () => await this.#outputs.arrange()))
    })
  }

  /** Removes what has come with answers that do not count. */
  async discard(answers: readonly Arrived[]): Promise<void> {
    for (const { outputFile, arrivedFiles } of answers)
      for (const file of [...(outputFile === undefined ? [] : [outputFile]), ...arrivedFiles.map(({ at }) => at)])
        await rm(file, { force: true })
  }

  /** The output and the files of a piece that is done, as files. Undefined if it is done anew. */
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
          return [nameAlone(piece, path), join(this.#folder, name)] as const
        })
      ])
    })
  }

  /** Forgets all results of a provider. @returns its pieces */
  async redo(provider: string): Promise<number[]> {
    let pieces: number[] = []
    await this.#storing.run(async () => {
      await this.#insist(async () => void (pieces = this.outcomes.redo(provider)))
      await this.#insist(async () => await this.#results.retain(this.outcomes.owners))
      await this.#insist(async () => await this.#writeResults(async () => await this.#outputs.rearrange()))
    })
    return pieces
  }

  /** Writes the table, and leaves nothing else than results. */
  async finish(): Promise<void> {
    await this.#storing.run(async () => {
      await this.#insist(async () => {
        const { owners, pieces } = this.outcomes
        const { written } = this.#results
        await this.#writeResults(async () => await this.#outputs.arrange())
        const done = owners.filter(({ piece }) => pieces.phaseOf(piece) === PiecePhase.done)
        await this.#results.arrange(done, this.arriving)
        await written.discard(TABLE_FILE)
        await writeTable(this.#folder, this.#list, this.outcomes)
        written.adopt(TABLE_FILE)
        await written.sync([...written.files.keys()])
        await written.save()
      })
      // A later step reads the folder as soon as the map has ended, and parts of late answers are no results.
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

  /** Keeps the record of `results.txt` up to date, so that an edit by the user is recognized. */
  async #writeResults(write: () => Promise<void>): Promise<void> {
    await write()
    this.#results.written.note(RESULTS_FILE)
  }

  async #insist(work: () => Promise<void>): Promise<void> {
    while (!this.#closed.signal.aborted) {
      try {
        await work()
        this.#trouble = ''
        return
      } catch (error) {
        this.#trouble = `results cannot be stored (${(error as Error).message}): free some space; the workers keep them until then`
        await delay(RETRY_MS, undefined, { signal: this.#closed.signal }).catch(() => {})
      }
    }
  }

  /** @param placed the names of the files that an earlier try has moved already, by where they arrived */
  async #place({ provider, tries, answer }: Final, owner: string, placed: Map<string, string>): Promise<Outcome> {
    const { piece, exit, tookMs, log, output, outputFile, arrivedFiles } = answer
    const { offset, bytes } =
      outputFile === undefined
        ? this.#outputs.add(output ?? Buffer.alloc(0))
        : await this.#outputs.addLong(createReadStream(outputFile))
    for (const { path, at, isProgram } of arrivedFiles) {
      if (placed.has(at)) continue
      if (isProgram) await chmod(at, 0o755)
      // What a failed piece has written may be incomplete, and is no result.
      placed.set(at, await this.#results.place({ piece, owner }, exit === 0 ? 'files' : 'failed', path, at))
    }
    if (exit !== 0) await this.#noteFailure({ piece, owner }, exit, log)
    if (outputFile !== undefined) await rm(outputFile, { force: true })
    const outcome = { piece, exit, tookMs, tries, provider, offset, bytes, files: [...placed.values()] }
    return exit === 0 && placed.size === 0 ? outcome : { ...outcome, owner, hasSetup: answer.hasSetup }
  }

  async #noteFailure({ piece, owner }: Owner, exit: number, log: string): Promise<void> {
    const file = join(this.arriving, `log-${owner}`)
    await makeFolder(this.arriving)
    await writeFile(file, log)
    await this.#results.placeLog({ piece, owner }, file)
    if (this.failures.length >= MAX_FAILURES) return
    const words = reasonIn(log.trimEnd().split('\n')) ?? (exit === KILLED ? NO_MEMORY : '')
    const reason = `exit code ${exit}${words === '' ? '' : `: ${words}`}`
    this.failures.push({ piece: piece + 1, input: this.#list.nameOf(piece), reason })
  }
}

/** The name of a piece's file without a folder of the piece's own, so that it is the same for each provider. */
export function nameAlone(piece: number, path: string): string {
  return path.replace(new RegExp(`^piece-${piece + 1}(?:-\\d+)?/`), '')
}

function arrivingIn(folder: string): string {
  return join(folder, '.arriving')
}
