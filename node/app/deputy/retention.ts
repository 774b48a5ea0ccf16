/**
 * Decides how long a deputy keeps uploads and results. It deletes a whole directory below `results` at a time, which
 * holds all work with the same `--output`, so that a download never finds a part of one.
 */
import { readdir, rename } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import { JOB_PATTERN } from '../../../protocol/messages/shape.ts'
import { unlessMissing } from '../../core/disk/missing.ts'
import { Queue } from '../../core/queues.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { DeputyError, DeputyErrorCode } from '../../deputies/errors.ts'
import type { DeputyReport, Uncollected } from '../../deputies/report.ts'
import { jobInAddress } from '../../files/data/address.ts'
import { deleteFolder } from '../../machine/privileged/host/remove-folder.ts'
import { bytes } from '../format/units.ts'
import type { ApiClient } from '../http/client.ts'
import { SnapshotStore } from '../remote/snapshot-store.ts'
import { isService, partsOf, type Submission } from '../remote/submission.ts'
import { type Collected, type Footprint, SUBMISSION } from '../remote/wire.ts'
import { type Ledger, type Result, withLedger } from './ledger.ts'
import { collectAdvice, deletedError } from './retention-text.ts'
import { keyOf, NodeWork, type Work, type WorkId, workAt } from './work.ts'

const KEEP_MS = 14 * DAY_MS
/** How long the report lists a result that was deleted before it was collected. */
const REPORT_DELETED_MS = 14 * DAY_MS
/** A submission counts as running for this long, because the node lists it only after packing its files. */
const SUBMISSION_MS = 600_000
const NO_UPLOAD: Footprint = { copyBytes: 0, files: {} }

export interface RetentionOptions {
  client: ApiClient
  /** The directory of snapshots and results. */
  root: string
  quotaBytes: number
  /** Measures all that the deputy stores. */
  usedBytes: () => Promise<number>
  now?: () => number
}

/** A directory below `results`. */
interface Folder {
  name: string
  results: Result[]
  deletesAt: number
  /** Unfinished work writes to it, or may read it. */
  isInUse: boolean
  /** It may be deleted early. */
  isSpare: boolean
}

export class Retention {
  readonly #options: RetentionOptions
  readonly #work: NodeWork
  readonly #now: () => number
  readonly #queue = new Queue()
  /** The latest submission to each folder, or of each service, that the node has not listed yet. */
  readonly #submittedAt = new Map<string, number>()

  constructor(options: RetentionOptions) {
    this.#options = options
    this.#work = new NodeWork(options.client)
    this.#now = options.now ?? Date.now
  }

  /**
   * Deletes what is due, and says what is left. Called for each report.
   * @param keepsUntil nothing is due before this time
   */
  async review(
    keepsUntil = 0
  ): Promise<Pick<DeputyReport, 'isBusy' | 'isReceiving' | 'unfinished' | 'nextDeletionAt' | 'uncollected'>> {
    return await this.#change(async (ledger, save) => {
      const now = this.#now()
      const all = await this.#work.list()
      const folders = await this.#update(ledger, all)
      for (const folder of folders) folder.deletesAt = Math.max(folder.deletesAt, keepsUntil)
      const due = folders.filter(({ deletesAt, isInUse }) => deletesAt <= now && !isInUse)
      for (const folder of due) await this.#delete(folder, ledger, save)
      if (due.length > 0) await this.#sweepSnapshots()
      await this.#freeStoppedServices(ledger, all)
      const deletions = folders.filter((folder) => !due.includes(folder)).map((folder) => deletionTime(folder, now))
      return {
        isBusy: await this.#isBusy(all),
        ...((await this.#work.isReceiving()) && { isReceiving: true }),
        unfinished: all
          .filter(({ endedAt }) => endedAt === undefined)
          .map(({ kind, id, name }) => ({ kind, id, name })),
        nextDeletionAt: deletions.toSorted((a, b) => a - b)[0],
        uncollected: uncollectedIn(ledger, folders, now)
      }
    })
  }

