/** A study and its trials: the plan, the state, and how records change it. */
import type { JobId } from '../messages/messages.ts'
import type { AshaOptions, Mode, Verdict } from './asha.ts'
import { isBetter, rungsOf } from './asha.ts'
import type { SearcherSpec } from './searcher.ts'
import { gridSize, type Params, type Space } from './space.ts'
import { hasJob, isOver, nextTrialPhase, type TrialEvent, TrialPhase } from './trial-phases.ts'

/** What the study's decisions need to know. Programs and providers are not part of it. */
export interface StudyPlan {
  space: Space
  searcher: SearcherSpec
  metric: string
  mode: Mode
  /** The number of trials in total. */
  trials: number
  /** Undefined: every trial runs to its own end. */
  asha: AshaOptions | undefined
  /** The limit on concurrent trials. 0: as many as there are leases. */
  parallel: number
  /** How many jobs of a trial may be lost before the trial fails. */
  maxLosses: number
  /** How many trials in a row may fail before the study ends, so that a broken program does not cost every trial. */
  maxFailures: number
}

/** A value that a trial reported. */
export interface Report {
  step: number
  value: number
}

/** A rung that a trial reached, its value there, and the verdict. */
export interface RungResult extends Report {
  rung: number
  verdict: Verdict
}

export type Trial = ReturnType<typeof newTrial>

/** Why a study is over. */
export type StudyEnd = 'completed' | 'stopped' | 'failed'

/** The state of a study, which is the fold of its records. */
export interface Study {
  plan: StudyPlan | undefined
  trials: readonly Trial[]
  /** Once set, no new trial begins. Running ones are stopped, unless `end` is `completed`. */
  end: StudyEnd | undefined
  reason: string
  /** The searcher has no more points, as at the end of a grid. */
  exhausted: boolean
}

/** What happened in a study. Its first record opens it. A later `study/opened` changes the number of trials. */
export type StudyRecord =
  | { type: 'study/opened'; plan: StudyPlan }
  | { type: 'study/exhausted' }
  | { type: 'study/ended'; end: StudyEnd; reason: string }
  | { type: 'study/continued' }
  | { type: 'trial/asked'; trial: number; params: Params }
  | { type: 'trial/started'; trial: number; job: JobId }
  | { type: 'trial/placed'; trial: number; providers: string[] }
  | { type: 'trial/reported'; trial: number; attempt: number; number: number; step: number; value: number }
  | { type: 'trial/judged'; trial: number; rung: number; step: number; value: number; verdict: Verdict }
  | { type: 'trial/halted'; trial: number; ends: 'stopped' | 'completed' | 'failed'; reason: string }
  | { type: 'trial/lost'; trial: number; job: JobId; reason: string; placed: boolean }
  | { type: 'trial/ended'; trial: number; as: 'stopped' | 'completed' | 'failed'; reason: string }
  | { type: 'trial/retried'; trial: number }

/** A study without records. */
export const EMPTY_STUDY: Study = Object.freeze({
  plan: undefined,
  trials: Object.freeze([]),
  end: undefined,
  reason: '',
  exhausted: false
})

/** The event of `TRIAL_TRANSITIONS` for each way to end. */
const END_EVENTS = { stopped: 'stop', completed: 'complete', failed: 'fail' } as const satisfies Record<
  string,
  TrialEvent
>

/**
 * The study after a record, which is the only way to change it. A record that does not fit the phase of its trial has
 * no effect.
 */
export function applyStudy(study: Study, record: StudyRecord): Study {
  switch (record.type) {
    case 'study/opened':
      return { ...study, plan: record.plan }
    case 'study/exhausted':
      return { ...study, exhausted: true }
    case 'study/ended':
      return { ...study, end: record.end, reason: record.reason }
    case 'study/continued':
      return { ...study, end: undefined, reason: '' }
    case 'trial/asked':
      return record.trial === study.trials.length
        ? { ...study, trials: [...study.trials, newTrial(record.trial, record.params)] }
        : study
    default:
      return {
        ...study,
        trials: study.trials.map((trial) => (trial.number === record.trial ? moved(trial, record) : trial))
      }
  }
}

function newTrial(number: number, params: Params) {
  return {
    /** From 0, in the order in which the searcher was asked. */
    number,
    params,
    phase: TrialPhase.asked as TrialPhase,
    /** Its latest job. Earlier ones were lost. */
    job: undefined as JobId | undefined,
    /**
     * The attempt of that job that reported last, and the number of the report. They identify reports that are repeated
     * after a restart.
     */
    attempt: 0,
    heard: 0,
    /** Names of the providers that ran it, in order. */
    providers: [] as readonly string[],
    /** How many providers it lost, including those that its job replaced by itself. */
    losses: 0,
    /** How many of its jobs were lost, each after using up its own restarts. */
    lostJobs: 0,
    /**
     * By step, ascending. If a step was reported several times, the newest value counts. A step that is repeated after a
     * loss keeps its value.
     */
    reports: [] as readonly Report[],
    rungs: [] as readonly RungResult[],
    /** How many steps were repeated after losses. */
    redone: 0,
    /** The step of the last report of its current job. Undefined if there was none. */
    at: undefined as number | undefined,
    /** Why it ended or is ending, for display. Empty for a completed trial. */
    reason: '',
    /** The phase in which a `stopping` trial will end, once its job has ended. */
    ends: undefined as 'stopped' | 'completed' | 'failed' | undefined
  }
}

type TrialRecord = Extract<StudyRecord, { type: `trial/${string}` }>

