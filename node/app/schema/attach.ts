/** The `Upgrade` header value of a request to connect into a running job. */
export const ATTACH_PROTOCOL = 'swarm-attach'
/** The response header with the provider's name, percent-encoded. */
export const PROVIDER_HEADER = 'swarm-provider'

/** Upgrades to a connection to the user's deputy, for the protocol of `--on`. */
export const DEPUTY_SESSION_PATH = '/v1/deputy/session'
