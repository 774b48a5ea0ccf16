/** Shows a machine's owner the IDs and users of the jobs that run or wait on it. No peer gets them. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isMemberEntry, MEMBER_PREFIX } from '../../core/text/only.ts'
import { omitUndefined } from '../../core/given.ts'
import type { NetworkQueue, QueueJob } from '../machine-schema.ts'
import type { QueuedView } from '../node-schema.ts'
import { resolveName } from '../people/names.ts'
import type { PeopleNode } from '../people/people-node.ts'
import { rowIdOf } from './queue-report.ts'

type HostedJob = Pick<QueuedView, 'job' | 'requester' | 'friend' | 'knownAs'>

export function withHostedJobs(
  queue: NetworkQueue,
  hostedJobs: readonly HostedJob[],
  people: Pick<PeopleNode, 'contacts' | 'known' | 'memberOf'>
): NetworkQueue {
  const {
    mine: [self = ''],
    members
  } = people.contacts
  const { known } = people
  const byRow = new Map(hostedJobs.map((each) => [rowIdOf(each.job), each]))
  const memberField = (row: QueueJob, requester: PeerId | undefined): Pick<QueueJob, 'member'> => {
    // In a managed network, providers report the name that an admin signed.
    const name = requester === undefined ? row.user : people.memberOf(requester)
    if (members === undefined || name === undefined) return {}
    // An owner bans by what she reads, and a friend who is somebody else may have this name.
    const { friend, member } = resolveName(name, known) ?? {}
    return { member: friend !== undefined && member === undefined ? MEMBER_PREFIX + name : name }
  }
  const jobs = queue.jobs.map((row) => {
    const found = byRow.get(row.id)
    if (found === undefined) return { ...row, ...memberField(row, row.own && self) }
    const { job, requester, friend, knownAs } = found
    const isVerified = friend !== undefined || isMemberEntry(knownAs ?? '')
    const hosted = { job, requester, ...omitUndefined({ user: friend ?? knownAs }), isVerified }
    return { ...row, ...memberField(row, requester), hosted }
  })
  return { ...queue, jobs }
}
