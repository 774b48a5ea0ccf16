/** Shows an experiment's progress on stderr: one redrawn line on a terminal, otherwise a new line every few seconds. */
import type { Sink } from '../../node/app/terminal/output.ts'
import { duration } from '../../node/app/format/units.ts'
import type { ActiveRun } from './pool.ts'

/** How often the line is redrawn on a terminal. */
const REDRAW_INTERVAL_MS = 200
/** How often a line is written if stderr is not a terminal. */
const LINE_INTERVAL_MS = 5_000
/** If no run has finished after this time, the active runs are listed once. */
const LIST_RUNS_AFTER_MS = 45_000

/** Report network creation only after this delay. Most networks are created faster, and need no message. */
const REPORT_SETUP_AFTER_MS = 2_000

/** Counts finished runs and estimates how long the rest will take. */
export class Progress {
  readonly #sink: Sink
  readonly #runs: number
  readonly #now: () => number
  readonly #startedAt: number
  #done = 0
  #drawnAt = 0
  #isLineOpen = false
  #hasListedRuns = false

  constructor(sink: Sink, runs: number, now = () => performance.now()) {
    this.#sink = sink
    this.#runs = runs
    this.#now = now
    this.#startedAt = now()
  }

  /**
   * Counts a finished run.
   * @param message a line to print about it
   */
  finished(message?: string): void {
    this.#done++
    if (message !== undefined) this.say(message)
  }

  /** Prints a line above the progress line. */
  say(line: string): void {
    this.clear()
    this.#sink.line(line)
  }

  /** Shows the progress of the active runs. */
  update(activeRuns: readonly ActiveRun[]): void {
    const time = this.#now()
    const elapsedMs = time - this.#startedAt
    const isCreatingNodes = this.#done === 0 && activeRuns.every(({ nowMs }) => nowMs === 0)
    if (isCreatingNodes && elapsedMs < REPORT_SETUP_AFTER_MS) return
    if (!isCreatingNodes && this.#done === 0 && !this.#hasListedRuns && elapsedMs > LIST_RUNS_AFTER_MS) {
      this.#hasListedRuns = true
      for (const each of activeRuns) this.say(describeRun(each))
    }
    if (time - this.#drawnAt < (this.#sink.isTerminal ? REDRAW_INTERVAL_MS : LINE_INTERVAL_MS)) return
    this.#drawnAt = time
    this.#draw(
      isCreatingNodes
        ? `creating the nodes, ${duration(elapsedMs)} so far`
        : this.#formatProgress(activeRuns, elapsedMs)
    )
  }

  #formatProgress(activeRuns: readonly ActiveRun[], elapsedMs: number): string {
    const fractionDone =
      (this.#done + activeRuns.reduce((sum, { nowMs, endMs }) => sum + nowMs / endMs, 0)) / this.#runs
    const etaText = fractionDone > 0.02 ? `, ${duration((elapsedMs * (1 - fractionDone)) / fractionDone)} left` : ''
    return `${(fractionDone * 100).toFixed(1)} %  ${this.#done} of ${this.#runs} runs${etaText}`
  }

  #draw(line: string): void {
    if (!this.#sink.isTerminal) return this.#sink.line(line)
    this.#sink.write(`\r\u001b[2K${line}`)
    this.#isLineOpen = true
  }

  /** Removes the progress line. */
  clear(): void {
    if (this.#isLineOpen) this.#sink.write('\r\u001b[2K')
    this.#isLineOpen = false
  }
}

function describeRun({ task, nowMs, endMs, events, startedAt }: ActiveRun): string {
  const seconds = (performance.now() - startedAt) / 1000
  const rate = Math.round(events / seconds).toLocaleString('en-US')
  return `  cell ${task.cell}, seed ${task.seed}: ${duration(nowMs)} of ${duration(endMs)}, ${events.toLocaleString('en-US')} events, ${rate} a second`
}
