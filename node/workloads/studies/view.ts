/** A study as the API, the command line and the result files see it. Times that end in `At` are wall-clock milliseconds. */
import type * as z from 'zod'
import { bestTrial, lastValue, type StudyPlan, type Trial, trialsInAll } from '../../../protocol/tune/study.ts'
import type { ProgramJob } from '../base/program-job.ts'
import { given } from '../../core/given.ts'
import type { StudyLog, TrialTimes } from './study-log.ts'
import { StudyState } from './state.ts'
import type { StudySchema, TrialSchema } from './schema.ts'
import { pricesOf } from '../base/program-job.ts'

/** The content of `study.json`. The folder also has a journal, which `StudyLog` writes. */
export interface StudySetup {
  name: string
  plan: StudyPlan
  job: ProgramJob
  /** Absolute path of the folder for the table, the picture and the files of the trials. */
  output: string
  /** A trial that reports nothing for this long has failed. */
  reportTimeoutMs: number
  openedAt: number
  /** What has changed since which trial, in words. Absent if all trials had the same program and files. */
  renewed?: string
  /** Every `renewed` so far. */
  changes?: string[]
}

export type TrialView = z.infer<typeof TrialSchema>

export type StudyView = z.infer<typeof StudySchema>

/** What is neither in the setup of a study nor in its journal. */
interface StudyStatus extends Pick<StudyView, 'note' | 'slots' | 'version'> {
  isRunning: boolean
}

type Logged = Pick<StudyLog, 'study' | 'trialTimes' | 'endedAt'>

export function studyView(setup: StudySetup, log: Logged, { isRunning, note, slots, version }: StudyStatus): StudyView {
  const { name, output, openedAt, plan, renewed = '' } = setup
  const { study, trialTimes, endedAt } = log
  const trials = study.trials.map((trial) => trialView(trial, trialTimes.get(trial.number)))
  return {
    name,
    state: isRunning ? StudyState.running : stateOf(log),
    reason: study.reason,
    note: note || renewed,
    ...(setup.changes && { changes: setup.changes }),
    metric: plan.metric,
    mode: plan.mode,
    searcher: plan.searcher.name,
    seed: plan.searcher.seed,
    wanted: trialsInAll(study, plan),
    slots,
    output,
    openedAt,
    trials,
    ...given({ asha: plan.asha, endedAt, best: bestTrial(study)?.number }),
    ...pricesOf(setup.job),
    command: setup.job.command,
    steps: trials.reduce((sum, { step, redone }) => sum + step + redone, 0),
    version
  }
}

function stateOf({ study: { end }, endedAt }: Logged): StudyState {
  return endedAt === undefined ? StudyState.interrupted : (end ?? StudyState.completed)
}

function trialView(trial: Trial, times: TrialTimes | undefined): TrialView {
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
    reports: reports.map((one) => ({ step: one.step, value: finite(one.value) })),
    rungs: rungs.map((one) => ({ rung: one.rung, value: finite(one.value), verdict: one.verdict })),
    ...given({ job, value: Number.isFinite(value) ? value : undefined, ...times })
  }
}

/** JSON cannot hold NaN, so null stands for it. */
function finite(value: number): number | null {
  return Number.isFinite(value) ? value : null
}
