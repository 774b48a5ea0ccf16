/**
 * Authorizes access to a job's files from the current protocol state, so revoking a lease also revokes access. A
 * lease's `commit` is the message that lists the job's members and terms. Its `driver` is the job's lead.
 */
import { termOf } from '../../../../protocol/provider/units.ts'
import { canAllShare, Feature } from '../../../../protocol/fit/features.ts'
import { isRunning } from '../../../../protocol/provider/lease-phases.ts'
import { JobState } from '../../../../protocol/requester/job-states.ts'
import type { LeaseKey } from '../../../../protocol/effects.ts'
import type { JobId, PeerId } from '../../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../../protocol/peer.ts'
import { isContainerImage } from '../../../../protocol/fit/image.ts'
import type { Access } from '../../../files/transfer/access.ts'
import type { LeaseInfo } from '../../../lease/work/parts/context.ts'
import { addsWorkers, replacementNumber, survivesLosses } from '../../../../protocol/messages/roster.ts'
import { trustTierOf } from '../../../../protocol/provider/bidding/fair-share.ts'
import { partialData } from '../../../../protocol/provider/demands.ts'
import { gpusByRank } from '../../../../protocol/fit/total.ts'

const STATES_WITH_MEMBERS: readonly JobState[] = [JobState.committing, JobState.forming, JobState.running]

/** Each request is checked against the state at that moment. */
export function createAccess(stateOf: () => PeerState): Access {
  const activeJob = (job: JobId, attempt: number) => {
    const found = stateOf().requester.jobs[job]
    return found?.attempt === attempt && found.state !== JobState.ended ? found : undefined
  }
  return {
    mayFetchWork(peer, job, attempt, sha256) {
      const found = activeJob(job, attempt)
      const { archive, requirements } = found?.spec ?? {}
      const isWanted = sha256 === archive?.sha256 || sha256 === requirements?.sha256
      return isWanted && found?.awards.includes(peer) === true
    },
    mayFetchEnv(peer, job, attempt) {
      const found = activeJob(job, attempt)
      const members = found?.gangs[attempt]?.members ?? []
      return (
        found !== undefined &&
        STATES_WITH_MEMBERS.includes(found.state) &&
        members.some((member) => member.peer === peer)
      )
    },
    mayFetchLock(peer, job, attempt) {
      const commit = stateOf().provider.table.leases[`${job}/${attempt}`]?.commit
      return commit?.members.some((member) => member.peer === peer) === true
    },
    mayFetchBlob: (peer, job, attempt) => outputReaders(stateOf(), `${job}/${attempt}`).includes(peer),
    mayReadLog(peer, job, attempt) {
      const state = stateOf()
      const commit = state.provider.table.leases[`${job}/${attempt}`]?.commit
      const mergesLogs = commit?.perNode === true && commit.driver === peer
      return mergesLogs || requesterOf(state, `${job}/${attempt}`) === peer
    },
    mayFollow: (peer, job, attempt) => requesterOf(stateOf(), `${job}/${attempt}`) === peer,
    mayAttach(peer, job, attempt) {
      const lease = stateOf().provider.table.leases[`${job}/${attempt}`]
      // A lease is not billed before it runs, so an earlier shell would give the requester free GPU time.
      return lease?.requester === peer && isRunning(lease.phase)
    }
  }
}

/**
 * The protocol state that is needed to run a lease's program, beyond what the state machine passes in its effects.
 * Undefined for an unknown lease.
 */
export function leaseInfo(state: PeerState, lease: LeaseKey, self: PeerId): LeaseInfo | undefined {
  const row = state.provider.table.leases[lease]
  if (row === undefined) return undefined
  const { requester, commit, needs } = row
  const storage = commit && {
    requester,
    head: commit.head,
    retentionMs: commit.terms.retentionMs,
    holders: commit.storage
  }
  const replacement = replacementNumber(commit?.members ?? [], self)
  const isElastic = (commit?.minNodes ?? 0) > 0
  // A member that joins a running attempt could not learn whether Ray has been started. A restart begins without it.
  const hasFixedMembers = !addsWorkers(needs) && !survivesLosses(needs)
  const isAdded = replacement > 0 && addsWorkers(needs)
  return {
    requester,
    isStranger: trustTierOf(state.provider.live, self, requester) === undefined,
    driver: commit?.driver,
    members: commit?.members.map(({ peer }) => peer),
    architectures: commit?.members.map(({ grant }) => grant.body.versions.arch),
    requirements: commit?.requirements,
    indexes: needs,
    packageSketch: needs.packageSketch,
    archiveSketch: needs.archiveSketch,
    features: needs.features,
    gpus: needs.gpus,
    gpusByRank: commit && gpusByRank(commit),
    gpuVersions: {
      driver: row.grant.versions.driver ?? '',
      compute: row.grant.units.flatMap((unit) => unit.compute || [])
    },
    isElastic,
    ridesOutOutages: (commit?.terms.outageMs ?? 0) > 0,
    isRunning: isRunning(row.phase),
    hasSetup: needs.features?.includes(Feature.setup) === true,
    termMs: commit && termOf(row),
    forgets: needs.forget === true,
    versions: row.grant.versions,
    isPerNode: commit?.perNode === true,
    sync: needs.sync && { mode: needs.sync, minNodes: needs.minNodes, replacement },
    isReplacement: replacement > 0 && !isAdded,
    addsWorkers: addsWorkers(needs),
    addedIndex: isAdded ? commit?.members.find(({ peer }) => peer === self)?.index : undefined,
    range: needs.maxNodes ? { minNodes: needs.nodes, maxNodes: needs.maxNodes } : undefined,
    absent: commit?.amendment?.lost.map(({ peer }) => peer),
    refusesAttach: state.provider.live.settings?.attach === false,
    buildsSources: commit?.members.every(({ grant }) => grant.body.versions.features?.includes(Feature.sourceBuilds)),
    canShare: commit && canAllShare(commit),
    defersRay: needs.rayOnDemand === true && hasFixedMembers,
    command: commit?.command,
    startMs: commit?.terms.phaseTimeoutMs,
    storage,
    data: commit?.data,
    split: commit?.split,
    partialData: commit && partialData(commit, self),
    ...(isContainerImage(needs.image) ? { image: commit?.image } : { packages: commit?.image }),
    wantsImage: isContainerImage(needs.image),
    resultBytes: commit?.terms.resultBytes
  }
}

function requesterOf({ provider }: PeerState, lease: LeaseKey): PeerId | undefined {
  const { leases, gangs, copies } = provider.table
  return (leases[lease] ?? gangs[lease] ?? copies[lease])?.requester
}

/** Who may fetch a lease's output and log: the requester, the lead, and the members that may keep a copy. */
function outputReaders({ provider }: PeerState, lease: LeaseKey): PeerId[] {
  const { leases, gangs, copies } = provider.table
  const commit = leases[lease]?.commit ?? gangs[lease]?.commit
  const peers = [
    requesterOf({ provider } as PeerState, lease),
    commit?.driver,
    copies[lease]?.driver,
    ...(commit?.delegates ?? [])
  ]
  return peers.filter((peer) => peer !== undefined)
}
