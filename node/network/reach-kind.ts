/** How a node is reached. */
export const ReachKind = {
  /** It has met nobody who could tell. */
  unknown: 'unknown',
  /** It has met nodes of its local network alone. */
  local: 'local',
  public: 'public',
  /** Through relays at first, then directly. */
  punched: 'punched',
  relayed: 'relayed',
  /** No datagram arrives, so tunnels cannot be made. */
  noUdp: 'no-udp',
  /** Not at all, because it has found no relay. */
  unreached: 'unreached'
} as const
export type ReachKind = (typeof ReachKind)[keyof typeof ReachKind]
