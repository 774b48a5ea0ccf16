/** The decisions of a study: a pure function from state and input to records. */
import type { JobId } from '../messages/messages.ts'
import { judgeAtRung } from './asha.ts'
import type { Params } from './space.ts'
import type { Study, StudyPlan, StudyRecord, Trial } from './study.ts'
import { dueRung, hasEndedWithoutResult, lastValue, valuesAtRung } from './study.ts'
import { hasJob, isOver, TrialPhase } from './trial-phases.ts'
import { MAX_OWNER_STOPS } from '../messages/owner-stop.ts'

/**
 * How a trial's job ended. `lost`: its provider or runtime was lost. `unplaced`: no provider could run it, so nothing
 * began.
 */
export type JobEnd = 'succeeded' | 'failed' | 'stopped' | 'lost' | 'unplaced'

/** What can happen to a study. */
export type StudyInput =
  /**
   * `retry`: trials that ended without a result are run again. `byItself`: the study is reopened automatically after a
   * node restart, not by the user.
   */
  | { type: 'open'; plan: StudyPlan; retry?: boolean; byItself?: boolean }
  /**
   * The next hyperparameters from the search algorithm. `params` is undefined if it has no more. The new trial starts
   * in the phase `asked`, in which it has no job yet.
   */
  | { type: 'proposed'; params: Params | undefined }
  | { type: 'submitted'; trial: number; job: JobId }
  /** The trial's program runs on these providers. */
  | { type: 'placed'; job: JobId; providers: string[] }
  /**
   * A progress report, with its sequence `number` in the attempt. A duplicate has no effect. `value` is undefined if
   * the metric was missing.
   */
  | ReportedInput
  | { type: 'jobEnded'; job: JobId; end: JobEnd; detail: string; byOwner?: boolean }
  /** A trial has not reported anything within the study's `reportTimeout`. */
  | { type: 'silent'; job: JobId; forMs: number }
  /** The trial can never be submitted, because its requirements are invalid. */
  | { type: 'refused'; trial: number; reason: string }
  | { type: 'stop'; reason: string }
  | { type: 'fail'; reason: string }

interface ReportedInput {
  type: 'reported'
  job: JobId
  attempt: number
  number: number
  step: number
  value: number | undefined
  names: string[]
}

/**
 * Synchronous, free of side effects, and valid for any input. An input about a job without a trial yields no records.
 */
export function decideStudy(study: Study, input: StudyInput): StudyRecord[] {
  if (input.type === 'open') return onOpen(study, input)
  const { plan } = study
  if (plan === undefined) return []
  switch (input.type) {
    case 'proposed':
      return onProposed(study, plan, input.params)
    case 'submitted':
      return study.trials[input.trial]?.phase === TrialPhase.asked
        ? [{ type: 'trial/started', trial: input.trial, job: input.job }]
        : []
    case 'refused': {
      const trial = study.trials[input.trial]
      return trial?.phase === TrialPhase.asked ? endTrial(study, plan, trial, 'failed', input.reason) : []
    }
    case 'stop':
    case 'fail':
      return endStudy(study, input.type === 'stop' ? 'stopped' : 'failed', input.reason)
    default: {
      const trial = study.trials.findLast((one) => one.job === input.job && hasJob(one.phase))
      return trial === undefined ? [] : onTrial(study, plan, trial, input)
    }
  }
}

type TrialInput = Extract<StudyInput, { job: JobId }>

function onTrial(study: Study, plan: StudyPlan, trial: Trial, input: TrialInput): StudyRecord[] {
  switch (input.type) {
    case 'reported':
      return trial.phase === TrialPhase.running ? onReport(study, plan, trial, input) : []
    case 'silent':
      return trial.phase === TrialPhase.running ? [onReportTimeout(plan, trial, input)] : []
    case 'jobEnded':
      return onEnd(study, plan, trial, input)
    case 'placed': {
      const { providers } = input
      const isNew = providers.length > 0 && trial.providers.at(-1) !== providers.at(-1)
      return isNew ? [{ type: 'trial/placed', trial: trial.number, providers }] : []
    }
    case 'submitted':
      return []
  }
}

