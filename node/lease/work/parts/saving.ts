/**
 * Checkpoints the files that a program writes, and restores them in a later attempt of a job with `--min-nodes`. A
 * saver process in the sandbox does the work, because the node never reads a job's files from outside.
 */
import { addAbortListener } from 'node:events'
import { createInterface } from 'node:readline'
import type { Outcome } from '../../../../protocol/messages/messages.ts'
import type { SandboxProcess } from '../../../machine/privileged/verbs.ts'
import type { RayNode } from '../../runtime/lease.ts'
import type { LeaseContext } from './context.ts'
import { withProgress } from './reports.ts'
import { fieldsIn } from '../../../core/text/json.ts'

/** How long a first attempt delays the saver. It has nothing to restore, so the program's imports get the CPU first. */
const START_AFTER_MS = 2_000

/** How long the stop of a program waits for the saver to take its latest files. */
const FLUSH_MS = 6_000

/** The maximum number of problems that are written to the program's log. */
const MAX_PROBLEMS = 20

export interface LeaseSavingOptions
  extends Pick<LeaseContext, 'attempt' | 'self' | 'info' | 'signal' | 'ended' | 'emit' | 'onPreparing'> {
  ray: Pick<RayNode, 'startSaver'>
  /** The maximum size of one job's checkpoints. */
  maxBytes: number
  /** The WORKDIR of the job's image. */
  workdir: () => string | undefined
  /** Called at the lead before the program starts, with a description of what was restored. */
  onRestored: (text: string) => void
  /** Called with what could not be saved or restored. */
  onProblem: (text: string) => Promise<void>
}

export class LeaseSaving {
  readonly #options: LeaseSavingOptions
  /** What was restored, '' if nothing had been saved. Undefined if the saver failed before reporting it. */
  readonly #restored = Promise.withResolvers<string | undefined>()
  readonly #flushed = Promise.withResolvers<void>()
  #saver: Promise<SandboxProcess> | undefined
  #starting: NodeJS.Timeout | undefined
  #hasBegun = false
  /** Set once the saver is told to begin. */
  #watching: Promise<void> | undefined
  #isOver = false
  #hasFailed = false
  #isSignaled = false
  #problems = 0

  constructor(options: LeaseSavingOptions) {
    this.#options = options
  }

  /** After `flush`: whether all processes of the job have just got SIGTERM from outside. */
  get isSignaled(): boolean {
    return this.#isSignaled
  }

