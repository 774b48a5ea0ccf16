/**
 * The view of a study for the API, the CLI and the result files. Fields that end in `At` are wall-clock milliseconds.
 */
import type * as z from 'zod'
import { bestTrial, lastValue, type StudyPlan, type Trial, totalTrialCount } from '../../../protocol/tune/study.ts'
import { type Hazard, judge } from '../../jobs/hazards.ts'
import type { JobView } from '../../jobs/job.ts'
import type { ProgramJob } from '../base/program-job.ts'
import { omitUndefined } from '../../core/given.ts'
import type { StudyLog, TrialTimes } from './study-log.ts'
import { StudyState } from './state.ts'
import type { StudySchema, TrialSchema } from './schema.ts'
import { pricesOf } from '../base/program-job.ts'

/** The content of `study.json`. The folder also has a journal, which `StudyLog` writes. */
export interface StudySetup {
  name: string
  plan: StudyPlan
  job: ProgramJob
  /** The absolute path of the directory for the tables, the plot and the trials' files. */
  output: string
  /** A trial that reports nothing for this long has failed. */
  reportTimeoutMs: number
  openedAt: number
  /** A note for the user on why the study started anew, and where its earlier results are. */
  renewed?: string
  /** From which trials on the program was another one. Only a study that an earlier release stored has any. */
  changes?: string[]
}

export type TrialView = z.infer<typeof TrialSchema>

export type StudyView = z.infer<typeof StudySchema>

/** Runtime status that is stored in neither the study's setup nor its journal. */
interface StudyStatus extends Pick<StudyView, 'note' | 'slots' | 'version'> {
  isRunning: boolean
  jobOf?: (job: string | undefined) => JobView | undefined
}

type JournalState = Pick<StudyLog, 'study' | 'trialTimes' | 'endedAt'>

export function studyView(
  setup: StudySetup,
  log: JournalState,
  { isRunning, note, slots, version, jobOf }: StudyStatus
): StudyView {
  const { name, output, openedAt, plan, renewed = '' } = setup
  const { study, trialTimes, endedAt } = log
  const trials = study.trials.map((trial) => ({
    ...trialView(trial, trialTimes.get(trial.number)),
    ...omitUndefined({ waits: trial.phase === 'running' ? waitReason(jobOf?.(trial.job)) : undefined })
  }))
  const active = trials.filter(({ phase }) => phase === 'running')
  const waits = active.every((trial) => trial.waits !== undefined) ? active[0]?.waits : undefined
  return {
    name,
    state: isRunning ? StudyState.running : stateOf(log),
    reason: study.reason,
    note: note || [waits, renewed].filter(Boolean).join('; '),
    ...(setup.changes && { changes: setup.changes }),
    metric: plan.metric,
    mode: plan.mode,
    searcher: plan.searcher.name,
    seed: plan.searcher.seed,
    wanted: totalTrialCount(study, plan),
    slots,
    output,
    openedAt,
    trials,
    ...omitUndefined({
      hazards: hazardsOf(trials, setup.job),
      asha: plan.asha,
      endedAt,
      best: bestTrial(study)?.number
    }),
    ...pricesOf(setup.job),
    command: setup.job.command,
    steps: trials.reduce((sum, { step, redone }) => sum + step + redone, 0),
    version
  }
}

/** The best of the other trials need not be the best of the search. */
function hazardsOf(trials: readonly TrialView[], { acceptLoss }: ProgramJob): Hazard[] | undefined {
  const failed = trials.filter(({ phase }) => phase === 'failed').length
  if (failed === 0) return undefined
  const warning = `${failed} of ${trials.length} trials failed`
  return judge([{ code: 'failed-trials', kind: 'missing', warning }], { acceptsLoss: acceptLoss })
}

function waitReason(job: JobView | undefined): string | undefined {
  return job?.waiting?.why ?? (job?.phase === 'waiting' ? 'looking for a provider' : undefined)
}

function stateOf({ study: { end }, endedAt }: JournalState): StudyState {
  return endedAt === undefined ? StudyState.interrupted : (end ?? StudyState.completed)
}

export function trialView(trial: Trial, times: TrialTimes | undefined): TrialView {
  const value = lastValue(trial)
  const { number, params, phase, job, providers, reports, rungs, losses, redone, reason } = trial
  return {
    number,
    params,
    phase,
    providers: [...providers],
    losses,
    redone,
    reason,
    step: reports.at(-1)?.step ?? 0,
    reports: reports.map((one) => ({ step: one.step, value: finiteOrNull(one.value) })),
    rungs: rungs.map((one) => ({ rung: one.rung, value: finiteOrNull(one.value), verdict: one.verdict })),
    ...(value !== undefined && !Number.isFinite(value) && { isNotFinite: true }),
    ...omitUndefined({ job, value: Number.isFinite(value) ? value : undefined, ...times })
  }
}

/** JSON cannot hold NaN, so null stands for it. */
function finiteOrNull(value: number): number | null {
  return Number.isFinite(value) ? value : null
}
