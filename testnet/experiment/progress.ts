/**
 * Shows on stderr how far an experiment is: a terminal gets one line that is redrawn, a file a new line every few
 * seconds.
 */
import type { Sink } from '../../node/app/terminal/output.ts'
import { duration } from '../../node/app/format/units.ts'
import type { ActiveRun } from './pool.ts'

/** How often the line is redrawn on a terminal. */
const REDRAW_INTERVAL_MS = 200
/** How often a line is written if stderr is no terminal. */
const LINE_INTERVAL_MS = 5_000
/** If no run has finished after this time, the active runs are listed once. */
const LIST_RUNS_AFTER_MS = 45_000

/** Most networks are made in less time. Nobody has to know that one is being made. */
const SAY_MAKING_AFTER_MS = 2_000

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

  /** Counts a finished run. @param what a line about it */
  finished(what?: string): void {
    this.#done++
    if (what !== undefined) this.say(what)
  }

  /** Writes a line above the progress. */
  say(line: string): void {
    this.clear()
    this.#sink.line(line)
  }

  /** Shows how far the active runs are. */
  update(underWay: readonly ActiveRun[]): void {
    const at = this.#now()
    const spent = at - this.#startedAt
    const isMaking = this.#done === 0 && underWay.every(({ nowMs }) => nowMs === 0)
    if (isMaking && spent < SAY_MAKING_AFTER_MS) return
    if (!isMaking && this.#done === 0 && !this.#hasListedRuns && spent > LIST_RUNS_AFTER_MS) {
      this.#hasListedRuns = true
      for (const each of underWay) this.say(describeRun(each))
    }
    if (at - this.#drawnAt < (this.#sink.isTerminal ? REDRAW_INTERVAL_MS : LINE_INTERVAL_MS)) return
    this.#drawnAt = at
    this.#draw(isMaking ? `creating the nodes, ${duration(spent)} so far` : this.#line(underWay, spent))
  }

  #line(underWay: readonly ActiveRun[], spent: number): string {
    const part = (this.#done + underWay.reduce((sum, { nowMs, endMs }) => sum + nowMs / endMs, 0)) / this.#runs
    const left = part > 0.02 ? `, ${duration((spent * (1 - part)) / part)} left` : ''
    return `${(part * 100).toFixed(1)} %  ${this.#done} of ${this.#runs} runs${left}`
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
