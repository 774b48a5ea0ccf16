import test from 'ava'
import { TestNetwork } from '../running/_network.ts'
import { JobPhase } from '../job.ts'

const stage = { program: async () => 0 }

test('friends run jobs at each other after one invitation, and a ban ends that at once', async (t) => {
  const network = await TestNetwork.create(t, stage)
  const anna = await network.start('anna', 'provider')
  const ben = await network.start('ben', 'provider')
  for (const node of [anna, ben]) await node.provider.set({ allow: [] })
  const invitation = ben.people.invite('anna', Date.now() + 60_000)
  const friend = await anna.people.join(invitation)
  t.is(friend.name, 'ben')
  t.like(ben.people.view.friends[0], { name: 'anna', machines: [{ peer: anna.peer }] })
  for (const [from, to] of [
    [anna, ben],
    [ben, anna]
  ] as const) {
    // Otherwise the job may run on its owner's machine.
    from.provider.pause({ forMs: 3_600_000 })
    to.provider.resume()
    const needs = { ...(await network.submission()).needs, nodes: 1 }
    const { job } = await from.submit(await network.submission(undefined, { needs }))
    const view = await from.wait(job)
    t.is(view.phase, JobPhase.ended)
    t.deepEqual(
      view.members.map(({ peer }) => peer),
      [to.peer]
    )
  }
  const hosted = await ben.provider.history(0, Date.now() + 1000)
  t.like(hosted[0], { name: 'test', friend: 'anna', cause: 'succeeded', gpus: [] })
  t.is(hosted.length, 1)
  anna.provider.pause({ forMs: 3_600_000 })
  ben.provider.resume()
  ben.people.ban('anna')
  const needs = { ...(await network.submission()).needs, nodes: 1 }
  const { job } = await anna.submit(await network.submission(undefined, { needs, waitMs: 0, times: { bidsMs: 1000 } }))
  const refused = await anna.wait(job)
  t.not(refused.outcome?.cause, 'succeeded')
  await t.throwsAsync(ben.people.join(invitation), { message: /created by this node/ })
  await t.throwsAsync(anna.people.join(invitation), { message: /no longer valid/ })
  await t.throwsAsync(ben.people.join(anna.people.invite('ben', Date.now() + 60_000)), { message: /swarm unban anna/ })
})

test('who serves only herself takes no jobs of friends, until she lets them in again', async (t) => {
  const network = await TestNetwork.create(t, stage)
  const anna = await network.start('anna', 'provider')
  const ben = await network.start('ben', 'requester')
  await anna.provider.set({ allow: ['me'] })
  await ben.people.join(anna.people.invite('ben', Date.now() + 60_000))
  const needs = { ...(await network.submission()).needs, nodes: 1 }
  const submission = await network.submission(undefined, { needs, waitMs: 0 })
  const refused = await ben.wait((await ben.submit(submission)).job)
  t.like(refused.funnel?.refusals[0], { code: 'not-allowed', count: 1 })
  await anna.provider.set({ allow: ['friends'] })
  t.is((await ben.wait((await ben.submit(submission)).job)).outcome?.cause, 'succeeded')
})

test('if a friend has paused her machine, a job that finds nobody says so, and until when', async (t) => {
  const network = await TestNetwork.create(t, stage)
  const anna = await network.start('anna', 'provider')
  const ben = await network.start('ben', 'requester')
  await ben.people.join(anna.people.invite('ben', Date.now() + 60_000))
  const until = anna.provider.pause({ forMs: 3_600_000 }).closed?.untilAt ?? 0
  const needs = { ...(await network.submission()).needs, nodes: 1 }
  const { job } = await ben.submit(await network.submission(undefined, { needs, waitMs: 0 }))
  const { funnel } = await ben.wait(job)
  t.like(funnel?.refusals[0], { code: 'draining', count: 1 })
  t.true(funnel?.refusals[0]?.example.includes(new Date(until).toISOString().slice(0, 13)))
})
