/**
 * The revisions of the protocol's behavior, oldest first. Nodes run `current`. The others exist so that simulator
 * scenarios from earlier releases keep their traces. A protocol change that would alter those traces applies only to
 * `current`, and adds no revision.
 */
export const Revision = Object.freeze({
  /** As release 0.2: a waiting job only repeats its offer. */
  polling: 1,
  /**
   * As release 0.3: providers keep queues and send Free (README, section 5.1), and sign UnitTime (6.1). They state no
   * queue positions, a restart does not wait for a leaving lead, and stale timers fire.
   */
  queues: 2,
  current: 3
})

export type Revision = (typeof Revision)[keyof typeof Revision]

/** Whether these options run `revision` or a later one. Options without a revision run the current one. */
export function hasRevision(options: { revision?: Revision | undefined }, revision: Revision): boolean {
  return (options.revision ?? Revision.current) >= revision
}
