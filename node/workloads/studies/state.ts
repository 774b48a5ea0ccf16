/** The state of a study. `interrupted` means that it has not ended and does not run; `swarm tune resume` continues it. */
export const StudyState = {
  running: 'running',
  interrupted: 'interrupted',
  completed: 'completed',
  stopped: 'stopped',
  failed: 'failed'
} as const
export type StudyState = (typeof StudyState)[keyof typeof StudyState]
