/** The time and traffic of a short training run from scratch, on real nodes behind emulated home connections. */
import { join } from 'node:path'
import { whyNot } from '../../../../node/machine/privileged/_lab.ts'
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
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => {
    await using testnet = await TrainingTestnet.start(join(import.meta.dirname, 'scratch'), report)
    const one = await testnet.train(1, 'ddp', PROGRAM)
    const two = await testnet.train(2, 'local', PROGRAM)
    const four = await testnet.train(4, 'local', PROGRAM)
    const compressed = await testnet.train(2, 'compressed', PROGRAM)
    const ddp = await testnet.train(2, 'ddp', PROGRAM)
    plot(PLOT, 'The same samples on links of 40 Mbit/s', [one, ddp, compressed, two, four])
    report(`wrote ${PLOT}`)
    const timeToLoss = (run: Run): number => run.seconds / (one.curve.find(([, loss]) => loss <= run.loss)?.[0] ?? NaN)
    return {
      local_time_two_over_one: [two.seconds / one.seconds],
      local_time_four_over_one: [four.seconds / one.seconds],
      local_time_to_loss_two_over_one: [timeToLoss(two)],
      local_time_to_loss_four_over_one: [timeToLoss(four)],
      compressed_time_two_over_one: [compressed.seconds / one.seconds],
      ddp_time_two_over_one: [ddp.seconds / one.seconds],
      ddp_bytes_over_local: [ddp.sentBytes / two.sentBytes],
      ddp_bytes_over_compressed: [ddp.sentBytes / compressed.sentBytes]
    }
  }
}
