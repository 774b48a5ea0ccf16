/**
 * Verifies a map's results: re-runs a sample of pieces on other providers and compares the results. If a provider is
 * found to be wrong, all its pieces are redone.
 */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Checks, MAX_RESULTS_PER_PIECE } from '../../../../protocol/map/checks.ts'
import type { Dispatcher } from '../../../../protocol/map/dispatcher.ts'
import { type Collector, withoutPieceDir, type PieceFiles } from '../results/collector.ts'
import type { CheckPlan } from '../setup.ts'
import type { DownloadedResult } from '../workers/worker-link.ts'
import type { Origin } from '../workers/workers.ts'
import { areSame } from './compare.ts'

export interface CheckerOptions {
  plan: CheckPlan | undefined
  collector: Collector
  dispatcher: Dispatcher
  /** The providers that are currently running pieces, each with its GPU `model` and its network prefix (`place`). */
  origins: () => Origin[]
  /** Called when a provider's results are found to be wrong. */
  onWrong: (provider: string) => void
}

export class Checker {
  readonly #options: CheckerOptions
  readonly #checks: Checks
  /**
   * The check results so far for each piece on which providers do not agree yet. In a comparison, the map's stored
   * result has index 0, and these follow.
   */
  readonly #checkResults = new Map<number, PieceFiles[]>()
  /**
   * For each piece, the stored files that belong to the worker (the job that runs pieces on a provider) rather than the
   * piece, and so are not compared.
   */
  readonly #workerFiles = new Map<number, string[]>()
  /** Pieces whose stored result another provider has contradicted, and none has confirmed. */
  readonly #disputed = new Set<number>()
  /** Pieces whose check was given up. */
  readonly #abandoned = new Set<number>()
  #comparing = 0
  /** The number of results that were compared with another provider's, and of pieces that were redone. */
  compared = 0
  redone = 0

  constructor(options: CheckerOptions) {
    this.#options = options
    const { collector, dispatcher, plan } = options
    const { pieces, wrongProviders } = collector.outcomes
    this.#checks = new Checks(pieces, dispatcher, plan?.share ?? 0, wrongProviders)
  }

  /** Why checks have stopped. Empty while they are working. */
  get problem(): string {
    return this.#checks.isNondeterministic
      ? 'result checks have stopped, because the program is not deterministic: use --tolerance or --compare to define which results count as equal'
      : ''
  }

  /** Final warnings about unresolved disputes. If no provider breaks a tie, the first result is kept. */
  get disputeWarnings(): string[] {
    const [first] = this.#disputed
    if (first === undefined) return []
    const { size } = this.#disputed
    return [
      `providers returned different results for ${size} piece${size === 1 ? '' : 's'}, such as piece ${first + 1}, and no other provider broke the tie, so results may be wrong: if the program is not deterministic, use --tolerance or --compare`
    ]
  }

