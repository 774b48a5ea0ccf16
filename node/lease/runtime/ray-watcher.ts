/** Turns the launcher's log and the exits of a lease's processes into events, and into the outcome of Ray's start. */
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'
import { type DriverExit, summariseExit } from './driver.ts'
import { RayError, RayErrorCode } from './errors.ts'
import type { RayEvent, RayPart, StartOptions } from './runtime.ts'
import { lastLines } from './tail.ts'
import { describeEnd, parseLauncherLine } from './ray/launcher.ts'

/** The default timeout for starting Ray. A start takes 2-5 s on an idle machine. */
export const START_TIMEOUT_MS = 60_000

export class RayWatcher {
  readonly #onEvent: (event: RayEvent) => void
  readonly #logFile: () => string
  readonly started = Promise.withResolvers<void>()
  /** Resolves once programs can start, even though Ray is not up yet. */
  readonly readyForPrograms = Promise.withResolvers<void>()
  #stopped = false
  /** Types of the events that the launcher has reported. */
  readonly #reported = new Set<string>()
  /**
   * Set once Ray, one of its components or the sandbox has exited. Only the first exit is reported, since it causes the
   * others.
   */
  #firstExitReport: Promise<void> | undefined
  /** Set once the sandbox has ended. Resolves when the event `died` has been sent for it. */
  sandboxEndReported: Promise<void> | undefined

  constructor(onEvent: (event: RayEvent) => void, logFile: () => string) {
    this.#onEvent = onEvent
    this.#logFile = logFile
    this.started.promise.catch(() => {})
  }

  /** Rejects a pending start, and reports no further events. */
  stop(error: RayError): void {
    this.#stopped = true
    this.started.reject(error)
  }

  startTimer({ timeoutMs = START_TIMEOUT_MS }: StartOptions, subject: string): AwakeTimer {
    const reason = `${subject} did not start within ${timeoutMs / 1000} s`
    return new AwakeTimer(() => void this.#fail(RayErrorCode.startTimeout, reason), timeoutMs)
  }

  onLine(line: string, memoryMib: number): void {
    const event = parseLauncherLine(line)
    // Handle each event type only once, because the job may find a way to write to this file too.
    if (this.#stopped || this.#reported.has(event.type)) return
    this.#reported.add(event.type)
    // Report a dead component immediately: `ray start` itself would keep looking for the dead raylet for a minute.
    if (event.type === 'log') return
    if (event.type === 'died') void this.onComponentExit(event.process, RayErrorCode.died, `${event.process} ended`)
    else if (event.type === 'ended')
      void this.onComponentExit('ray', RayErrorCode.died, describeEnd(event.code, memoryMib))
    else this.#onEvent(event)
    if (event.type === 'open') this.readyForPrograms.resolve()
    if (event.type === 'started') this.started.resolve()
  }

  onSandboxEnd(exit: Pick<DriverExit, 'code' | 'signal' | 'oomKilled'>, memoryMib: number): void {
    const code = exit.oomKilled ? RayErrorCode.outOfMemory : RayErrorCode.died
    const reason = summariseExit(exit, memoryMib)
    this.sandboxEndReported = this.onComponentExit('sandbox', code, reason)
  }

  async onComponentExit(part: RayPart, code: RayErrorCode, reason: string): Promise<void> {
    this.#firstExitReport ??= this.#reportExit(part, code, reason)
    await this.#firstExitReport
  }

  async #reportExit(part: RayPart, code: RayErrorCode, reason: string): Promise<void> {
    await this.#fail(code, `the Ray node exited: ${reason}`)
    if (!this.#stopped) this.#onEvent({ type: 'died', part, reason })
  }

  /** Rejects the pending Ray start, with the last lines of its log in the error. */
  async #fail(code: RayErrorCode, reason: string): Promise<void> {
    this.started.reject(new RayError(code, [reason, ...(await lastLines(this.#logFile()))].join('\n')))
  }
}
