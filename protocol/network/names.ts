/** Names of networks. */

export const NETWORK_NAME = /^[a-z0-9][a-z0-9-]{0,31}$/
export const NETWORK_NAME_IN_WORDS = '1 to 32 lower-case letters, digits or dashes'

/** The default network since the first release. Joining it requires a member's address. */
export const USUAL_NETWORK = 'swarm'

/**
 * The public network. It needs its own name because a node in the default network may serve all of its members: one
 * peer in both would then expose that node to the whole world.
 */
export const OPEN_NETWORK = 'open'
