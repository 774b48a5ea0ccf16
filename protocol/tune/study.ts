/** A study and its trials: the plan, the state, and how records change it. */
import type { JobId } from '../messages/messages.ts'
import type { AshaOptions, Mode, Verdict } from './asha.ts'
import { isBetter, rungsOf } from './asha.ts'
import type { SearcherSpec } from './searcher.ts'
import { gridSize, type Params, type Space } from './space.ts'
import { hasJob, isOver, nextTrialPhase, type TrialEvent, TrialPhase } from './trial-phases.ts'

/** The settings that drive a study's decisions. They do not include the program or the providers. */
export interface StudyPlan {
  space: Space
  searcher: SearcherSpec
  metric: string
  mode: Mode
  /** The number of trials in total. */
  trials: number
  /** Early stopping with ASHA (asynchronous successive halving). If undefined, every trial runs to completion. */
  asha: AshaOptions | undefined
  /** The limit on concurrent trials. 0: as many as there are leases. */
  parallel: number
  /** How many jobs of a trial may be lost before the trial fails. */
  maxLosses: number
  /**
   * How many consecutive trials may fail before the study ends, so that a broken program does not use up all trials.
   */
  maxFailures: number
}

/** A value that a trial reported. */
export interface Report {
  step: number
  value: number
}

/** A trial's value at an ASHA rung (a step at which trials are compared), and the verdict on whether it continues. */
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

/**
 * An event in a study's history. The first record is `study/opened`. A later `study/opened` changes the number of
 * trials.
 */
type TrialCode = 'study-ended'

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
  | {
      type: 'trial/halted'
      trial: number
      ends: 'stopped' | 'completed' | 'failed'
      reason: string
      reasonCode?: TrialCode
    }
  | { type: 'trial/lost'; trial: number; job: JobId; reason: string; placed: boolean; byOwner?: true }
  | {
      type: 'trial/ended'
      trial: number
      as: 'stopped' | 'completed' | 'failed'
      reason: string
      reasonCode?: TrialCode
    }
  | { type: 'trial/retried'; trial: number }

/** A study without records. */
export const EMPTY_STUDY: Study = Object.freeze({
  plan: undefined,
  trials: Object.freeze([]),
  end: undefined,
  reason: '',
  exhausted: false
})

/** Maps each trial outcome to its event in `TRIAL_TRANSITIONS`. */
const END_EVENTS = { stopped: 'stop', completed: 'complete', failed: 'fail' } as const satisfies Record<
  string,
  TrialEvent
>

/**
 * Applies a record and returns the new state. This is the only way to change a study. A record that is invalid in its
 * trial's current phase is ignored.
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
        trials: study.trials.map((trial) => (trial.number === record.trial ? applyTrialRecord(trial, record) : trial))
      }
  }
}

function newTrial(number: number, params: Params) {
  return {
    /** Zero-based, in the order in which the searcher suggested the trials. */
    number,
    params,
    phase: TrialPhase.asked as TrialPhase,
    /** Its latest job. Earlier ones were lost. */
    job: undefined as JobId | undefined,
    /**
     * `attempt` is the job attempt that sent the last report, and `heard` is the sequence number of that report.
     * Together they detect duplicate reports after a restart.
     */
    attempt: 0,
    heard: 0,
    /** Names of the providers that ran it, in order. */
    providers: [] as readonly string[],
    /** How many providers it lost, including those that its job replaced automatically. */
    losses: 0,
    /** How many of its jobs were lost, each after using up its own restarts. */
    lostJobs: 0,
    /**
     * Sorted by ascending step. If a step is reported several times, the newest value wins, except that a step rerun
     * after a lost provider keeps its original value.
     */
    reports: [] as readonly Report[],
    rungs: [] as readonly RungResult[],
    /** How many steps were rerun after lost providers. */
    redone: 0,
    /** The step of the last report of its current job. Undefined if there was none. */
    at: undefined as number | undefined,
    /** Why it ended or is ending, for display. Empty for a completed trial. */
    reason: '',
    reasonCode: undefined as TrialCode | undefined,
    /** The phase in which a `stopping` trial will end, once its job has ended. */
    ends: undefined as 'stopped' | 'completed' | 'failed' | undefined
  }
}

type TrialRecord = Extract<StudyRecord, { type: `trial/${string}` }>

