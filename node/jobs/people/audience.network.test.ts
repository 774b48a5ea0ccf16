import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { confirmRecoveries, noteRecovery } from '../../core/state/recoveries.ts'
import { createVerify } from '../../network/p2p/identity.ts'
import { Gangs } from '../../network/relay/gangs.ts'
import type { JobSubmission } from '../job.ts'
import type { SwarmNode } from '../node.ts'
import { doubleWork, needs, TestNetwork } from '../running/_network.ts'

/** A requester with her own machine, a friend's, and a stranger's that is cheapest and calls itself like the friend. */
async function lab(t: ExecutionContext) {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const stranger = await network.start('stranger', 'provider', {}, { name: 'anna' })
  const anna = await network.start('anna', 'provider', {}, { priceMicroPerGpuHour: '1000' })
  const desk = await network.start('desk', 'provider', {}, { priceMicroPerGpuHour: '2000' })
  const me = await network.start('me', 'requester')
  await me.people.join(anna.people.invite('me', Date.now() + 60_000), 'Anna')
  await me.people.join(desk.people.invite('me', Date.now() + 60_000))
  me.people.setOwn('desk', true)
  const submit = async (more: Partial<JobSubmission> = {}, from = me) =>
    (await from.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 }, ...more }))).job
  return { network, stranger, anna, desk, me, submit }
}

async function placed(node: SwarmNode, job: string) {
  const { outcome, members } = await node.wait(job)
  return [outcome?.cause, ...members.map(({ peer, relation }) => `${relation} ${peer}`).sort()]
}

test('jobs run only where their rule allows, and other nodes log nothing of them', async (t) => {
  const { stranger, anna, desk, me, submit } = await lab(t)
  const mine = await submit({ only: 'mine' })
  t.deepEqual(await placed(me, mine), ['succeeded', `mine ${desk.peer}`])
  const named = await submit({ only: 'ANNA' })
  t.deepEqual(await placed(me, named), ['succeeded', `friend ${anna.peer}`])
  me.people.only = 'friends'
  const both = await submit({ needs })
  t.deepEqual(await placed(me, both), ['succeeded', `friend ${anna.peer}`, `mine ${desk.peer}`])
  const byId = await submit({ only: stranger.peer })
  t.deepEqual(await placed(me, byId), ['succeeded', `stranger ${stranger.peer}`])

  t.notDeepEqual(await stranger.history(byId), [])
  for (const job of [mine, named, both]) t.deepEqual(await stranger.history(job), [])
  t.deepEqual(await anna.history(mine), [])
  t.deepEqual(await desk.history(named), [])
})

test('a rule that means nobody is refused before a job exists', async (t) => {
  const { network, me, submit } = await lab(t)
  const refused = async (only: string, message: RegExp) =>
    await t.throwsAsync(submit({ only }), { code: 'ERR_ONLY', message })
  await refused('anna,bne', /no friend named bne; .* one of anna, desk/)
  await refused('mine,anyone', /cannot be combined/)
  me.people.ban('anna')
  await refused('anna', /no provider is allowed by --only anna, so nothing was sent/)
  noteRecovery(join(network.dir, 'me', 'people.json'), 'restored')
  await refused('anyone', /swarm friend confirm/)
  noteRecovery(join(network.dir, 'me', 'store'), 'dropped')
  await t.throwsAsync(me.datasetRules.admit(undefined, [network.dir]), { message: /swarm data list/ })
  confirmRecoveries(join(network.dir, 'me'))
  me.people.removeFriend('desk')
  await refused('mine', /swarm own add/)
  t.deepEqual(me.jobs(), [])
})

test('a plan that waits for its confirmation drops a provider that is banned meanwhile', async (t) => {
  const { stranger, anna, desk, me, submit } = await lab(t)
  for (const { peer } of [anna, desk]) me.people.ban(peer)
  const job = await submit({ confirm: true })
  t.is((await me.wait(job, { until: 'planned' })).members[0]?.peer, stranger.peer)
  const events = me.events({ job, sinceAt: 0 })
  me.people.unban('anna')
  me.people.ban(stranger.peer)
  for await (const { event } of events) if (event === 'job:planned' && me.job(job).members[0]?.peer === anna.peer) break
  await me.confirm(job, true)
  t.deepEqual(await placed(me, job), ['succeeded', `friend ${anna.peer}`])
  t.false((await stranger.history(job)).some(({ event }) => event === 'hold:granted'))
})

test("a queued job keeps its rule across its requester's crash", async (t) => {
  const { network, stranger, desk, submit } = await lab(t)
  await network.crash('desk')
  const job = await submit({ only: 'mine', times: { bidsMs: 1000 } })
  await network.crash('me')
  const me = await network.start('me', 'requester')
  await network.start('desk', 'provider')
  t.deepEqual(await placed(me, job), ['succeeded', `mine ${desk.peer}`])
  t.deepEqual(await stranger.history(job), [])
})

test('what members show to a relay admits them without the name or command', async (t) => {
  const stage = { program: async () => 0 }
  const shown: Buffer[] = []
  const network = await TestNetwork.create(t, stage, {
    work(context) {
      const work = doubleWork(stage)(context)
      const handle: typeof work.handle = (effect) => {
        if (effect.type === 'joinMesh') shown.push(Buffer.from(effect.commit ?? []))
        work.handle(effect)
      }
      return { ...work, handle }
    }
  })
  const a = (await network.start('a', 'provider')).peer
  const b = (await network.start('b', 'provider')).peer
  const me = await network.start('me', 'requester')
  const run = async (only: string, waitMs = 60_000) => {
    const more = { only, waitMs, name: 'canary', command: ['python', 'canary.py'] }
    return await me.wait((await me.submit(await network.submission(undefined, more))).job)
  }
  for (const only of ['anyone', `${a},${b}`]) t.is((await run(only)).outcome?.cause, 'succeeded')
  t.false(shown.some((bytes) => bytes.includes('canary')))
  const [first, second] = shown.slice(-2).map((bytes) => new Gangs(network.name, createVerify()).verifyCommit(bytes, a))
  t.deepEqual([...(first?.members ?? [])].sort(), [a, b].sort())
  t.is(first?.digest, second?.digest)
})
