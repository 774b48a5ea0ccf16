/** Assembles the transfers between nodes: files, logs, results, checkpoints, and connections into running jobs. */
import { join } from 'node:path'
import { relationOf } from '../../../../protocol/requester/audience.ts'
import type { JobId, PeerId } from '../../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../../protocol/peer.ts'
import { gangOf } from '../../../../protocol/requester/job.ts'
import { wasInterrupted } from '../../../../protocol/requester/outcome.ts'
import { maxResultBytes } from '../../../files/result-limit.ts'
import { attemptOwner } from '../../../files/transfer/blobs.ts'
import { createAccess } from '../host/access.ts'
import { Reconciler } from '../restarts/reconciler.ts'
import { backupHolder, JobBackups, restartableLead } from '../restarts/backups.ts'
import { Remainders } from '../../../files/storage/remainder.ts'
import { RequesterCopies } from '../../../files/storage/requester-copy.ts'
import { PROGRAM_STORAGE, BACKUP_STORAGE } from '../../../files/storage/room.ts'
import { StorageService } from '../../../files/storage/service.ts'
import { TransferClient } from '../../../files/transfer/client.ts'
import { Collector } from '../../../files/transfer/collector.ts'
import { ResultHolder } from '../../../files/transfer/result-holder.ts'
import { DirectUploads } from '../../../files/transfer/direct-upload/provider.ts'
import { KeptResults } from '../../../files/transfer/kept-results.ts'
import type { LogPart } from '../../../files/transfer/job-files.ts'
import { withBackupField, withoutOptionalPaths, withVolumes } from '../../../lease/work/private-fields.ts'
import { OwnVolumes } from '../../volumes/own-volumes.ts'
import { mayLearnLocalPath } from '../../fields/local-paths.ts'
import { logWriters } from '../../member-view.ts'
import { LiveLog } from '../../../files/logs/live-log.ts'
import type { LocalResources } from '../../../files/transfer/local.ts'
import { NodeBlobs } from '../../../files/transfer/node-blobs.ts'
import { trashFolder } from '../host/host.ts'
import { UploadCache } from '../../../files/transfer/upload/cache.ts'
import { Uploader } from '../../../files/transfer/upload/uploader.ts'
import type { WorkRuntime } from '../../../lease/work/work.ts'
import type { Connection } from './connection.ts'
import type { Foundation, InterpreterLink } from './foundation.ts'
import type { Records } from './records.ts'
import { RequesterHub } from '../../../files/job-hub/requester-hub.ts'
import { hasNewLead } from '../../../../protocol/requester/running/amendment.ts'
import { isSuccess, ResultUploads } from '../result-uploads.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { HostPolicy } from '../../../files/web/host-policy.ts'
import { dataHostsFor } from '../../../core/offering/data-hosts.ts'
import { openFinalLog } from '../../../files/logs/sparse-log.ts'

