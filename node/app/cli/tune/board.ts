/**
 * The board displays a running study: on a terminal as a table that is updated in place, elsewhere as a line for each
 * change.
 */
import { shortNumber, valueText } from '../../../workloads/studies/tables.ts'
import type { StudyView, TrialView } from '../../../workloads/studies/view.ts'
import { plain } from '../../format/text.ts'
import { liveLines } from '../../terminal/live-lines.ts'
import type { Sink } from '../../terminal/output.ts'
import { headline, trialTable } from './table.ts'

export interface Board {
  show: (view: StudyView) => void
  close: () => void
}

/**
 * The height of the table on a terminal. It shows the best trial, the most recently ended trials and all active ones.
 */
const TABLE_ROWS = 16

/** @param first the first view; earlier changes are not shown */
export function createBoard(sink: Sink, first: StudyView): Board {
  return sink.isTerminal ? terminalBoard(sink) : lineBoard(sink, first)
}

function terminalBoard(sink: Sink): Board {
  const live = liveLines(sink)
  return { show: (view) => live.show(() => boardLines(sink, view)), close: live.close }
}

function boardLines(sink: Sink, view: StudyView): string[] {
  // The phase 'asked' means that a trial's parameters were requested from the searcher, but it has not started yet.
  const ended = view.trials.filter(({ phase }) => phase !== 'running' && phase !== 'stopping' && phase !== 'asked')
  const active = view.trials.filter((trial) => !ended.includes(trial))
  const best = ended.filter(({ number }) => number === view.best)
  const others = ended.filter(({ number }) => number !== view.best)
  const freeRows = Math.max(0, TABLE_ROWS - active.length - best.length)
  const latest = others.slice(Math.max(0, others.length - freeRows))
  const rows = [...best, ...latest.toSorted((a, b) => b.number - a.number), ...active]
  const note = view.note === '' ? [] : [sink.colors.dim(plain(view.note))]
  return [headline(sink, view), '', ...trialTable(sink, view, rows, Date.now()).split('\n'), ...note]
}

function lineBoard(sink: Sink, first: StudyView): Board {
  let previous: StudyView | undefined
  sink.line(headline(sink, first))
  if (first.note !== '') sink.line(plain(first.note))
  return {
    show(view) {
      for (const line of changes(sink, previous ?? first, view)) sink.line(line)
      previous = view
    },
    close() {}
  }
}

/** One line for each change between two views. */
export function changes({ colors }: Sink, previous: StudyView, view: StudyView): string[] {
  const lines = view.note !== '' && view.note !== previous.note ? [colors.dim(plain(view.note))] : []
  for (const trial of view.trials) {
    const previousTrial = previous.trials[trial.number]
    const label = `trial ${String(trial.number).padStart(String(view.wanted).length)}`
    if (trial.providers.length > (previousTrial?.providers.length ?? 0))
      lines.push(`${label}  running on ${plain(trial.providers.at(-1) ?? '')}: ${parameters(trial)}`)
    if (trial.losses > (previousTrial?.losses ?? 0))
      lines.push(
        colors.yellow(
          `${label}  lost its provider${trial.step === 0 ? '' : ` after step ${trial.step}`}; resuming elsewhere`
        )
      )
    if (trial.phase !== previousTrial?.phase) {
      const line = endText(view, trial)
      if (line !== '') lines.push(`${label}  ${line}`)
    }
  }
  return lines
}

function parameters({ params }: TrialView): string {
  return Object.entries(params)
    .map(([name, value]) => `${plain(name)} ${typeof value === 'number' ? shortNumber(value) : plain(String(value))}`)
    .join(', ')
}

function endText({ metric, best }: StudyView, trial: TrialView): string {
  const { phase, number, step, reason } = trial
  const value = valueText(trial)
  const result = value === '' ? '' : `${plain(metric)} ${value}`
  if (phase === 'completed') return `completed: ${result} at step ${step}${number === best ? ', the best so far' : ''}`
  if (phase === 'stopped') {
    const why = reason === '' ? '' : ` (${plain(reason)})`
    return value === '' ? `stopped before its first report${why}` : `stopped at step ${step}: ${result}${why}`
  }
  return phase === 'failed' ? `failed: ${plain(reason)}` : ''
}
