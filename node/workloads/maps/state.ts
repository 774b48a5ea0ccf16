/** The states of a map. */
export const MapState = {
  running: 'running',
  /** All pieces have finished. Some may have failed. */
  completed: 'completed',
  /** The user stopped it. */
  stopped: 'stopped',
  /** Its program does not work. */
  failed: 'failed'
} as const
export type MapState = (typeof MapState)[keyof typeof MapState]
