/** Tells a job whose GPU broke that the fault is the provider's and not its own. */
import type { UnitOffer } from '../../../../protocol/messages/messages.ts'
import type { GpuFault, GpuFaults } from '../../gpus/faults.ts'
import type { LeaseContext } from './context.ts'

export interface LeaseGpusOptions extends Pick<LeaseContext, 'signal'> {
  /** Absent on machines without GPUs. */
  gpuFaults?: GpuFaults
  effect: { units: readonly UnitOffer[] }
  /** Called if the program cannot go on. */
  onBroken: (reason: string) => void
}

export class LeaseGpus {
  readonly #options: LeaseGpusOptions
  #reason: string | undefined

  constructor(options: LeaseGpusOptions) {
    this.#options = options
    const end = options.gpuFaults?.subscribe((fault) => this.#onFault(fault))
    if (end !== undefined) options.signal.addEventListener('abort', end, { once: true })
  }

  /** Why a program that has just failed is not to blame. Undefined if no GPU of the lease broke. */
  async whyFailed(): Promise<string | undefined> {
    await this.#options.gpuFaults?.look()
    return this.#reason
  }

  #onFault({ units, reason, isFatal }: GpuFault): void {
    const { effect, onBroken } = this.#options
    const broken = effect.units.find(({ unit }) => units.includes(unit))
    if (broken === undefined) return
    this.#reason = `a GPU of this provider (${broken.model}) failed, which is not the program's fault: ${reason}`
    if (isFatal) onBroken(this.#reason)
  }
}
