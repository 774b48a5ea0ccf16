/** Names of networks. */

export const NETWORK_NAME = /^[a-z0-9][a-z0-9-]{0,31}$/
export const NETWORK_NAME_IN_WORDS = '1 to 32 lower-case letters, digits or dashes'

/** The default network. To join it, a node needs the address of a peer in it. */
export const DEFAULT_NETWORK = 'swarm'

/**
 * The public network. It is separate from the default one, whose nodes may accept jobs from any peer. If they shared a
 * name, a single peer could bridge the two and expose those nodes to everyone.
 */
export const OPEN_NETWORK = 'open'
