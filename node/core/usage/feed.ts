/** Tells a job's requester how busy the job's GPUs, cores and memory are on this member, while its lease lasts. */
import { Progressing } from '../changes.ts'
import type { Meter } from './meter.ts'
import type { StepTimes } from './step-times.ts'
import type { UsageMeter, UsagePiece, UsagePoint } from './view.ts'

/** With 90 bytes each, they fit into one answer of a transfer stream. */
const MAX_POINTS_SENT = 2000

export class UsageFeed {
  #meters: readonly Meter[]
  #dataPct: () => number | undefined
  #stepTimes: () => StepTimes | undefined
  #now: () => number
  readonly #updates = new Progressing()

  /** @param now the wall clock with which values are added to the meters */
  constructor(
    meters: readonly Meter[],
    now: () => number,
    dataPct: () => number | undefined = () => undefined,
    stepTimes: () => StepTimes | undefined = () => undefined
  ) {
    this.#meters = meters
    this.#now = now
    this.#dataPct = dataPct
    this.#stepTimes = stepTimes
  }

  view(): UsageMeter[] {
    return this.#meters.map((meter) => meter.view())
  }

  /** There are new values in the meters. */
  tell(): void {
    this.#updates.tell()
  }

  /** Readers still get the last values. */
  end(): void {
    this.#updates.end()
  }

  /** All that is known, then the newest values after each change, until the end or the signal. */
  async *read(signal: AbortSignal): AsyncGenerator<UsagePiece> {
    let isFirst = true
    for await (const _ of this.#updates.read(signal)) {
      yield this.#piece(isFirst)
      isFirst = false
    }
  }

  #piece(isFirst: boolean): UsagePiece {
    const dataPct = this.#dataPct()
    const stepTimes = this.#stepTimes()
    const each = Math.floor(MAX_POINTS_SENT / this.#meters.length)
    return {
      meters: this.#meters.map((meter) => {
        const summary = meter.summary()
        const points = isFirst ? thinned(meter.points(this.#now()), each) : [{ agoMs: 0, ...summary.now }]
        return { ...summary, points }
      }),
      ...(dataPct === undefined ? {} : { dataPct }),
      ...(stepTimes && { stepTimes })
    }
  }
}

/** At most `most` of the points, evenly spread. */
function thinned(points: UsagePoint[], most: number): UsagePoint[] {
  const step = Math.max(1, Math.ceil(points.length / most))
  return points.filter((_, at) => at % step === 0)
}
