/** The decisions of a study: a pure function from state and input to records. */
import type { JobId } from '../messages/messages.ts'
import { judge } from './asha.ts'
import type { Params } from './space.ts'
import type { Study, StudyPlan, StudyRecord, Trial } from './study.ts'
import { dueRung, isFruitless, lastValue, valuesAt } from './study.ts'
import { hasJob, isOver, TrialPhase } from './trial-phases.ts'

/**
 * How a trial's job ended. `lost`: its provider or runtime was lost. `unplaced`: no provider could run it, so nothing
 * began.
 */
export type JobEnd = 'succeeded' | 'failed' | 'stopped' | 'lost' | 'unplaced'

const STUDY_ENDED = 'the study ended'

/** What can happen to a study. */
export type StudyInput =
  /**
   * `retry`: trials that ended without a result are run again. `byItself`: the node restarted, and no user asked for
   * this.
   */
  | { type: 'open'; plan: StudyPlan; retry?: boolean; byItself?: boolean }
  /** The searcher's answer. Undefined if it has no more points. */
  | { type: 'proposed'; params: Params | undefined }
  | { type: 'submitted'; trial: number; job: JobId }
  /** The trial's program runs on these providers. */
  | { type: 'placed'; job: JobId; providers: string[] }
  /**
   * A report of the program, the `number`th of its attempt. A repeated one has no effect. `value` is undefined if the
   * metric was missing.
   */
  | ReportedInput
  | { type: 'jobEnded'; job: JobId; end: JobEnd; detail: string }
  /** A trial has not reported anything for as long as the study's file allows. */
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
 * Synchronous and without side effects, and valid for any input. An input about a job without a trial gives no records.
 */
export function decideStudy(study: Study, input: StudyInput): StudyRecord[] {
  if (input.type === 'open') return opened(study, input)
  const { plan } = study
  if (plan === undefined) return []
  switch (input.type) {
    case 'proposed':
      return proposed(study, plan, input.params)
    case 'submitted':
      return study.trials[input.trial]?.phase === TrialPhase.asked
        ? [{ type: 'trial/started', trial: input.trial, job: input.job }]
        : []
    case 'refused': {
      const trial = study.trials[input.trial]
      return trial?.phase === TrialPhase.asked ? ended(study, plan, trial, 'failed', input.reason) : []
    }
    case 'stop':
    case 'fail':
      return finished(study, input.type === 'stop' ? 'stopped' : 'failed', input.reason)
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
      return trial.phase === TrialPhase.running ? [onSilence(plan, trial, input)] : []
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
 * A known study can only change its number of trials and how many run at once; everything that decides about trials
 * stays. A study that was stopped or has failed continues only if the user asks for it.
 */
function opened(
  study: Study,
  { plan, retry = false, byItself = false }: Extract<StudyInput, { type: 'open' }>
): StudyRecord[] {
  const records: StudyRecord[] = [{ type: 'study/opened', plan }]
  if (byItself) return records
  const again = study.trials.filter((trial) => (retry && isFruitless(trial)) || neverRan(trial))
  if (study.end !== undefined && (again.length > 0 || study.trials.length < plan.trials))
    records.push({ type: 'study/continued' })
  return [...records, ...again.map(({ number }) => ({ type: 'trial/retried' as const, trial: number }))]
}

/** Stopping a study must not use up the trials that were waiting for a provider. */
function neverRan({ phase, providers, reports, reason }: Trial): boolean {
  return phase === TrialPhase.stopped && reason.startsWith(STUDY_ENDED) && providers.length + reports.length === 0
}

function proposed(study: Study, plan: StudyPlan, params: Params | undefined): StudyRecord[] {
  if (study.end !== undefined || study.trials.length >= plan.trials) return []
  if (params === undefined) return [{ type: 'study/exhausted' }]
  return [{ type: 'trial/asked', trial: study.trials.length, params }]
}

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
    const verdict = judge(plan.asha.eta, plan.mode, value, valuesAt(study, rung))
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

/** A trial that has reached `max` has reported everything and is only late to end, so it is complete. */
function onSilence(plan: StudyPlan, trial: Trial, input: { forMs: number }): StudyRecord {
  const isAtMax = plan.asha !== undefined && (trial.reports.at(-1)?.step ?? -1) >= plan.asha.max
  if (isAtMax) return halt(trial, 'completed', 'did not exit after its last step')
  return halt(trial, 'failed', silenceReason(plan, trial, input))
}

function silenceReason({ metric }: StudyPlan, { number, job, reports }: Trial, { forMs }: { forMs: number }): string {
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
  { end, detail }: Extract<StudyInput, { type: 'jobEnded' }>
): StudyRecord[] {
  const { number, job = '' } = trial
  if (trial.phase === TrialPhase.stopping) return ended(study, plan, trial, trial.ends ?? 'stopped', trial.reason)
  switch (end) {
    case 'succeeded':
      if (lastValue(trial) !== undefined) return ended(study, plan, trial, 'completed', '')
      return ended(
        study,
        plan,
        trial,
        'failed',
        `trial ${number} (${job}) succeeded but never reported ${plan.metric}: call swarm.report(step=…, ${plan.metric}=…)`
      )
    case 'failed':
      return ended(study, plan, trial, 'failed', `trial ${number} (${job}) failed: ${detail}`)
    case 'stopped':
      return ended(study, plan, trial, 'stopped', detail || 'its job was stopped')
    case 'unplaced':
      return [{ type: 'trial/lost', trial: number, job, reason: detail, placed: false }]
    case 'lost':
      if (trial.lostJobs < plan.maxLosses)
        return [{ type: 'trial/lost', trial: number, job, reason: detail, placed: true }]
      return ended(study, plan, trial, 'failed', `trial ${number} lost its job ${trial.lostJobs + 1} times: ${detail}`)
  }
}

/** Ends a trial, and also the study after too many failures in a row. */
function ended(
  study: Study,
  plan: StudyPlan,
  trial: Trial,
  as: 'stopped' | 'completed' | 'failed',
  reason: string
): StudyRecord[] {
  const records: StudyRecord[] = [{ type: 'trial/ended', trial: trial.number, as, reason }]
  if (as !== 'failed' || study.end !== undefined) return records
  const before = study.trials.filter(({ number, phase }) => number !== trial.number && isOver(phase))
  const row = [...before.slice(-(plan.maxFailures - 1)), { phase: TrialPhase.failed }].slice(-plan.maxFailures)
  const hopeless = row.length >= plan.maxFailures && row.every(({ phase }) => phase === TrialPhase.failed)
  if (!hopeless) return records
  const why = `${plan.maxFailures === 1 ? 'a trial' : `${plan.maxFailures} trials in a row`} failed, the last one: ${reason}; fix the cause, then run \`swarm tune\` with the same study file again to resume and retry them`
  return [...records, ...finished({ ...study, trials: study.trials.filter((one) => one !== trial) }, 'failed', why)]
}

/** Ends the study: running trials are stopped, and waiting ones are over. */
function finished(study: Study, end: 'stopped' | 'failed', reason: string): StudyRecord[] {
  if (study.end !== undefined) return []
  const records: StudyRecord[] = [{ type: 'study/ended', end, reason }]
  for (const trial of study.trials) {
    if (trial.phase === TrialPhase.asked)
      records.push({ type: 'trial/ended', trial: trial.number, as: 'stopped', reason: `${STUDY_ENDED}: ${end}` })
    if (trial.phase === TrialPhase.running) records.push(halt(trial, 'stopped', `${STUDY_ENDED}: ${end}`))
  }
  return records
}
