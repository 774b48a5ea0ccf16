/** Writes a study's trials as CSV and as a table in Markdown. */
import { csvLine } from '../../core/text/csv.ts'
import type { StudyView, TrialView } from './view.ts'
import { hasRun, NOT_FINITE, trialState } from './state.ts'

/** The names of the parameters, in the order of the study file. */
export function parameterNames({ trials }: Pick<StudyView, 'trials'>): string[] {
  return [...new Set(trials.flatMap(({ params }) => Object.keys(params)))]
}

/** Formats a number. Non-integers get six significant digits, which is precise enough for any metric. */
export function shortNumber(value: number): string {
  return Number.isInteger(value) ? String(value) : String(Number(value.toPrecision(6)))
}

/** A trial's last value. Empty if it has reported none. */
export function valueText({ value, isNotFinite }: TrialView): string {
  if (isNotFinite === true) return NOT_FINITE
  return value === undefined ? '' : shortNumber(value)
}

/** RFC 4180 CSV with one row per trial, ordered by trial number. Values keep their full precision. */
export function studyCsv(view: StudyView): string {
  const names = parameterNames(view)
  const header = ['trial', 'phase', view.metric, 'step', ...names, 'provider', 'losses', 'job', 'seconds', 'reason']
  const rows = view.trials.map((trial) => [
    String(trial.number),
    trial.phase,
    trial.value === undefined ? '' : String(trial.value),
    String(trial.step),
    ...names.map((name) => String(trial.params[name] ?? '')),
    trial.providers.join(' → '),
    String(trial.losses),
    trial.job ?? '',
    seconds(trial),
    trial.reason || (trial.isNotFinite === true ? `reported ${NOT_FINITE}` : '')
  ])
  return `${[header, ...rows].map(csvLine).join('\r\n')}\r\n`
}

function seconds({ startedAt, placedAt = startedAt, endedAt, ...trial }: TrialView): string {
  return placedAt === undefined || endedAt === undefined || !hasRun(trial)
    ? ''
    : ((endedAt - placedAt) / 1000).toFixed(1)
}

/** The trials with the best first, and those without a value last. */
export function ranked({ trials, mode, best }: StudyView): TrialView[] {
  const sign = mode === 'min' ? 1 : -1
  const rank = ({ number, phase, value }: TrialView): number[] => [
    number === best ? 0 : 1,
    phase === 'completed' ? 0 : 1,
    value === undefined ? 1 : 0,
    value === undefined ? number : sign * value
  ]
  return trials.toSorted((a, b) => {
    const left = rank(a)
    const right = rank(b)
    const at = left.findIndex((part, index) => part !== right[index])
    return at < 0 ? 0 : (left[at] ?? 0) - (right[at] ?? 0)
  })
}

/** A summary of the study and a table of its trials, the best first. */
export function studyMarkdown(view: StudyView): string {
  const names = parameterNames(view)
  const header = ['trial', view.metric, 'steps', 'end', ...names, 'provider']
  const rows = ranked(view).map((trial) => [
    `${trial.number}${trial.number === view.best ? ' (best)' : ''}`,
    valueText(trial),
    String(trial.step),
    trial.losses > 0 ? `${trialState(trial)}, ${trial.losses} lost` : trialState(trial),
    ...names.map((name) => cell(trial.params[name])),
    trial.providers.join(' → ')
  ])
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((text) => text.replaceAll('|', '\\|')).join(' | ')} |`
  return [
    `# ${view.name}`,
    '',
    summary(view),
    '',
    ...(view.changes ?? []).flatMap((change) => [`**Not all trials ran alike:** ${change}`, '']),
    '![Value of each trial, the best so far, and the rungs](study.svg)',
    '',
    line(header),
    line(header.map(() => '---')),
    ...rows.map(line),
    ''
  ].join('\n')
}

function cell(value: number | string | boolean | undefined): string {
  return typeof value === 'number' ? shortNumber(value) : String(value ?? '')
}

/** The study in one sentence. */
export function summary(view: StudyView): string {
  const { trials, metric, mode, searcher, seed, asha, steps } = view
  const countOf = (phase: string): number => trials.filter((trial) => trial.phase === phase).length
  const best = trials.find(({ number }) => number === view.best)
  const unstarted = trials.filter((trial) => trial.phase === 'stopped' && !hasRun(trial)).length
  const parts = [
    `${trials.length} trials by ${searcher} (seed ${seed}), ${mode === 'min' ? 'lowest' : 'highest'} ${metric} wins`,
    best === undefined ? 'none with a value' : `best is trial ${best.number} with ${shortNumber(best.value ?? 0)}`,
    `${countOf('completed')} completed, ${countOf('stopped') - unstarted} stopped early, ${countOf('failed')} failed`
  ]
  if (unstarted > 0) parts.push(`${unstarted} never ran`)
  const notFiniteCount = trials.filter(({ isNotFinite }) => isNotFinite === true).length
  if (notFiniteCount > 0) parts.push(`${notFiniteCount} reported ${NOT_FINITE}`)
  if (asha !== undefined) parts.push(`${steps} of ${trials.length * asha.max} steps done`)
  const lostProviderCount = trials.reduce((sum, { losses }) => sum + losses, 0)
  if (lostProviderCount > 0)
    parts.push(
      `${lostProviderCount} ${lostProviderCount === 1 ? 'provider' : 'providers'} lost, ${trials.reduce((sum, { redone }) => sum + redone, 0)} steps repeated`
    )
  return `${parts.join('; ')}.`
}
