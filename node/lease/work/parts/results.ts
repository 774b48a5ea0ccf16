/** Collects a lease's results when it ends: the output, the log, and whether it ran out of memory. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { isDiskFull } from '../../../core/disk/disk-space.ts'
import type { StoreRegistry } from '../../../files/storage/store-registry.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { outOfMemoryText } from '../../runtime/driver.ts'
import { type RayError, RayErrorCode } from '../../runtime/errors.ts'
import type { RayNode } from '../../runtime/lease.ts'
import type { LeaseContext } from './context.ts'
import type { ResultFolders } from '../../runtime/pack-output.ts'
import type { ResultFiles } from './files.ts'
import type { LeaseReports } from './reports.ts'

/** How long packing retries on a full disk, since another lease's files may be about to be deleted. */
const DISK_FULL_RETRY_MS = 30_000
const RETRY_INTERVAL_MS = 500
/** The interval of progress reports while a large output is packed. */
const PROGRESS_EVERY_MS = 2000

export interface LeaseResultsOptions extends Pick<LeaseContext, 'name' | 'over'> {
  effect: Pick<LeaseContext['effect'], 'units'>
  files: ResultFiles
  ray: Pick<RayNode, 'packOutput'>
  privileged: Pick<Privileged, 'oomKills'>
  /** The largest output that is kept. */
  maxOutputBytes: () => number
  resultFolders?: () => ResultFolders | undefined
  reports: LeaseReports
  saved?: { stores: Pick<StoreRegistry, 'makeRoom'> }
  /**
   * How long to retry on a full disk.
   * @default 30 s
   */
  roomMs?: number
}

/** The results of one lease. They are memoized, because a retried stop finds neither sandbox nor files. */
export class LeaseResults {
  readonly #options: LeaseResultsOptions
  #output: Blob | undefined
  #log: Blob | undefined
  /** Why the output was lost. Set only if not even a note with the reason could be stored. */
  lost = ''

  constructor(options: LeaseResultsOptions) {
    this.#options = options
  }

  /**
   * Packs and stores what this member wrote to `$SWARM_OUTPUT` and its working directory. If that fails, stores a note
   * with the reason. Returns undefined if there was no sandbox, or no disk space for the note.
   */
  async keepOutput(): Promise<Blob | undefined> {
    this.#output ??= await this.#packOutput()
    return this.#output
  }

  async keepLog(): Promise<Blob> {
    this.#log ??= await this.#options.files.keepLog()
    return this.#log
  }

  /**
   * A message if the kernel killed a process of the lease for lack of memory, or else ''. It relies on the kernel's own
   * count, because the program's exit code does not show that another process was killed.
   */
  async outOfMemory(): Promise<string> {
    const { privileged, name, effect } = this.#options
    const kills = await privileged.oomKills(name).catch(() => 0)
    const memoryMib = effect.units.reduce((sum, unit) => sum + unit.memoryMib, 0)
    return (kills ?? 0) > 0 ? outOfMemoryText(memoryMib) : ''
  }

  async #packOutput(): Promise<Blob | undefined> {
    const { files, reports, saved, over, roomMs = DISK_FULL_RETRY_MS } = this.#options
    const untilMs = performance.now() + roomMs
    let isFirstFailure = true
    // Why the working directory is left out of the output, or '' to include it.
    for (let withoutWork = ''; ; ) {
      try {
        return await this.#pack(withoutWork)
      } catch (error) {
        const { message: reason, code } = error as RayError
        if (code === RayErrorCode.notPrepared) {
          this.lost ||= withoutWork
          return undefined
        }
        if (isFirstFailure) reports.emit('work:pack-failed', { reason })
        isFirstFailure = false
        if (isDiskFull(error) && (await saved?.stores.makeRoom()) === true) continue
        if (isDiskFull(error) && performance.now() < untilMs && !over.aborted) {
          await delay(RETRY_INTERVAL_MS, undefined, { signal: over }).catch(() => {})
          continue
        }
        if (withoutWork === '') {
          // Retry without the working directory, so that its contents cannot cause the loss of `$SWARM_OUTPUT`.
          withoutWork = reason
          continue
        }
        return await files.keepLoss(`all of $SWARM_OUTPUT: ${reason}`).catch(() => {
          this.lost = reason
          return undefined
        })
      }
    }
  }

  async #pack(withoutWork: string): Promise<Blob> {
    const { ray, files, maxOutputBytes, reports, resultFolders } = this.#options
    return await reports.timeStep('pack', async () => {
      let reportedMs = performance.now()
      const onBytes = (bytes: number): void => {
        if (performance.now() - reportedMs < PROGRESS_EVERY_MS) return
        reportedMs = performance.now()
        reports.packing(`packing the result: ${(bytes / 1e9).toFixed(1)} GB so far`)
      }
      const packOptions = {
        file: files.outputFile,
        maxBytes: maxOutputBytes(),
        withoutWork,
        onBytes,
        ...resultFolders?.()
      }
      return await files.keepOutput(await ray.packOutput(packOptions))
    })
  }
}
