import test from 'ava'
import { onPoolInput } from './slots.ts'
import { INITIAL_POOL } from './state.ts'
import { PoolTransition } from './transition.ts'

const POLICY = { max: 1, idleMs: 60_000, startTimeoutMs: 60_000 }

test('a failed start is shown for an hour, and not forever', (t) => {
  const failed = new PoolTransition(INITIAL_POOL, POLICY, 0)
  onPoolInput(failed, { type: 'startFailed', slot: 0, reason: 'exceeded quota' })
  const problems = [59, 61].map((minutes) => {
    const later = new PoolTransition(failed.state, POLICY, minutes * 60_000)
    onPoolInput(later, { type: 'listed', slots: [] })
    return later.view.problem
  })
  t.deepEqual(problems, ['exceeded quota', undefined])
})
