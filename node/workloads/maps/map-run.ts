/** Runs one map: decides with `protocol/map` who does what, and ends when all pieces are over. */
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { Dispatcher } from '../../../protocol/map/dispatcher.ts'
import { PiecePhase } from '../../../protocol/map/pieces.ts'
import { wantedWorkers } from '../../../protocol/map/size.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import type { Run } from '../base/runs.ts'
import { SavedState } from '../base/saved-state.ts'
import { Checker } from './checking/checker.ts'
import { PieceList } from './inputs/piece-list.ts'
import { Collector, type Final } from './results/collector.ts'
import type { MapSetup, MapView } from './setup.ts'
import type { Arrived } from './workers/worker-link.ts'
import { runningJobs } from './workers/running-jobs.ts'
import { type MapNode, Workers } from './workers/workers.ts'
import { given } from '../../core/given.ts'
import { ALL_RESULTS } from './results/result-folder.ts'
import { MapState } from './state.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { type Costs, costView, estimatedCost, roundedCosts, withUsage } from './results/costs.ts'
import { billedGraceMs } from '../../../protocol/fit/paid-grace.ts'
import { pricesOf } from '../base/program-job.ts'

/** How often slow pieces are looked for, and people see how far it is. */
const TICK_MS = 1_000
/** The journal has what a map costs no older than this. */
const COST_MS = 60_000
/** Jobs take about this long to end, and cost until then. */
const ENDING_MS = 5_000
/** A node that ends waits no longer than this for a map that is ending too. */
const LEAVE_MS = 5_000
/** If so many of the first pieces fail and none is done, the program is taken to be wrong. */
const HOPELESS = 10
/** More than anybody can lease. */
const MOST_WORKERS = 1_000
/** Workers can send any number of warnings. */
const MAX_WARNINGS = 20
const NONE_CHECKED =
  '--check compared no results in this run: it checks only a share of the newly done pieces, and needs a second provider with the same GPU model'

export interface MapRunOptions {
  node: MapNode
  folder: WorkloadFolder<MapSetup>
  /** Folder with a folder for the log of each job. */
  logs: string
  setup: MapSetup
  /** Whether jobs of an earlier life of this node may still run. */
  isResumed: boolean
  /** Monotonic, ms. */
  now: () => number
  onChange: () => void
}

export class MapRun implements Run<MapView> {
  readonly left: Promise<void>
  readonly #options: MapRunOptions
  readonly #state: SavedState<MapSetup>
  readonly #collector: Collector
  readonly #dispatcher: Dispatcher
  readonly #checker: Checker
  readonly #workers: Workers
  readonly #left = Promise.withResolvers<void>()
  readonly #timer: NodeJS.Timeout
  readonly #warnings: Set<string>
  readonly #resultWarnings: Set<string>
  #loopProblem: string | undefined
  #isEnding = false
  /** Answers to checks that are being compared. Until then, the map is not over. */
  #comparing = 0
  /** What it has cost, and until when. */
  #spent: Costs
  #countedAt: number
  #savedAt: number
  /** Begins with the time, so that it also grows when the node is restarted. */
  #version = Date.now()

