/**
 * How fast the units of providers were when this node measured them. That is done before its first job there, and
 * remembered. Providers whose GPUs are slower than their kind can be are asked last.
 */
import { readFileSync } from 'node:fs'
import type { Duplex } from 'node:stream'
import { DAY_MS } from '../../core/text/duration.ts'
import { judgeSpeed, type SpeedVerdict } from '../../../protocol/market/measured.ts'
import type { PeerId, Requirements, ResourceAdvert, UnitOffer } from '../../../protocol/messages/messages.ts'
import type { GpuBenchmark } from '../../../protocol/payment/policy.ts'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { measure, WrongProductError } from './measure.ts'

/** What was found out about a provider. */
export interface MeasuredProvider {
  at: number
  /** The units at that time. Others are measured anew. */
  units: string
  /** `wrong`: it computed something else. */
  verdict: SpeedVerdict | 'wrong'
  /** Of each unit, while all of them worked. 0 if the product was wrong. */
  teraflops: number
  /** How many units worked. Absent in the files of 0.4.0. */
  count?: number
}

export interface MeasuredProvidersOptions {
  file: string
  connect: (provider: PeerId, signal: AbortSignal) => Promise<Duplex>
  /** Finds providers for a job. */
  find: (needs: Requirements, limit: number, signal: AbortSignal) => Promise<Found[]>
  /** Whether providers are strangers, who are measured before the first job there. */
  areStrangers: boolean
  /** Wall clock, ms. */
  now: () => number
  emit: (event: SwarmEvent) => void
  /** How long one provider may take. A sandbox and the products need a few seconds. @default 15 s */
  limitMs?: number
}

/** How long a result counts. A busy GPU may be idle an hour later, and a bad one may have been replaced. */
const COUNTS_MS = {
  fits: 30 * DAY_MS,
  unknown: 30 * DAY_MS,
  busy: DAY_MS / 24,
  slow: 3 * DAY_MS,
  wrong: 3 * DAY_MS
} as const
const LIMIT_MS = 15_000
const MOST_AT_ONCE = 8
const FIND_MS = 5_000
/** A provider serves each requester once a minute. */
const ASK_AGAIN_MS = 60_000
const MAX_REMEMBERED = 2_000

const PROBLEMS: Partial<Record<MeasuredProvider['verdict'], string>> = {
  busy: 'something else was using them during the benchmark',
  slow: 'they were too slow for their model',
  wrong: 'they returned wrong results'
}

/** A provider with its advert. */
type Found = { peer: PeerId; advert: Pick<ResourceAdvert, 'units'> }

export class MeasuredProviders {
  readonly #options: MeasuredProvidersOptions
  readonly #known: Map<PeerId, MeasuredProvider>
  readonly #running = new Map<PeerId, Promise<string | undefined>>()
  /** Providers that want to be paid, and could not be measured. */
  readonly #missed = new Map<PeerId, { at: number; reason: string }>()

  constructor(options: MeasuredProvidersOptions) {
    this.#options = options
    this.#known = read(options.file)
  }

