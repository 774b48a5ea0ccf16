/** One user's deputy on this machine: when it starts, stops and is deleted. */
import type { OutgoingHttpHeaders } from 'node:http2'
import type { Duplex } from 'node:stream'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Queue } from '../../core/queues.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../core/text/duration.ts'
import { settleWithin } from '../../core/waiting.ts'
import { DEFAULT_RESULT_BYTES } from '../../files/result-limit.ts'
import type { Facilities } from '../../jobs/hosted/facilities.ts'
import { type Mandate, needsRestart } from '../../jobs/projects/mandate.ts'
import { deleteFolder } from '../../machine/privileged/host/remove-folder.ts'
import { ControlPath, type Start, type Usage } from '../control.ts'
import { diskUsage } from '../disk-usage.ts'
import { type DeputyReport, DeputyReportSchema } from '../report.ts'
import { KEEP_DAYS } from '../wire.ts'
import { type DeputyRecord, pathsIn, readRecord, writeRecord } from './record.ts'
import type { DeputySandbox, SandboxOptions } from './sandbox.ts'

const START_TIMEOUT_MS = 80_000
const CALL_TIMEOUT_MS = MINUTE_MS
const STOP_GRACE_MS = 3000
/** How long a deputy may take to stop its replicas. */
const RELEASE_MS = 8000
/** Well below `REPORT_WAIT_MS`, so that a slow deputy does not make its host look silent. */
const FRESH_REPORT_MS = 1200
const REPORT_INTERVAL_MS = 30_000
/** A deputy that gives no report for this long is restarted. */
const HUNG_MS = 10 * MINUTE_MS
const MAX_RETRY_MS = 5 * MINUTE_MS
const MAX_SESSIONS = 32
/** Nobody can download during an outage. After one this long, users get `GRACE_MS` for that. */
const OUTAGE_MS = 2 * DAY_MS
const GRACE_MS = 3 * DAY_MS
/**
 * The quota refuses only new work, so results may exceed it. At the first factor a deputy loses its network. At
 * the second it runs only for its user's commands, so that she can always download and delete.
 */
const OFFLINE_FACTOR = 1.25
const STOPPED_FACTOR = 1.5
/** The largest result, as an archive and unpacked. */
const IN_TRANSIT_BYTES = 2 * DEFAULT_RESULT_BYTES
/** How long a deputy beyond `STOPPED_FACTOR` may take to unpack a result, and to delete downloaded ones. */
const CLEANUP_MS = 2 * MINUTE_MS
const NO_MANDATE = "it waits for its user's machine"

export type Sandbox = Pick<DeputySandbox, 'ended' | 'stop'> & {
  channel: Pick<DeputySandbox['channel'], 'call'> & { open: (path: string, headers?: OutgoingHttpHeaders) => Duplex }
  gateway: Pick<DeputySandbox['gateway'], 'setOpen'>
}

export interface HostedDeputyOptions {
  user: PeerId
  folder: string
  config: Pick<Facilities['config'], 'network' | 'deputyDiskMib' | 'deputyIdleMs'>
  launch: (options: Pick<SandboxOptions, 'user' | 'folder' | 'uid' | 'onOwnerChange'>) => Promise<Sandbox>
  now: () => number
  /** For intervals, which a change of the system's time must not affect. */
  monoMs: () => number
}

export class HostedDeputy {
  readonly #options: HostedDeputyOptions
  /** Orders starts, stops and mandates. */
  readonly #queue = new Queue()
  #record: DeputyRecord
  #sandbox: Sandbox | undefined
  /** The mandate of the running node. Undefined while it starts. */
  #delivered: Mandate | undefined
  #sessions = 0
  #usedAt = 0
  #reportedAt = 0
  #measureAt = 0
  /** When it last started, had a session, or was below `STOPPED_FACTOR`. */
  #toleratedAt = 0
  #failure: { reason: string; count: number; retryAt: number } | undefined
  #isClosed = false
  /** Set once its removal no longer needs a sandbox. */
  #isCancelled = false

  constructor(options: HostedDeputyOptions) {
    this.#options = options
    this.#record = readRecord(options.folder, options.config.network, options.now())
  }

  get record(): Readonly<DeputyRecord> {
    return this.#record
  }

