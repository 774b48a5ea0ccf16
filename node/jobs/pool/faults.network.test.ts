import ava from 'ava'
import { systemClock } from '../../core/clock.ts'
import { needs } from '../running/_network.ts'
import { readToken } from '../tokens/token.ts'
import { gate, listenOf, ONE, testPool, viewOf } from './_pool.ts'

/** One test after the other: with all their nodes in one thread, a busy machine misses the time limits. */
const test = ava.serial

test('a pool with a new identity finds its provider again, and releases it and a pending one when it stops', async (t) => {
  const { stage, started, end } = gate()
  const { network, owner, pool, cluster, startPool, soon } = await testPool(t, { stage, file: { idle: '1h' } })
  await owner.submit(await network.submission(undefined, ONE))
  await started
  const listen = listenOf(pool)
  await network.crash('pool')
  cluster.slots.set(1, { slot: 1, phase: 'pending' })
  const next = await startPool({ listen })
  end()
  await soon(() => viewOf(next)?.idle === 1)
  t.is(next.provider.view().settings.versions.features, undefined, 'it offers what its provider has')
  await next.close()
  await soon(() => cluster.slots.size === 0)
})

test('a pool ignores other tokens, and names an expired or revoked one instead of starting providers', async (t) => {
  let aheadMs = 0
  const clock = { ...systemClock, wallMs: () => Date.now() + aheadMs }
  const { network, owner, token, pool, cluster, machine, startPool, soon } = await testPool(t, { overrides: { clock } })
  const other = readToken(owner.tokens.create({ mine: false, expiresAt: Date.now() + 60_000 }).token)
  const stray = await machine('stray', { poolSlot: '0', poolNode: listenOf(pool) }, {}, other)
  aheadMs = 2 * 3_600_000
  owner.people.invite('anybody', clock.wallMs() + 60_000)
  await soon(() => /expired/.test(viewOf(pool)?.problem ?? ''))
  await owner.tokens.revoke(token.token)
  await soon(() => /revoked/.test(viewOf(pool)?.problem ?? ''))
  await pool.close()
  const { peer } = await startPool()
  const { job } = await owner.submit(await network.submission(undefined, { ...ONE, only: peer, waitMs: 0 }))
  t.regex((await owner.wait(job)).outcome?.detail ?? '', /join token was revoked/)
  t.is(cluster.slots.size, 0)
  t.is(stray.provider.view().notOffered, 'it has not reached its pool yet')
})

test('a provider keeps the checkpoints of a job that waits for its next attempt, until the job ends', async (t) => {
  const { stage, started } = gate()
  const { network, owner, pool, cluster, soon } = await testPool(t, { stage })
  const { job } = await owner.submit(await network.submission(undefined, { needs: { ...needs, minNodes: 2 } }))
  await started
  cluster.pending = 'no free GPU'
  await cluster.stop(1)
  await soon(() => viewOf(pool)?.pending === 'no free GPU' && cluster.slots.get(1)?.phase === 'pending')
  t.like(viewOf(pool), { busy: 1, idle: 0 })
  await owner.stop(job)
  await soon(() => !cluster.slots.has(0))
})

test('a pool says so while its owner is offline and cannot admit providers', async (t) => {
  const { network, owner, pool, soon } = await testPool(t, { overrides: { checkInMs: 500 } })
  const listen = listenOf(owner)
  await network.crash('owner')
  await soon(() => /offline/.test(viewOf(pool)?.problem ?? ''))
  await network.start('owner', 'requester', {}, { listen })
  await soon(() => viewOf(pool)?.problem === undefined)
})
