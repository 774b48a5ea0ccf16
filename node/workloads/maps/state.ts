/** The states of a map. */
export const MapState = {
  running: 'running',
  /** All pieces are over. Some may have failed. */
  completed: 'completed',
  /** Its user has stopped it. */
  stopped: 'stopped',
  /** Its program does not run. */
  failed: 'failed'
} as const
export type MapState = (typeof MapState)[keyof typeof MapState]
