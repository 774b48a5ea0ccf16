/**
 * Runs one map: assigns pieces to workers (the jobs that run them) with `protocol/map`, and ends once every piece has
 * succeeded or failed. A piece's phase is `open` until then, and `aside` if it has failed. A check re-runs a piece on
 * another provider to verify its result.
 */
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { Dispatcher } from '../../../protocol/map/dispatcher.ts'
import { PiecePhase } from '../../../protocol/map/pieces.ts'
import { wantedWorkers } from '../../../protocol/map/size.ts'
import { type Acceptance, type Hazard, judge } from '../../jobs/hazards.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import type { Run } from '../base/runs.ts'
import { SavedState } from '../base/saved-state.ts'
import { Checker } from './checking/checker.ts'
import { PieceList } from './inputs/piece-list.ts'
import { Collector, type FinalResult } from './results/collector.ts'
import type { MapSetup, MapView } from './setup.ts'
import type { DownloadedResult } from './workers/worker-link.ts'
import { type MapNode, Workers } from './workers/workers.ts'
import { omitUndefined } from '../../core/given.ts'
import { ALL_RESULTS } from './results/result-folder.ts'
import { MapState } from './state.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { type Costs, costView, roundedCosts, withUsage } from './results/costs.ts'
import { billedGraceMs } from '../../../protocol/fit/paid-grace.ts'
import { pricesOf } from '../base/program-job.ts'
import { STOP_REQUESTED } from '../base/stop-reason.ts'

/** The interval for detecting stragglers and updating the progress. */
const TICK_MS = 1_000
/** How often the map's cost is saved to the journal. */
const COST_SAVE_INTERVAL_MS = 60_000
/** Jobs take about this long to stop, and are billed until then. */
const JOB_STOP_MS = 5_000
/** At node shutdown, the maximum wait for a map that is already ending. */
const SHUTDOWN_WAIT_MS = 5_000
/** The program is considered broken if this many pieces fail before any succeeds. */
const MAX_INITIAL_FAILURES = 10
/** An upper bound on workers, higher than anyone can lease. */
const MAX_WORKERS = 1_000
/** A limit is needed, because workers can send any number of warnings. */
const MAX_WARNINGS = 20
const NOTHING_CHECKED_WARNING =
  '--check compared no results in this run: it checks only a share of the newly done pieces, and needs a second provider with the same GPU model'

export interface MapRunOptions {
  node: MapNode
  folder: WorkloadFolder<MapSetup>
  /** The directory with one log subdirectory per job. */
  logs: string
  setup: MapSetup
  /** Whether jobs from before a node restart may still be running. */
  isResumed: boolean
  acceptance: Acceptance
  /** A monotonic clock, in ms. */
  now: () => number
  onChange: () => void
}

export class MapRun implements Run<MapView> {
  /** Resolves when the map has ended, or this node has stopped managing it. */
  readonly left: Promise<void>
  readonly #options: MapRunOptions
  readonly #state: SavedState<MapSetup>
  readonly #collector: Collector
  readonly #dispatcher: Dispatcher
  readonly #checker: Checker
  readonly #workers: Workers
  readonly #closed = Promise.withResolvers<void>()
  readonly #timer: NodeJS.Timeout
  readonly #warnings: Set<string>
  readonly #resultWarnings: Set<string>
  /** Why the results are incomplete, if the program misbehaved after its loop over `swarm.pieces()`. */
  #loopProblem: string | undefined
  readonly #findings: Hazard[]
  #isEnding = false
  /** The number of check results that are being compared. The map cannot end until it is 0. */
  #comparing = 0
  /** The cost so far, and the time up to which it is counted. */
  #spent: Costs
  #countedAt: number
  #savedAt: number
  /** Starts at the current time, so that it keeps increasing across node restarts. */
  #version = Date.now()