function applyTrialRecord(trial: Trial, record: TrialRecord): Trial {
  const transition = (event: TrialEvent, change: Partial<Trial>): Trial => {
    const phase = nextTrialPhase(trial.phase, event)
    return phase === undefined ? trial : { ...trial, ...change, phase }
  }
  switch (record.type) {
    case 'trial/started':
      return transition('start', { job: record.job, attempt: 0, heard: 0, reason: '' })
    case 'trial/placed':
      return { ...trial, providers: [...trial.providers, ...record.providers] }
    case 'trial/reported':
      return transition('report', changesForReport(trial, record))
    case 'trial/judged': {
      const { rung, step, value, verdict } = record
      return { ...trial, rungs: [...trial.rungs, { rung, step, value, verdict }] }
    }
    case 'trial/halted':
      return transition('halt', { ends: record.ends, reason: record.reason, reasonCode: record.reasonCode })
    case 'trial/lost':
      return transition('lose', {
        losses: trial.losses + (record.placed ? 1 : 0),
        lostJobs: trial.lostJobs + (record.placed && record.byOwner !== true ? 1 : 0),
        at: undefined,
        reason: record.reason
      })
    case 'trial/ended':
      return transition(END_EVENTS[record.as], {
        reason: record.reason,
        reasonCode: record.reasonCode ?? trial.reasonCode
      })
    case 'trial/retried':
      return transition('retry', newTrial(trial.number, trial.params))
    default:
      return trial
  }
}

/**
 * Computes the changes for a report. A report of an earlier step comes from a job that resumed from a checkpoint, and
 * counts as redone work.
 */
function changesForReport(
  trial: Trial,
  { attempt, number, step, value }: Extract<TrialRecord, { type: 'trial/reported' }>
): Partial<Trial> {
  const { reports } = trial
  const highestStep = reports.at(-1)?.step ?? 0
  const isNewAttempt = trial.attempt > 0 && attempt > trial.attempt
  const previousStep = (isNewAttempt ? undefined : trial.at) ?? step - 1
  const redone = trial.redone + Math.max(0, Math.min(step, highestStep) - previousStep)
  const change = { attempt, heard: number, at: step, redone, losses: trial.losses + (isNewAttempt ? 1 : 0) }
  if (reports.length === 0 || step > highestStep) return { ...change, reports: [...reports, { step, value }] }
  // A second report for the same step, not a rerun after a loss, so the newer value wins.
  if (step === highestStep && previousStep === highestStep)
    return { ...change, reports: [...reports.slice(0, -1), { step, value }] }
  return change
}

/** A trial's last value. Undefined if it never reported one. */
export function lastValue(trial: Trial): number | undefined {
  return trial.reports.at(-1)?.value
}

/** Whether a trial ended without a result: it failed, or was stopped before its first report. */
export function hasEndedWithoutResult({ phase, reports }: Trial): boolean {
  return phase === TrialPhase.failed || (phase === TrialPhase.stopped && reports.length === 0)
}

/**
 * The total number of trials that a study will have: at least the existing ones, and for a grid at most its number of
 * points.
 */
export function totalTrialCount(
  { trials, exhausted }: Study,
  { trials: plannedTrials, searcher, space }: StudyPlan
): number {
  const maxPoints = searcher.name === 'grid' ? gridSize(space) : Number.POSITIVE_INFINITY
  return exhausted ? trials.length : Math.max(trials.length, Math.min(plannedTrials, maxPoints))
}

/** The values at a rung of all trials that were judged there. */
export function valuesAtRung(study: Study, rung: number): number[] {
  return study.trials.flatMap((trial) => trial.rungs.filter((one) => one.rung === rung).map(({ value }) => value))
}

/** The highest rung that `step` has reached and at which this trial was not judged yet. Undefined if there is none. */
export function dueRung(plan: StudyPlan, trial: Trial, step: number): number | undefined {
  if (plan.asha === undefined) return undefined
  const lastJudgedRung = trial.rungs.at(-1)?.rung ?? -1
  return rungsOf(plan.asha).findLast((rung) => rung > lastJudgedRung && rung <= step)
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

/** How many more trials the searcher has yet to suggest. */
function trialsToAsk({ plan, trials, end, exhausted }: Study): number {
  return plan === undefined || exhausted || end !== undefined ? 0 : Math.max(0, plan.trials - trials.length)
}

/** How many trials have not started, or have to start again. */
export function trialsLeft(study: Study): number {
  return trialsToAsk(study) + study.trials.filter(({ phase }) => phase === TrialPhase.asked).length
}

/** The next actions for a study. They are idempotent. */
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
  const freeSlots = Math.max(
    0,
    (plan.parallel > 0 ? Math.min(plan.parallel, slots) : slots) - trials.filter(({ phase }) => hasJob(phase)).length
  )
  const waiting = trials.filter(({ phase }) => phase === TrialPhase.asked)
  const unsuggestedTrials = trialsToAsk(study)
  const over = trials.every(({ phase }) => isOver(phase)) && unsuggestedTrials === 0
  return {
    ask: Math.min(unsuggestedTrials, Math.max(0, freeSlots - waiting.length)),
    submit: end === undefined ? waiting.slice(0, freeSlots) : [],
    stop,
    over
  }
}
