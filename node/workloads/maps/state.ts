/** The states of a map. */
export const MapState = {
  running: 'running',
  /** All pieces have finished. Some may have failed. */
  completed: 'completed',
  /** It was stopped early, by the user or by its cost limit. */
  stopped: 'stopped',
  /** Its program does not work. */
  failed: 'failed'
} as const
export type MapState = (typeof MapState)[keyof typeof MapState]
