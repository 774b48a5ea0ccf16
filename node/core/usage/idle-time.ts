/** How long a lease's GPUs are known to have been idle. Whatever is not known counts as use. */
import { BUSY_PCT } from './idle.ts'

/** GPUs are sampled every five seconds. A longer gap than this may hide any amount of work. */
const MAX_SAMPLE_GAP_MS = 30_000

export class IdleTime {
  #period: { sinceMono: number; sampledMono: number } | undefined

  /** @param utilisationPcts one for each GPU of the lease, undefined if the driver did not report it */
  add(monoMs: number, utilisationPcts: ReadonlyArray<number | undefined>): void {
    const isIdle = utilisationPcts.length > 0 && utilisationPcts.every((pct) => pct !== undefined && pct < BUSY_PCT)
    this.#period = isIdle ? { sinceMono: monoMs - this.idleMs(monoMs), sampledMono: monoMs } : undefined
  }

  /** The job does something else that it needs before it can use its GPUs. */
  reset(): void {
    this.#period = undefined
  }

  idleMs(monoMs: number): number {
    const period = this.#period
    return period === undefined || monoMs - period.sampledMono > MAX_SAMPLE_GAP_MS ? 0 : monoMs - period.sinceMono
  }
}
