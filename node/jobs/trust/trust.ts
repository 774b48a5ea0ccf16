/**
 * Limits how much this node pays each provider, and reports the limits to the state machine. A provider's allowance is
 * the most that it may be paid for work that has not yet ended well. It grows with good jobs, and a violation, such as
 * a wrong result, suspends it. The imported `rule` module does the arithmetic.
 */
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { SwarmError } from '../../../protocol/errors.ts'
import type { PeerId, UnitOffer } from '../../../protocol/messages/messages.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'
import type { PolicyReport, TrustLimits } from '../../../protocol/payment/policy.ts'
import * as rule from '../../../protocol/payment/trust.ts'
import { paidMicro } from '../../../protocol/requester/payment/accounts.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import { omitUndefined } from '../../core/given.ts'
import type { MeasuredProviders } from '../measuring/measured-providers.ts'
import { type ProviderRecord, readHistory, ensureProviderRecord, type TrustHistory, updateHistory } from './history.ts'
import type { TrustChange, TrustView } from './schema.ts'
import { writeState } from '../../core/state/state-files.ts'

export interface TrustOptions {
  file: string
  stateOf: () => { requester: RequesterState }
  report: (report: PolicyReport) => void
  events: { emit: (event: SwarmEvent) => void; subscribe: (listener: (event: SwarmEvent) => void) => () => void }
  /** Benchmark results for providers' GPUs. */
  measured: MeasuredProviders
  measureGpus: boolean
  /** Wall clock, ms. */
  now: () => number
}

export type TrustNode = Pick<Trust, 'view' | 'set'>

/**
 * The events that trigger a refresh. Limits also change over time, but one of these events precedes every use of them,
 * so no timer is needed.
 */
const REFRESH_EVENTS = /^(?:job:(?:offered|ended)|receipt:countersigned|payment:signed|provider:measured)$/

class TrustError extends SwarmError<'ERR_USAGE'> {
  constructor(message: string) {
    super('TrustError', 'ERR_USAGE', message)
  }
}

export class Trust {
  readonly #options: TrustOptions
  readonly #stopping = new AbortController()
  readonly #unsubscribe: () => void
  #history: TrustHistory
  #savedJson: string

  /** @throws PeopleError if the file is damaged */
  constructor(options: TrustOptions) {
    this.#options = options
    this.#history = readHistory(options.file)
    this.#savedJson = JSON.stringify(this.#history)
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
  }

  close(): void {
    this.#unsubscribe()
    this.#stopping.abort()
  }