function moved(trial: Trial, record: TrialRecord): Trial {
  const to = (event: TrialEvent, change: Partial<Trial>): Trial => {
    const phase = nextTrialPhase(trial.phase, event)
    return phase === undefined ? trial : { ...trial, ...change, phase }
  }
  switch (record.type) {
    case 'trial/started':
      return to('start', { job: record.job, attempt: 0, heard: 0, reason: '' })
    case 'trial/placed':
      return { ...trial, providers: [...trial.providers, ...record.providers] }
    case 'trial/reported':
      return to('report', reported(trial, record))
    case 'trial/judged': {
      const { rung, step, value, verdict } = record
      return { ...trial, rungs: [...trial.rungs, { rung, step, value, verdict }] }
    }
    case 'trial/halted':
      return to('halt', { ends: record.ends, reason: record.reason })
    case 'trial/lost':
      return to('lose', {
        losses: trial.losses + (record.placed ? 1 : 0),
        lostJobs: trial.lostJobs + (record.placed ? 1 : 0),
        at: undefined,
        reason: record.reason
      })
    case 'trial/ended':
      return to(END_EVENTS[record.as], { reason: record.reason })
    case 'trial/retried':
      return to('retry', newTrial(trial.number, trial.params))
    default:
      return trial
  }
}

/** A report of an earlier step comes from a job that continues from a checkpoint, so its work is done again. */
function reported(
  trial: Trial,
  { attempt, number, step, value }: Extract<TrialRecord, { type: 'trial/reported' }>
): Partial<Trial> {
  const { reports } = trial
  const last = reports.at(-1)?.step ?? 0
  const moved = trial.attempt > 0 && attempt > trial.attempt
  const before = (moved ? undefined : trial.at) ?? step - 1
  const redone = trial.redone + Math.max(0, Math.min(step, last) - before)
  const change = { attempt, heard: number, at: step, redone, losses: trial.losses + (moved ? 1 : 0) }
  if (reports.length === 0 || step > last) return { ...change, reports: [...reports, { step, value }] }
  // A second report for the same step, not a rerun after a loss, so the newer value wins.
  if (step === last && before === last) return { ...change, reports: [...reports.slice(0, -1), { step, value }] }
  return change
}

/** A trial's last value. Undefined if it never reported one. */
export function lastValue(trial: Trial): number | undefined {
  return trial.reports.at(-1)?.value
}

/** Whether a trial ended without a result: it failed, or was stopped before its first report. */
export function isFruitless({ phase, reports }: Trial): boolean {
  return phase === TrialPhase.failed || (phase === TrialPhase.stopped && reports.length === 0)
}

/** How many trials a study will have. Trials that exist stay, and a grid has no more than its points. */
export function trialsInAll({ trials, exhausted }: Study, { trials: asked, searcher, space }: StudyPlan): number {
  const most = searcher.name === 'grid' ? gridSize(space) : Number.POSITIVE_INFINITY
  return exhausted ? trials.length : Math.max(trials.length, Math.min(asked, most))
}

/** The values at a rung of all trials that were judged there. */
export function valuesAt(study: Study, rung: number): number[] {
  return study.trials.flatMap((trial) => trial.rungs.filter((one) => one.rung === rung).map(({ value }) => value))
}

/** The highest rung that `step` has reached and at which this trial was not judged yet. Undefined if there is none. */
export function dueRung(plan: StudyPlan, trial: Trial, step: number): number | undefined {
  if (plan.asha === undefined) return undefined
  const done = trial.rungs.at(-1)?.rung ?? -1
  return rungsOf(plan.asha).findLast((rung) => rung > done && rung <= step)
}

/** The best trial by its last value, among completed trials, or else among stopped ones. */
export function bestTrial(study: Study): Trial | undefined {
  const { mode } = study.plan ?? { mode: 'min' as const }
  for (const phase of [TrialPhase.completed, TrialPhase.stopped] as const) {
    let best: Trial | undefined
    for (const trial of study.trials) {
      const value = lastValue(trial)
      if (trial.phase !== phase || value === undefined || !Number.isFinite(value)) continue
      if (best === undefined || isBetter(mode, value, lastValue(best) ?? Number.NaN)) best = trial
    }
    if (best !== undefined) return best
  }
  return undefined
}

/** How many trials the searcher will still be asked for. */
function trialsToAsk({ plan, trials, end, exhausted }: Study): number {
  return plan === undefined || exhausted || end !== undefined ? 0 : Math.max(0, plan.trials - trials.length)
}

/** How many trials have not started, or have to start again. */
export function trialsLeft(study: Study): number {
  return trialsToAsk(study) + study.trials.filter(({ phase }) => phase === TrialPhase.asked).length
}

/** What must be done next. Doing it twice has the same result as once. */
export interface StudyTasks {
  /** How many points to ask the searcher for. */
  ask: number
  /** Trials that need a job. */
  submit: Trial[]
  /** Trials whose job must be stopped. */
  stop: Trial[]
  /** Whether all trials have ended and no more will follow. */
  over: boolean
}

/**
 * The next tasks of a study.
 * @param slots how many trials can run at a time, given the available leases. The plan's `parallel` limits it further.
 */
export function nextTasks(study: Study, slots: number): StudyTasks {
  const { plan, trials, end } = study
  const stop = trials.filter(({ phase }) => phase === TrialPhase.stopping)
  if (plan === undefined) return { ask: 0, submit: [], stop, over: false }
  const room = Math.max(
    0,
    (plan.parallel > 0 ? Math.min(plan.parallel, slots) : slots) - trials.filter(({ phase }) => hasJob(phase)).length
  )
  const waiting = trials.filter(({ phase }) => phase === TrialPhase.asked)
  const left = trialsToAsk(study)
  const over = trials.every(({ phase }) => isOver(phase)) && left === 0
  return {
    ask: Math.min(left, Math.max(0, room - waiting.length)),
    submit: end === undefined ? waiting.slice(0, room) : [],
    stop,
    over
  }
}
