/** How a node is reached. */
export const ReachKind = {
  /** No peer is connected yet. */
  unknown: 'unknown',
  /** Only peers on the LAN have been seen. */
  local: 'local',
  public: 'public',
  /** Relayed at first, then direct after hole punching. */
  punched: 'punched',
  relayed: 'relayed',
  /** UDP is blocked, so WireGuard cannot be used. */
  noUdp: 'no-udp',
  /** Behind NAT or a firewall, without a relay. */
  unreached: 'unreached'
} as const
export type ReachKind = (typeof ReachKind)[keyof typeof ReachKind]