/** @param work returns the work runtime, which is created later and can be replaced */
export function openExchange(
  parts: Foundation & Connection & Records & { isOwnOrFriend: (peer: PeerId) => boolean; keepsArchives: boolean },
  link: InterpreterLink,
  work: () => WorkRuntime,
  cleanup: AsyncDisposableStack
) {
  const { config, self, events, metrics, p2p, blobs, ownSets, ownImages } = parts
  const { stateOf, report, emit } = link
  /** Stops a part when the node shuts down. */
  const stopOnClose = <T extends { stop: () => unknown }>(part: T): T =>
    cleanup.adopt(part, async (adopted) => void (await adopted.stop()))
  const ownVolumes: OwnVolumes = new OwnVolumes({
    section: parts.store.audit,
    stateOf,
    isTemporary: parts.projectKey !== undefined,
    ask: async (...args) => await client.volumes(...args)
  })
  const access = createAccess(stateOf)
  // Whether a provider may cache this node's uploads for later jobs.
  const mayKeep = (peer: string): boolean => relationOf(stateOf().requester.contacts, peer) !== 'stranger'
  const uploader = stopOnClose(new Uploader({ ...parts, access, mayKeep }))
  const local: LocalResources = {
    ...localParts(parts, stateOf, work),
    uploader,
    input: (job) => parts.files.input(job),
    async env(job, member) {
      const stored = withBackupField(await parts.files.env(job), backups.defaultFor(job))
      const env = withVolumes(stored, await ownVolumes.assign(job, member))
      const { contacts, jobs } = stateOf().requester
      const members = (gangOf(jobs[job])?.members ?? []).map(({ peer }) => peer)
      return mayLearnLocalPath(contacts, [member, ...members]) ? env : withoutOptionalPaths(env)
    },
    async keep(request) {
      // A pool's provider stores no results for later jobs: that would tie up the cluster's GPUs for days. The
      // requester downloads the result instead.
      if (config.poolSlot !== undefined)
        throw new TransferError(TransferErrorCode.refused, "a pool's provider keeps no results")
      return await kept.keep(request)
    },
    hub: new RequesterHub(parts)
  }
  /** Serves files to others in chunks, and caches datasets between jobs. */
  const bulk = stopOnClose(
    new NodeBlobs({
      self,
      network: p2p,
      access,
      blobs,
      emit,
      metrics,
      dataOf: async (job, digest) => (await ownSets.holding(job, digest)) ?? (await ownImages.holding(job, digest)),
      wheelOf: async (job, attempt, digest) => await work().lease(job, attempt)?.environment.wheel(digest),
      assemble: async (job, sha256) => await uploader.assemble(job, sha256),
      dataDir: config.dataDir,
      blobCacheMib: config.blobCacheMib
    })
  )
  // Results that this provider stores for the requester's later jobs.
  const kept = new KeptResults({
    ...parts,
    cache: bulk.cache,
    addrs: () => p2p.addrs(),
    async onKeep({ job, attempt }, manifest, untilAt) {
      const { leases, gangs, copies } = stateOf().provider.table
      const lease = attemptOwner(job, attempt)
      const owner = leases[lease] ?? gangs[lease] ?? copies[lease]
      if (owner === undefined) throw new Error(`${lease} is no longer known here`)
      await parts.claims.addKept(owner, manifest, untilAt)
      return owner.requester
    }
  })
  const client = new TransferClient(p2p, local, metrics, emit)
  const uploadCache = new UploadCache({
    dir: join(config.dataDir, 'upload-cache'),
    trash: trashFolder(config.dataDir),
    maxBytes: config.uploadCacheMib * 2 ** 20,
    client,
    now: () => parts.clock.wallMs(),
    onChange: (archives) => report({ type: 'heldArchives', archives })
  })
  const shared = { ...parts, client, report, emit }
  const resultHolder = stopOnClose(new ResultHolder(shared))
  // `swarm provider set` may have changed this setting since startup.
  const maxBytes = (): number => maxResultBytes(config, stateOf().provider.live.settings?.maxArchiveBytes)
  const hasSucceeded = (id: JobId): boolean => {
    const job = stateOf().requester.jobs[id]
    return job !== undefined && isSuccess(job, job.result?.outcome.cause)
  }
  const membersOf = (job: JobId, attempt: number): LogPart['members'] | undefined =>
    logWriters(stateOf().requester.jobs[job], attempt)
  const resultUploads = stopOnClose(
    new ResultUploads({ ...shared, maxBytes, jobOf: (job) => stateOf().requester.jobs[job] })
  )
  const hostPolicy: HostPolicy = {
    hostsFor: (requester) => dataHostsFor(config.dataHosts, parts.isOwnOrFriend(requester)),
    meterFor: (user) => (traffic) => parts.contacted.add(user, traffic)
  }
  const directUploads = new DirectUploads(blobs, hostPolicy, parts.traffic)
  /** Stores checkpoints of the files that programs write outside `$SWARM_STORAGE`. */
  const saved = stopOnClose(new StorageService({ ...parts, network: p2p, room: BACKUP_STORAGE }))
  const remainders = new Remainders({ ...parts, network: p2p, saved })
  const collector = stopOnClose(
    new Collector({
      ...shared,
      maxBytes,
      hasSucceeded,
      resultUploads,
      reconciler: new Reconciler({ ...parts, saved, maxBytes, jobOf: (job) => stateOf().requester.jobs[job] }),
      membersOf,
      remainders,
      rolesOf(id) {
        const job = stateOf().requester.jobs[id]
        return { holder: backupHolder(job), lead: gangOf(job)?.driver }
      },
      isReplaced(id) {
        const { spec, endedAt, outcome } = stateOf().requester.jobs[id] ?? {}
        return spec?.isRetried === true && endedAt !== undefined && wasInterrupted(outcome)
      },
      hasSeparateCopies: (job) => gangOf(stateOf().requester.jobs[job])?.hasSeparateCopies === true,
      errorLinesOf: (job) =>
        hasSucceeded(job) ? [] : (stateOf().requester.jobs[job]?.result?.outcome.lastLines ?? []),
      hasNewLead: (job, attempt) => hasNewLead(stateOf().requester.jobs[job]?.gangs[attempt])
    })
  )
  // Stores the checkpoints that programs write to `$SWARM_STORAGE`.
  const storages = stopOnClose(new StorageService({ ...parts, network: p2p, room: PROGRAM_STORAGE }))
  const onlyProvider = (job: JobId): PeerId | undefined => restartableLead(stateOf().requester.jobs[job])
  stopOnClose(new RequesterCopies({ self, events, onlyProvider, storages }))
  const backups: JobBackups = stopOnClose(new JobBackups({ ...parts, stateOf, saved, collector, maxBytes }))
  return {
    local,
    access,
    uploader,
    uploadCache,
    ownVolumes,
    bulk,
    client,
    resultHolder,
    kept,
    collector,
    resultUploads,
    directUploads,
    hostPolicy,
    storages,
    saved,
    remainders,
    backups
  }
}

export type Exchange = ReturnType<typeof openExchange>

function localParts(
  { blobs }: Pick<Records, 'blobs'>,
  stateOf: () => PeerState,
  work: () => WorkRuntime
): Omit<LocalResources, 'keep' | 'env'> {
  return {
    blob: (sha256) => (blobs.sizeOf(sha256) === undefined ? undefined : blobs.path(sha256)),
    liveLog(job, attempt) {
      const stored = stateOf().provider.table.gangs[attemptOwner(job, attempt)]?.log
      const storedLog = stored === undefined ? undefined : new LiveLog(blobs.path(stored.sha256), true, openFinalLog)
      return work().lease(job, attempt)?.program.log ?? storedLog
    },
    lease: (job, attempt) => work().lease(job, attempt)
  }
}
