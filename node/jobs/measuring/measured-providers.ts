/**
 * Cached benchmark results of providers' units. A provider is benchmarked before this node's first job there. Providers
 * whose GPUs are too slow for their model are tried last.
 */
import type { Duplex } from 'node:stream'
import { DAY_MS } from '../../core/text/duration.ts'
import { judgeSpeed, type SpeedVerdict } from '../../../protocol/market/measured.ts'
import type { PeerId, Requirements, ResourceAdvert, UnitOffer } from '../../../protocol/messages/messages.ts'
import type { GpuBenchmark } from '../../../protocol/payment/policy.ts'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { measure, WrongProductError } from './measure.ts'
import { readState } from '../../core/state/state-files.ts'

/** A provider's benchmark result. */
export interface MeasuredProvider {
  at: number
  /** The IDs of the benchmarked units. If they change, the provider is benchmarked again. */
  units: string
  /** `fits`: as fast as expected for the GPU model. `wrong`: it returned incorrect results. */
  verdict: SpeedVerdict | 'wrong'
  /** The speed per unit while all were working. 0 if the benchmark's matrix product was wrong. */
  teraflops: number
  /** The number of units benchmarked. Absent if it was not recorded. */
  count?: number
}

export interface MeasuredProvidersOptions {
  file: string
  connect: (provider: PeerId, signal: AbortSignal) => Promise<Duplex>
  /** Finds providers for a job. */
  find: (needs: Requirements, limit: number, signal: AbortSignal) => Promise<Candidate[]>
  /** Whether providers in this network are strangers, and so must be benchmarked before the first job there. */
  areStrangers: boolean
  /** Wall clock, ms. */
  now: () => number
  emit: (event: SwarmEvent) => void
  /** The timeout per provider. Starting a sandbox and multiplying take a few seconds. @default 15 s */
  limitMs?: number
}

/**
 * How long each verdict is valid. A busy GPU may be idle an hour later, and a bad one may have been replaced. `fits`
 * means that the speed matches the GPU model.
 */
const VERDICT_TTL_MS = {
  fits: 30 * DAY_MS,
  unknown: 30 * DAY_MS,
  busy: DAY_MS / 24,
  slow: 3 * DAY_MS,
  wrong: 3 * DAY_MS
} as const
const BENCHMARK_TIMEOUT_MS = 15_000
const MAX_CONCURRENT = 8
const LOOKUP_TIMEOUT_MS = 5_000
/** A provider accepts one benchmark request per minute from each requester. */
const RETRY_MS = 60_000
const MAX_RESULTS = 2_000

const PROBLEM_BY_VERDICT: Partial<Record<MeasuredProvider['verdict'], string>> = {
  busy: 'something else was using them during the benchmark',
  slow: 'they were too slow for their model',
  wrong: 'they returned wrong results'
}

/** A provider with its advert, which lists the resources that it offers. */
type Candidate = { peer: PeerId; advert: Pick<ResourceAdvert, 'units'> }

export class MeasuredProviders {
  readonly #options: MeasuredProvidersOptions
  readonly #results: Map<PeerId, MeasuredProvider>
  readonly #running = new Map<PeerId, Promise<string | undefined>>()
  /** Paid providers whose benchmark could not run. */
  readonly #failedToRun = new Map<PeerId, { at: number; reason: string }>()

  constructor(options: MeasuredProvidersOptions) {
    this.#options = options
    this.#results = new Map(readState<Array<[PeerId, MeasuredProvider]>>(options.file, 'measured-providers.json'))
  }