/**
 * Opens or reopens a study. An existing study can only change its number of trials and its concurrency; all settings
 * that affect decisions about trials stay. A study that was stopped or has failed resumes only if the user asks for it.
 */
function onOpen(
  study: Study,
  { plan, retry = false, byItself = false }: Extract<StudyInput, { type: 'open' }>
): StudyRecord[] {
  const records: StudyRecord[] = [{ type: 'study/opened', plan }]
  if (byItself) return records
  const toRetry = study.trials.filter((trial) => (retry && hasEndedWithoutResult(trial)) || neverRan(trial))
  if (study.end !== undefined && (toRetry.length > 0 || study.trials.length < plan.trials))
    records.push({ type: 'study/continued' })
  return [...records, ...toRetry.map(({ number }) => ({ type: 'trial/retried' as const, trial: number }))]
}

/**
 * Whether a trial was still waiting for a provider when the study was stopped. Such trials are retried, so that a stop
 * does not use them up.
 */
function neverRan({ phase, providers, reports, reasonCode }: Trial): boolean {
  return phase === TrialPhase.stopped && reasonCode === 'study-ended' && providers.length + reports.length === 0
}

function onProposed(study: Study, plan: StudyPlan, params: Params | undefined): StudyRecord[] {
  if (study.end !== undefined || study.trials.length >= plan.trials) return []
  if (params === undefined) return [{ type: 'study/exhausted' }]
  return [{ type: 'trial/asked', trial: study.trials.length, params }]
}

/**
 * Records a report, and applies early stopping. `trial.heard` is the sequence number of the last report, which detects
 * duplicates. A rung is a step at which ASHA compares trials.
 */
function onReport(
  study: Study,
  plan: StudyPlan,
  trial: Trial,
  { attempt, number, step, value, names }: ReportedInput
): StudyRecord[] {
  if (value === undefined) return [halt(trial, 'failed', wrongMetricReason(plan, trial, names))]
  if (attempt < trial.attempt || (attempt === trial.attempt && number <= trial.heard)) return []
  const records: StudyRecord[] = [{ type: 'trial/reported', trial: trial.number, attempt, number, step, value }]
  const rung = dueRung(plan, trial, step)
  if (rung !== undefined && plan.asha !== undefined && step < plan.asha.max) {
    const verdict = judgeAtRung(plan.asha.eta, plan.mode, value, valuesAtRung(study, rung))
    records.push({ type: 'trial/judged', trial: trial.number, rung, step, value, verdict })
    if (verdict === 'stop') records.push(halt(trial, 'stopped', `not among the best at step ${rung}`))
  }
  if (plan.asha !== undefined && step > plan.asha.max)
    records.push(halt(trial, 'completed', `ended at step ${step}, after max ${plan.asha.max}`))
  return records
}

function halt({ number }: Trial, ends: 'stopped' | 'completed' | 'failed', reason: string): StudyRecord {
  return { type: 'trial/halted', trial: number, ends, reason }
}

/**
 * Handles a report timeout. A trial that has reached `max` has reported everything and is only slow to exit, so it
 * counts as complete.
 */
function onReportTimeout(plan: StudyPlan, trial: Trial, input: { forMs: number }): StudyRecord {
  const isAtMax = plan.asha !== undefined && (trial.reports.at(-1)?.step ?? -1) >= plan.asha.max
  if (isAtMax) return halt(trial, 'completed', 'did not exit after its last step')
  return halt(trial, 'failed', reportTimeoutReason(plan, trial, input))
}

function reportTimeoutReason(
  { metric }: StudyPlan,
  { number, job, reports }: Trial,
  { forMs }: { forMs: number }
): string {
  const since = reports.length === 0 ? 'since its program started' : `since step ${reports.at(-1)?.step}`
  return `trial ${number} (${job}) reported no ${metric} for ${Math.round(forMs / 1000)} s ${since}: call swarm.report(step=…, ${metric}=…) in the program, or allow more with reportTimeout in the study file`
}

