/**
 * Checkpoints the files that a program writes, and restores them in a later attempt of a job with `--min-nodes`. Other
 * jobs may have a default backup, which only their requester reads. A saver process in the sandbox does the work,
 * because the node never reads a job's files from outside.
 */
import { addAbortListener } from 'node:events'
import { createInterface } from 'node:readline'
import type { Outcome } from '../../../../protocol/messages/messages.ts'
import type { SandboxProcess } from '../../../machine/privileged/verbs.ts'
import type { RayNode } from '../../runtime/lease.ts'
import type { DefaultBackup } from '../private-fields.ts'
import type { LeaseContext } from './context.ts'
import type { LeaseJobApi } from './job-api.ts'
import { FIRST_ADDED } from '../../../files/storage/backup-list.ts'
import { Barrier, BARRIER_PATH } from '../../../files/storage/barrier.ts'
import type { ReplicaMember } from '../../../files/storage/replicas.ts'
import { forwardRoute } from '../../../files/storage/storage-route.ts'
import type { ResultFolders } from '../../runtime/pack-output.ts'
import { withProgress } from './reports.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'

/** How long a first attempt delays the saver. It has nothing to restore, so the program's imports get the CPU first. */
const START_AFTER_MS = 2_000

/** How long stopping a program waits for the saver to checkpoint its latest files. */
const FLUSH_TIMEOUT_MS = 6_000

/** The maximum number of problems that are written to the program's log. */
const MAX_PROBLEMS = 20

export interface LeaseSavingOptions
  extends Pick<LeaseContext, 'attempt' | 'self' | 'info' | 'signal' | 'ended' | 'emit' | 'onPreparing'> {
  ray: Pick<RayNode, 'startSaver'>
  jobApi: Pick<LeaseJobApi, 'own' | 'mesh' | 'agent'>
  network: { readonly members: readonly ReplicaMember[] }
  /** The maximum size of one job's checkpoints. */
  maxBytes: number
  resultFolders: () => ResultFolders | undefined
  /** Called on the lead before the program starts, with a description of what was restored. */
  onRestored: (text: string) => void
  /** Called with the latest attempt that has saved a newer checkpoint. */
  onCheckpoint: (attempt: number) => void
  /** Called with a message about files that could not be saved or restored. */
  onProblem: (text: string) => Promise<void>
}

export class LeaseSaving {
  /** Set on the lead if the members save together. */
  barrier: Barrier | undefined
  readonly #options: LeaseSavingOptions
  /** What was restored, '' if nothing had been saved. Otherwise, why the restore failed. */
  readonly #restored = Promise.withResolvers<string | { problem: string }>()
  readonly #flushed = Promise.withResolvers<void>()
  #saver: Promise<SandboxProcess> | undefined
  #default: DefaultBackup | undefined
  #startTimer: NodeJS.Timeout | undefined
  #hasBegun = false
  /** Set once the saver has been sent `begin`. */
  #watching: Promise<void> | undefined
  /** The order that tells the saver how the program has ended. Empty while it runs. */
  #programEnd = ''
  #isSignaled = false
  #problemCount = 0

  constructor(options: LeaseSavingOptions) {
    this.#options = options
  }

  /** After `flush`: whether all of the job's processes just received SIGTERM from outside Swarm. */
  get isSignaled(): boolean {
    return this.#isSignaled
  }

  /** After `open`: whether the job has a default backup. */
  get isDefault(): boolean {
    return this.#default !== undefined
  }

