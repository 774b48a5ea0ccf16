/**
 * Measures the quality and cost of studies with TPE and ASHA. They run in virtual time on simulated training curves,
 * with the production code for studies and early stopping, and with Optuna in a child process. `tune_best_minus_random`
 * is the best loss minus that of a random search with the same number of trials, each run to completion. `tune_compute`
 * is the fraction of all steps that were run. There are 20 seeds, at most 27 steps per trial, and four providers of
 * different speeds.
 */
import { ensureOptuna } from '../../../node/workloads/studies/environment.ts'
import { openOptuna, type Searcher } from '../../../node/workloads/studies/optuna.ts'
import { createRng } from '../../../protocol/rng.ts'
import { powerLaw, simulateStudy, type StudyRun, type StudyWorld } from '../../../protocol/tune/_simulate.ts'
import { builtInSearchPoint } from '../../../protocol/tune/searcher.ts'
import type { Params, Space } from '../../../protocol/tune/space.ts'
import { bestTrial, type StudyPlan } from '../../../protocol/tune/study.ts'
import type { Bench } from '../bench.ts'

const SEEDS = 20
const TRIALS = 100
const MAX_STEP = 27
const ASHA = { grace: 1, max: MAX_STEP, eta: 3 }
/** Time of a step on each of the four providers, in virtual ms. */
const STEP_TIMES_MS = [700, 1000, 1300, 2600]
/** Noise of a reported loss, relative to the difference between the first and the final loss. */
const NOISE = 0.005
/** Number of bootstrap samples for the 95 % interval. */
const BOOTSTRAP_SAMPLES = 10_000

const SPACE: Space = {
  rate: { type: 'log', min: 1e-5, max: 1 },
  decay: { type: 'log', min: 1e-6, max: 1e-1 },
  width: { type: 'int', min: 8, max: 512 },
  drop: { type: 'float', min: 0, max: 0.6 },
  kind: { type: 'choice', values: ['adam', 'sgd', 'rms'] }
}

export const bench: Bench = {
  measurements: [
    {
      name: 'tune_best_minus_random',
      unit: 'loss, upper end of the 95 % interval',
      goal: 0,
      better: 'less',
      pick: (differences) => bootstrapInterval(differences)[1]
    },
    { name: 'tune_compute', unit: 'ratio', goal: 0.5, better: 'less' }
  ],
  missing: async () => {
    try {
      await ensureOptuna({ onProgress: () => {} })
      return undefined
    } catch (error) {
      return (error as Error).message.split('\n')[0]
    }
  },
  run: async (report) => {
    const python = await ensureOptuna({ onProgress: report })
    const differences: number[] = []
    const ratios: number[] = []
    for (let seed = 0; seed < SEEDS; seed++) {
      const asha = await runStudy(seed, { name: 'tpe', asha: true }, python)
      const random = await runStudy(seed, { name: 'random', asha: false }, python)
      const tpeLoss = bestLoss(asha, seed)
      const randomLoss = bestLoss(random, seed)
      differences.push(tpeLoss - randomLoss)
      // Without ASHA every trial does all of its steps.
      const totalSteps = TRIALS * MAX_STEP
      ratios.push(asha.steps / totalSteps)
      report(
        `seed ${seed}: best ${tpeLoss.toFixed(4)} vs. random search ${randomLoss.toFixed(4)}; ${asha.steps} of ${totalSteps} steps`
      )
    }
    const [low, high] = bootstrapInterval(differences)
    report(`best loss minus that of random search: 95% confidence interval ${low.toFixed(4)} to ${high.toFixed(4)}`)
    return { tune_best_minus_random: differences, tune_compute: ratios }
  }
}

/** The noise-free final loss of the study's best trial. With noise, the best trial would look better than it is. */
function bestLoss({ study }: StudyRun, seed: number): number {
  const bestFound = bestTrial(study)
  return bestFound === undefined
    ? Number.NaN
    : simulatedTraining(seed, 0).curve(bestFound.params, MAX_STEP, bestFound.number)
}

/**
 * Simulates training. The loss falls by a power law to a final value, which grows with the distance from the seed's
 * optimum. The convergence speed depends on the learning rate, so early steps are slightly misleading, as in real
 * training.
 */
function simulatedTraining(seed: number, noise = NOISE): StudyWorld {
  const rng = createRng([seed, 7, 7, 7])
  const optimum = {
    rate: 2 + rng.below(200) / 100,
    decay: 2 + rng.below(200) / 100,
    width: rng.below(512),
    drop: rng.below(50) / 100
  }
  const optimizerPenalties = { adam: rng.below(20) / 100, sgd: rng.below(20) / 100, rms: rng.below(20) / 100 }
  return {
    maxStep: MAX_STEP,
    stepMs: STEP_TIMES_MS,
    curve(params, step, trial) {
      const rate = -Math.log10(Number(params['rate']))
      const decay = -Math.log10(Number(params['decay']))
      const distancePenalty =
        0.12 * (rate - optimum.rate) ** 2 +
        0.04 * (decay - optimum.decay) ** 2 +
        0.3 * ((Number(params['width']) - optimum.width) / 512) ** 2 +
        (Number(params['drop']) - optimum.drop) ** 2
      const floor = 0.05 + distancePenalty + optimizerPenalties[params['kind'] as 'adam']
      const speed = 1 / (1 + 0.25 * Math.abs(rate - optimum.rate))
      return powerLaw({ floor, start: 2.3, speed, noise, draw: seed * 1000 + trial }, step)
    }
  }
}

async function runStudy(
  seed: number,
  { name, asha }: { name: 'tpe' | 'random'; asha: boolean },
  python: string
): Promise<StudyRun> {
  const plan: StudyPlan = {
    space: SPACE,
    searcher: { name, seed },
    metric: 'loss',
    mode: 'min',
    trials: TRIALS,
    asha: asha ? ASHA : undefined,
    parallel: 0,
    maxLosses: 5,
    maxFailures: 3
  }
  const searcher: Searcher =
    name === 'tpe'
      ? await openOptuna(python, { plan, trials: [] })
      : {
          ask: async (number) => builtInSearchPoint('random', SPACE, seed, number),
          tell: async () => {},
          close: async () => {}
        }
  try {
    const run = simulateStudy(plan, simulatedTraining(seed), createRng(seed))
    let next = run.next()
    while (next.done !== true) {
      const call = next.value
      let point: Params | undefined
      if (call.type === 'ask') point = await searcher.ask(call.number)
      if (call.type === 'tell') await searcher.tell(call.trial)
      next = run.next(point)
    }
    return next.value
  } finally {
    await searcher.close()
  }
}

/** The bootstrap 95% confidence interval of the mean. */
function bootstrapInterval(numbers: readonly number[]): [number, number] {
  const rng = createRng(42)
  const means = Array.from({ length: BOOTSTRAP_SAMPLES }, () => {
    let sum = 0
    for (let at = 0; at < numbers.length; at++) sum += numbers[rng.below(numbers.length)] ?? 0
    return sum / numbers.length
  }).sort((a, b) => a - b)
  return [
    means[Math.floor(BOOTSTRAP_SAMPLES * 0.025)] ?? Number.NaN,
    means[Math.floor(BOOTSTRAP_SAMPLES * 0.975)] ?? Number.NaN
  ]
}
