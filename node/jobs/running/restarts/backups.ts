/**
 * The backups that this node keeps of its own jobs: which job has one, and what becomes of it when a provider is lost.
 * A job with `--min-nodes` restarts from its backup. Any other has a default backup, which can only become its result.
 */
import { EndCause, type JobId, type PeerId } from '../../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../../protocol/peer.ts'
import { type Gang, type GangMember, gangOf, type Job } from '../../../../protocol/requester/job.ts'
import { lastStarted } from '../../../../protocol/requester/losses.ts'
import { wasInterrupted } from '../../../../protocol/requester/outcome.ts'
import { isSplit } from '../../../../protocol/requester/split.ts'
import type { Config } from '../../../core/config/index.ts'
import { spareBytes } from '../../../core/disk/disk-space.ts'
import type { EventLog } from '../../../core/events/events.ts'
import { keepBackupVersions, unpackBackup } from '../../../files/storage/backup-result.ts'
import { RequesterCopies } from '../../../files/storage/requester-copy.ts'
import { BACKUP_STORAGE, DEFAULT_BACKUP_EVERY_MS } from '../../../files/storage/room.ts'
import type { StorageService } from '../../../files/storage/service.ts'
import type { Collector } from '../../../files/transfer/collector.ts'
import type { JobFiles, JobRecord, UnpackedOutput } from '../../../files/transfer/job-files.ts'
import { BACKUP_NOTE } from '../../../files/transfer/result-notes.ts'
import type { DefaultBackup } from '../../../lease/work/private-fields.ts'
import { mayLearnLocalPath } from '../../fields/local-paths.ts'
import { owesOutput } from '../../member-view.ts'

/** How often the requester asks for a newer backup. Anything newer is lost with the provider. */
const COPY_EVERY_MS = 1_000
const DEFAULT_ADVICE = 'with --min-nodes, a job restarts from its backup by itself'

export interface JobBackupsOptions {
  self: PeerId
  config: Pick<Config, 'dataDir'>
  events: Pick<EventLog, 'subscribe' | 'emit'>
  files: Pick<JobFiles, 'get' | 'save'>
  saved: StorageService
  collector: Pick<Collector, 'copyLog'>
  stateOf: () => PeerState
  /** The largest result of one provider. */
  maxBytes: () => number
}

/** The lead (`driver`) of a restartable job that may have no other provider, as with a range or a total of GPUs. */
export function restartableLead(job: Job | undefined): PeerId | undefined {
  return job?.spec.needs.nodes === 1 && job.spec.needs.minNodes > 0 ? gangOf(job)?.driver : undefined
}

/** The member from which this node copies a backup: rank 0, or else the one that runs the program. */
export function backupHolder(job: Job | undefined): PeerId | undefined {
  return job?.spec.needs.perNode === true ? gangOf(job)?.head : gangOf(job)?.driver
}

/** Replicas deliver their work as they go, and a bucket or a provider may get the result instead of this machine. */
function wantsDefaultBackup({ origin, upload, keep }: Pick<JobRecord, 'origin' | 'upload' | 'keep'>): boolean {
  return origin?.isReplica !== true && upload === undefined && keep?.comesToo !== false
}

export class JobBackups {
  readonly #options: JobBackupsOptions
  readonly #copies: RequesterCopies