  /** What is known of a provider that has these units. */
  of(peer: PeerId, units?: readonly UnitOffer[]): MeasuredProvider | undefined {
    const known = this.#known.get(peer)
    if (known === undefined || this.#options.now() - known.at > COUNTS_MS[known.verdict]) return undefined
    return units === undefined || namesOf(units) === known.units ? known : undefined
  }

  /** Providers that are not what they say. */
  get bad(): PeerId[] {
    return [...this.#known.keys()].filter((peer) => ['slow', 'wrong'].includes(this.of(peer)?.verdict ?? ''))
  }

  /** The results that decide whether a provider's GPUs are paid for. */
  get benchmarks(): Record<PeerId, GpuBenchmark> {
    const all: Record<PeerId, GpuBenchmark> = {}
    for (const [peer, { verdict, teraflops, count = 0 }] of this.#known)
      if (this.of(peer) !== undefined) all[peer] = verdict in PROBLEMS ? 'failed' : { count, teraflops }
    for (const [peer, { at }] of this.#missed)
      if (Math.abs(this.#options.now() - at) < ASK_AGAIN_MS) all[peer] = 'failed'
    return all
  }

  /** Why providers did not pass their last benchmark. */
  get problems(): Map<PeerId, string> {
    const all = new Map([...this.#missed].map(([peer, { reason }]) => [peer, `the benchmark did not run: ${reason}`]))
    for (const peer of this.#known.keys()) {
      const problem = PROBLEMS[this.of(peer)?.verdict ?? 'unknown']
      if (problem !== undefined) all.set(peer, problem)
    }
    return all
  }

  /** Measures a bidder in any network, unless too many are being measured. Never rejects. */
  async beforePayment(peer: PeerId, units: UnitOffer[], signal: AbortSignal): Promise<void> {
    if (this.#running.has(peer) || this.#running.size >= MOST_AT_ONCE) return
    const reason = await this.#measureOnce({ peer, advert: { units } }, signal)
    if (signal.aborted) return
    if (reason === undefined) return this.#save()
    if (this.#missed.size >= MAX_REMEMBERED) this.#missed.clear()
    this.#missed.set(peer, { at: this.#options.now(), reason })
  }

  /** Its results were wrong, as other providers have shown. */
  foundWrong(peer: PeerId): void {
    const { now, emit } = this.#options
    this.#known.delete(peer)
    this.#known.set(peer, { at: now(), units: '', verdict: 'wrong', teraflops: 0 })
    emit({ event: 'provider:wrong', peer })
    this.#save()
  }

  #save(): void {
    try {
      replaceFileSync(this.#options.file, `${JSON.stringify([...this.#known].slice(-MAX_REMEMBERED))}\n`)
    } catch {
      // Without the file they are measured again after the next start.
    }
  }

  /** Measures the GPUs of strangers that fit a job, if they are new. A job never fails for that. */
  async beforeJob(
    needs: Omit<Requirements, 'archiveBytes' | 'requirements' | 'dataBytes'>,
    given?: AbortSignal
  ): Promise<void> {
    const { areStrangers, find } = this.#options
    if (!areStrangers || needs.gpus === undefined) return
    const signal = given ?? new AbortController().signal
    const asked = { ...needs, archiveBytes: 0, requirements: '', dataBytes: 0 }
    const late = AbortSignal.any([signal, AbortSignal.timeout(FIND_MS)])
    const found = await find(asked, MOST_AT_ONCE, late).catch(() => [])
    await this.meet(found, signal)
  }

  /** Measures the first of these providers that are not known, unless jobs run there. Takes some seconds, and never rejects. */
  async meet(providers: readonly Found[], signal: AbortSignal): Promise<void> {
    const strangers = providers.filter(({ peer, advert }) => this.of(peer, advert.units) === undefined)
    if (strangers.length === 0) return
    await Promise.all(strangers.slice(0, MOST_AT_ONCE).map(async (found) => await this.#measureOnce(found, signal)))
    this.#save()
  }

  /** A provider would refuse a second request while it serves the first. */
  async #measureOnce(found: Found, signal: AbortSignal): Promise<string | undefined> {
    const { peer } = found
    const running = this.#running.get(peer) ?? this.#measure(found, signal).finally(() => this.#running.delete(peer))
    this.#running.set(peer, running)
    return await running
  }

  /** Resolves with the reason if there is no result. */
  async #measure({ peer, advert: { units } }: Found, given: AbortSignal): Promise<string | undefined> {
    const { connect, now, emit, limitMs = LIMIT_MS } = this.#options
    const signal = AbortSignal.any([given, AbortSignal.timeout(limitMs)])
    const note = (verdict: MeasuredProvider['verdict'], teraflops: number, count = 0): undefined => {
      this.#missed.delete(peer)
      this.#known.delete(peer)
      this.#known.set(peer, { at: now(), units: namesOf(units), verdict, teraflops, count })
      emit({ event: 'provider:measured', peer, verdict, teraflops })
    }
    try {
      const connection = await connect(peer, signal)
      signal.addEventListener('abort', () => connection.destroy(), { once: true })
      const measured = await measure(connection)
      // One that answers for fewer units than it offers has them only on paper.
      if (measured.units < units.length) return note('wrong', 0)
      const verdicts = units.map(({ model }) => judgeSpeed(model, measured.teraflops))
      const verdict = (['slow', 'busy', 'fits'] as const).find((each) => verdicts.includes(each)) ?? 'unknown'
      return note(verdict, Math.max(...measured.teraflops), measured.units)
    } catch (error) {
      if (error instanceof WrongProductError) return note('wrong', 0)
      // It may be busy, gone, or of an older version. That says nothing of its GPUs.
      emit({ event: 'provider:not-measured', peer, reason: (error as Error).message })
      return (error as Error).message
    }
  }
}

function namesOf(units: readonly UnitOffer[]): string {
  return units
    .map(({ unit }) => unit)
    .sort()
    .join()
}

function read(file: string): Map<PeerId, MeasuredProvider> {
  try {
    return new Map(JSON.parse(readFileSync(file, 'utf8')) as Array<[PeerId, MeasuredProvider]>)
  } catch {
    return new Map()
  }
}