  /** A final warning about abandoned checks. A map that compared nothing has its own. */
  get skipWarnings(): string[] {
    const skipped = [...this.#abandoned].filter((piece) => !this.#disputed.has(piece)).length
    if (skipped === 0 || this.compared === 0) return []
    return [
      `--check skipped ${skipped} of ${skipped + this.compared} checks, so those results are unverified: the map had no worker on a second suitable provider, or the check failed to run`
    ]
  }

  /** Whether a comparison is in progress, which may cause pieces to be redone. */
  get isBusy(): boolean {
    return this.#comparing > 0
  }

  isWrong(provider: string): boolean {
    return this.#checks.isWrong(provider)
  }

  isCheck(number: number): boolean {
    return this.#checks.isCheck(number)
  }

  /** Called once a provider's results are saved to disk. */
  async onDone(
    results: ReadonlyArray<Pick<DownloadedResult, 'piece' | 'arrivedFiles'>>,
    provider: string
  ): Promise<void> {
    if (this.#options.plan === undefined) return
    // These results were in flight when the provider was found to be wrong.
    if (this.isWrong(provider)) return await this.#redo(provider)
    for (const { piece, arrivedFiles } of results) {
      const names = arrivedFiles.flatMap((file) => (file.isOfWorker === true ? withoutPieceDir(piece, file.path) : []))
      if (names.length > 0) this.#workerFiles.set(piece, names)
      else this.#workerFiles.delete(piece)
      this.#checks.begin(piece, provider, Math.random(), this.#unsuitableCheckers(provider))
    }
  }

  /** Called with the result of a check, in which another provider re-ran a piece. */
  async onChecked(provider: string, checkResult: DownloadedResult): Promise<void> {
    this.#comparing += 1
    try {
      await this.#compare(provider, checkResult)
    } finally {
      this.#comparing -= 1
    }
  }

  async #compare(provider: string, checkResult: DownloadedResult): Promise<void> {
    const check = checkResult.piece
    // A failed run, for example from lack of memory, is no evidence about the other results.
    if (checkResult.exit !== 0) return this.cancel(check)
    const piece = this.#checks.pieceOf(check)
    const { collector, plan = {} } = this.#options
    const earlierChecks = this.#checkResults.get(piece) ?? []
    const matchingIndexes: number[] = []
    let priorResults: PieceFiles[] = []
    try {
      const checkFiles = await filesOf(checkResult, piece, join(collector.arriving, `check-${check}`))
      const allChecks = [...earlierChecks, checkFiles]
      this.#checkResults.set(piece, allChecks)
      const storedResult = await collector.filesOf(piece)
      priorResults =
        storedResult === undefined ? [] : [withoutFiles(storedResult, this.#workerFiles.get(piece)), ...earlierChecks]
      for (const [index, result] of priorResults.entries())
        if (await areSame(result, checkFiles, plan)) matchingIndexes.push(index)
      // The stored result's stdout is a temporary copy, unlike its other files, so delete it.
      const stdoutCopy = storedResult?.get('')
      if (stdoutCopy !== undefined) await rm(stdoutCopy, { force: true })
      // The piece is being redone, so this comparison is obsolete.
      if (this.#checkResults.get(piece) !== allChecks) return
    } catch {
      // A result cannot be read, for example because the user has moved it.
      return this.cancel(check)
    }
    this.compared += 1
    if (matchingIndexes.length === 0) this.#disputed.add(piece)
    else this.#disputed.delete(piece)
    const wrongProviders = this.#checks.recordResult(check, provider, matchingIndexes)
    if (matchingIndexes.length > 0 || priorResults.length + 1 >= MAX_RESULTS_PER_PIECE)
      await this.#discardCheckResults(piece)
    for (const one of wrongProviders) await this.#redo(one)
  }

  /** Abandons a check that cannot be completed. */
  cancel(check: number): void {
    const piece = this.#checks.pieceOf(check)
    this.#checks.forget(piece)
    this.#abandoned.add(piece)
    void this.#discardCheckResults(piece)
  }

  /** Abandons the checks that no other provider can run. */
  giveUpStuck(): void {
    if (!this.#options.dispatcher.isStuck) return
    for (const piece of this.#checks.forgetAll()) this.#abandoned.add(piece)
    for (const piece of this.#checkResults.keys()) void this.#discardCheckResults(piece)
  }

  async #redo(provider: string): Promise<void> {
    const { collector, onWrong } = this.#options
    this.#comparing += 1
    onWrong(provider)
    for (const piece of await collector.redo(provider)) {
      this.#checks.reopen(piece)
      this.#abandoned.delete(piece)
      this.#disputed.delete(piece)
      await this.#discardCheckResults(piece)
      this.redone += 1
    }
    this.#comparing -= 1
  }

  async #discardCheckResults(piece: number): Promise<void> {
    const files = this.#checkResults.get(piece) ?? []
    this.#checkResults.delete(piece)
    for (const result of files) for (const file of result.values()) await rm(file, { force: true })
  }

  /**
   * The providers that should not check this one. They have a different GPU model while results are compared byte for
   * byte, or they share its network prefix and there is an alternative.
   */
  #unsuitableCheckers(provider: string): string[] {
    const { origins, plan } = this.#options
    const allOrigins = origins()
    const checkedOrigin = allOrigins.find((one) => one.provider === provider)
    const isByteExact = plan?.tolerance === undefined && plan?.program === undefined
    const comparable = allOrigins.filter(
      (one) => one.provider !== provider && (!isByteExact || one.model === checkedOrigin?.model)
    )
    const independent = comparable.filter(({ place }) => place === '' || place !== checkedOrigin?.place)
    const best = independent.length > 0 ? independent : comparable
    return allOrigins.filter((one) => !best.includes(one)).map((one) => one.provider)
  }
}

function withoutFiles(files: PieceFiles, names: readonly string[] = []): PieceFiles {
  const rest = new Map(files)
  for (const name of names) rest.delete(name)
  return rest
}

/**
 * The files of a result, with its stdout written to a file too, under the key ''. Files that belong to the worker are
 * deleted.
 */
async function filesOf(
  { output, outputFile, arrivedFiles }: DownloadedResult,
  piece: number,
  stdoutPath: string
): Promise<PieceFiles> {
  if (outputFile === undefined) await writeFile(stdoutPath, output ?? '')
  for (const file of arrivedFiles) if (file.isOfWorker === true) await rm(file.at, { force: true })
  const compared = arrivedFiles.filter((file) => file.isOfWorker !== true)
  return new Map([
    ['', outputFile ?? stdoutPath],
    ...compared.map((file) => [withoutPieceDir(piece, file.path), file.at] as const)
  ])
}
