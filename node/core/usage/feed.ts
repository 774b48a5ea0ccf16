/** Streams this member's GPU, CPU and memory utilization to the job's requester while the lease lasts. */
import { ProgressNotifier } from '../changes.ts'
import type { Meter } from './meter.ts'
import type { StepTimes } from './step-times.ts'
import type { UsageMeter, UsageUpdate, UsagePoint } from './view.ts'

/** At 90 bytes each, this many points fit into one response of a transfer stream. */
const MAX_POINTS_SENT = 2000

export class UsageFeed {
  #meters: readonly Meter[]
  /** Returns the download progress of the job's datasets, in percent. */
  #dataPct: () => number | undefined
  #stepTimes: () => StepTimes | undefined
  #now: () => number
  /** Wakes the subscribers when there are new samples. */
  readonly #updates = new ProgressNotifier()

  /** @param now the wall clock that timestamps the meters' samples */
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

  /** Signals that the meters have new samples. */
  notify(): void {
    this.#updates.tell()
  }

  /** Ends the feed. Subscribers still receive the last samples. */
  end(): void {
    this.#updates.end()
  }

  /** Yields the full history, then the latest samples after each change, until the feed ends or the signal aborts. */
  async *read(signal: AbortSignal): AsyncGenerator<UsageUpdate> {
    let isFirst = true
    for await (const _ of this.#updates.read(signal)) {
      yield this.#buildUpdate(isFirst)
      isFirst = false
    }
  }

  #buildUpdate(isFirst: boolean): UsageUpdate {
    const dataPct = this.#dataPct()
    const stepTimes = this.#stepTimes()
    const maxPointsPerMeter = Math.floor(MAX_POINTS_SENT / this.#meters.length)
    return {
      meters: this.#meters.map((meter) => {
        const summary = meter.summary()
        const points = isFirst
          ? downsample(meter.points(this.#now()), maxPointsPerMeter)
          : [{ agoMs: 0, ...summary.now }]
        return { ...summary, points }
      }),
      ...(dataPct === undefined ? {} : { dataPct }),
      ...(stepTimes && { stepTimes })
    }
  }
}

/** Keeps at most `maxPoints` evenly spaced points. */
function downsample(points: UsagePoint[], maxPoints: number): UsagePoint[] {
  const step = Math.max(1, Math.ceil(points.length / maxPoints))
  return points.filter((_, at) => at % step === 0)
}