  private constructor(options: MapRunOptions, list: PieceList, collector: Collector) {
    const { node, folder, logs, setup, now } = options
    this.#options = options
    this.#collector = collector
    this.#warnings = new Set(setup.warnings)
    const isReused = collector.outcomes.pieces.total(PiecePhase.done) > 0
    this.#resultWarnings = new Set(isReused ? setup.resultWarnings : [])
    this.#loopProblem = setup.loopProblem
    this.left = this.#left.promise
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
      wanted: () => this.#wanted(),
      isWanted: (piece) => this.#phaseOf(piece) === PiecePhase.open,
      onAnswers: async ({ job, provider }, answers) => await this.#onAnswers(job, provider, answers),
      onNoInput: (piece, reason) => {
        // Another worker may have done it meanwhile.
        if (this.#phaseOf(piece) === PiecePhase.open) this.#setAside(piece, '', reason)
      },
      onLost: (piece, provider, reason) => this.#setAside(piece, provider, reason),
      onWarning: (warning) => {
        if (this.#resultWarnings.size < MAX_WARNINGS) this.#resultWarnings.add(warning)
      },
      onDropped: (warning) => {
        if (this.#warnings.size < MAX_WARNINGS) this.#warnings.add(warning)
      },
      onLoopProblem: (problem) => {
        this.#loopProblem ??= problem
        // Its worker is gone after a restart of the node.
        void this.#state.settle((saved) => ({ ...saved, loopProblem: this.#loopProblem }))
      },
      onChange: () => this.#onChange(),
      // The end waits for the job that is just being submitted, and that one for this call.
      giveUp: async (reason) => void this.end(MapState.failed, reason)
    })
    this.#timer = setInterval(() => this.#onTick(), TICK_MS).unref()
  }

  /** Starts a map, or goes on with it. @throws EntryError INPUT, DAMAGED */
  static async start(options: MapRunOptions): Promise<MapRun> {
    const { node, folder, logs, setup, isResumed } = options
    const list = await PieceList.of(setup.sources)
    // Who enters the command again has perhaps mended what was wrong, so failed pieces are tried again.
    const run = new MapRun(options, list, await Collector.open(folder.dir, setup, list, !isResumed))
    node.costs.seed(folder.workload, estimatedCost(costView(run.#spent)), runningJobs(node, logs))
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
    const left = pieces.total(PiecePhase.open)
    const ready = workers.filter(({ state }) => state === 'ready').length
    const { meanMs } = this.#dispatcher
    const leftMs = meanMs === undefined || ready === 0 || left === 0 ? undefined : Math.round((left * meanMs) / ready)
    const leftCosts = leftMs === undefined ? undefined : withUsage({}, this.#workers.billing, leftMs)
    return {
      name,
      command: this.setup.job.command,
      state: end?.state ?? MapState.running,
      reason: end?.reason ?? '',
      note: this.#note(ready),
      pieces: pieces.count,
      done: pieces.total(PiecePhase.done),
      failed: pieces.total(PiecePhase.aside),
      workers,
      output,
      openedAt,
      ...given({ endedAt: end?.at, leftMs }),
      ...costView(this.#spent, leftCosts),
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
    await this.end(MapState.stopped, 'asked for')
  }

  /** Ends the map and its jobs. What is done stays. */
  async end(state: Exclude<MapState, 'running'>, reason: string): Promise<void> {
    if (this.#isEnding) return await this.left
    this.#isEnding = true
    clearInterval(this.#timer)
    const isComplete = state === MapState.completed
    if (isComplete) await this.#workers.endLoops()
    this.#countCost()
    // Jobs cost until they end, and a full disk can delay the rest for long.
    const ended = this.#workers.end()
    await this.#collector.finish()
    // Otherwise a script's next job finds these providers busy.
    if (isComplete) await this.#workers.ended(ENDING_MS)
    for (const warning of await this.#workers.packageWarnings()) this.#resultWarnings.add(warning)
    for (const warning of this.#checker.disputeWarnings) this.#resultWarnings.add(warning)
    if (isComplete && this.setup.check !== undefined && this.#checker.compared === 0) this.#warnings.add(NONE_CHECKED)
    const resultWarnings = [...this.#resultWarnings]
    const loopProblem = this.#loopProblem
    const { pieces, done, failed, failures, checked, redone, wrongProviders, warnings } = this.view
    const checks = { checked, redone, wrongProviders }
    const outcome =
      isComplete && loopProblem !== undefined ? { state: MapState.failed, reason: loopProblem } : { state, reason }
    const end = { ...outcome, at: Date.now(), pieces, done, failed, failures, ...costView(this.#spent), ...checks }
    await this.#state.settle((setup) => ({ ...setup, warnings, resultWarnings, loopProblem, end }))
    this.#notify()
    await ended
    await this.#close()
  }

  async leave(): Promise<void> {
    if (this.#isEnding) return await this.#leaveEnding()
    this.#isEnding = true
    clearInterval(this.#timer)
    await this.#workers.leave()
    await this.#close()
  }

  /** If the disk is full, the next life of this node ends the map. */
  async #leaveEnding(): Promise<void> {
    const over = new AbortController()
    void this.left.then(() => over.abort())
    if (await delay(LEAVE_MS, true, { signal: over.signal }).catch(() => false)) await this.#close()
  }

  async #close(): Promise<void> {
    this.#saveCost()
    await Promise.all([this.#collector.close(), this.#state.close()])
    this.#left.resolve()
  }

  #phaseOf(piece: number): PiecePhase {
    return this.#collector.outcomes.pieces.phaseOf(piece)
  }

  #onTick(): void {
    this.#countCost()
    const { maxCostMicro = Infinity, job } = this.setup
    const unit = job.needs.limitUnit ?? CREDITS
    const graceMs = unit === CREDITS ? 0 : billedGraceMs(job.times?.graceMs)
    const endingMicro = withUsage({}, this.#workers.billing, ENDING_MS + graceMs)[unit] ?? 0
    if (this.#options.now() - this.#savedAt > COST_MS) this.#saveCost()
    const reserve = graceMs > 0 ? ', including the reserve for --grace' : ''
    // The jobs need a moment to end.
    if (endingMicro > 0 && (this.#spent[unit] ?? 0) + endingMicro >= maxCostMicro)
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
      // The disk is full, which results say too. The next minute has another try.
    }
  }

  #wanted(): number {
    if (this.#isEnding) return 0
    return wantedWorkers({
      left: this.#collector.outcomes.pieces.total(PiecePhase.open),
      retries: this.#dispatcher.retries,
      meanMs: this.#dispatcher.meanMs,
      placed: this.#workers.placed,
      isCrowded: this.#workers.isCrowded,
      most: MOST_WORKERS,
      untilMs: this.setup.doneBy === undefined ? undefined : this.setup.doneBy - Date.now()
    })
  }

  async #onAnswers(job: string, provider: string, answers: readonly Arrived[]): Promise<void> {
    if (this.#checker.isWrong(provider)) return
    const finals: Final[] = []
    const checks: Arrived[] = []
    const unused: Arrived[] = []
    for (const answer of answers) {
      const { piece, exit, tookMs } = answer
      const isCheck = this.#checker.isCheck(piece)
      const tries = this.#dispatcher.triesOf(piece) + 1
      const end = { isFine: isCheck || exit === 0, tookMs }
      const verdict = this.#dispatcher.answer(job, piece, end, this.#options.now())
      if (verdict === 'late' || verdict === 'again') unused.push(answer)
      else if (isCheck) {
        // Another worker may have the same check, and its answer would be one too many.
        this.#collector.outcomes.pieces.set(piece, PiecePhase.none)
        checks.push(answer)
      } else finals.push({ provider, tries, answer })
    }
    this.#comparing += checks.length
    // The next pieces need not wait for the disk.
    this.#workers.keepUp()
    await this.#collector.store(finals)
    const done = finals.flatMap(({ answer }) => (answer.exit === 0 ? answer : []))
    await this.#checker.onDone(done, provider)
    for (const answer of checks) await this.#checker.onChecked(provider, answer)
    this.#comparing -= checks.length
    await this.#collector.discard(unused)
    this.#lookForEnd()
  }

  /** A piece is over without an answer. */
  #setAside(piece: number, provider: string, log: string): void {
    if (this.#checker.isCheck(piece)) return this.#checker.cancel(piece)
    const { pieces } = this.#collector.outcomes
    pieces.set(piece, PiecePhase.aside)
    const answer = { piece, exit: 1, tookMs: 0, log, output: undefined, outputFile: undefined, arrivedFiles: [] }
    const tries = this.#dispatcher.triesOf(piece)
    void this.#collector.store([{ provider, tries, answer }]).then(() => this.#lookForEnd())
  }

  #lookForEnd(): void {
    if (this.#comparing > 0 || this.#checker.isBusy) return
    this.#checker.giveUpStuck()
    const { pieces, isComplete } = this.#collector.outcomes
    const aside = pieces.total(PiecePhase.aside)
    if (isComplete) void this.end(MapState.completed, '')
    else if (pieces.total(PiecePhase.done) === 0 && aside >= HOPELESS)
      void this.end(
        MapState.failed,
        `the first ${aside} pieces all failed: fix the program and run the same command again`
      )
  }

  #onChange(): void {
    if (this.#isEnding) return
    this.#workers.keepUp()
    this.#lookForEnd()
    this.#notify()
  }

  #notify(): void {
    this.#version += 1
    this.#options.onChange()
  }

  #note(ready: number): string {
    const trouble = ready === 0 && this.#workers.trouble !== '' ? `the last worker ended: ${this.#workers.trouble}` : ''
    return [
      this.#state.trouble,
      this.#collector.trouble || this.#workers.diskTrouble,
      this.#checker.trouble,
      trouble,
      this.#workers.waitsFor
    ]
      .filter((part) => part !== '')
      .join('; ')
  }
}