  /**
   * Updates the history and reports the limits. The first call must come after the payment policy has been reported.
   */
  refresh(): void {
    if (this.#stopping.signal.aborted) return
    const { stateOf, report, events, now } = this.#options
    updateHistory(this.#history, stateOf().requester, now())
    try {
      this.#save(this.#history)
    } catch (error) {
      // The history in memory still applies, and the next call retries the save.
      events.emit({ event: 'trust:not-saved', reason: (error as Error).message })
    }
    if (this.#currency !== undefined) report({ type: 'trust', limits: this.#limits() })
  }

  view(): TrustView {
    this.refresh()
    const { stateOf, measured, measureGpus, now } = this.#options
    const currency = this.#currency
    if (currency === undefined) return { newcomerMicro: rule.NEWCOMER_MICRO, providers: [] }
    const problems = measureGpus ? measured.problems : new Map<PeerId, string>()
    const displayHistory = { providers: this.#records, leases: [] }
    for (const peer of problems.keys()) ensureProviderRecord(displayHistory, peer, currency)
    const providers = displayHistory.providers.map((record) => {
      const { peer, name, goodMicro, skipsBenchmark, violation, atRiskSince } = record
      const paid = paidMicro(stateOf().requester, peer, currency)
      const allowanceMicro = rule.allowanceMicro(record, now())
      return {
        peer,
        name,
        goodMicro,
        skipsBenchmark,
        allowanceMicro,
        paidMicro: paid,
        leftMicro: Math.max(0, rule.ceilingMicro(record, now()) - paid),
        isOverridden: record.overrideMicro !== undefined,
        ...omitUndefined({
          violation,
          renewsAt: atRiskSince === undefined || allowanceMicro === 0 ? undefined : atRiskSince + rule.AT_RISK_MS,
          gpuProblem: skipsBenchmark ? undefined : problems.get(peer)
        })
      }
    })
    return {
      currency,
      newcomerMicro: rule.NEWCOMER_MICRO,
      ...omitUndefined({ waryUntil: this.#preferProvenUntil }),
      providers
    }
  }

  /** Replaces the user's overrides for a provider. Nothing changes if they cannot be saved. */
  set({ peer, allowance, skipBenchmark = false }: TrustChange): TrustView {
    const currency = this.#currency
    if (currency === undefined)
      throw new TrustError('trust applies to payment channels, and this node has no wallet: run `swarm wallet setup`')
    if (allowance !== undefined && allowance.currency !== currency)
      throw new TrustError(`this node pays in ${currency}: give the amount like 5${currency}`)
    const history = structuredClone(this.#history)
    Object.assign(ensureProviderRecord(history, peer, currency), {
      overrideMicro: allowance?.micro,
      skipsBenchmark: skipBenchmark
    })
    this.#save(history)
    return this.view()
  }

  /** The wallet's currency, or the monthly limit's currency while the wallet loads. */
  get #currency(): Currency | undefined {
    const { wallet, policy } = this.#options.stateOf().requester
    return wallet?.currency ?? policy?.monthlyLimit?.currency
  }

  get #records(): ProviderRecord[] {
    return this.#history.providers.filter(({ currency }) => currency === this.#currency)
  }

  /**
   * Until when providers without a good job are ranked last because of a recent violation. Only violations by providers
   * that were paid count, or anybody could shut out newcomers by failing a benchmark.
   */
  get #preferProvenUntil(): number | undefined {
    const paid = this.#records.filter(wasPaid)
    const until = Math.max(...paid.map(({ violation }) => (violation?.at ?? -Infinity) + rule.PREFER_PROVEN_MS))
    return until > this.#options.now() ? until : undefined
  }

  #limits(): TrustLimits {
    const { measured, measureGpus, now } = this.#options
    const records = this.#records
    const gpus = measured.benchmarks
    for (const { peer, skipsBenchmark } of records) if (skipsBenchmark) gpus[peer] = 'waived'
    return {
      newcomerMicro: rule.NEWCOMER_MICRO,
      ceilingsMicro: Object.fromEntries(records.map((record) => [record.peer, rule.ceilingMicro(record, now())])),
      ...(measureGpus && { gpus }),
      ...(this.#preferProvenUntil !== undefined && { proven: records.filter(rule.isProven).map(({ peer }) => peer) })
    }
  }

  #onEvent(event: SwarmEvent): void {
    const peer = event['peer'] as PeerId
    const violation = violationIn(event)
    if (violation !== undefined) this.#penalize(peer, violation)
    else if (REFRESH_EVENTS.test(event.event)) this.refresh()
    else if (event.event === 'provider:unmeasured')
      void this.#options.measured
        .beforePayment(peer, event['units'] as UnitOffer[], this.#stopping.signal)
        .then(() => this.refresh())
  }

  #penalize(peer: PeerId, kind: rule.Violation): void {
    const { now, events } = this.#options
    // New identities cost nothing, so records of providers that were never paid are kept only while they are suspended.
    this.#history.providers = this.#history.providers.filter(
      (each) =>
        wasPaid(each) ||
        each.skipsBenchmark ||
        each.overrideMicro !== undefined ||
        rule.allowanceMicro(each, now()) === 0
    )
    if (this.#currency !== undefined) ensureProviderRecord(this.#history, peer, this.#currency)
    const records = this.#history.providers.filter((each) => each.peer === peer)
    // The user has already judged the GPUs of a provider that skips the benchmark.
    for (const record of records.filter(({ skipsBenchmark }) => kind !== 'false-gpu' || !skipsBenchmark)) {
      Object.assign(record, rule.afterViolation(record, kind, now()), { skipsBenchmark: false })
      events.emit({ event: 'trust:lost', peer, kind, currency: record.currency })
    }
    this.refresh()
  }

  #save(history: TrustHistory): void {
    const text = JSON.stringify(history)
    if (text !== this.#savedJson) writeState(this.#options.file, history)
    this.#history = history
    this.#savedJson = text
  }
}

function wasPaid({ clearedMicro, atRiskSince }: rule.TrustRecord): boolean {
  return clearedMicro > 0 || atRiskSince !== undefined
}

/** The violation that an event reports, if any. `promise:broken` means that a provider leased a unit twice at once. */
function violationIn({ event, verdict }: SwarmEvent): rule.Violation | undefined {
  if (event === 'promise:broken') return 'double-lease'
  if (event === 'provider:wrong') return 'wrong-result'
  return event === 'provider:measured' && (verdict === 'slow' || verdict === 'wrong') ? 'false-gpu' : undefined
}