  constructor(options: JobBackupsOptions) {
    this.#options = options
    const { self, events, saved } = options
    this.#copies = new RequesterCopies({
      self,
      events,
      storages: saved,
      room: BACKUP_STORAGE,
      copyEveryMs: COPY_EVERY_MS,
      onlyProvider: (id) => this.#holderOf(id),
      defaultBackup: (id) => {
        const backup = this.defaultFor(id)
        return backup && { afterMs: backup.everyMs, hasRoom: async (...sizes) => await this.#hasRoom(...sizes) }
      },
      awaitChange: async (...args) => await saved.awaitChange(...args),
      onEnded: async (id) => await this.#onEnded(id)
    })
  }

  async stop(): Promise<void> {
    await this.#copies.stop()
  }

  /** Resolves once the backup of a job that has ended is in its result. A restore that has failed is tried again. */
  async settled(id: JobId): Promise<void> {
    await this.#copies.finish(id)
  }

  /** Undefined if the job has no default backup on its current providers. */
  defaultFor(id: JobId): DefaultBackup | undefined {
    const { self, files, saved, stateOf } = this.#options
    const record = files.get(id)
    if (record === undefined || !wantsDefaultBackup(record) || saved.maxBytes === 0) return undefined
    const { jobs, contacts } = stateOf().requester
    const others = (gangOf(jobs[id])?.members ?? []).map(({ peer }) => peer).filter((peer) => peer !== self)
    if (jobs[id]?.spec.needs.minNodes !== 0 || others.length === 0 || !mayLearnLocalPath(contacts, others))
      return undefined
    return { everyMs: DEFAULT_BACKUP_EVERY_MS, maxBytes: Math.min(saved.maxBytes, this.#options.maxBytes()) }
  }

  #holderOf(id: JobId): PeerId | undefined {
    const job = this.#options.stateOf().requester.jobs[id]
    // The lead of a split writes the whole result.
    const isSplitRestartable = job !== undefined && isSplit(job) && job.spec.needs.minNodes > 0
    if (this.defaultFor(id) !== undefined) return backupHolder(job)
    return isSplitRestartable ? gangOf(job)?.driver : restartableLead(job)
  }

  /** Above the disk's reserve, there must be room left for the result: first its archive, and then its files. */
  async #hasRoom(newBytes: number, bytes: number): Promise<boolean> {
    const { config, saved } = this.#options
    return bytes <= 2 * saved.maxBytes && newBytes + 2 * bytes <= (await spareBytes(config.dataDir))
  }

  /** Resolves with false if the backup is still needed. */
  async #onEnded(id: JobId): Promise<boolean> {
    const { files, collector, stateOf } = this.#options
    const job = stateOf().requester.jobs[id]
    const gang = job?.gangs[lastStarted(job)]
    if (job === undefined || gang === undefined) return job !== undefined
    // A result would have included the log. The backup matters more, so it is restored even if this fails.
    if (job.result === undefined) await collector.copyLog(id, gang.members).catch(() => {})
    const members = membersToRestore(job, gang)
    const rowOf = ({ peer }: GangMember): UnpackedOutput | undefined =>
      files.get(id)?.unpacked.find((row) => row.peer === peer)
    const isLost = (member: GangMember): boolean => lacksOutput(job, rowOf(member))
    const done: boolean[] = []
    for (const member of members.filter(isLost)) done.push(await this.#restore(job, gang, member, () => isLost(member)))
    const hasBackup = (member: GangMember): boolean => rowOf(member)?.sha256 === '' && rowOf(member)?.missing === false
    const mayBeCut = wasInterrupted(job.outcome) && members.some((member) => (rowOf(member)?.reason ?? '') !== '')
    if (mayBeCut && !members.some(hasBackup))
      for (const member of members) done.push(await this.#keepVersions(id, gang, rowOf(member)))
    if (job.outcome?.cause === EndCause.succeeded || !members.some(hasBackup)) return done.every(Boolean)
    // A program can only resume from the files of one moment, so the other members' newer ones are set aside.
    for (const member of members.filter((each) => !hasBackup(each))) {
      const own = rowOf(member)
      if (own?.sizeBytes !== 0 || own.missing)
        done.push(await this.#restore(job, gang, member, () => rowOf(member) === own, true))
    }
    return done.every(Boolean)
  }

  /** Resolves with false if it has failed. */
  async #keepVersions(id: JobId, gang: Gang, own: UnpackedOutput | undefined): Promise<boolean> {
    const { files, saved, maxBytes } = this.#options
    const before = files.get(id)
    if (before === undefined || own === undefined || own.folder === '') return true
    const options = { ...before, isWorker: own.peer !== gang.driver }
    const { text = '', isDone } = await saved.stores
      .withStore(id, async (store) => await keepBackupVersions(store, own, maxBytes(), options))
      .then(
        (text) => ({ text, isDone: true }),
        ({ message }: Error) => ({
          text: `${BACKUP_NOTE}/ cannot be written: ${message}; \`swarm job result ${id}\` tries again`,
          isDone: false
        })
      )
    if (text === '') return true
    const record = files.get(id) ?? before
    // The sentence of an earlier try is replaced.
    const [ownReason = ''] = own.reason.split(new RegExp(`(?:; )?${BACKUP_NOTE}/ `))
    const reason = ownReason === '' ? text : `${ownReason}; ${text}`
    const unpacked = record.unpacked.map((row) => (row.folder === own.folder ? { ...row, reason } : row))
    await files.save({ ...record, unpacked })
    return isDone
  }

  /**
   * Resolves with false if it has failed.
   * @param isWanted false once the provider has come back, with newer files
   */
  async #restore(
    job: Job,
    gang: Gang,
    member: GangMember,
    isWanted: () => boolean,
    mayBeEmpty = false
  ): Promise<boolean> {
    const { files, saved, maxBytes } = this.#options
    const before = files.get(job.job)
    if (before === undefined) return true
    const options = { ...before, members: gang.members, isWorker: member.peer !== gang.driver, mayBeEmpty }
    const restored = await saved.stores.withStore(
      job.job,
      async (store) => await unpackBackup(store, member, before.output, maxBytes(), options)
    )
    const record = files.get(job.job) ?? before
    const newer = record.unpacked.find(({ peer, missing }) => peer === member.peer && !missing)
    if (restored === undefined || !isWanted()) return true
    const { hasFailed = false, ...row } = restored
    if (row.missing && newer !== undefined) return false
    const text = hasFailed ? `${row.reason}; \`swarm job result ${job.job}\` tries again` : row.reason
    const advice = newer === undefined ? DEFAULT_ADVICE : `its newer files are in ${newer.folder}`
    const reason = job.spec.needs.minNodes > 0 ? `the job ended before it could restart: ${text}` : `${text}; ${advice}`
    const others = record.unpacked.filter(({ peer, name }) => peer !== row.peer || name !== row.name)
    const setAside = newer && { setAside: [...(record.setAside ?? []), newer] }
    await files.save({ ...record, ...setAside, unpacked: [{ ...row, reason }, ...others] })
    return !hasFailed
  }
}

/** The members whose files this node's backup may have to replace. */
function membersToRestore({ spec, result, outcome, awaitsFiles }: Job, gang: Gang): GangMember[] {
  if (spec.needs.minNodes === 0) return gang.members.filter((member) => owesOutput(gang, member))
  const isOnlyWriter = gang.members.length === 1 || spec.needs.nodes === 1 || spec.split !== undefined
  const isLeadLost = result === undefined || outcome?.cause === EndCause.driverLost
  return isOnlyWriter && isLeadLost && awaitsFiles !== true
    ? gang.members.filter(({ peer }) => peer === gang.driver)
    : []
}

/** An output that this node has refused, as for its size, keeps its row with the reason. */
function lacksOutput({ awaitsFiles, outcome }: Job, row: UnpackedOutput | undefined): boolean {
  if (row === undefined) return true
  return row.missing && (row.sha256 === '' || awaitsFiles === true || outcome?.cause === EndCause.driverLost)
}
