/** `swarm job replace`: replaces one provider of a running job. */
import { advertMismatch } from '../../../../protocol/fit/advert.ts'
import type { Contacts } from '../../../../protocol/contacts.ts'
import { NO_REQUIREMENTS, type PeerId } from '../../../../protocol/messages/messages.ts'
import { isInAudience } from '../../../../protocol/requester/audience.ts'
import { gangOf, type Job } from '../../../../protocol/requester/job.ts'
import { JobState } from '../../../../protocol/requester/job-states.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { machinesNamed, personsIn, severalMachinesText } from '../../people/names.ts'
import type { ProviderQueryResult } from '../../node.ts'
import { canReplaceInPlace } from '../../../../protocol/requester/running/amendment.ts'
import { hasGivenUp } from '../../../../protocol/requester/running/recruit.ts'

const SEARCH_LIMIT = 1024

/** Finds the member by name or peer id. Throws if the job cannot continue without it, or no other provider fits. */
export async function memberToReplace(
  jobState: Job,
  provider: string,
  contacts: Contacts,
  search: (needs: Job['spec']['needs'], limit: number) => Promise<ProviderQueryResult>
): Promise<PeerId> {
  const { job, state, spec } = jobState
  const gang = gangOf(jobState)
  const members = gang?.members ?? []
  if (state !== JobState.running) throw new NodeError(NodeErrorCode.jobNotRunning, `job ${job} is not running`)
  const named = machinesNamed(provider, members, personsIn(contacts))
  if (named.length > 1) throw refused(severalMachinesText(provider, named))
  const [member] = named
  if (member === undefined)
    throw refused(
      `${provider} is not a provider of this job; its providers are ${members.map(({ name }) => name).join(', ')}`
    )
  if (gang?.commit !== undefined && gang.lost?.[member.peer] !== undefined)
    throw refused(`${provider} has already left this job; \`swarm job show ${job}\` lists its providers`)
  const isInPlace = canReplaceInPlace(jobState, member.peer)
  if (isInPlace && gang !== undefined && hasGivenUp(gang))
    throw refused(`too many replacements failed to join this job; \`swarm job show ${job}\` says why`)
  if (!isInPlace && (spec.needs.minNodes < 1 || spec.maxRestarts === 0))
    throw refused(
      `job ${job} cannot restart, so it keeps its providers; \`swarm run --min-nodes 1\` lets a job resume from its checkpoints, unless --restarts or the restarts setting is 0`
    )
  // DHT servers see the query. If the job is restricted to certain providers (`only`), they must not learn its
  // requirements.
  const { providers } = await search(spec.only === undefined ? spec.needs : NO_REQUIREMENTS, SEARCH_LIMIT)
  // Exclude pools: a pool may be full, and it starts no provider for a job that can continue without one.
  const usable = providers.filter(
    ({ peer, advert, pool }) =>
      pool === undefined && isInAudience(contacts, spec.only, peer) && advertMismatch(spec.needs, advert) === undefined
  )
  if (usable.every(({ peer }) => members.some((one) => one.peer === peer)))
    throw refused('no other provider fits this job now; `swarm providers` lists the available ones')
  return member.peer
}

function refused(message: string): NodeError {
  return new NodeError(NodeErrorCode.notReplaceable, message)
}
