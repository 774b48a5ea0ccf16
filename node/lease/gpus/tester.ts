/**
 * Tests this machine's GPUs before their first job, after a job failed on them, and after a hardware error. A test runs
 * only while the GPU is idle, and no job gets the GPU until it passes. A failed GPU is withheld, and retested with
 * exponential backoff.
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
  /** The number of consecutive failures. */
  count: number
  timer?: NodeJS.Timeout
}

/** Each test creates a sandbox and starts Python, and a machine can have 56 MIG slices. */
export const MAX_CONCURRENT_GPU_TESTS = 8
const INITIAL_BACKOFF_MS = 60_000
const MAX_BACKOFF_MS = 3_600_000
/** How often to check whether a GPU has become idle. */
const IDLE_POLL_MS = 250

export class GpuTester {
  readonly #options: TesterOptions
  /** GPUs that are queued for a test or being tested. */
  readonly #pending: Set<UnitId>
  readonly #running = new Map<UnitId, Promise<void>>()
  readonly #failures = new Map<UnitId, Failure>()
  readonly #closing = new AbortController()
  #poll: NodeJS.Timeout | undefined

  constructor(options: TesterOptions) {
    this.#options = options
    this.#pending = new Set(options.devices.keys())
  }

  /** Units whose test is pending, excluding those that failed before. */
  get testing(): UnitId[] {
    return [...this.#pending].filter((unit) => !this.#failures.has(unit))
  }

  /** Units that failed, with the reason. */
  get failed(): Reasons {
    return new Map([...this.#failures].map(([unit, { reason }]) => [unit, reason]))
  }

  /** Starts testing. Until this is called, all GPUs count as pending. */
  start(): void {
    this.#startPendingTests()
  }

  /** Tests these units as soon as they are free. */
  request(units: readonly UnitId[]): void {
    const added = units.filter((unit) => this.#options.devices.has(unit) && !this.#pending.has(unit))
    if (added.length === 0) return
    for (const unit of added) {
      this.#pending.add(unit)
      clearTimeout(this.#failures.get(unit)?.timer)
    }
    this.#options.onChange()
    this.#startPendingTests()
  }

  /** Records a hardware error. The units are withheld until they pass a test. */
  reportFault(units: readonly UnitId[], reason: string): void {
    for (const unit of units) this.#fail(unit, reason, '')
    this.#options.onChange()
    this.request(units)
  }

  /** Tests all failed units now, and resolves when that is done. */
  async retry(): Promise<void> {
    this.request([...this.#failures.keys()])
    // Each finished test starts the next one.
    while (this.#running.size > 0) await Promise.all(this.#running.values())
  }

  async close(): Promise<void> {
    this.#closing.abort()
    clearTimeout(this.#poll)
    for (const { timer } of this.#failures.values()) clearTimeout(timer)
    await Promise.all(this.#running.values())
  }

  #startPendingTests(): void {
    clearTimeout(this.#poll)
    if (this.#closing.signal.aborted) return
    const waiting = [...this.#pending].filter((unit) => !this.#running.has(unit))
    for (const unit of waiting) {
      if (this.#running.size >= MAX_CONCURRENT_GPU_TESTS) return
      if (!this.#options.isIdle(unit)) continue
      const test = this.#test(unit).finally(() => {
        this.#running.delete(unit)
        this.#startPendingTests()
      })
      this.#running.set(unit, test)
    }
    if (waiting.some((unit) => !this.#running.has(unit)))
      this.#poll = setTimeout(() => this.#startPendingTests(), IDLE_POLL_MS).unref()
  }

  async #test(unit: UnitId): Promise<void> {
    const { devices, test, emit, onChange } = this.#options
    const { signal } = this.#closing
    const { works, problem, fix, cuda, ms } = await test(devices.get(unit) as GpuDevice, signal)
    if (signal.aborted) return
    this.#pending.delete(unit)
    if (works) {
      this.#failures.delete(unit)
      emit({ event: 'gpu:passed', unit, cuda, ms })
    } else this.#fail(unit, problem, fix)
    onChange()
  }

  #fail(unit: UnitId, problem: string, fix: string): void {
    const { emit, firstPauseMs = INITIAL_BACKOFF_MS } = this.#options
    const previous = this.#failures.get(unit)
    clearTimeout(previous?.timer)
    const count = (previous?.count ?? 0) + 1
    const backoffMs = Math.min(MAX_BACKOFF_MS, firstPauseMs * 2 ** (count - 1))
    const timer = setTimeout(() => this.request([unit]), backoffMs).unref()
    this.#failures.set(unit, { reason: fix === '' ? problem : `${problem}; ${fix}`, count, timer })
    emit({ event: 'gpu:failed', unit, reason: problem, fix, againMs: backoffMs })
  }
}
