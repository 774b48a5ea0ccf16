import test from 'ava'
import { ONE_SEED, SEEDS } from '../_seeds.ts'
import { runLab, SLEEPER, WAKES_AT_MS } from './_lab.ts'

const seeds = ONE_SEED === undefined ? Array.from({ length: Math.ceil(SEEDS / 100) }, (_, seed) => seed) : [ONE_SEED]

for (const trust of ['members', 'friends'] as const)
  test(`among ${trust}, every job starts despite competing gangs, faults and a sleeping requester`, (t) => {
    for (const seed of seeds) {
      const { problems, convicted, log, scenario } = runLab(seed, trust)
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
