/** Creates both sides of the machine list: the client that requests reports, and the reporter that serves them. */
import { join } from 'node:path'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { Clock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import { type ClosedNetwork, networkFingerprintOf } from '../../core/networks/networks.ts'
import type { QueueReport } from '../machine-schema.ts'
import type { MemberNames } from '../people/member-names.ts'
import type { PeopleNode } from '../people/people-node.ts'
import { KnownMachines } from './known-machines.ts'
import { Machines, type MachinesOptions } from './machines.ts'
import type { OwnJob } from './merge-queues.ts'
import { queueReport, requestersOf } from './queue-report.ts'
import { Reporter, type ReporterOptions } from './reporter.ts'

export type OpenMachinesOptions = Omit<MachinesOptions, 'known' | 'isPrivate' | 'ownReport' | 'ownJobs'> &
  Omit<ReporterOptions, 'isPrivate' | 'sharesStatus' | 'queueFor'> & {
    stateOf: () => PeerState
    clock: Clock
    members: MemberNames
    people: Pick<PeopleNode, 'memberOf'>
    config: Pick<Config, 'dataDir' | 'network' | 'shareStatus'>
    closedNetwork?: ClosedNetwork | undefined
  }

export function openMachines(options: OpenMachinesOptions): { machines: Machines; reporter: Reporter } {
  const { config, closedNetwork, self, stateOf, clock, members, people } = options
  const isPrivate = closedNetwork !== undefined
  // A member chooses whether her name is shown, but not which, so nobody's jobs count as another's.
  const agreedName: MemberNames['agreedName'] = (job, viewer) => {
    const chosen = members.agreedName(job, viewer)
    return chosen === undefined || people.contacts.members === undefined ? chosen : people.memberOf(job.requester)
  }
  const queueFor = async (peer: PeerId): Promise<QueueReport> => {
    await members.refresh(requestersOf(stateOf().provider))
    const at = { monoMs: clock.monoMs(), wallMs: clock.wallMs() }
    return queueReport({ state: stateOf().provider, options: { self }, at }, peer, { agreedName })
  }
  const ownJobs = (): OwnJob[] => {
    const { jobs, live } = stateOf().requester
    return Object.values(jobs).map(({ job, state, spec: { name, needs, waitsWhileBusy, confirm } }) => {
      const isWaiting = state === 'waiting' || (state === 'offered' && live[job]?.waits !== undefined)
      // A service, map or study submits another job when one gives up.
      const givesUpAt = waitsWhileBusy === true ? undefined : live[job]?.waits?.untilAt
      return { job, name, needs, isWaiting, needsConfirmation: state === 'planned' && confirm, givesUpAt }
    })
  }
  const reporter = new Reporter({ ...options, isPrivate, queueFor, sharesStatus: config.shareStatus })
  // After the network's secret is rotated, list only the members that have the new one.
  const network =
    closedNetwork === undefined ? config.network : `${config.network}@${networkFingerprintOf(closedNetwork)}`
  const known = new KnownMachines(join(config.dataDir, 'machines.json'), network)
  const machines = new Machines({
    ...options,
    known,
    isPrivate,
    ownJobs,
    ownReport: async () => await reporter.reportFor(self)
  })
  return { machines, reporter }
}
