import test from 'ava'
import { onPoolInput } from './slots.ts'
import { INITIAL_POOL, isProviderGone } from './state.ts'
import { PoolTransition } from './transition.ts'
import type { ClusterSlot, PoolInput } from './types.ts'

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

test('a provider is gone only if the cluster has no slot that could hold it', (t) => {
  const listed = (slot: Omit<ClusterSlot, 'slot'>): PoolInput => ({ type: 'listed', slots: [{ slot: 0, ...slot }] })
  const reported = (peer: string): PoolInput => ({
    type: 'reported',
    report: { slot: 0, peer, phase: 'busy', leases: [] }
  })
  const running = listed({ phase: 'running' })
  const ran = [running, reported('p')]
  const isGone = (...inputs: PoolInput[]): boolean => {
    let state = INITIAL_POOL
    for (const [minute, input] of inputs.entries()) {
      const transition = new PoolTransition(state, POLICY, minute * 60_000)
      onPoolInput(transition, input)
      state = transition.state
    }
    return isProviderGone(state, 'p')
  }
  t.true(isGone(...ran, { type: 'listed', slots: [] }))
  t.true(isGone(...ran, listed({ phase: 'pending' })))
  t.true(isGone(...ran, reported('next')))
  t.false(isGone())
  t.false(isGone(running))
  t.false(isGone(...ran, running))
  t.false(isGone(...ran, listed({ phase: 'stopping' })))
  t.false(isGone(...ran, listed({ phase: 'pending', isSuspended: true })))
})
