import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { systemClock } from '../clock.ts'
import { publicName } from '../text/public-name.ts'
import { needs, TestNetwork } from '../../jobs/running/_network.ts'
import type { RunningNode } from '../../jobs/running/running-node.ts'
import { endDetail } from '../../jobs/job-end.ts'

const HOUR_MS = 3_600_000

test('a paused machine takes no new jobs, also after a restart, until the time is over', async (t) => {
  let aheadMs = 0
  const clock = { monoMs: () => systemClock.monoMs(), wallMs: () => systemClock.wallMs() + aheadMs }
  const network = await TestNetwork.create(t, { program: async () => 0 }, { clock })
  const first = await network.start('one', 'provider')
  const paused = first.provider.pause({ forMs: 2 * HOUR_MS })
  t.like(paused, { closed: { by: 'pause' }, draining: false, settings: { offering: false } })
  t.regex(paused.notOffered ?? '', /^paused until .*swarm provider resume/)
  await first.close()

  const second = (await network.start('one', 'provider')) as RunningNode
  t.deepEqual(second.provider.view().closed, paused.closed)
  t.false(second.provider.view().settings.offering)
  aheadMs = 2 * HOUR_MS
  second.provider.refresh()
  t.like(second.provider.view(), { closed: undefined, notOffered: undefined, settings: { offering: true } })

  second.provider.pause()
  t.like(second.provider.resume(), { closed: undefined, settings: { offering: true } })
  second.provider.pause()
  t.like(await second.provider.set({ offering: true }), { closed: undefined, settings: { offering: true } })
})

test('a pause lets jobs go on, and with now ends them', async (t) => {
  const begun = Promise.withResolvers<void>()
  const ends = Promise.withResolvers<number>()
  const program = async (): Promise<number> => {
    begun.resolve()
    return await ends.promise
  }
  const network = await TestNetwork.create(t, { program })
  const provider = await network.start('one', 'provider')
  const requester = await network.start('two', 'requester')
  const { job } = await requester.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  await begun.promise
  // The requester hears a moment later that its program runs.
  await requester.wait(job, { until: 'running' })
  const { leases, closed } = provider.provider.pause({ forMs: HOUR_MS })
  t.is(leases[0]?.phase, 'started')
  t.is(requester.job(job).phase, 'running')
  t.deepEqual(provider.provider.pause({ now: true }).closed, closed, 'the pause keeps its end')
  t.like((await requester.wait(job)).outcome, { cause: 'driver-lost', reasonCode: 'paused' })
  t.like(provider.provider.view(), { closed: { by: 'pause' }, draining: false })
  ends.resolve(0)
})

test('an owner reclaims her machine for her queued job, and only then', async (t) => {
  const ends = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, { program: async () => await ends.promise })
  const owner = await network.start('one', 'provider')
  const guest = await network.start('two', 'requester')
  const submission = async () => await network.submission(undefined, { needs: { ...needs, nodes: 1 }, waitMs: HOUR_MS })
  const theirs = await guest.submit(await submission())
  await guest.wait(theirs.job, { until: 'running' })
  await t.throwsAsync(owner.provider.reclaim(), { message: /^nobody was stopped: no job of yours/ })
  const { job } = await owner.submit(await submission())
  while (owner.job(job).phase !== 'waiting') await delay(20)
  t.deepEqual(await owner.provider.reclaim(), { job, ending: [theirs.job] })
  t.is(endDetail((await guest.wait(theirs.job)).outcome!), 'preempted, its owner took it back to run a job')
  ends.resolve(0)
  t.is((await owner.wait(job)).outcome?.cause, 'succeeded')
})

test('what still runs at the end of the hours is ended', async (t) => {
  let wallMs = new Date('2026-12-22T12:00').getTime()
  const clock = { monoMs: () => systemClock.monoMs(), wallMs: () => wallMs }
  const begun = Promise.withResolvers<void>()
  const ends = Promise.withResolvers<number>()
  const program = async (): Promise<number> => {
    begun.resolve()
    return await ends.promise
  }
  const network = await TestNetwork.create(t, { program }, { clock })
  const provider = (await network.start('one', 'provider')) as RunningNode
  await provider.provider.set({ hours: '10-14' })
  const requester = await network.start('two', 'requester')
  const { job } = await requester.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  await begun.promise
  wallMs = new Date('2026-12-22T13:59').getTime()
  provider.provider.refresh()
  t.is(provider.provider.view().leases[0]?.phase, 'started')
  wallMs = new Date('2026-12-22T14:00').getTime()
  provider.provider.refresh()
  t.is((await requester.wait(job)).outcome?.cause, 'driver-lost')
  ends.resolve(0)
})

test('a machine is offered in its hours only, as the clock goes on and as they are changed', async (t) => {
  let wallMs = new Date('2026-12-22T12:00').getTime()
  const clock = { monoMs: () => systemClock.monoMs(), wallMs: () => wallMs }
  const network = await TestNetwork.create(t, { program: async () => 0 }, { clock })
  const node = (await network.start('one', 'provider')) as RunningNode
  const at = (text: string) => new Date(text).getTime()
  const open = await node.provider.set({ hours: '10-14' })
  t.like(open, { closed: undefined, settings: { offering: true, leasesEndAt: at('2026-12-22T14:00') } })
  wallMs = at('2026-12-22T14:00')
  node.provider.refresh()
  const closed = node.provider.view()
  t.like(closed, { closed: { by: 'hours', untilAt: at('2026-12-23T10:00') }, settings: { offering: false } })
  t.is(closed.notOffered, 'outside its scheduled hours (10-14); it is offered again at Wednesday 10:00')
  t.like(await node.provider.set({ hours: '' }), { settings: { offering: true, leasesEndAt: undefined } })
})

test('a running node that accepts only its owner, or only one other machine, still runs her jobs', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('one', 'provider')
  const submission = await network.submission(undefined, { needs: { ...needs, nodes: 1 } })
  for (const allow of [['me'], ['12D3KooWother']]) {
    await node.provider.set({ allow })
    t.is((await node.wait((await node.submit(submission)).job)).outcome?.cause, 'succeeded')
  }
})

test('an empty name means the default one, as it does at the start', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('one', 'provider')
  t.is((await node.provider.set({ name: '' })).settings.name, publicName(node.peer))
})
