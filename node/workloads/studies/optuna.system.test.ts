/** Tests with the real Optuna. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { StudyPlan, Trial } from '../../../protocol/tune/study.ts'
import { findPython } from '../../lease/environment/python.ts'
import { ensureOptuna } from './environment.ts'
import { openOptuna } from './optuna.ts'

const missing = await findPython().then(
  () => '',
  (error: Error) => `: ${error.message.split('.')[0]}`
)
const it = missing === '' ? test.serial : test.serial.skip

/** A user of the gp searcher has installed its packages into the environment that these tests use too. */
async function hasGpPackages(): Promise<boolean> {
  const python = await ensureOptuna({ onProgress: () => {} })
  return spawnSync(python, ['-I', '-c', 'import scipy, torch']).status === 0
}
const withoutGp = missing === '' && (await hasGpPackages()) ? test.serial.skip : it

const PLAN: StudyPlan = {
  space: {
    rate: { type: 'log', min: 1e-4, max: 1 },
    width: { type: 'int', min: 2, max: 8 },
    kind: { type: 'choice', values: ['a', 1, true] }
  },
  searcher: { name: 'tpe', seed: 3 },
  metric: 'loss',
  mode: 'min',
  trials: 20,
  asha: undefined,
  parallel: 0,
  maxLosses: 1,
  maxFailures: 1
}

function trialOf(number: number, params: Trial['params'], phase: Trial['phase'], value?: number): Trial {
  const reports = value === undefined ? [] : [{ step: 1, value }]
  const about = {
    job: undefined,
    attempt: 1,
    heard: 0,
    providers: [],
    losses: 0,
    lostJobs: 0,
    rungs: [],
    redone: 0,
    at: undefined
  }
  return { number, params, phase, reports, reason: '', reasonCode: undefined, ends: undefined, ...about }
}

it(`[needs Python${missing}] TPE improves with the results of trials, some of which failed or diverged, and continues after a restart`, async (t) => {
  const python = await ensureOptuna({ onProgress: (line) => t.log(line) })
  const first = await openOptuna(python, { plan: PLAN, trials: [] })
  t.teardown(async () => await first.close())
  const trials: Trial[] = []
  for (let number = 0; number < 30; number++) {
    const params = (await first.ask(number)) ?? {}
    const value = (Math.log10(Number(params['rate'])) + 2) ** 2 + (params['kind'] === 'a' ? 0 : 1)
    const phase = number % 10 === 7 ? 'failed' : number % 10 === 8 ? 'stopped' : 'completed'
    const trial = trialOf(number, params, phase, number === 9 ? Number.NaN : value)
    await first.tell(trial)
    trials.push(trial)
  }
  /** How far ten trials are from the best rate on average, in powers of ten. */
  const distance = (from: number): number => {
    const some = trials.slice(from, from + 10).map(({ params }) => Math.abs(Math.log10(Number(params['rate'])) + 2))
    return some.reduce((sum, one) => sum + one, 0) / some.length
  }
  t.true(distance(20) < distance(0), `from ${distance(0)} to ${distance(20)}`)
  const again = await openOptuna(python, {
    plan: PLAN,
    trials: [...trials, trialOf(30, trials[0]?.params ?? {}, 'running')]
  })
  t.teardown(async () => await again.close())
  t.deepEqual(Object.keys((await again.ask(31)) ?? {}).sort(), ['kind', 'rate', 'width'])
  await again.tell(trialOf(30, trials[0]?.params ?? {}, 'completed', 0.5))
})

it(`[needs Python${missing}] a signal to the node's process group does not end the searcher`, async (t) => {
  const python = await ensureOptuna({ onProgress: (line) => t.log(line) })
  const searcher = await openOptuna(python, { plan: PLAN, trials: [] })
  t.teardown(async () => await searcher.close())
  const children = readFileSync('/proc/thread-self/children', 'utf8').trim().split(' ')
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) for (const pid of children) process.kill(Number(pid), signal)
  t.truthy(await searcher.ask(0))
})

test('if the searcher ends unexpectedly, the error has its last words', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-optuna-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const python = join(folder, 'python')
  writeFileSync(python, '#!/bin/sh\nexec >&-\nsleep 0.2\necho "no module named optuna" >&2\n', { mode: 0o755 })
  const error = { code: 'ERR_SEARCHER_FAILED', message: /ended unexpectedly.*\nno module named optuna$/ }
  await t.throwsAsync(openOptuna(python, { plan: PLAN, trials: [] }), error)
})

withoutGp(
  `[needs Python${missing}] [needs Optuna without scipy or torch] the error of GP says how to install its packages`,
  async (t) => {
    const python = await ensureOptuna({ onProgress: (line) => t.log(line) })
    const plan: StudyPlan = { ...PLAN, searcher: { name: 'gp', seed: 1 } }
    await t.throwsAsync(async () => await (await openOptuna(python, { plan, trials: [] })).close(), {
      code: 'ERR_SEARCHER_MISSING',
      message: /needs (torch|scipy).*-m pip install scipy torch/
    })
  }
)
