/** What a request for a connection into a running job asks to be upgraded to. */
export const ATTACH_PROTOCOL = 'swarm-attach'
/** Names the provider in the answer, percent-encoded. */
export const PROVIDER_HEADER = 'swarm-provider'
