/**
 * Matches a base58 peer ID. Nodes use Ed25519 keys, whose IDs start with 12D3KooW. The other two prefixes are libp2p's
 * other key types.
 */
export const PEER_ID =
  /^(12D3KooW[1-9A-HJ-NP-Za-km-z]{44}|16Uiu2HA[1-9A-HJ-NP-Za-km-z]{45}|Qm[1-9A-HJ-NP-Za-km-z]{44})$/

/** Tables show this many of the last characters of a peer ID, and commands accept them in its place. */
export const SHOWN_ID_CHARS = 8

/** The name that is shown beside a peer ID. */
export const MACHINE_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/
