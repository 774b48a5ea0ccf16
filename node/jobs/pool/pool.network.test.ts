import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { systemClock } from '../../core/clock.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { SwarmNode } from '../node.ts'
import { needs } from '../running/_network.ts'
import { readToken } from '../tokens/token.ts'
import { testPool } from './_pool.ts'

const ONE = { needs: { ...needs, nodes: 1 }, only: 'mine' }
const viewOf = (pool: SwarmNode) => pool.provider.view().pool
const listenOf = (node: SwarmNode): string => withoutPeer(node.provider.view().settings.addrs[0] ?? '')

/** A program that runs until the test ends it. */
function gate() {
  const [started, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()]
  const program = async (): Promise<number> => {
    started.resolve()
    return await ended.promise
  }
  return { stage: { program }, started: started.promise, end: () => ended.resolve(0) }
}

test("a friend's job that names only the pool scales it from zero and back, and gets its deletions confirmed", async (t) => {
  const { stage, started, end } = gate()
  const { network, owner, pool, cluster, soon } = await testPool(t, { stage })
  const anna = await network.start('anna', 'requester')
  await anna.people.join(owner.people.invite('anna', Date.now() + 60_000))
  await soon(() => pool.provider.view().settings.friends?.includes(anna.peer) === true)
  const { job } = await anna.submit(
    await network.submission(undefined, { only: pool.peer, needs: { ...needs, forget: true } })
  )
  await started
  const machines = () => owner.tokens.view[0]?.machines ?? []
  await soon(() => machines().some((machine) => machine.pool?.busy === 2))
  await soon(() => machines().filter(({ poolOf }) => poolOf === pool.peer).length === 2)
  t.regex(await pool.metrics(), /swarm_pool_slots\{phase="busy"\} 2/)
  end()
  t.like(await anna.wait(job), { outcome: { cause: 'succeeded' } })
  await soon(() => cluster.slots.size === 0)
  t.is(cluster.providers.length, 2)
  for (const provider of cluster.providers)
    t.true((await provider.history(job)).some(({ event }) => event === 'deletion:done'))
})

test('a provider outlives its pool until an offline requester has its result, even one that was to stay there', async (t) => {
  const { stage, started, end } = gate()
  const { network, owner, pool, cluster, soon } = await testPool(t, { stage, overrides: { poolAbsenceMs: 3000 } })
  const { job } = await owner.submit(await network.submission(undefined, { ...ONE, result: 'provider' }))
  await started
  const listen = listenOf(owner)
  await network.crash('owner')
  end()
  await soon(() => cluster.providers[0]?.provider.view().leases.length === 0)
  await pool.close()
  t.is(cluster.slots.get(0)?.phase, 'running')
  const back = await network.start('owner', 'requester', {}, { listen })
  t.like(await back.wait(job), { outcome: { cause: 'succeeded' } })
  t.regex(readdirSync(join(network.dir, 'results'), { recursive: true }).join(), /made-by.txt/)
  await soon(() => cluster.slots.size === 0)
})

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
