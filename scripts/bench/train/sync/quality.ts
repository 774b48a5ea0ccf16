/**
 * The share of DDP's gain in held-out loss that a mode keeps. The gain is over one worker with as many steps, which is
 * one worker in the same time. Rounds have exactly five steps and arrive one round late, so time plays no part.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { whyNot } from '../../../../node/machine/privileged/_lab.ts'
import { type Mode, Ranks } from '../../../../testnet/sync/ranks.ts'
import type { Bench } from '../../bench.ts'

const SEEDS = [1, 2, 3]
const script = readFileSync(join(import.meta.dirname, 'language_model.py'), 'utf8')
const pretrainedModel = process.env['SWARM_BENCH_MODEL']

type Loss = (mode: Mode, nodes: number, steps: number) => Promise<number>

function task(lab: Ranks, name: string, seed: number, weights: string, report: (line: string) => void): Loss {
  return async (mode, nodes, steps) => {
    const env = { TASK: name, SEED: `${seed}`, STEPS: `${steps}`, WEIGHTS: weights, SWARM_SYNC_STEPS: '5' }
    const [loss = NaN] = await lab.results<number>({ mode, nodes, script, env })
    report(`${name}, seed ${seed}, ${steps} steps, ${mode} on ${nodes}: ${loss.toFixed(4)}`)
    return loss
  }
}

async function compare(loss: Loss, mode: Mode, steps: number): Promise<{ one: number; own: number; kept: number }> {
  const one = await loss('ddp', 1, steps)
  const ddp = await loss('ddp', 4, steps)
  const own = await loss(mode, 4, steps)
  return { one, own, kept: (one - own) / (one - ddp) }
}

/** How many times the steps one worker needs for a loss, interpolated between its runs of 1, 2 and 4 times the steps. */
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
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => {
    using lab = await Ranks.open(['peft'])
    const lossIn = (name: string, seed: number): Loss => task(lab, name, seed, join(lab.dir, 'weights.pt'), report)
    await lossIn('scratch', 0)('ddp', 1, 2400)
    const runs: Record<string, number[]> = {}
    const add = (name: string, value: number): number => (runs[name] ??= []).push(value)
    for (const seed of SEEDS) {
      const tuning = lossIn('tuning', seed)
      const { one, own, kept } = await compare(tuning, 'local', 160)
      const alone: [number, number, number] = [one, await tuning('ddp', 1, 320), await tuning('ddp', 1, 640)]
      add('local_gain_kept_tuning', kept)
      add('local_steps_to_loss_two_over_one', 1 / stepsFactor(await tuning('local', 2, 160), alone))
      add('local_steps_to_loss_four_over_one', 1 / stepsFactor(own, alone))
      add('local_gain_kept_lora', (await compare(lossIn('lora', seed), 'local', 160)).kept)
      add('compressed_gain_kept_scratch', (await compare(lossIn('scratch', seed), 'compressed', 600)).kept)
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
    const { kept } = await compare(task(lab, 'pretrained', 1, pretrainedModel ?? '', report), 'local', 60)
    return { local_gain_kept_pretrained: [kept] }
  }
}
