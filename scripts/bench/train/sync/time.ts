/** The time and traffic of a short training run from scratch, on real nodes behind emulated home connections. */
import { join } from 'node:path'
import { unavailableReason } from '../../../../node/machine/privileged/_lab.ts'
import type { Bench } from '../../bench.ts'
import { plot, type Run, TrainingTestnet } from './runs.ts'

const PROGRAM = ['--', 'torchrun', 'classifier.py', '--batches', '200']
const PLOT = 'example-output/slow-links-scratch.svg'

export const bench: Bench = {
  measurements: [
    { name: 'local_time_two_over_one', unit: 'ratio', goal: 0.6, better: 'less' },
    { name: 'local_time_four_over_one', unit: 'ratio', goal: 0.35, better: 'less' },
    { name: 'local_time_to_loss_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'local_time_to_loss_four_over_one', unit: 'ratio', better: 'less' },
    { name: 'compressed_time_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'ddp_time_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'ddp_bytes_over_local', unit: 'ratio', goal: 50, better: 'more' },
    { name: 'ddp_bytes_over_compressed', unit: 'ratio', goal: 7, better: 'more' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    await using testnet = await TrainingTestnet.start(join(import.meta.dirname, 'scratch'), report)
    const oneNodeRun = await testnet.train(1, 'ddp', PROGRAM)
    const twoNodeRun = await testnet.train(2, 'local', PROGRAM)
    const fourNodeRun = await testnet.train(4, 'local', PROGRAM)
    const compressed = await testnet.train(2, 'compressed', PROGRAM)
    const ddp = await testnet.train(2, 'ddp', PROGRAM)
    plot(PLOT, 'The same samples on links of 40 Mbit/s', [oneNodeRun, ddp, compressed, twoNodeRun, fourNodeRun])
    report(`wrote ${PLOT}`)
    // A run's time, divided by the time that a single node took to reach the same loss.
    const timeToLossRatio = (run: Run): number =>
      run.seconds / (oneNodeRun.curve.find(([, loss]) => loss <= run.loss)?.[0] ?? NaN)
    return {
      local_time_two_over_one: [twoNodeRun.seconds / oneNodeRun.seconds],
      local_time_four_over_one: [fourNodeRun.seconds / oneNodeRun.seconds],
      local_time_to_loss_two_over_one: [timeToLossRatio(twoNodeRun)],
      local_time_to_loss_four_over_one: [timeToLossRatio(fourNodeRun)],
      compressed_time_two_over_one: [compressed.seconds / oneNodeRun.seconds],
      ddp_time_two_over_one: [ddp.seconds / oneNodeRun.seconds],
      ddp_bytes_over_local: [ddp.sentBytes / twoNodeRun.sentBytes],
      ddp_bytes_over_compressed: [ddp.sentBytes / compressed.sentBytes]
    }
  }
}