  get #isWanted(): boolean {
    return this.#options.info()?.isElastic === true
  }

  /** Restores what earlier attempts have saved. The program starts after that. */
  async restore(): Promise<void> {
    const { attempt, self, info, onPreparing, onRestored } = this.#options
    if (attempt === 1 || !this.#isWanted) return
    const reportProgress = (): void => onPreparing('fetching what the program had saved')
    const found = await withProgress(reportProgress, async () => {
      await this.#start()
      return await this.#restored.promise
    })
    // The attempt number also grows while a job is queued, but only an attempt that ran leaves holders.
    const isFirstStart = info()?.storage?.holders.length === 0 && !found
    if (info()?.driver === self && !isFirstStart) onRestored(openingFor(found))
  }

  /** Saves files from now on. */
  begin(): void {
    if (this.#hasBegun || !this.#isWanted || this.#options.info()?.isReplacement === true) return
    this.#hasBegun = true
    if (this.#saver !== undefined) return void this.#watch()
    this.#starting = setTimeout(() => void this.#watch(), START_AFTER_MS)
  }

  #watch(): Promise<void> {
    this.#watching ??= this.#start().then(
      (saver) => void saver.stdin.write('begin\n'),
      (error: unknown) => this.#fail((error as Error).message)
    )
    return this.#watching
  }

  /** Called when the program has ended. One that an unhandled signal ended may have left half a file. */
  async programEnded(
    { signal, exitCode }: Pick<Outcome, 'signal' | 'exitCode'>,
    hasHandledStop: boolean
  ): Promise<void> {
    this.#isOver = true
    this.#hasFailed = exitCode !== 0
    const isHandled = signal === 'SIGTERM' && hasHandledStop
    if (signal !== '' && !isHandled) await this.end()
  }

  /** Saves the latest files before the program is stopped, while the saver can still tell which are complete. */
  async flush(graceMs: number, over: AbortSignal): Promise<void> {
    if (!this.#hasBegun || this.#isOver) return
    clearTimeout(this.#starting)
    const giveUp = (): void => this.#flushed.resolve()
    using waits = new DisposableStack()
    const late = 'the newest files may not be saved for another attempt: the program was stopped before saving finished'
    // Warn before giving up, since the log closes when the program ends.
    waits.use(setTimeout(() => void this.#report(late).then(giveUp), Math.min(FLUSH_MS, graceMs)))
    waits.use(addAbortListener(over, giveUp))
    await Promise.race([this.#watch(), this.#flushed.promise])
    void this.#saver?.then((saver) => saver.stdin.write('flush\n')).catch(giveUp)
    await this.#flushed.promise
  }

  /** Kills the saver, so that it does not mistake a killed program's partial files for complete ones. */
  async end(): Promise<void> {
    clearTimeout(this.#starting)
    this.#flushed.resolve()
    ;(await this.#saver?.catch(() => undefined))?.kill('SIGKILL')
  }

  /** Saves the last files of a program that has ended by itself, until `over` aborts. */
  async finish(over: AbortSignal): Promise<void> {
    clearTimeout(this.#starting)
    const saver = await this.#saver?.catch(() => undefined)
    if (saver === undefined) return
    using _ = addAbortListener(over, () => saver.kill('SIGKILL'))
    saver.stdin.write(this.#hasFailed ? 'failed\n' : 'finish\n')
    await saver.exited
  }

  #start(): Promise<SandboxProcess> {
    this.#saver ??= this.#startSaver()
    return this.#saver
  }

  async #startSaver(): Promise<SandboxProcess> {
    const { attempt, self, ray, info, maxBytes, ended, workdir } = this.#options
    ended.throwIfAborted()
    const { members = [], driver, sync } = info() ?? {}
    const saver = await ray.startSaver()
    saver.stdin.on('error', () => {})
    const settings = {
      attempt,
      member: members.indexOf(self),
      is_lead: driver === self,
      members: members.length,
      max_bytes: maxBytes,
      workdir: workdir() ?? '',
      ...(sync?.mode === 'local' && { resilient: true })
    }
    saver.stdin.write(`${JSON.stringify(settings)}\n`)
    if (saver.stdout !== undefined) createInterface({ input: saver.stdout }).on('line', (line) => this.#onLine(line))
    void saver.exited.then(({ code }) => {
      if (code !== null && code !== 0)
        this.#fail(`files are not saved for another attempt: the saver exited with ${code}`)
      this.#restored.resolve(undefined)
      this.#flushed.resolve()
    })
    return saver
  }

  /**
   * Handles a line from the saver. `restored` describes the restored files, or is null if none could be fetched.
   * `saved` counts files, and `copies` the members that hold them. The line is untrusted: the job can write to this
   * pipe.
   */
  #onLine(line: string): void {
    const { restored, saved, copies, problem, flushed, signaled } = fieldsIn(line) ?? {}
    if (typeof restored === 'string') {
      this.#restored.resolve(restored)
      this.#options.emit('saving:restored', { what: restored })
    }
    if (restored === null) this.#restored.resolve(undefined)
    if (typeof saved === 'number') this.#options.emit('saving:saved', { files: saved, copies })
    if (signaled === true) this.#isSignaled = true
    if (flushed === true) this.#flushed.resolve()
    if (typeof problem === 'string') void this.#report(problem)
  }

  /** The saver is expected to fail during a stop, so that is not reported. */
  #fail(reason: string): void {
    if (!this.#options.signal.aborted) void this.#report(reason)
  }

  /**
   * Reports even during a stop, when the last files are saved: the user must learn which the next attempt will lack.
   */
  async #report(reason: string): Promise<void> {
    const { ended, emit, onProblem } = this.#options
    if (ended.aborted) return
    emit('saving:failed', { reason })
    if (++this.#problems <= MAX_PROBLEMS) await onProblem(reason).catch(() => {})
  }
}

function openingFor(found: string | undefined): string {
  if (found === undefined)
    return 'the program starts from the beginning, because its saved files could not be downloaded'
  if (found === '') return 'the program starts again; none of its files had been saved, except any in swarm.storage'
  return `the program resumes from its saved files: ${found}`
}