  private constructor(options: MapRunOptions, list: PieceList, collector: Collector) {
    const { node, folder, logs, setup, now } = options
    this.#options = options
    this.#collector = collector
    this.#warnings = new Set(setup.warnings)
    const isReused = collector.outcomes.pieces.total(PiecePhase.done) > 0
    this.#resultWarnings = new Set(isReused ? setup.resultWarnings : [])
    this.#findings = isReused ? [...(setup.findings ?? [])] : []
    this.#loopProblem = setup.loopProblem
    this.left = this.#closed.promise
    this.#spent = collector.outcomes.spent
    this.#countedAt = this.#savedAt = now()
    this.#state = new SavedState(folder, setup, () => this.#notify())
    this.#dispatcher = new Dispatcher(collector.outcomes.pieces)
    this.#checker = new Checker({
      plan: setup.check,
      collector,
      dispatcher: this.#dispatcher,
      origins: () => this.#workers.origins,
      onWrong: (provider) => this.#workers.dismiss(provider)
    })
    this.#workers = new Workers({
      isWrong: (provider) => this.#checker.isWrong(provider),
      node,
      folder,
      logs,
      setup,
      now,
      list,
      dispatcher: this.#dispatcher,
      resultPaths: ALL_RESULTS.map((entry) => join(setup.output, entry)),
      arriving: collector.arriving,
      wanted: () => this.#desiredWorkers(),
      isWanted: (piece) => this.#phaseOf(piece) === PiecePhase.open,
      onAnswers: async ({ job, provider }, answers) => await this.#onResults(job, provider, answers),
      onNoInput: (piece, reason) => {
        // Another worker may have completed it meanwhile.
        if (this.#phaseOf(piece) === PiecePhase.open) this.#failPiece(piece, '', reason)
      },
      onLost: (piece, provider, reason) => this.#failPiece(piece, provider, reason),
      onWarning: (warning) => {
        if (this.#resultWarnings.size < MAX_WARNINGS) this.#resultWarnings.add(warning)
      },
      onDropped: (warning) => {
        if (this.#warnings.size < MAX_WARNINGS) this.#warnings.add(warning)
      },
      onMissing: (warning) => this.#addFinding({ code: 'missing-files', kind: 'missing', warning }),
      onLoopProblem: (problem) => {
        this.#loopProblem ??= problem
        // Persist it, because the worker that reported it is gone after a node restart.
        void this.#state.changeWithRetry((saved) => ({ ...saved, loopProblem: this.#loopProblem }))
      },
      onChange: () => this.#onChange(),
      // Not awaited, to avoid a deadlock: ending waits for the job submission in progress, which waits for this call.
      giveUp: async (reason) => void this.end(MapState.failed, reason)
    })
    this.#timer = setInterval(() => this.#onTick(), TICK_MS).unref()
  }

  /** Starts or resumes a map. @throws WorkloadError INPUT, DAMAGED */
  static async start(options: MapRunOptions): Promise<MapRun> {
    const { folder, setup, isResumed } = options
    const list = await PieceList.of(setup.sources)
    // A user who re-runs the command may have fixed the problem, so failed pieces are retried.
    const run = new MapRun(options, list, await Collector.open(folder.dir, setup, list, !isResumed))
    if (isResumed) run.#workers.resume()
    run.#onChange()
    return run
  }

  get setup(): MapSetup {
    return this.#state.value
  }

  get view(): MapView {
    const { name, output, openedAt, end } = this.setup
    const { pieces } = this.#collector.outcomes
    const workers = this.#workers.views
    const remaining = pieces.total(PiecePhase.open)
    const readyWorkers = workers.filter(({ state }) => state === 'ready').length
    const { meanMs } = this.#dispatcher
    const leftMs =
      meanMs === undefined || readyWorkers === 0 || remaining === 0
        ? undefined
        : Math.round((remaining * meanMs) / readyWorkers)
    const remainingCosts = leftMs === undefined ? undefined : withUsage({}, this.#workers.billing, leftMs)
    return {
      name,
      command: this.setup.job.command,
      state: end?.state ?? MapState.running,
      reason: end?.reason ?? '',
      note: this.#statusNote(readyWorkers),
      pieces: pieces.count,
      done: pieces.total(PiecePhase.done),
      failed: pieces.total(PiecePhase.aside),
      workers,
      output,
      openedAt,
      ...omitUndefined({ endedAt: end?.at, leftMs, hazards: end?.hazards, strict: this.#options.acceptance.strict }),
      ...costView(this.#spent, remainingCosts),
      ...pricesOf(this.setup.job, this.setup),
      checked: this.#checker.compared,
      redone: this.#checker.redone,
      wrongProviders: [...this.#collector.outcomes.wrongProviders],
      failures: this.#collector.failures,
      warnings: [...new Set([...this.#warnings, ...this.#resultWarnings, ...this.#collector.warnings])],
      version: this.#version
    }
  }

  isOver(): boolean {
    return this.setup.end !== undefined
  }

  async stop(): Promise<void> {
    await this.end(MapState.stopped, STOP_REQUESTED)
  }

  /** Ends the map and stops its jobs. Completed results are kept. */
  async end(state: Exclude<MapState, 'running'>, reason: string): Promise<void> {
    if (this.#isEnding) return await this.left
    this.#isEnding = true
    clearInterval(this.#timer)
    const isComplete = state === MapState.completed
    if (isComplete) await this.#workers.endLoops()
    this.#countCost()
    // Stop the jobs first: they are billed until they end, and a full disk can delay the remaining steps for a long
    // time.
    const jobsStopped = this.#workers.end()
    await this.#collector.finish()
    // Wait for the jobs to end, or a script's next job would find these providers busy.
    if (isComplete) await this.#workers.ended(JOB_STOP_MS)
    for (const warning of await this.#workers.warnings()) this.#resultWarnings.add(warning)
    for (const warning of this.#checker.skipWarnings) this.#resultWarnings.add(warning)
    for (const warning of this.#checker.disputeWarnings) this.#addFinding({ code: 'disputed', kind: 'wrong', warning })
    const hazards = this.#findings.length === 0 ? undefined : judge(this.#findings, this.#options.acceptance)
    if (isComplete && this.setup.check !== undefined && this.#checker.compared === 0)
      this.#warnings.add(NOTHING_CHECKED_WARNING)
    const resultWarnings = [...this.#resultWarnings]
    const loopProblem = this.#loopProblem
    const { pieces, done, failed, failures, checked, redone, wrongProviders, warnings } = this.view
    const checks = { checked, redone, wrongProviders, hazards }
    const outcome =
      isComplete && loopProblem !== undefined ? { state: MapState.failed, reason: loopProblem } : { state, reason }
    const end = { ...outcome, at: Date.now(), pieces, done, failed, failures, ...costView(this.#spent), ...checks }
    await this.#state.changeWithRetry((setup) => ({ ...setup, warnings, resultWarnings, loopProblem, end }))
    this.#notify()
    await jobsStopped
    await this.#close()
  }

  /** Stops managing the map at node shutdown. Its jobs keep running. */
  async leave(): Promise<void> {
    if (this.#isEnding) return await this.#waitForEndOrClose()
    this.#isEnding = true
    clearInterval(this.#timer)
    await this.#workers.leave()
    await this.#close()
  }

  /**
   * Waits briefly for the map to finish ending. If it cannot, as with a full disk, it is ended after the node restarts.
   */
  async #waitForEndOrClose(): Promise<void> {
    const cancelWait = new AbortController()
    void this.left.then(() => cancelWait.abort())
    if (await delay(SHUTDOWN_WAIT_MS, true, { signal: cancelWait.signal }).catch(() => false)) await this.#close()
  }

  async #close(): Promise<void> {
    this.#saveCost()
    await Promise.all([this.#collector.close(), this.#state.close()])
    this.#closed.resolve()
  }

  /** Saves it at once, because the worker that reported it may be gone after a node restart. */
  #addFinding(finding: Hazard): void {
    if (this.#findings.some(({ code }) => code === finding.code)) return
    this.#findings.push(finding)
    void this.#state.changeWithRetry((saved) => ({ ...saved, findings: this.#findings }))
  }

  #phaseOf(piece: number): PiecePhase {
    return this.#collector.outcomes.pieces.phaseOf(piece)
  }

  #onTick(): void {
    this.#countCost()
    const { maxCostMicro = Infinity, job } = this.setup
    const currency = job.needs.limitUnit ?? CREDITS
    const graceMs = currency === CREDITS ? 0 : billedGraceMs(job.times?.graceMs)
    const shutdownCostMicro = withUsage({}, this.#workers.billing, JOB_STOP_MS + graceMs)[currency] ?? 0
    if (this.#options.now() - this.#savedAt > COST_SAVE_INTERVAL_MS) this.#saveCost()
    const reserve = graceMs > 0 ? ', including the reserve for --grace' : ''
    // Stop early enough to cover the cost of shutting the jobs down.
    if (shutdownCostMicro > 0 && (this.#spent[currency] ?? 0) + shutdownCostMicro >= maxCostMicro)
      void this.end(
        MapState.stopped,
        `it reached --max-cost${reserve}: run the same command with a higher limit to resume`
      )
    else this.#onChange()
  }

  #countCost(): void {
    const now = this.#options.now()
    this.#spent = withUsage(this.#spent, this.#workers.billing, now - this.#countedAt)
    this.#countedAt = now
  }

  #saveCost(): void {
    this.#savedAt = this.#options.now()
    try {
      this.#collector.outcomes.spent = roundedCosts(this.#spent)
    } catch {
      // The disk is full, which the collector reports too. The save is retried in a minute.
    }
  }

  #desiredWorkers(): number {
    if (this.#isEnding) return 0
    return wantedWorkers({
      left: this.#collector.outcomes.pieces.total(PiecePhase.open),
      retries: this.#dispatcher.retries,
      meanMs: this.#dispatcher.meanMs,
      placed: this.#workers.placed,
      isCrowded: this.#workers.isCrowded,
      most: MAX_WORKERS,
      untilMs: this.setup.doneBy === undefined ? undefined : this.setup.doneBy - Date.now()
    })
  }

  async #onResults(job: string, provider: string, results: readonly DownloadedResult[]): Promise<void> {
    if (this.#checker.isWrong(provider)) return
    const finalResults: FinalResult[] = []
    const checks: DownloadedResult[] = []
    const unused: DownloadedResult[] = []
    for (const answer of results) {
      const { piece, exit, tookMs } = answer
      const isCheck = this.#checker.isCheck(piece)
      const tries = this.#dispatcher.triesOf(piece) + 1
      const end = { isFine: isCheck || exit === 0, tookMs }
      // `late`: the piece is already finished, or no longer assigned to this worker. `again`: the piece failed, and
      // will be retried.
      const verdict = this.#dispatcher.answer(job, piece, end, this.#options.now())
      if (verdict === 'late' || verdict === 'again') unused.push(answer)
      else if (isCheck) {
        // Close the check now: another worker may be running it too, and its result would be a duplicate.
        this.#collector.outcomes.pieces.set(piece, PiecePhase.none)
        checks.push(answer)
      } else finalResults.push({ provider, tries, answer })
    }
    this.#comparing += checks.length
    // Dispatch the next pieces without waiting for the disk.
    this.#workers.reconcile()
    await this.#collector.store(finalResults)
    const done = finalResults.flatMap(({ answer }) => (answer.exit === 0 ? answer : []))
    await this.#checker.onDone(done, provider)
    for (const answer of checks) await this.#checker.onChecked(provider, answer)
    this.#comparing -= checks.length
    await this.#collector.discard(unused)
    this.#checkForEnd()
  }

  /** Marks a piece as failed without a result from a worker. */
  #failPiece(piece: number, provider: string, log: string): void {
    if (this.#checker.isCheck(piece)) return this.#checker.cancel(piece)
    const { pieces } = this.#collector.outcomes
    pieces.set(piece, PiecePhase.aside)
    const answer = { piece, exit: 1, tookMs: 0, log, output: undefined, outputFile: undefined, arrivedFiles: [] }
    const tries = this.#dispatcher.triesOf(piece)
    void this.#collector.store([{ provider, tries, answer }]).then(() => this.#checkForEnd())
  }

  #checkForEnd(): void {
    if (this.#comparing > 0 || this.#checker.isBusy) return
    this.#checker.giveUpStuck()
    const { pieces, isComplete } = this.#collector.outcomes
    const failedCount = pieces.total(PiecePhase.aside)
    if (isComplete) void this.end(MapState.completed, '')
    else if (pieces.total(PiecePhase.done) === 0 && failedCount >= MAX_INITIAL_FAILURES)
      void this.end(
        MapState.failed,
        `the first ${failedCount} pieces all failed: fix the program and run the same command again`
      )
  }

  #onChange(): void {
    if (this.#isEnding) return
    this.#workers.reconcile()
    this.#checkForEnd()
    this.#notify()
  }

  #notify(): void {
    this.#version += 1
    this.#options.onChange()
  }

  #statusNote(readyWorkers: number): string {
    const workerFailure =
      readyWorkers === 0 && this.#workers.trouble !== '' ? `the last worker ended: ${this.#workers.trouble}` : ''
    return [
      this.#state.trouble,
      this.#collector.trouble || this.#workers.storeError,
      this.#checker.problem,
      workerFailure,
      this.#workers.waitsFor
    ]
      .filter((part) => part !== '')
      .join('; ')
  }
}
