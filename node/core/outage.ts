/**
 * The timeout of everything that connects the members of a job that rides out outages. It outlasts the protocol's wait
 * for a silent member and TCP's backoff afterwards, so that only the protocol gives up a member.
 */
export const OUTAGE_TIMEOUT_MS = 900_000
