/**
 * Tests the GPUs of this machine before their first job, after a job failed on them, and after an error of the hardware.
 * A test runs only while nobody uses the GPU, and no job can get the GPU until it has passed. A GPU that fails is
 * withheld, and tested again after growing pauses.
 */
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { UnitId } from '../../../protocol/messages/messages.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import type { GpuVerdict } from './test-gpu.ts'
import type { Reasons } from './withheld.ts'

export interface TesterOptions {
  devices: ReadonlyMap<UnitId, GpuDevice>
  test: (device: GpuDevice, signal: AbortSignal) => Promise<GpuVerdict>
  /** Whether no job uses the unit, and none can get it. */
  isIdle: (unit: UnitId) => boolean
  /** Called when `testing` or `failed` has changed. */
  onChange: () => void
  emit: (event: SwarmEvent) => void
  /** The pause before a failed GPU is tested again. It doubles with each failure, up to an hour. @default 60000 */
  firstPauseMs?: number
}

interface Failure {
  reason: string
  /** How often in a row. */
  count: number
  timer?: NodeJS.Timeout
}

/** Each test makes a sandbox and starts Python, and a machine can have 56 MIG slices. */
export const MOST_AT_ONCE = 8
const FIRST_PAUSE_MS = 60_000
const LONGEST_PAUSE_MS = 3_600_000
/** How often it is checked whether a GPU has become free. */
const FREE_POLL_MS = 250

export class GpuTester {
  readonly #options: TesterOptions
  /** GPUs that wait for their test, or that are being tested. */
  readonly #due: Set<UnitId>
  readonly #running = new Map<UnitId, Promise<void>>()
  readonly #failures = new Map<UnitId, Failure>()
  readonly #closing = new AbortController()
  #poll: NodeJS.Timeout | undefined

  constructor(options: TesterOptions) {
    this.#options = options
    this.#due = new Set(options.devices.keys())
  }

  /** Units that have not failed and are not tested yet. */
  get testing(): UnitId[] {
    return [...this.#due].filter((unit) => !this.#failures.has(unit))
  }

  /** Units that failed, with the reason. */
  get failed(): Reasons {
    return new Map([...this.#failures].map(([unit, { reason }]) => [unit, reason]))
  }

  /** Begins with the tests. Until then all GPUs wait for theirs. */
  start(): void {
    this.#next()
  }

  /** Tests these units as soon as they are free. */
  request(units: readonly UnitId[]): void {
    const added = units.filter((unit) => this.#options.devices.has(unit) && !this.#due.has(unit))
    if (added.length === 0) return
    for (const unit of added) {
      this.#due.add(unit)
      clearTimeout(this.#failures.get(unit)?.timer)
    }
    this.#options.onChange()
    this.#next()
  }

  /** The hardware has reported an error. The units are withheld until they pass a test. */
  blame(units: readonly UnitId[], reason: string): void {
    for (const unit of units) this.#fail(unit, reason, '')
    this.#options.onChange()
    this.request(units)
  }

  /** Tests all failed units now, and resolves when that is done. */
  async retry(): Promise<void> {
    this.request([...this.#failures.keys()])
    // The end of one test begins the next.
    while (this.#running.size > 0) await Promise.all(this.#running.values())
  }

  async close(): Promise<void> {
    this.#closing.abort()
    clearTimeout(this.#poll)
    for (const { timer } of this.#failures.values()) clearTimeout(timer)
    await Promise.all(this.#running.values())
  }

  #next(): void {
    clearTimeout(this.#poll)
    if (this.#closing.signal.aborted) return
    const waiting = [...this.#due].filter((unit) => !this.#running.has(unit))
    for (const unit of waiting) {
      if (this.#running.size >= MOST_AT_ONCE) return
      if (!this.#options.isIdle(unit)) continue
      const test = this.#test(unit).finally(() => {
        this.#running.delete(unit)
        this.#next()
      })
      this.#running.set(unit, test)
    }
    if (waiting.some((unit) => !this.#running.has(unit)))
      this.#poll = setTimeout(() => this.#next(), FREE_POLL_MS).unref()
  }

  async #test(unit: UnitId): Promise<void> {
    const { devices, test, emit, onChange } = this.#options
    const { signal } = this.#closing
    const { works, problem, fix, cuda, ms } = await test(devices.get(unit) as GpuDevice, signal)
    if (signal.aborted) return
    this.#due.delete(unit)
    if (works) {
      this.#failures.delete(unit)
      emit({ event: 'gpu:passed', unit, cuda, ms })
    } else this.#fail(unit, problem, fix)
    onChange()
  }

  #fail(unit: UnitId, problem: string, fix: string): void {
    const { emit, firstPauseMs = FIRST_PAUSE_MS } = this.#options
    const before = this.#failures.get(unit)
    clearTimeout(before?.timer)
    const count = (before?.count ?? 0) + 1
    const pauseMs = Math.min(LONGEST_PAUSE_MS, firstPauseMs * 2 ** (count - 1))
    const timer = setTimeout(() => this.request([unit]), pauseMs).unref()
    this.#failures.set(unit, { reason: fix === '' ? problem : `${problem}; ${fix}`, count, timer })
    emit({ event: 'gpu:failed', unit, reason: problem, fix, againMs: pauseMs })
  }
}
