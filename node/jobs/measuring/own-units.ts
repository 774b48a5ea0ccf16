/** Lets requesters measure this machine before their first job here. No job gets a unit meanwhile. */
import type { Duplex } from 'node:stream'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId, UnitId } from '../../../protocol/messages/messages.ts'
import { isWelcome } from '../../../protocol/provider/bidding/offer.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type MeasuredUnit, type RunProgram, serveMeter } from '../../lease/gpus/meter.ts'

/** So long nobody measures again who has done so: what was measured is remembered. */
const AGAIN_MS = 60_000
/** So many requesters are told apart. */
const MAX_REMEMBERED = 1_000

export interface OwnUnitsOptions {
  settings: () => ProviderSettings | undefined
  /** Units on which jobs run or are about to. */
  leased: () => ReadonlySet<UnitId>
  /** What can be measured now. */
  units: () => readonly MeasuredUnit[]
  /** How programs are run. Undefined if this machine can run none. */
  run: () => RunProgram | undefined
  now: () => number
  /** Called when `measured` has changed. */
  onChange: () => void
}

export class OwnUnits {
  readonly #options: OwnUnitsOptions
  readonly #asked = new Map<PeerId, number>()
  #measured: readonly UnitId[] = []

  constructor(options: OwnUnitsOptions) {
    this.#options = options
  }

  /** The units that are being measured. */
  get measured(): readonly UnitId[] {
    return this.#measured
  }

  /** @throws TransferError refused, busy */
  admit(from: PeerId): (connection: Duplex) => Promise<void> {
    const { settings, run, now, onChange } = this.#options
    const offered = settings()
    const program = run()
    if (offered === undefined || !offered.offering || !isWelcome(offered, from) || program === undefined)
      throw new TransferError(TransferErrorCode.refused, 'this node does not accept your jobs')
    if (now() - (this.#asked.get(from) ?? -Infinity) < AGAIN_MS)
      throw new TransferError(TransferErrorCode.busy, 'you already benchmarked this machine a moment ago')
    if (this.#idle() === undefined) throw new TransferError(TransferErrorCode.busy, 'jobs are running on these units')
    return async (connection) => {
      const units = this.#idle()
      if (units === undefined) return void connection.destroy()
      if (this.#asked.size >= MAX_REMEMBERED) this.#asked.clear()
      this.#asked.set(from, now())
      this.#measured = units.map(({ unit }) => unit)
      onChange()
      try {
        await serveMeter(units, connection, program)
      } finally {
        this.#measured = []
        onChange()
      }
    }
  }

  /** All units, if nobody uses any of them. */
  #idle(): readonly MeasuredUnit[] | undefined {
    const units = this.#options.units()
    const leased = this.#options.leased()
    const isIdle = this.#measured.length === 0 && units.length > 0 && !units.some(({ unit }) => leased.has(unit))
    return isIdle ? units : undefined
  }
}
