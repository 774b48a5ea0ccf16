/**
 * The phases of a job. `offered`: collecting bids. `planned`: providers are chosen. `awarding`: they are asked to
 * reserve their units. `committing`: the reservations become leases. `forming`: the sandboxes start and connect.
 */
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
