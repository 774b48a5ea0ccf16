import test from 'ava'
import { decodeRecords, encodeRecords } from '../journal.ts'
import { createRng, type Rng } from '../rng.ts'
import { PLAN, powerLaw, runStudy, type StudyRun, type StudyWorld } from './_simulate.ts'
import { builtInSearchPoint } from './searcher.ts'
import type { Params } from './space.ts'
import { applyStudy, bestTrial, EMPTY_STUDY, type StudyPlan, type StudyRecord } from './study.ts'
import { hasJob, isOver } from './trial-phases.ts'

/** How many seeds to run. Set SWARM_SEEDS=5000 for more. */
const SEEDS = Number(process.env['SWARM_SEEDS'] ?? 60)

function curve(params: Params, step: number, trial: number): number {
  const rate = Math.log10(Number(params['rate']) * 10) / 3
  const floor = 0.1 + rate * rate + ((Number(params['width']) - 24) / 100) ** 2
  return powerLaw({ floor, start: 2.3, speed: 0.6, noise: 0.01, draw: trial }, step)
}

function worldOf(rng: Rng, faulty: boolean): StudyWorld {
  const slots = 1 + rng.below(5)
  const deaths = Array.from({ length: faulty ? rng.below(6) : 0 }, () => ({
    slot: rng.below(slots),
    atMs: 1 + rng.below(4000),
    forMs: 1 + rng.below(1500)
  }))
  return {
    curve,
    maxStep: 27,
    stepMs: Array.from({ length: slots }, () => 5 + rng.below(20)),
    deaths,
    restartsMs: faulty ? Array.from({ length: rng.below(4) }, () => rng.below(4000)) : []
  }
}

function run(plan: StudyPlan, seed: number, faulty: boolean, look?: StudyWorld['look']): StudyRun {
  const rng = createRng(seed)
  const world = { ...worldOf(rng.fork('world'), faulty), ...(look === undefined ? {} : { look }) }
  const name = plan.searcher.name === 'grid' ? 'grid' : 'random'
  return runStudy(plan, world, rng.fork('run'), (call) =>
    call.type === 'ask' ? builtInSearchPoint(name, plan.space, seed, call.number) : undefined
  )
}

for (const faulty of [false, true]) {
  test(`every trial ends once, and the study is the fold of its records: ${SEEDS} seeds${faulty ? ' with faults' : ''}`, (t) => {
    for (let seed = 0; seed < SEEDS; seed++) {
      const before = new Map<number, string>()
      const { study, records } = run(PLAN, seed, faulty, (now) => {
        for (const { number, phase } of now.trials) {
          const was = before.get(number)
          if (was !== undefined && isOver(was as never) && was !== phase)
            t.fail(`seed ${seed}: trial ${number} went from ${was} to ${phase}`)
          before.set(number, phase)
        }
      })
      t.is(study.trials.length, PLAN.trials, `seed ${seed}`)
      t.true(
        study.trials.every(({ phase }) => isOver(phase)),
        `seed ${seed}`
      )
      t.deepEqual(
        decodeRecords<StudyRecord>(encodeRecords(records)).reduce(applyStudy, EMPTY_STUDY),
        study,
        `seed ${seed}`
      )
      const best = bestTrial(study)
      t.is(best?.phase, 'completed', `seed ${seed}: the best trial is a completed one`)
      for (const trial of study.trials) {
        const last = trial.reports.at(-1)?.step
        t.is(
          trial.phase === 'completed',
          last === 27,
          `seed ${seed}: trial ${trial.number} is complete only at the end`
        )
        t.is(trial.phase === 'stopped', trial.rungs.at(-1)?.verdict === 'stop', `seed ${seed}: trial ${trial.number}`)
      }
    }
  })
}

test(`the loss of a provider costs each trial less than one rung: ${SEEDS} seeds`, (t) => {
  let losses = 0
  for (let seed = 0; seed < SEEDS; seed++) {
    const { study, losses: lost } = run(PLAN, seed, true)
    for (const { redone, rungSpan } of lost) {
      losses++
      t.true(redone < rungSpan, `seed ${seed}: ${redone} steps redone of a rung of ${rungSpan}`)
    }
    const redone = study.trials.reduce((sum, trial) => sum + trial.redone, 0)
    const done = lost.reduce((sum, one) => sum + one.redone, 0)
    t.true(redone <= done, `seed ${seed}: the study counts ${redone} steps, ${done} were done again`)
  }
  t.true(losses > SEEDS / 4, `${losses} losses`)
})

test('no more trials run at once than parallel allows', (t) => {
  for (let seed = 0; seed < 20; seed++) {
    let most = 0
    const { study } = run({ ...PLAN, parallel: 2 }, seed, false, (now) => {
      most = Math.max(most, now.trials.filter(({ phase }) => hasJob(phase)).length)
    })
    t.true(most <= 2, `seed ${seed}: ${most} at once`)
    t.is(study.trials.length, 20)
  }
})

test('with rungs a study takes at most half of the steps, as the median over seeds', (t) => {
  const ratios = Array.from(
    { length: 20 },
    (_, seed) => run(PLAN, seed, false).steps / run({ ...PLAN, asha: undefined }, seed, false).steps
  )
  const median = ratios.sort((a, b) => a - b)[10] ?? 1
  t.true(median <= 0.5, `median ${median}`)
})

test('a study with a grid ends after its last point', (t) => {
  const space = { rate: { type: 'choice', values: [0.1, 0.01] }, width: { type: 'int', min: 1, max: 3 } } as const
  const { study } = run({ ...PLAN, space, searcher: { name: 'grid', seed: 0 }, trials: 100 }, 3, false)
  t.is(study.trials.length, 6)
  t.true(study.exhausted)
})
