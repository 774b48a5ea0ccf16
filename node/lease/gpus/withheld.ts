/**
 * GPUs of this machine that are not offered right now, and why. Each watcher (the test of a GPU, the watch for its
 * owner's programs) has its own list, so that one cannot release what another one withholds.
 */
import { isDeepStrictEqual } from 'node:util'
import type { WithheldUnit } from '../../../protocol/provider-settings.ts'
import type { UnitId, UnitOffer } from '../../../protocol/messages/messages.ts'

/** Who withholds units. If several do, the reason of the first in this list is told. */
export const WITHHOLDERS = ['test', 'power', 'owner'] as const
export type Withholder = (typeof WITHHOLDERS)[number]

/** The end of the sentence "GPU 0 is not offered: …". If its owner uses it, with what only the owner is told. */
export type Reason = string | Pick<WithheldUnit, 'reason' | 'ownUse'>
export type Reasons = ReadonlyMap<UnitId, Reason>

const NONE: Reasons = new Map()

export class Withheld {
  #reasons = new Map<Withholder, Reasons>()
  #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  /** Replaces all that this watcher withholds. */
  set(by: Withholder, reasons: Reasons): void {
    if (isDeepStrictEqual(this.#reasons.get(by) ?? NONE, reasons)) return
    this.#reasons.set(by, new Map(reasons))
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
    return WITHHOLDERS.map((by) => this.#reasons.get(by)?.get(unit)).find((reason) => reason !== undefined)
  }
}

/** `rtx4090: its owner uses it (blender, pid 7)`, for the owner alone. */
export function withheldText({ model, reason, ownUse = '' }: WithheldUnit): string {
  return `${model}: ${reason}${ownUse === '' ? '' : ` (${ownUse})`}`
}
