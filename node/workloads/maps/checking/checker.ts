/** Repeats some pieces at other providers, compares the results, and has all pieces done anew that came from a wrong one. */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Checks, MAX_OPINIONS } from '../../../../protocol/map/checks.ts'
import type { Dispatcher } from '../../../../protocol/map/dispatcher.ts'
import { type Collector, nameAlone, type PieceFiles } from '../results/collector.ts'
import type { CheckPlan } from '../setup.ts'
import type { Arrived } from '../workers/worker-link.ts'
import type { Origin } from '../workers/workers.ts'
import { areSame } from './compare.ts'

export interface CheckerOptions {
  plan: CheckPlan | undefined
  collector: Collector
  dispatcher: Dispatcher
  /** All providers that do pieces now. */
  origins: () => Origin[]
  /** The results of this provider are wrong. */
  onWrong: (provider: string) => void
}

export class Checker {
  readonly #options: CheckerOptions
  readonly #checks: Checks
  /** What checks have brought so far of pieces on which providers do not agree yet. The first result is that of the map. */
  readonly #others = new Map<number, PieceFiles[]>()
  /** The names of those files of a stored result that are not compared. */
  readonly #ofWorker = new Map<number, string[]>()
  /** Pieces whose stored result another provider has contradicted, and none has confirmed. */
  readonly #disputed = new Set<number>()
  #comparing = 0
  /** How many results were the same at another provider, or not. */
  compared = 0
  redone = 0

  constructor(options: CheckerOptions) {
    this.#options = options
    const { collector, dispatcher, plan } = options
    const { pieces, wrongProviders } = collector.outcomes
    this.#checks = new Checks(pieces, dispatcher, plan?.share ?? 0, wrongProviders)
  }

  /** Why checks say nothing. Empty if they do. */
  get trouble(): string {
    return this.#checks.isPointless
      ? 'result checks have stopped, because the program is not deterministic: use --tolerance or --compare to define which results count as equal'
      : ''
  }

  /** What the user has to know at the end. Without a provider that breaks the tie, the first result stays. */
  get disputeWarnings(): string[] {
    const [first] = this.#disputed
    if (first === undefined) return []
    const { size } = this.#disputed
    return [
      `providers returned different results for ${size} piece${size === 1 ? '' : 's'}, such as piece ${first + 1}, and no other provider broke the tie, so results may be wrong: if the program is not deterministic, use --tolerance or --compare`
    ]
  }

  /** Whether a comparison is under way, after which pieces may have to be done anew. */
  get isBusy(): boolean {
    return this.#comparing > 0
  }

  isWrong(provider: string): boolean {
    return this.#checks.isWrong(provider)
  }

  isCheck(number: number): boolean {
    return this.#checks.isCheck(number)
  }

  /** Results of a provider are on the disk. */
  async onDone(answers: ReadonlyArray<Pick<Arrived, 'piece' | 'arrivedFiles'>>, provider: string): Promise<void> {
    if (this.#options.plan === undefined) return
    // They were on their way when others had shown that its results are wrong.
    if (this.isWrong(provider)) return await this.#redo(provider)
    for (const { piece, arrivedFiles } of answers) {
      const names = arrivedFiles.flatMap((file) => (file.isOfWorker === true ? nameAlone(piece, file.path) : []))
      if (names.length > 0) this.#ofWorker.set(piece, names)
      else this.#ofWorker.delete(piece)
      this.#checks.begin(piece, provider, Math.random(), this.#alike(provider))
    }
  }

  /** Another provider has done a piece too. */
  async onChecked(provider: string, answer: Arrived): Promise<void> {
    this.#comparing += 1
    try {
      await this.#compare(provider, answer)
    } finally {
      this.#comparing -= 1
    }
  }

  async #compare(provider: string, answer: Arrived): Promise<void> {
    const check = answer.piece
    // A program that fails, for example for lack of memory, says nothing about the results of others.
    if (answer.exit !== 0) return this.cancel(check)
    const piece = this.#checks.pieceOf(check)
    const { collector, plan = {} } = this.#options
    const others = this.#others.get(piece) ?? []
    const same: number[] = []
    let before: PieceFiles[] = []
    try {
      const own = await filesOf(answer, piece, join(collector.arriving, `check-${check}`))
      const all = [...others, own]
      this.#others.set(piece, all)
      const first = await collector.filesOf(piece)
      before = first === undefined ? [] : [without(first, this.#ofWorker.get(piece)), ...others]
      for (const [at, result] of before.entries()) if (await areSame(result, own, plan)) same.push(at)
      // Its output is a copy, unlike its files.
      const copy = first?.get('')
      if (copy !== undefined) await rm(copy, { force: true })
      // The piece is done anew, so this says nothing any more.
      if (this.#others.get(piece) !== all) return
    } catch {
      // A result cannot be read, for example because the user has moved it.
      return this.cancel(check)
    }
    this.compared += 1
    if (same.length === 0) this.#disputed.add(piece)
    else this.#disputed.delete(piece)
    const wrong = this.#checks.answered(check, provider, same)
    if (same.length > 0 || before.length + 1 >= MAX_OPINIONS) await this.#forget(piece)
    for (const one of wrong) await this.#redo(one)
  }

  /** A check cannot be made. */
  cancel(check: number): void {
    const piece = this.#checks.pieceOf(check)
    this.#checks.forget(piece)
    void this.#forget(piece)
  }

  /** Gives up checks for which there is no other provider. */
  giveUpStuck(): void {
    if (!this.#options.dispatcher.isStuck) return
    this.#checks.forgetAll()
    for (const piece of this.#others.keys()) void this.#forget(piece)
  }

  async #redo(provider: string): Promise<void> {
    const { collector, onWrong } = this.#options
    this.#comparing += 1
    onWrong(provider)
    for (const piece of await collector.redo(provider)) {
      this.#checks.reopen(piece)
      this.#disputed.delete(piece)
      await this.#forget(piece)
      this.redone += 1
    }
    this.#comparing -= 1
  }

  async #forget(piece: number): Promise<void> {
    const files = this.#others.get(piece) ?? []
    this.#others.delete(piece)
    for (const result of files) for (const file of result.values()) await rm(file, { force: true })
  }

  /** Providers whose results would say little: neighbours of this one and, if bytes count, those with other GPUs. */
  #alike(provider: string): string[] {
    const { origins, plan } = this.#options
    const all = origins()
    const own = all.find((one) => one.provider === provider)
    const isByBytes = plan?.tolerance === undefined && plan?.program === undefined
    const able = all.filter((one) => one.provider !== provider && (!isByBytes || one.model === own?.model))
    const distant = able.filter(({ place }) => place === '' || place !== own?.place)
    const best = distant.length > 0 ? distant : able
    return all.filter((one) => !best.includes(one)).map((one) => one.provider)
  }
}

function without(files: PieceFiles, names: readonly string[] = []): PieceFiles {
  const rest = new Map(files)
  for (const name of names) rest.delete(name)
  return rest
}

/** The output becomes a file too. Files that belong to the worker are removed. */
async function filesOf({ output, outputFile, arrivedFiles }: Arrived, piece: number, at: string): Promise<PieceFiles> {
  if (outputFile === undefined) await writeFile(at, output ?? '')
  for (const file of arrivedFiles) if (file.isOfWorker === true) await rm(file.at, { force: true })
  const compared = arrivedFiles.filter((file) => file.isOfWorker !== true)
  return new Map([['', outputFile ?? at], ...compared.map((file) => [nameAlone(piece, file.path), file.at] as const)])
}