  get isRunning(): boolean {
    return this.#delivered !== undefined
  }

  /** The channel of a deputy that can serve guests now. They neither start it, nor keep it running. */
  get guestChannel(): Pick<Sandbox['channel'], 'open'> | undefined {
    const isServing = this.isRunning && this.#record.isRemoved !== true && !this.#exceeds(OFFLINE_FACTOR)
    return isServing ? this.#sandbox?.channel : undefined
  }

  /** Why it does not run although it should, or has no network. */
  get problem(): string | undefined {
    if (this.#exceeds(OFFLINE_FACTOR)) return 'it exceeds its quota, and has no network until results are downloaded'
    if (this.#record.mandate === undefined) return NO_MANDATE
    return this.isRunning ? undefined : this.#failure?.reason
  }

  get deletesAt(): number {
    const { workAt, contactAt, keepsUntil = 0 } = this.#record
    return Math.max(Math.max(workAt, contactAt) + KEEP_DAYS * DAY_MS, keepsUntil)
  }

  /** Called every few seconds. A gap means an outage, or a jump of the clock. */
  noteUptime(): void {
    const now = this.#options.now()
    const { reviewedAt, contactAt } = this.#record
    const gapMs = now - (reviewedAt ?? contactAt)
    if (reviewedAt !== undefined && Math.abs(gapMs) < HOUR_MS) return
    this.#update({ reviewedAt: now, ...(gapMs >= OUTAGE_MS && { keepsUntil: now + GRACE_MS }) })
  }

  /** Its user cannot collect results before she has updated, so their retention starts anew. */
  keepForUpdate(): void {
    const keepsUntil = this.#options.now() + KEEP_DAYS * DAY_MS
    if (keepsUntil - (this.#record.keepsUntil ?? 0) > HOUR_MS) this.#update({ keepsUntil })
  }

  /** Stores news that is no contact, and so does not delay its deletion. */
  amend(changes: Pick<Partial<DeputyRecord>, 'mandate'>): void {
    this.#update(changes)
  }

  /** Stores what a request of its user says. @throws if the disk is full */
  note(changes: Partial<DeputyRecord>): void {
    this.#save({ ...changes, contactAt: this.#options.now() })
  }

  /** @throws if the disk is full */
  setPort(port: number | undefined): void {
    if (port !== this.#record.port) this.#save({ port })
  }

  /** Passes the mandate to a running deputy, and fetches its report, unless that takes long. */
  async refresh(): Promise<void> {
    if (!this.isRunning) return
    await settleWithin(
      FRESH_REPORT_MS,
      this.#queue.run(async () => await this.#check())
    )
  }

  /** Starts the deputy. The caller must close the stream. @throws Error with a clause that says why not */
  async openSession(): Promise<Duplex> {
    return await this.#queue.run(async () => {
      if (this.#sessions >= MAX_SESSIONS) throw new Error(`${MAX_SESSIONS} commands use it already`)
      const sandbox = await this.#start()
      await this.#deliver(sandbox)
      const stream = sandbox.channel.open(ControlPath.session)
      this.#sessions++
      return stream.once('close', () => {
        this.#sessions--
        this.#toleratedAt = this.#options.monoMs()
        this.#usedAt = this.#options.monoMs()
      })
    })
  }

  /** Has the deputy delete its user's logins. @throws Error with a clause that says why not */
  async logOut(): Promise<void> {
    await this.#queue.run(async () => await (await this.#start()).channel.call(ControlPath.logout, {}, CALL_TIMEOUT_MS))
  }

  /** Called every few seconds while it may run. Never rejects: `problem` says what went wrong. */
  async tick(): Promise<void> {
    await Promise.allSettled([this.#watchDisk(), this.#queue.isIdle && this.#queue.run(async () => await this.#step())])
  }

  /** Its work continues at the next start. */
  async stop(): Promise<void> {
    if (this.#sandbox === undefined) return
    await this.#queue.run(async () => {
      await this.releaseReplicas()
      await this.#stop(STOP_GRACE_MS)
    })
  }

  /** Frees the GPUs of its services, which resume only at its next start. Never rejects. */
  async releaseReplicas(): Promise<void> {
    await this.#sandbox?.channel.call(ControlPath.release, {}, RELEASE_MS).catch(() => {})
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#stop(STOP_GRACE_MS)
  }

  /** Cancels its work as far as the time allows, and deletes it. A crash in between leaves `isRemoved` set. */
  async remove(cancelMs: number): Promise<void> {
    this.#update({ isRemoved: true })
    const cancel = async (): Promise<void> => {
      if (this.#record.isActive) await (await this.#start()).channel.call(ControlPath.cancel, {}, cancelMs)
    }
    if (!this.#isCancelled) await settleWithin(cancelMs, this.#queue.run(cancel))
    if (this.#isClosed) throw new Error('the node is stopping')
    this.#isCancelled = true
    await this.#stop(0)
    await this.#queue.run(async () => {
      await this.#stop(0)
      await deleteFolder(pathsIn(this.#options.folder).home)
      await deleteFolder(this.#options.folder)
    })
  }

  async #step(): Promise<void> {
    const { now, monoMs, config } = this.#options
    if (this.#isOutdated) await this.#stop(STOP_GRACE_MS)
    if (this.#sandbox === undefined) {
      const { isActive, report } = this.#record
      const isDue = report !== undefined && hasDueResults(report, now())
      const mayContinue = isActive && !this.#exceeds(STOPPED_FACTOR)
      if ((mayContinue || isDue) && monoMs() >= (this.#failure?.retryAt ?? 0)) await this.#start()
      return
    }
    const isIdle = (): boolean => this.#sessions === 0 && monoMs() >= this.#usedAt + config.deputyIdleMs
    if (monoMs() > this.#reportedAt + HUNG_MS) return await this.#fail(this.#sandbox, 'it does not respond')
    const hasNewMandate = !isDeepStrictEqual(this.#delivered, this.#record.mandate)
    if (hasNewMandate || isIdle() || monoMs() >= this.#reportedAt + REPORT_INTERVAL_MS) await this.#check()
    if (!isIdle()) return
    await this.#stop(STOP_GRACE_MS)
    this.#failure = undefined
    this.#update({ isActive: false })
    this.#update({ usedBytes: await diskUsage(this.#options.folder) })
  }

  async #start(): Promise<Sandbox> {
    if (this.#isOutdated) await this.#stop(STOP_GRACE_MS)
    if (this.#sandbox !== undefined) return this.#sandbox
    const { user, folder, launch, monoMs } = this.#options
    const { mandate, uid } = this.#record
    if (this.#isClosed || this.#isCancelled) throw new Error('it is stopping')
    if (mandate === undefined) throw new Error(NO_MANDATE)
    this.#toleratedAt = monoMs()
    let sandbox: Sandbox | undefined
    try {
      this.#save({ isActive: true })
      const started = await launch({ user, folder, uid, onOwnerChange: (owner) => this.#save({ uid: owner }) })
      sandbox = started
      this.#sandbox = started
      if (this.#isClosed || this.#isCancelled) throw new Error('it is stopping')
      started.gateway.setOpen(!this.#exceeds(OFFLINE_FACTOR))
      const start: Start = { mandate, quotaBytes: this.#quotaBytes }
      await started.channel.call(ControlPath.start, start, START_TIMEOUT_MS)
      void started.ended.then(async (reason) => await this.#queue.run(async () => await this.#fail(started, reason)))
      this.#delivered = mandate
      this.#usedAt = monoMs()
      this.#reportedAt = monoMs()
      return started
    } catch (error) {
      await this.#fail(sandbox, (error as Error).message)
      throw error
    }
  }

  /** Never rejects. The next start destroys what is left of the sandbox. */
  async #fail(sandbox: Sandbox | undefined, reason: string): Promise<void> {
    if (sandbox !== this.#sandbox) return
    const now = this.#options.monoMs()
    const isRepeated = this.#failure !== undefined && now < this.#failure.retryAt + MAX_RETRY_MS
    const count = isRepeated ? (this.#failure?.count ?? 0) + 1 : 0
    this.#failure = { reason, count, retryAt: now + Math.min(MAX_RETRY_MS, 1000 * 2 ** count) }
    await this.#stop(0).catch(() => {})
  }

  async #stop(graceMs: number): Promise<void> {
    const sandbox = this.#sandbox
    this.#sandbox = undefined
    this.#delivered = undefined
    await sandbox?.stop(graceMs)
  }

  async #deliver({ channel }: Sandbox): Promise<void> {
    const { mandate } = this.#record
    if (mandate === undefined || this.#isOutdated || isDeepStrictEqual(mandate, this.#delivered)) return
    await channel.call(ControlPath.mandate, mandate, CALL_TIMEOUT_MS)
    if (this.isRunning) this.#delivered = mandate
  }

  async #check(): Promise<void> {
    const sandbox = this.#sandbox
    if (sandbox === undefined) return
    await this.#deliver(sandbox)
    this.noteUptime()
    const usage: Usage = { usedBytes: this.#record.usedBytes, keepsUntil: this.#record.keepsUntil }
    const report = DeputyReportSchema.parse(await sandbox.channel.call(ControlPath.report, usage, CALL_TIMEOUT_MS))
    const { now, monoMs } = this.#options
    // Work that has ended since the last report counts too, so that the deputy outlives its results.
    const hasWorked = report.isBusy || lastDeletion(report) > lastDeletion(this.#record.report)
    this.#reportedAt = monoMs()
    if (report.isBusy || this.#record.report?.isBusy === true) this.#usedAt = monoMs()
    this.#update({ report, ...(hasWorked && { workAt: now() }) })
  }

  /** It does not wait in the queue, which a deputy can stall. */
  async #watchDisk(): Promise<void> {
    const { monoMs, folder } = this.#options
    const startedAt = monoMs()
    if (this.#sandbox === undefined || startedAt < this.#measureAt) return
    this.#measureAt = Infinity
    try {
      const usedBytes = await diskUsage(folder)
      // A report makes the deputy delete downloaded results, which should happen before it loses its network.
      if (!this.#exceeds(1) && usedBytes > this.#quotaBytes)
        this.#reportedAt = Math.min(this.#reportedAt, startedAt - REPORT_INTERVAL_MS)
      this.#record = { ...this.#record, usedBytes }
    } finally {
      // Many files take long to count.
      this.#measureAt = monoMs() + Math.min(MINUTE_MS, 10 * (monoMs() - startedAt))
    }
    this.#sandbox?.gateway.setOpen(!this.#exceeds(OFFLINE_FACTOR))
    if (!this.#exceeds(STOPPED_FACTOR) || this.#sessions > 0) this.#toleratedAt = monoMs()
    if (monoMs() < this.#toleratedAt + CLEANUP_MS) return
    this.#update({})
    await this.#stop(0)
  }

  /** Whether the running node cannot follow the newest mandate. */
  get #isOutdated(): boolean {
    const { mandate } = this.#record
    return this.#delivered !== undefined && mandate !== undefined && needsRestart(this.#delivered, mandate)
  }

  get #quotaBytes(): number {
    return this.#options.config.deputyDiskMib * 2 ** 20
  }

  #exceeds(factor: number): boolean {
    const { usedBytes, report } = this.#record
    // Nobody can download a part of a result. So if its user has nothing else to download, one may arrive whole.
    const mayReceive =
      report?.isReceiving === true && report.uncollected.every(({ deletesAt }) => deletesAt <= report.at)
    return usedBytes > this.#quotaBytes * factor + (mayReceive && factor > 1 ? IN_TRANSIT_BYTES : 0)
  }

  #save(changes: Partial<DeputyRecord>): void {
    const record = { ...this.#record, ...changes }
    writeRecord(this.#options.folder, record)
    this.#record = record
  }

  /** For changes that hold even if a full disk cannot store them. The next one saves them too. */
  #update(changes: Partial<DeputyRecord>): void {
    try {
      this.#save(changes)
    } catch {
      this.#record = { ...this.#record, ...changes }
    }
  }
}

function hasDueResults({ at, nextDeletionAt = Infinity, uncollected }: DeputyReport, now: number): boolean {
  return [nextDeletionAt, ...uncollected.map(({ deletesAt }) => deletesAt)].some((time) => time > at && time <= now)
}

function lastDeletion(report: DeputyRecord['report']): number {
  return (report?.uncollected ?? []).reduce((last, { deletesAt }) => Math.max(last, deletesAt), 0)
}
