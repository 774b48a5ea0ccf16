import test from 'ava'
import { DURATIONS } from '../runner/durations.ts'
import { findTests } from '../runner/suite.ts'
import { tierOf } from '../runner/tiers.ts'
import { type Plan, PLANNED_MINUTES, planOf, ROTATION_SHARDS } from './plan.ts'

const files = findTests()
const counts = Array.from({ length: ROTATION_SHARDS }, (_, at) => 2726 + at)
const chosen = ({ always, share, covering, filling }: Plan) => [...always, ...share, ...covering, ...filling]

test('consecutive commit counts run every file, even if each commit changes everything', (t) => {
  const changed = files.map((file) => file.replace('.test.ts', '.ts'))
  const ran = new Set(counts.flatMap((count) => chosen(planOf(files, { count, changed }, DURATIONS))))
  t.deepEqual(
    files.filter((file) => !ran.has(file)),
    []
  )
})

test('a file keeps its place in the rotation when other files are added and durations change', (t) => {
  const more = ['node/a.system.test.ts', ...files]
  const { share } = planOf(more, { count: 7, changed: [] }, { ...DURATIONS, files: {} })
  t.deepEqual(
    share.filter((file) => files.includes(file)).sort(),
    planOf(files, { count: 7, changed: [] }, DURATIONS).share.sort()
  )
})

test('every run has the tests of npm test, fills the planned time, and names each file once', (t) => {
  for (const count of counts) {
    const plan = planOf(files, { count, changed: [] }, DURATIONS)
    t.deepEqual(
      files.filter((file) => tierOf(file) === 'quick' && !plan.always.includes(file)),
      []
    )
    t.true(plan.minutes <= PLANNED_MINUTES, `${plan.minutes} min: make tests cheaper, or raise ROTATION_SHARDS`)
    t.true(plan.minutes > PLANNED_MINUTES - 5 || plan.leftOut.length === 0, `${plan.minutes} min`)
    t.deepEqual([...chosen(plan), ...plan.leftOut].sort(), files)
  }
})

test('the tests of a changed directory run at every commit count', (t) => {
  for (const count of counts) {
    const plan = planOf(files, { count, changed: ['node/python/_swarm_conda/install.py'] }, DURATIONS)
    t.true([...plan.share, ...plan.covering].includes('testnet/local/conda.system.test.ts'))
  }
})

test('changed tests get only the time that the share leaves', (t) => {
  const long = Array.from({ length: 12 }, (_, at) => `node/${at}.system.test.ts`)
  // 5 minutes of preparation and 10 of other suites leave 30 minutes in two lanes, or 6 files of 10 minutes.
  const durations = { lanes: 2, otherSuites: 600, files: Object.fromEntries(long.map((file) => [file, 600])) }
  const plan = planOf(long, { count: 1, changed: long }, durations)
  t.like(plan, { minutes: 45, filling: [] })
  t.is(plan.share.length + plan.covering.length, 6)
})