  /** The provider's unexpired result. With `units`, only if it is for those units. */
  of(peer: PeerId, units?: readonly UnitOffer[]): MeasuredProvider | undefined {
    const result = this.#results.get(peer)
    if (result === undefined || this.#options.now() - result.at > VERDICT_TTL_MS[result.verdict]) return undefined
    return units === undefined || unitIdsKey(units) === result.units ? result : undefined
  }

  /** Providers that were too slow for their advertised GPUs, or returned wrong results. */
  get bad(): PeerId[] {
    return [...this.#results.keys()].filter((peer) => ['slow', 'wrong'].includes(this.of(peer)?.verdict ?? ''))
  }

  /** The results that decide whether a provider's GPUs are paid for. */
  get benchmarks(): Record<PeerId, GpuBenchmark> {
    const all: Record<PeerId, GpuBenchmark> = {}
    for (const [peer, { verdict, teraflops, count = 0 }] of this.#results)
      if (this.of(peer) !== undefined) all[peer] = verdict in PROBLEM_BY_VERDICT ? 'failed' : { count, teraflops }
    for (const [peer, { at }] of this.#failedToRun)
      if (Math.abs(this.#options.now() - at) < RETRY_MS) all[peer] = 'failed'
    return all
  }

  /** Why providers did not pass their last benchmark. */
  get problems(): Map<PeerId, string> {
    const all = new Map(
      [...this.#failedToRun].map(([peer, { reason }]) => [peer, `the benchmark did not run: ${reason}`])
    )
    for (const peer of this.#results.keys()) {
      const problem = PROBLEM_BY_VERDICT[this.of(peer)?.verdict ?? 'unknown']
      if (problem !== undefined) all.set(peer, problem)
    }
    return all
  }

  /** Benchmarks a bidder before paying it, in any network, unless too many benchmarks are running. Never rejects. */
  async beforePayment(peer: PeerId, units: UnitOffer[], signal: AbortSignal): Promise<void> {
    if (this.#running.has(peer) || this.#running.size >= MAX_CONCURRENT) return
    const reason = await this.#measureOnce({ peer, advert: { units } }, signal)
    if (signal.aborted) return
    if (reason === undefined) return this.#save()
    if (this.#failedToRun.size >= MAX_RESULTS) this.#failedToRun.clear()
    this.#failedToRun.set(peer, { at: this.#options.now(), reason })
  }

  /** Marks a provider whose results were shown to be wrong by other providers. */
  foundWrong(peer: PeerId): void {
    const { now, emit } = this.#options
    this.#results.delete(peer)
    this.#results.set(peer, { at: now(), units: '', verdict: 'wrong', teraflops: 0 })
    emit({ event: 'provider:wrong', peer })
    this.#save()
  }

  #save(): void {
    try {
      replaceFileSync(this.#options.file, `${JSON.stringify([...this.#results].slice(-MAX_RESULTS))}\n`)
    } catch {
      // Without the file, providers are benchmarked again after a restart.
    }
  }

  /** Benchmarks the strangers that match a GPU job and have no result yet. A failure never fails the job. */
  async beforeJob(
    needs: Omit<Requirements, 'archiveBytes' | 'requirements' | 'dataBytes'>,
    callerSignal?: AbortSignal
  ): Promise<void> {
    const { areStrangers, find } = this.#options
    if (!areStrangers || needs.gpus === undefined) return
    const signal = callerSignal ?? new AbortController().signal
    const requirements = { ...needs, archiveBytes: 0, requirements: '', dataBytes: 0 }
    const lookupSignal = AbortSignal.any([signal, AbortSignal.timeout(LOOKUP_TIMEOUT_MS)])
    const candidates = await find(requirements, MAX_CONCURRENT, lookupSignal).catch(() => [])
    await this.measureNew(candidates, signal)
  }

  /**
   * Benchmarks up to `MAX_CONCURRENT` of these providers that have no result yet, unless they are running jobs. Takes a
   * few seconds, and never rejects.
   */
  async measureNew(providers: readonly Candidate[], signal: AbortSignal): Promise<void> {
    const strangers = providers.filter(({ peer, advert }) => this.of(peer, advert.units) === undefined)
    if (strangers.length === 0) return
    await Promise.all(strangers.slice(0, MAX_CONCURRENT).map(async (found) => await this.#measureOnce(found, signal)))
    this.#save()
  }

  /** Shares a benchmark in progress, because a provider would refuse a second concurrent request. */
  async #measureOnce(candidate: Candidate, signal: AbortSignal): Promise<string | undefined> {
    const { peer } = candidate
    const running =
      this.#running.get(peer) ?? this.#measure(candidate, signal).finally(() => this.#running.delete(peer))
    this.#running.set(peer, running)
    return await running
  }

  /**
   * Benchmarks one provider and records the result. Resolves with undefined, or with the reason if the benchmark could
   * not run.
   */
  async #measure({ peer, advert: { units } }: Candidate, callerSignal: AbortSignal): Promise<string | undefined> {
    const { connect, now, emit, limitMs = BENCHMARK_TIMEOUT_MS } = this.#options
    const signal = AbortSignal.any([callerSignal, AbortSignal.timeout(limitMs)])
    const record = (verdict: MeasuredProvider['verdict'], teraflops: number, count = 0): undefined => {
      this.#failedToRun.delete(peer)
      this.#results.delete(peer)
      this.#results.set(peer, { at: now(), units: unitIdsKey(units), verdict, teraflops, count })
      emit({ event: 'provider:measured', peer, verdict, teraflops })
    }
    try {
      const connection = await connect(peer, signal)
      signal.addEventListener('abort', () => connection.destroy(), { once: true })
      const measured = await measure(connection)
      // A provider that benchmarks fewer units than it advertises does not really have them.
      if (measured.units < units.length) return record('wrong', 0)
      const verdicts = units.map(({ model }) => judgeSpeed(model, measured.teraflops))
      const verdict = (['slow', 'busy', 'fits'] as const).find((each) => verdicts.includes(each)) ?? 'unknown'
      return record(verdict, Math.max(...measured.teraflops), measured.units)
    } catch (error) {
      if (error instanceof WrongProductError) return record('wrong', 0)
      // It may be busy or offline, neither of which reflects on its GPUs.
      emit({ event: 'provider:not-measured', peer, reason: (error as Error).message })
      return (error as Error).message
    }
  }
}

function unitIdsKey(units: readonly UnitOffer[]): string {
  return units
    .map(({ unit }) => unit)
    .sort()
    .join()
}
