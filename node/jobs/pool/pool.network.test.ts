import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { needs } from '../running/_network.ts'
import { gate, listenOf, ONE, testPool } from './_pool.ts'

test.serial(
  "a friend's job that names only the pool scales it from zero and back, and gets its deletions confirmed",
  async (t) => {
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
  }
)

test.serial(
  'a provider outlives its pool until an offline requester has its result, even one that was to stay there',
  async (t) => {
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
  }
)

test.serial('a pool refuses strangers once one of its providers does', async (t) => {
  const { stage, started, end } = gate()
  const { network, owner, pool, cluster, soon } = await testPool(t, { stage })
  await pool.provider.set({ allow: ['*'] })
  await owner.submit(await network.submission(undefined, ONE))
  await started
  t.is(pool.provider.view().strangersRefused, undefined)
  const { provider } = cluster.providers[0]!
  const view = provider.view.bind(provider)
  provider.view = () => ({ ...view(), strangersRefused: { code: 'cannot-confine', reason: 'it needs flock' } })
  end()
  await soon(() => pool.provider.view().strangersRefused?.reason.includes('it needs flock') === true)
  const sam = await network.start('sam', 'requester')
  const { job } = await sam.submit(await network.submission(undefined, { ...ONE, only: pool.peer, waitMs: 0 }))
  t.like(await sam.wait(job), { outcome: { cause: 'no-provider' } })
})
