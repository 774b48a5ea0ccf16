/** Lets requesters benchmark this machine before their first job here. No unit is leased in the meantime. */
import type { Duplex } from 'node:stream'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId, UnitId } from '../../../protocol/messages/messages.ts'
import { isWelcome } from '../../../protocol/provider/bidding/offer.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type MeasuredUnit, type RunProgram, serveMeter } from '../../lease/gpus/meter.ts'

/** The minimum time between two benchmarks by one requester. Requesters cache the result. */
const COOLDOWN_MS = 60_000
/** The maximum number of requesters tracked for this limit. */
const MAX_TRACKED_REQUESTERS = 1_000

export interface BenchmarkServerOptions {
  settings: () => ProviderSettings | undefined
  /** Units on which jobs are running or about to run. */
  leased: () => ReadonlySet<UnitId>
  /** The units that can currently be benchmarked. */
  units: () => readonly MeasuredUnit[]
  /** Returns the program runner, or undefined if this machine cannot run programs. */
  run: () => RunProgram | undefined
  now: () => number
  /** Called when `measured` has changed. */
  onChange: () => void
}

export class BenchmarkServer {
  readonly #options: BenchmarkServerOptions
  readonly #lastBenchmarkAt = new Map<PeerId, number>()
  #measured: readonly UnitId[] = []

  constructor(options: BenchmarkServerOptions) {
    this.#options = options
  }

  /** The units that are being measured. */
  get measured(): readonly UnitId[] {
    return this.#measured
  }

  /**
   * Authorizes a benchmark request, and returns the handler for its connection.
   * @throws TransferError with the code `refused` or `busy`
   */
  admit(from: PeerId): (connection: Duplex) => Promise<void> {
    const { settings, run, now, onChange } = this.#options
    const offered = settings()
    const runProgram = run()
    if (offered === undefined || !offered.offering || !isWelcome(offered, from) || runProgram === undefined)
      throw new TransferError(TransferErrorCode.refused, 'this node does not accept your jobs')
    if (now() - (this.#lastBenchmarkAt.get(from) ?? -Infinity) < COOLDOWN_MS)
      throw new TransferError(TransferErrorCode.busy, 'you already benchmarked this machine a moment ago')
    if (this.#unitsIfIdle() === undefined)
      throw new TransferError(TransferErrorCode.busy, 'jobs are running on these units')
    return async (connection) => {
      const units = this.#unitsIfIdle()
      if (units === undefined) return void connection.destroy()
      if (this.#lastBenchmarkAt.size >= MAX_TRACKED_REQUESTERS) this.#lastBenchmarkAt.clear()
      this.#lastBenchmarkAt.set(from, now())
      this.#measured = units.map(({ unit }) => unit)
      onChange()
      try {
        await serveMeter(units, connection, runProgram)
      } finally {
        this.#measured = []
        onChange()
      }
    }
  }

  /** Returns all units if all are idle, and undefined otherwise. */
  #unitsIfIdle(): readonly MeasuredUnit[] | undefined {
    const units = this.#options.units()
    const leased = this.#options.leased()
    const isIdle = this.#measured.length === 0 && units.length > 0 && !units.some(({ unit }) => leased.has(unit))
    return isIdle ? units : undefined
  }
}
