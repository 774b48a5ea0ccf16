/** Shows a study: its trials as a table, its progress in one line, and a summary. */

import { parameterNames, ranked, shortNumber, summary, valueText } from '../../../workloads/studies/tables.ts'
import type { StudyView, TrialView } from '../../../workloads/studies/view.ts'
import { fieldList, tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { duration } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'
import { shortPath } from '../../job-text/summary.ts'
import { costFields, costText } from '../../format/cost.ts'
import { priceField } from '../../job-text/prices.ts'
import { hasRun, trialState } from '../../../workloads/studies/state.ts'

/** @param nowAt the current time, used for the duration of running trials */
export function trialTable(sink: Sink, view: StudyView, trials: readonly TrialView[], nowAt: number): string {
  return tableOf(sink, trials, [
    { head: 'TRIAL', right: true, cell: ({ number }) => number },
    { head: 'STATE', cell: (trial) => stateOf(sink, trial, view.best) },
    {
      head: plain(view.metric).toUpperCase(),
      right: true,
      cell: valueText
    },
    { head: 'STEP', leaveOut: 2, right: true, cell: ({ step }) => step || '' },
    ...parameterNames(view).map((name) => ({
      head: plain(name).toUpperCase(),
      right: true,
      leaveOut: 4,
      cell: ({ params }: TrialView) => formatParameter(params[name])
    })),
    { head: 'PROVIDER', leaveOut: 3, least: 8, cell: ({ providers }) => providers.map(plain).join(' → ') },
    {
      head: 'TOOK',
      leaveOut: 1,
      right: true,
      cell: ({ startedAt, placedAt = startedAt, endedAt = nowAt, ...trial }) =>
        placedAt === undefined || !hasRun(trial) ? '' : duration(endedAt - placedAt)
    }
  ])
}

function formatParameter(value: number | string | boolean | undefined): string {
  return typeof value === 'number' ? String(Number(value.toPrecision(4))) : plain(String(value ?? ''))
}

function stateOf({ colors }: Sink, trial: TrialView, best: number | undefined): string {
  const { number, losses } = trial
  const phase = trialState(trial)
  const lost = losses === 0 ? '' : colors.yellow(` (${losses} lost)`)
  if (number === best) return `${colors.green(colors.bold('best'))}${lost}`
  const colorByPhase = {
    asked: colors.dim,
    waiting: colors.yellow,
    running: colors.cyan,
    stopping: colors.dim,
    stopped: colors.dim,
    completed: colors.green,
    failed: colors.red
  }
  return `${colorByPhase[phase](phase)}${lost}`
}

/** The progress of a study in one line. */
export function headline({ colors }: Sink, view: StudyView): string {
  const { trials, wanted, best, metric, asha, steps, state } = view
  const countOf = (phase: string): number => trials.filter((trial) => trialState(trial) === phase).length
  const bestTrial = trials.find(({ number }) => number === best)
  const parts = [
    `${countOf('completed') + countOf('stopped') + countOf('failed')} of ${wanted} trials finished`,
    `${countOf('running')} running`,
    ...(countOf('waiting') > 0 ? [`${countOf('waiting')} waiting`] : []),
    ...(countOf('failed') > 0 ? [colors.red(`${countOf('failed')} failed`)] : []),
    bestTrial === undefined
      ? 'no value yet'
      : colors.green(`best ${plain(metric)} ${shortNumber(bestTrial.value ?? 0)} (trial ${bestTrial.number})`),
    ...(asha === undefined || trials.length === 0
      ? []
      : [`${Math.round((steps / (trials.length * asha.max)) * 100)} % of the steps`]),
    ...(view.cost === undefined ? [] : [costText(view)])
  ]
  return `${colors.bold(plain(view.name))}  ${state === 'running' ? '' : `${state}: `}${parts.join(' · ')}`
}

/** A table of all trials, best first, followed by the best parameters, the totals and the location of the results. */
export function studySummary(sink: Sink, view: StudyView): string {
  const best = view.trials.find(({ number }) => number === view.best)
  const parameters = Object.entries(best?.params ?? {}).map(
    ([name, value]) => `${plain(name)} ${typeof value === 'number' ? shortNumber(value) : plain(String(value))}`
  )
  const lines = fieldList(sink, {
    study: `${plain(view.name)}, ${view.state}${view.reason === '' ? '' : `: ${plain(view.reason)}`}`,
    best:
      best === undefined
        ? 'no trial has a value'
        : `trial ${best.number}: ${plain(view.metric)} ${shortNumber(best.value ?? 0)} with ${parameters.join(', ')}`,
    total: summary(view),
    note: view.state === 'running' ? plain(view.note) : '',
    price: view.state === 'completed' ? '' : priceField(view),
    ...costFields(view),
    changes: (view.changes ?? []).map(plain).join('\n'),
    failed: failures(view),
    results: `${shortPath(view.output)}/study.svg, study.md, trials.csv, best.json, trials/NNN`
  })
  return view.trials.length === 0 ? lines : `${trialTable(sink, view, ranked(view), Date.now())}\n\n${lines}`
}

/** The reasons of the last three failures. The others are in study.md. */
function failures({ trials }: StudyView): string {
  return trials
    .filter(({ phase }) => phase === 'failed')
    .slice(-3)
    .map(({ reason }) => plain(reason))
    .join('\n')
}
