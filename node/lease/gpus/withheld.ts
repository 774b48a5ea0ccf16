/**
 * Tracks which GPUs are currently not offered, and why. Each source (GPU tests, power limits, owner use) has its own
 * list, so one cannot release a GPU that another withholds.
 */
import { isDeepStrictEqual } from 'node:util'
import type { WithheldUnit } from '../../../protocol/provider-settings.ts'
import type { UnitId, UnitOffer } from '../../../protocol/messages/messages.ts'

/** The sources that can withhold units. If several do, the reason of the first in this list is reported. */
export const WITHHOLDERS = ['test', 'power', 'owner'] as const
export type Withholder = (typeof WITHHOLDERS)[number]

/**
 * Completes the sentence "GPU 0 is not offered: …". The object form adds `ownUse`, details that only the owner sees.
 */
export type Reason = string | Pick<WithheldUnit, 'reason' | 'ownUse'>
export type Reasons = ReadonlyMap<UnitId, Reason>

const NONE: Reasons = new Map()

export class WithheldGpus {
  #reasons = new Map<Withholder, Reasons>()
  #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  /** Replaces the units that one source withholds. */
  set(source: Withholder, reasons: Reasons): void {
    if (isDeepStrictEqual(this.#reasons.get(source) ?? NONE, reasons)) return
    this.#reasons.set(source, new Map(reasons))
    this.#onChange()
  }

  /** Divides the machine's units into those that are offered and those that are not. */
  divide(all: readonly UnitOffer[]): { units: UnitOffer[]; withheld: WithheldUnit[] } {
    const withheld = all.flatMap(({ unit, model }) => {
      const reason = this.#reasonOf(unit)
      if (reason === undefined) return []
      return [{ unit, model, ...(typeof reason === 'string' ? { reason } : reason) }]
    })
    return { units: all.filter(({ unit }) => this.#reasonOf(unit) === undefined), withheld }
  }

  #reasonOf(unit: UnitId): Reason | undefined {
    return WITHHOLDERS.map((source) => this.#reasons.get(source)?.get(unit)).find((reason) => reason !== undefined)
  }
}

/** Formats text such as `rtx4090: its owner is using it (blender, pid 7)`. Show it only to the owner. */
export function withheldText({ model, reason, ownUse = '' }: WithheldUnit): string {
  return `${model}: ${reason}${ownUse === '' ? '' : ` (${ownUse})`}`
}