  /** Makes room for an upload. Call it before the snapshots are claimed. @throws DeputyError full */
  async admit(upload = NO_UPLOAD): Promise<void> {
    const { root, quotaBytes, usedBytes } = this.#options
    const store = new SnapshotStore(root)
    const fits = async (): Promise<boolean> => (await usedBytes()) + store.spaceFor(upload).addedBytes <= quotaBytes
    if (await fits()) return
    await this.#change(async (ledger, save) => {
      const { totalBytes, addedBytes } = store.spaceFor(upload)
      if (totalBytes > quotaBytes) {
        const problem = `this work needs ${bytes(totalBytes)}, but your deputy may store only ${bytes(quotaBytes)}`
        throw new DeputyError(DeputyErrorCode.full, `${problem}: send less data`)
      }
      const folders = await this.#update(ledger, await this.#work.list())
      await this.#sweepSnapshots(upload)
      for (const folder of folders.filter(({ isSpare }) => isSpare).toSorted((a, b) => a.deletesAt - b.deletesAt)) {
        if (await fits()) return
        await this.#delete(folder, ledger, save)
        await this.#sweepSnapshots(upload)
      }
      if (await fits()) return
      const problem = `your deputy has used ${bytes(await usedBytes())} of ${bytes(quotaBytes)}, and this work needs ${bytes(addedBytes)}`
      const advice = collectAdvice(folders.flatMap(({ results }) => results.filter(isUncollected)))
      throw new DeputyError(DeputyErrorCode.full, `${problem}: ${advice}`)
    })
  }

  /** Called once the user has downloaded a result directory completely. @throws if it was deleted meanwhile */
  async markCollected({ route, folder }: Collected): Promise<void> {
    const id = workAt(route)
    if (id === undefined) return
    await this.#change(async (ledger) => {
      const all = await this.#work.list()
      await this.#update(ledger, all)
      const result = ledger.results[keyOf(id)]
      if (result?.deletedAt !== undefined) throw deletedError(result)
      const copy = ledger.strays[this.#folderOf(folder)]
      if (copy !== undefined) copy.isCollected = true
      const mayGetFiles = all.some((work) => keyOf(work) === keyOf(id) && work.mayGetFiles)
      if (result !== undefined && !mayGetFiles) result.collectedAt ??= this.#now()
    })
  }

  /** Called before each request goes to the node. @throws if the request needs a deleted result */
  async checkRequest(method: string, path: string, body: string): Promise<void> {
    if (SUBMISSION.test(`${method} ${path}`)) return await this.#noteSubmission(JSON.parse(body) as Submission)
    const id = workAt(path)
    if (id?.kind === 'service' && method === 'DELETE') this.#submittedAt.delete(keyOf(id))
    if (id === undefined || (id.kind === 'job' && !/\/(?:result|files?)$/.test(path))) return
    await this.#change(async (ledger) => await this.#checkKept(id, ledger))
  }

  async #checkKept(id: WorkId, { results }: Ledger): Promise<void> {
    const result = results[keyOf(id)]
    // A new workload may have taken the name.
    if (result?.deletedAt !== undefined && (await this.#work.stateOf(id)) === 'gone') throw deletedError(result)
  }

  async #noteSubmission(submission: Submission & { after?: string[] }): Promise<void> {
    const inputs = partsOf(submission)
      .flatMap(({ job, map }) => [...(job.data ?? []).map(({ path = '' }) => path), ...(map?.inputs ?? [])])
      .flatMap((address) => jobInAddress(address) ?? [])
    await this.#change(async (ledger) => {
      const needed = isService(submission) ? this.#noteService(ledger, submission.name) : ledger.needed
      for (const reference of [...inputs, ...(submission.after ?? [])]) {
        // The node explains an invalid name when it gets the submission.
        const id = await this.#work.named(reference, JOB_PATTERN.test(reference)).catch(() => undefined)
        if (id === undefined) continue
        if (inputs.includes(reference)) await this.#checkKept(id, ledger)
        if (!needed.includes(keyOf(id))) needed.push(keyOf(id))
      }
      if (submission.output !== undefined) this.#submittedAt.set(this.#folderOf(submission.output), this.#now())
    })
  }

  /** Returns the service's own list of needed results: it may run for months, and must not keep those of other work. */
  #noteService(ledger: Ledger, name: string): string[] {
    const key = keyOf({ kind: 'service', id: name })
    this.#submittedAt.set(key, this.#now())
    ledger.services ??= {}
    ledger.services[key] ??= []
    return ledger.services[key]
  }

  /** A service has no result, with which its uploads would be deleted. */
  async #freeStoppedServices({ services = {} }: Ledger, all: readonly Work[]): Promise<void> {
    const listed = all.map(keyOf)
    const stopped = Object.keys(services).filter((key) => !listed.includes(key) && !this.#submittedAt.has(key))
    if (stopped.length > 0) await this.#sweepSnapshots(NO_UPLOAD)
    for (const key of stopped) delete services[key]
  }

  async #isBusy(all: readonly Work[]): Promise<boolean> {
    const { hasJobs, hasDeletions } = await this.#work.pending()
    if (hasJobs || all.some(({ endedAt }) => endedAt === undefined)) return true
    // A provider that never returns must not keep the deputy running forever. By then it has deleted the job's files.
    const recent = all.filter(({ endedAt = 0 }) => this.#now() < endedAt + MAX_RETENTION_MS)
    return recent.some(({ mayGetFiles }) => mayGetFiles || hasDeletions)
  }

  /** Brings the ledger up to date with the node's work, and describes the folders. */
  async #update(ledger: Ledger, found: readonly Work[]): Promise<Folder[]> {
    const now = this.#now()
    const all = found.map((work) => dated(work, ledger, now))
    const listed = new Set(all.map(keyOf))
    const removed = Object.values(ledger.results).filter(
      (one) => one.deletedAt === undefined && !listed.has(keyOf(one))
    )
    for (const result of removed) delete ledger.results[keyOf(result)]
    const removedByFolder = Map.groupBy(removed, ({ output }) => this.#folderOf(output))
    const wasCollected = (name: string): boolean => removedByFolder.get(name)?.some(isUncollected) === false
    for (const work of all) await record(ledger, work)
    const byFolder = Map.groupBy(all, ({ output }) => this.#folderOf(output))
    for (const [name, at] of this.#submittedAt)
      if (
        now > at + SUBMISSION_MS ||
        listed.has(name) ||
        byFolder.get(name)?.some(({ endedAt = Infinity }) => endedAt >= at)
      )
        this.#submittedAt.delete(name)
    const mayRead = ({ endedAt, isResumable }: Work): boolean =>
      endedAt === undefined || (isResumable && now < endedAt + KEEP_MS)
    const hasReaders = this.#submittedAt.size > 0 || all.some((work) => work.kind !== 'service' && mayRead(work))
    const needed = [...(hasReaders ? ledger.needed : []), ...Object.values(ledger.services ?? {}).flat()]
    const names = (await readdir(join(this.#options.root, 'results')).catch(unlessMissing)) ?? []
    ledger.strays = Object.fromEntries(
      names
        .filter((name) => !byFolder.has(name))
        .map((name) => [name, ledger.strays[name] ?? { seenAt: now, isCollected: wasCollected(name) }])
    )
    return [...new Set([...names, ...byFolder.keys()])].flatMap((name) => {
      const work = byFolder.get(name) ?? []
      const stray = ledger.strays[name]
      const results = work
        .flatMap((each) => ledger.results[keyOf(each)] ?? [])
        .filter((one) => one.deletedAt === undefined)
      if (name === '' || (results.length === 0 && !names.includes(name))) return []
      const isInUse =
        this.#submittedAt.has(name) || work.some((each) => each.endedAt === undefined || needed.includes(keyOf(each)))
      const isCollected = stray?.isCollected ?? !results.some(isUncollected)
      const endedAt = Math.max(stray?.seenAt ?? 0, ...work.map((each) => each.endedAt ?? now))
      const isSpare =
        isCollected && !isInUse && !work.some(({ isResumable, mayGetFiles }) => isResumable || mayGetFiles)
      return { name, results, deletesAt: endedAt + KEEP_MS, isInUse, isSpare }
    })
  }

  async #delete({ name, results }: Folder, ledger: Ledger, save: () => Promise<void>): Promise<void> {
    const { root } = this.#options
    // Without its files, a workload must not resume: it would skip what it believes to be done.
    for (const result of results) {
      result.deletedAt = this.#now()
      await save()
      await this.#work.remove(result)
    }
    // Rename first, so that no download sees a half-deleted directory.
    const trash = join(root, 'deleted')
    await deleteFolder(trash)
    await rename(join(root, 'results', name), trash).catch(unlessMissing)
    await deleteFolder(trash)
    delete ledger.strays[name]
    ledger.needed = ledger.needed.filter((key) => !results.some((result) => keyOf(result) === key))
  }

  /** @param upload if given, all cached files that neither it nor a snapshot needs are deleted too */
  async #sweepSnapshots(upload?: Footprint): Promise<void> {
    const store = new SnapshotStore(this.#options.root)
    await store.open()
    await store.sweep(
      async (owner) => {
        const id = workAt(owner)
        return id === undefined ? 'running' : await this.#work.stateOf(id)
      },
      { now: this.#now(), roomFor: upload }
    )
  }

  /** Empty for a path outside of `results`, which is never deleted. */
  #folderOf(output: string): string {
    const [name = ''] = relative(join(this.#options.root, 'results'), output).split('/')
    return name === '..' ? '' : name
  }

  async #change<T>(change: (ledger: Ledger, save: () => Promise<void>) => Promise<T>): Promise<T> {
    return await this.#queue.run(async () => await withLedger(this.#options.root, change))
  }
}

/** Work without a time of its end has ended when the ledger first saw that. */
function dated(work: Work, { results }: Ledger, now: number): Work {
  if (work.isUndated !== true) return work
  const known = results[keyOf(work)]
  return { ...work, endedAt: known === undefined || known.deletedAt !== undefined ? now : known.endedAt }
}

async function record({ results }: Ledger, { kind, id, name, output, endedAt }: Work): Promise<void> {
  const key = keyOf({ kind, id })
  const known = results[key]
  // A deleted workload that is still listed was not removed before a crash, so its deletion begins again.
  if (known?.endedAt === endedAt && (kind === 'job' || known?.deletedAt === undefined)) return
  delete results[key]
  if (endedAt === undefined || kind === 'service') return
  const hasFiles = kind !== 'job' || ((await readdir(output).catch(unlessMissing)) ?? []).length > 0
  if (hasFiles) results[key] = { kind, id, name, output, endedAt }
}

function isUncollected({ collectedAt }: Result): boolean {
  return collectedAt === undefined
}

/** A time in the past would say that the folder is gone. */
function deletionTime({ deletesAt, isInUse }: Folder, now: number): number {
  return isInUse ? Math.max(deletesAt, now + DAY_MS) : deletesAt
}

function uncollectedIn({ results }: Ledger, folders: readonly Folder[], now: number): Uncollected[] {
  const folderOf = new Map(folders.flatMap((folder) => folder.results.map((result) => [result, folder])))
  return Object.values(results)
    .filter(isUncollected)
    .flatMap((result) => {
      const { kind, id, name, endedAt, deletedAt } = result
      if (deletedAt !== undefined)
        return now < deletedAt + REPORT_DELETED_MS
          ? { kind, id, name, deletesAt: Math.min(deletedAt, endedAt + KEEP_MS) }
          : []
      const folder = folderOf.get(result)
      return { kind, id, name, deletesAt: folder === undefined ? endedAt + KEEP_MS : deletionTime(folder, now) }
    })
}
