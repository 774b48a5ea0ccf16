/**
 * Measures what fraction of DDP's improvement in held-out loss a `--sync` mode retains. The improvement is relative to
 * a single worker that runs the same number of steps, and so takes the same time. Sync rounds have exactly five steps
 * and are applied one round late, so timing does not affect the result.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { unavailableReason } from '../../../../node/machine/privileged/_lab.ts'
import { type Mode, Ranks } from '../../../../testnet/sync/ranks.ts'
import type { Bench } from '../../bench.ts'

const SEEDS = [1, 2, 3]
const script = readFileSync(join(import.meta.dirname, 'language_model.py'), 'utf8')
const pretrainedModel = process.env['SWARM_BENCH_MODEL']

type TrainForLoss = (mode: Mode, nodes: number, steps: number) => Promise<number>

function createTask(
  lab: Ranks,
  name: string,
  seed: number,
  weights: string,
  report: (line: string) => void
): TrainForLoss {
  return async (mode, nodes, steps) => {
    const env = { TASK: name, SEED: `${seed}`, STEPS: `${steps}`, WEIGHTS: weights, SWARM_SYNC_STEPS: '5' }
    const [loss = NaN] = await lab.results<number>({ mode, nodes, script, env })
    report(`${name}, seed ${seed}, ${steps} steps, ${mode} on ${nodes}: ${loss.toFixed(4)}`)
    return loss
  }
}

/**
 * Returns `{ one, own, kept }`: the loss of a single worker, the loss of `mode` on four workers, and the fraction of
 * DDP's improvement that `mode` retains.
 */
async function compare(
  trainForLoss: TrainForLoss,
  mode: Mode,
  steps: number
): Promise<{ one: number; own: number; kept: number }> {
  const baselineLoss = await trainForLoss('ddp', 1, steps)
  const ddpLoss = await trainForLoss('ddp', 4, steps)
  const modeLoss = await trainForLoss(mode, 4, steps)
  return { one: baselineLoss, own: modeLoss, kept: (baselineLoss - modeLoss) / (baselineLoss - ddpLoss) }
}

/**
 * The multiple of the base step count that a single worker needs to reach `loss`, interpolated from its losses after 1,
 * 2 and 4 times that count.
 */
function stepsFactor(loss: number, [single, double, quadruple]: [number, number, number]): number {
  return 2 ** (loss > double ? (single - loss) / (single - double) : 1 + (double - loss) / (double - quadruple))
}

export const bench: Bench = {
  measurements: [
    { name: 'local_gain_kept_tuning', unit: 'ratio', goal: 0.65, better: 'more' },
    { name: 'local_gain_kept_lora', unit: 'ratio', goal: 0.65, better: 'more' },
    { name: 'compressed_gain_kept_scratch', unit: 'ratio', goal: 0.95, better: 'more' },
    { name: 'local_steps_to_loss_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'local_steps_to_loss_four_over_one', unit: 'ratio', better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    using lab = await Ranks.open(['peft'])
    const taskFor = (name: string, seed: number): TrainForLoss =>
      createTask(lab, name, seed, join(lab.dir, 'weights.pt'), report)
    await taskFor('scratch', 0)('ddp', 1, 2400)
    const runs: Record<string, number[]> = {}
    const add = (name: string, value: number): number => (runs[name] ??= []).push(value)
    for (const seed of SEEDS) {
      const tuning = taskFor('tuning', seed)
      const { one: baselineLoss, own: modeLoss, kept: retainedGain } = await compare(tuning, 'local', 160)
      const singleWorkerLosses: [number, number, number] = [
        baselineLoss,
        await tuning('ddp', 1, 320),
        await tuning('ddp', 1, 640)
      ]
      add('local_gain_kept_tuning', retainedGain)
      add('local_steps_to_loss_two_over_one', 1 / stepsFactor(await tuning('local', 2, 160), singleWorkerLosses))
      add('local_steps_to_loss_four_over_one', 1 / stepsFactor(modeLoss, singleWorkerLosses))
      add('local_gain_kept_lora', (await compare(taskFor('lora', seed), 'local', 160)).kept)
      add('compressed_gain_kept_scratch', (await compare(taskFor('scratch', seed), 'compressed', 600)).kept)
    }
    return runs
  }
}

export const pretrainedBench: Bench = {
  measurements: [{ name: 'local_gain_kept_pretrained', unit: 'ratio', goal: 0.65, better: 'more' }],
  missing: () =>
    pretrainedModel === undefined ? 'SWARM_BENCH_MODEL, a directory with a model such as distilgpt2' : undefined,
  run: async (report) => {
    using lab = await Ranks.open(['peft'])
    const { kept: retainedGain } = await compare(
      createTask(lab, 'pretrained', 1, pretrainedModel ?? '', report),
      'local',
      60
    )
    return { local_gain_kept_pretrained: [retainedGain] }
  }
}
