/** The phases of a job. */
export const JobPhase = {
  offered: 'offered',
  planned: 'planned',
  awarding: 'awarding',
  committing: 'committing',
  forming: 'forming',
  running: 'running',
  finishing: 'finishing',
  waiting: 'waiting',
  ended: 'ended'
} as const
export type JobPhase = (typeof JobPhase)[keyof typeof JobPhase]