  get #canRestart(): boolean {
    return this.#options.info()?.isElastic === true
  }

  /** With `--sync local` and `--min-nodes`, any rank may leave at any time, also the lead. */
  get #savesTogether(): boolean {
    const { members = [], addsWorkers, sync } = this.#options.info() ?? {}
    const hasOthers = members.length > 1 || addsWorkers === true
    return hasOthers && (this.isDefault || (this.#canRestart && sync?.mode !== 'local'))
  }

  /**
   * Restores what earlier attempts have saved, and calls `onRestored` on the lead (`info().driver`). The program starts
   * after that.
   * @throws if any part fails, since the program would take the rest for its whole state
   */
  async restore(): Promise<void> {
    const { attempt, self, info, onPreparing, onRestored } = this.#options
    if (attempt === 1 || !this.#canRestart) return
    const reportProgress = (): void => onPreparing('fetching what the program had saved')
    const restoredFiles = await withProgress(reportProgress, async () => {
      await this.#start()
      return await this.#restored.promise
    })
    if (typeof restoredFiles !== 'string')
      throw new Error(`the program's saved files could not be restored: ${restoredFiles.problem}`)
    // The attempt number also grows while a job is queued, but only an attempt that ran leaves peers that hold its
    // files.
    const isFirstStart = info()?.storage?.holders.length === 0 && !restoredFiles
    if (info()?.driver === self && !isFirstStart) onRestored(restoreMessage(restoredFiles))
  }

  /**
   * Adds the route at which the members' savers meet, if they save together.
   * @param wanted the default backup that the requester asks for. A stranger gets no disk space for one.
   */
  open(wanted?: DefaultBackup): void {
    const { self, info, jobApi, network, maxBytes } = this.#options
    const { members = [], driver, isStranger } = info() ?? {}
    if (!this.#canRestart && isStranger === false && maxBytes > 0) this.#default = wanted
    if (!this.#savesTogether) return
    if (driver !== self) {
      const leadAddress = (): string | undefined => network.members.find(({ peer }) => peer === driver)?.address
      return void jobApi.own.add(forwardRoute(jobApi.agent, leadAddress, BARRIER_PATH))
    }
    this.barrier = new Barrier(members)
    for (const server of [jobApi.own, jobApi.mesh]) server.add(this.barrier.route)
  }

  /** Starts checkpointing files. */
  begin(): void {
    const { isReplacement, addedIndex } = this.#options.info() ?? {}
    if (this.#hasBegun || !(this.#canRestart || this.isDefault) || isReplacement === true) return
    this.#hasBegun = true
    if (this.#default !== undefined) return this.#startAfter(this.#default.everyMs)
    // A worker that is added gets tasks at once.
    if (this.#saver !== undefined || addedIndex !== undefined) return void this.#startWatching()
    this.#startAfter(START_AFTER_MS)
  }

  #startAfter(delayMs: number): void {
    this.#startTimer = setTimeout(() => void this.#startWatching(), delayMs)
  }

  #startWatching(): Promise<void> {
    this.#watching ??= this.#start().then(
      (saver) => void saver.stdin.write(`begin\n${this.#programEnd}`),
      (error: unknown) => this.#fail((error as Error).message)
    )
    return this.#watching
  }

  /**
   * Called when the program has exited. If an unhandled signal killed it, it may have left a partial file, so the saver
   * is stopped, unless the other members need it.
   */
  async programEnded(
    { signal, exitCode }: Pick<Outcome, 'signal' | 'exitCode'>,
    hasHandledStop: boolean
  ): Promise<void> {
    const isKilled = signal !== '' && !(signal === 'SIGTERM' && hasHandledStop)
    this.#programEnd = exitCode === 0 ? 'exited\n' : 'failed\n'
    if (isKilled) this.#programEnd = 'killed\n'
    if (isKilled && !this.#savesTogether) return await this.end()
    await this.#watching?.then(async () => (await this.#saver)?.stdin.write(this.#programEnd)).catch(() => {})
  }

  /** Saves the latest files before the program is stopped, while the saver can still tell which are complete. */
  async flush(graceMs: number, graceOver: AbortSignal): Promise<void> {
    if (!this.#hasBegun || this.isDefault || this.#programEnd !== '') return
    clearTimeout(this.#startTimer)
    const giveUp = (): void => this.#flushed.resolve()
    using waits = new DisposableStack()
    const timeoutWarning =
      'the newest files may not be saved for another attempt: the program was stopped before saving finished'
    // Warn before giving up, since the log closes when the program ends.
    waits.use(setTimeout(() => void this.#report(timeoutWarning).then(giveUp), Math.min(FLUSH_TIMEOUT_MS, graceMs)))
    waits.use(addAbortListener(graceOver, giveUp))
    await Promise.race([this.#startWatching(), this.#flushed.promise])
    void this.#saver?.then((saver) => saver.stdin.write('flush\n')).catch(giveUp)
    await this.#flushed.promise
    void this.#saver?.then((saver) => saver.stdin.write('stopping\n')).catch(() => {})
  }

  /** Kills the saver, so that it does not mistake a killed program's partial files for complete ones. */
  async end(): Promise<void> {
    clearTimeout(this.#startTimer)
    this.#flushed.resolve()
    ;(await this.#saver?.catch(() => undefined))?.kill('SIGKILL')
  }

  /** Saves the last files of a program that exited on its own. Gives up when `graceOver` aborts. */
  async finish(graceOver: AbortSignal): Promise<void> {
    clearTimeout(this.#startTimer)
    const saver = await this.#saver?.catch(() => undefined)
    if (saver === undefined) return
    using _ = addAbortListener(graceOver, () => saver.kill('SIGKILL'))
    saver.stdin.write('finish\n')
    await saver.exited
  }

  #start(): Promise<SandboxProcess> {
    this.#saver ??= this.#startSaver()
    return this.#saver
  }

  async #startSaver(): Promise<SandboxProcess> {
    const { attempt, self, ray, info, maxBytes, ended, resultFolders } = this.#options
    ended.throwIfAborted()
    const { members = [], driver, sync, addedIndex, isPerNode } = info() ?? {}
    const saver = await ray.startSaver(resultFolders()?.shared !== undefined)
    saver.stdin.on('error', () => {})
    const { leavesRayResults, projectPath, returnsOutside, shared, ...folders } = resultFolders() ?? {}
    const member = {
      // Such a job may have been queued for several attempts, but it has not run before.
      attempt: this.isDefault ? 1 : attempt,
      number: addedIndex === undefined ? members.indexOf(self) : FIRST_ADDED + addedIndex,
      is_lead: driver === self,
      size: members.length,
      max_bytes: Math.min(maxBytes, this.#default?.maxBytes ?? Infinity),
      peer: this.#savesTogether ? self : '',
      is_per_node: isPerNode === true,
      is_resilient: !this.isDefault && sync?.mode === 'local',
      every_s: (this.#default?.everyMs ?? 0) / 1000,
      shared
    }
    const places = {
      ...folders,
      project_path: projectPath,
      returns_outside: returnsOutside,
      has_ray_results: member.is_lead && leavesRayResults !== true
    }
    saver.stdin.write(`${JSON.stringify({ member, places })}\n`)
    if (saver.stdout !== undefined) createInterface({ input: saver.stdout }).on('line', (line) => this.#onLine(line))
    void saver.exited.then(({ code }) => {
      if (code !== null && code !== 0)
        this.#fail(`files are not saved for another attempt: the saver exited with ${code}`)
      this.#restored.resolve({ problem: 'the saver has exited' })
      this.#flushed.resolve()
    })
    return saver
  }

  /**
   * Handles a line from the saver. `restored` describes the restored files, and `unrestored` a failed restore.
   * `saved` counts files, and `copies` the members that hold them. The line is untrusted: the job can write to this
   * pipe.
   */
  #onLine(line: string): void {
    const { restored, unrestored, saved, copies, problem, flushed, signaled, checkpointAttempt } =
      tryParseJsonObject(line) ?? {}
    if (typeof restored === 'string') {
      this.#restored.resolve(restored)
      this.#options.emit('saving:restored', { what: restored })
    }
    if (typeof unrestored === 'string') this.#restored.resolve({ problem: unrestored })
    if (typeof saved === 'number') this.#options.emit('saving:saved', { files: saved, copies })
    if (typeof checkpointAttempt === 'number' && checkpointAttempt >= 1 && !this.isDefault)
      this.#options.onCheckpoint(Math.min(Math.floor(checkpointAttempt), this.#options.attempt))
    if (signaled === true) this.#isSignaled = true
    if (flushed === true) this.#flushed.resolve()
    if (typeof problem === 'string') void this.#report(problem)
  }

  /** The saver is expected to fail during a stop, so that is not reported. */
  #fail(reason: string): void {
    if (!this.#options.signal.aborted) void this.#report(reason)
  }

  /**
   * Reports a problem, even during a stop when the last files are saved: the user must learn which files the next
   * attempt will lack.
   */
  async #report(reason: string): Promise<void> {
    const { signal, ended, emit, onProblem } = this.#options
    if (ended.aborted || (this.isDefault && signal.aborted)) return
    emit('saving:failed', { reason })
    if (++this.#problemCount <= MAX_PROBLEMS) await onProblem(reason).catch(() => {})
  }
}

function restoreMessage(restoredFiles: string): string {
  if (restoredFiles === '')
    return 'the program starts again; none of its files had been saved, except any in swarm.storage'
  return `the program resumes from its saved files: ${restoredFiles}`
}
