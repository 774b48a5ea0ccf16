/** The state of a study. `interrupted` means that it has not ended and does not run; `swarm tune resume` continues it. */
export const StudyState = {
  running: 'running',
  interrupted: 'interrupted',
  completed: 'completed',
  stopped: 'stopped',
  failed: 'failed'
} as const
export type StudyState = (typeof StudyState)[keyof typeof StudyState]

/** A trial's state as people read it. In the API, its phase is `running` from the submission of its job. */
export function trialState<Phase extends string>(trial: {
  phase: Phase
  waits?: string | undefined
}): Phase | 'waiting' {
  return trial.waits === undefined ? trial.phase : 'waiting'
}

/** False for a trial that has only waited for a provider. */
export function hasRun({
  providers,
  reports
}: {
  providers: readonly unknown[]
  reports: readonly unknown[]
}): boolean {
  return providers.length + reports.length > 0
}

/** Shown in place of a trial's value. Reports are stored as JSON, which does not tell the two apart. */
export const NOT_FINITE = 'NaN or inf'
