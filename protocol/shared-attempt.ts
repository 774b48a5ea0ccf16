/** Selects the messages that are exempt from timestamp checks (README, section 2). */
import type { Message, Signed } from './messages/messages.ts'
import type { PeerState } from './peer.ts'
import { memberOf } from './requester/job.ts'

/**
 * Whether both the sender and this peer take part in the message's attempt. Such a message creates no new state, and
 * lease epochs and sequence numbers detect replays, so its age does not matter.
 */
export function isOfSharedAttempt({ requester, provider }: PeerState, { from, body }: Signed<Message>): boolean {
  if (!('job' in body) || body.type === 'jobOffer') return false
  if (memberOf(requester.jobs[body.job]?.gangs[body.attempt], from) !== undefined) return true
  const lease = `${body.job}/${body.attempt}`
  const { leases, gangs, copies } = provider.table
  const leaseOrGang = leases[lease] ?? gangs[lease]
  if (leaseOrGang?.requester === from || leaseOrGang?.commit?.members.some(({ peer }) => peer === from) === true)
    return true
  return copies[lease]?.requester === from || copies[lease]?.driver === from
}
