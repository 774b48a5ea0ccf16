/** Attributes a job's failure to the provider if one of its GPUs has failed. */
import type { UnitOffer } from '../../../../protocol/messages/messages.ts'
import type { GpuFault, GpuFaults } from '../../gpus/faults.ts'
import type { LeaseContext } from './context.ts'

export interface LeaseGpusOptions extends Pick<LeaseContext, 'signal'> {
  /** Absent on machines without GPUs. */
  gpuFaults?: GpuFaults
  effect: { units: readonly UnitOffer[] }
  /** Called if a GPU fault prevents the program from continuing. */
  onBroken: (reason: string) => void
}

export class LeaseGpus {
  readonly #options: LeaseGpusOptions
  #reason: string | undefined

  constructor(options: LeaseGpusOptions) {
    this.#options = options
    const unsubscribe = options.gpuFaults?.subscribe((fault) => this.#onFault(fault))
    if (unsubscribe !== undefined) options.signal.addEventListener('abort', unsubscribe, { once: true })
  }

  /** The GPU fault that explains a program's failure, if there is one. */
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
