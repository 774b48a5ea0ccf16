/** The wall time to reach the same held-out loss in the `slow-links` example, whose README defines the method. */
import { unavailableReason } from '../../../../node/machine/privileged/_lab.ts'
import { FOLDER, fineTuningArgs, pretrain } from '../../../../testnet/examples/slow-links/example.ts'
import type { Bench } from '../../bench.ts'
import { plot, type Run, TrainingTestnet } from './runs.ts'

const PLOT = 'example-output/slow-links.svg'
const BASELINE_STEPS = 240
/** More steps than the baseline, so that a ratio above 1 can be measured too. */
const LOCAL_STEPS = 280

/** The time of the first snapshot at or below the target. */
export function secondsToLoss({ name, curve }: Pick<Run, 'name' | 'curve'>, target: number): number {
  const reached = curve.find(([, loss]) => loss <= target)
  if (reached === undefined) throw new Error(`${name} never reached the held-out loss of ${target.toFixed(3)}`)
  if (reached === curve[0]) throw new Error(`${name} had the target loss before it trained`)
  return reached[0]
}

export const bench: Bench = {
  measurements: [
    { name: 'tuning_time_to_loss_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'tuning_time_to_loss_four_over_one', unit: 'ratio', better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    await pretrain(report)
    await using testnet = await TrainingTestnet.start(FOLDER, report)
    const oneNodeRun = await testnet.train(1, 'ddp', fineTuningArgs(BASELINE_STEPS))
    const twoNodeRun = await testnet.train(2, 'local', fineTuningArgs(LOCAL_STEPS))
    const fourNodeRun = await testnet.train(4, 'local', fineTuningArgs(LOCAL_STEPS))
    plot(PLOT, 'Fine-tuning on links of 40 Mbit/s', [oneNodeRun, twoNodeRun, fourNodeRun])
    report(`wrote ${PLOT}`)
    const target = Math.min(...oneNodeRun.curve.map(([, loss]) => loss))
    const seconds = (run: Run): number => secondsToLoss(run, target)
    for (const run of [oneNodeRun, twoNodeRun, fourNodeRun])
      report(`${run.name}: held-out loss of ${target.toFixed(3)} after ${seconds(run).toFixed(1)} s`)
    return {
      tuning_time_to_loss_two_over_one: [seconds(twoNodeRun) / seconds(oneNodeRun)],
      tuning_time_to_loss_four_over_one: [seconds(fourNodeRun) / seconds(oneNodeRun)]
    }
  }
}