function wrongMetricReason({ metric }: StudyPlan, { number, job }: Trial, names: readonly string[]): string {
  return `trial ${number} (${job}) reported ${names.join(', ') || 'nothing'}, not ${metric}, which is the metric of this study: call swarm.report(step=…, ${metric}=…)`
}

function onEnd(
  study: Study,
  plan: StudyPlan,
  trial: Trial,
  { end, detail, byOwner }: Extract<StudyInput, { type: 'jobEnded' }>
): StudyRecord[] {
  const { number, job = '' } = trial
  if (trial.phase === TrialPhase.stopping) return endTrial(study, plan, trial, trial.ends ?? 'stopped', trial.reason)
  switch (end) {
    case 'succeeded':
      if (lastValue(trial) !== undefined) return endTrial(study, plan, trial, 'completed', '')
      return endTrial(
        study,
        plan,
        trial,
        'failed',
        `trial ${number} (${job}) succeeded but never reported ${plan.metric}: call swarm.report(step=…, ${plan.metric}=…)`
      )
    case 'failed':
      return endTrial(study, plan, trial, 'failed', `trial ${number} (${job}) failed: ${detail}`)
    case 'stopped':
      return endTrial(study, plan, trial, 'stopped', detail || 'its job was stopped')
    case 'unplaced':
      return [{ type: 'trial/lost', trial: number, job, reason: detail, placed: false }]
    case 'lost':
      if (byOwner === true && trial.losses < MAX_OWNER_STOPS)
        return [{ type: 'trial/lost', trial: number, job, reason: detail, placed: true, byOwner }]
      if (trial.lostJobs < plan.maxLosses)
        return [{ type: 'trial/lost', trial: number, job, reason: detail, placed: true }]
      return endTrial(
        study,
        plan,
        trial,
        'failed',
        `trial ${number} lost its job ${trial.lostJobs + 1} times: ${detail}`
      )
  }
}

/** Ends a trial, and also the study after too many failures in a row. */
function endTrial(
  study: Study,
  plan: StudyPlan,
  trial: Trial,
  as: 'stopped' | 'completed' | 'failed',
  reason: string
): StudyRecord[] {
  const records: StudyRecord[] = [{ type: 'trial/ended', trial: trial.number, as, reason }]
  if (as !== 'failed' || study.end !== undefined) return records
  const otherEndedTrials = study.trials.filter(({ number, phase }) => number !== trial.number && isOver(phase))
  const recentTrials = [...otherEndedTrials.slice(-(plan.maxFailures - 1)), { phase: TrialPhase.failed }].slice(
    -plan.maxFailures
  )
  const hasTooManyFailures =
    recentTrials.length >= plan.maxFailures && recentTrials.every(({ phase }) => phase === TrialPhase.failed)
  if (!hasTooManyFailures) return records
  const message = `${plan.maxFailures === 1 ? 'a trial' : `${plan.maxFailures} trials in a row`} failed, the last one: ${reason}; fix the cause, then run \`swarm tune\` with the same study file again to resume and retry them`
  return [...records, ...endStudy({ ...study, trials: study.trials.filter((one) => one !== trial) }, 'failed', message)]
}

/** Ends the study: running trials are halted, and waiting ones end as stopped. */
function endStudy(study: Study, end: 'stopped' | 'failed', reason: string): StudyRecord[] {
  if (study.end !== undefined) return []
  const records: StudyRecord[] = [{ type: 'study/ended', end, reason }]
  const why = { reason: `the study ended: ${end}`, reasonCode: 'study-ended' } as const
  for (const trial of study.trials) {
    if (trial.phase === TrialPhase.asked)
      records.push({ type: 'trial/ended', trial: trial.number, as: 'stopped', ...why })
    if (trial.phase === TrialPhase.running)
      records.push({ type: 'trial/halted', trial: trial.number, ends: 'stopped', ...why })
  }
  return records
}
