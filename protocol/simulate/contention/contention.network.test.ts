import test from 'ava'
import { ONE_SEED, SEEDS } from '../_seeds.ts'
import { drawLab, ownersGangs, runLab, SLEEPER, WAKES_AT_MS } from './_lab.ts'

const seeds = ONE_SEED === undefined ? Array.from({ length: Math.ceil(SEEDS / 100) }, (_, seed) => seed) : [ONE_SEED]

for (const trust of ['members', 'friends'] as const) {
  test(`among ${trust}, every job starts despite competing gangs, faults and a sleeping requester`, (t) => {
    for (const seed of seeds) {
      const scenario = drawLab(seed, trust)
      const { problems, convicted, log } = runLab(scenario, trust)
      t.deepEqual([...problems, ...convicted], [], `seed ${seed}`)
      const starts = log.filter(({ event }) => event === 'program:started')
      const blocked = scenario.jobs.filter(({ job, requester }) => {
        const deadlineMs = requester === SLEEPER ? Infinity : WAKES_AT_MS
        return !starts.some((line) => line.job === job && Number(line['at']) < deadlineMs)
      })
      t.deepEqual(
        blocked.map(({ trace, requester }) => `${trace} of ${requester}`),
        [],
        `seed ${seed}`
      )
    }
  })

  test(`among ${trust}, the gangs of two owners start in order, without a pause`, (t) => {
    for (const seed of seeds) {
      const { problems, log } = runLab(ownersGangs(seed, trust), trust)
      const starts = log.filter(({ event }) => event === 'job:started')
      t.deepEqual(problems, [], `seed ${seed}`)
      t.deepEqual(
        starts.map(({ node }) => node),
        ['r0', 'p0', 'p1'],
        `seed ${seed}`
      )
      // Two jobs of 70 s come first.
      const lastMs = Number(starts.at(-1)?.['at'])
      t.true(lastMs < 170_000, `seed ${seed}: started at ${lastMs}`)
    }
  })
}
