import test from 'ava'
import { NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import { until } from '../../network/p2p/_net.ts'
import { DAY_MS } from '../members/_lab.ts'
import type { SwarmNode } from '../node.ts'
import { type NetworkKind, Scene } from './_deputies.ts'

const allow =
  (...entries: string[]) =>
  async ({ anna, olga }: Scene) =>
    await anna.provider.set({ allow: entries.map((entry) => (entry === 'OLGA' ? olga.peer : entry)) })
const befriend = async (scene: Scene) => await scene.befriend(scene.anna, 'anna')
const ban = ({ anna, olga }: Scene) => anna.people.ban(olga.peer)

/** The network, what Anna has done, how a job of Olga's ends, and the name under which Anna lists it. */
const ACCESS: Array<[string, NetworkKind, Array<(scene: Scene) => unknown>, string, RegExp?]> = [
  ['a friend', 'open', [befriend, allow('friends')], 'succeeded', /^olga$/],
  ['a friend, if only the owner is allowed', 'open', [befriend, allow('me')], 'not-allowed'],
  ['a stranger', 'open', [allow('friends')], 'not-allowed'],
  ['a stranger who is allowed by peer ID', 'open', [allow('me', 'OLGA')], 'succeeded', /^12D3KooW/],
  ['a banned stranger', 'open', [ban], 'not-allowed'],
  ['a member', 'private', [], 'succeeded', /^"olga" \(unverified/],
  ['a member, if only friends are allowed', 'private', [allow('friends')], 'not-allowed'],
  ['a banned member', 'private', [ban], 'not-allowed'],
  ['a member', 'managed', [], 'succeeded', /^member:olga$/],
  ['a member who is allowed by name', 'managed', [allow('me', 'member:olga')], 'succeeded', /^member:olga$/],
  ['a member, if only friends are allowed', 'managed', [allow('friends')], 'not-allowed'],
  ['a member who is banned by name', 'managed', [({ anna }) => anna.people.ban('member:olga')], 'not-allowed']
]

for (const [who, kind, steps, expected, name] of ACCESS)
  test.serial(`${kind} network: the deputy of ${who} gets what she gets: ${expected}`, async (t) => {
    const scene = await Scene.create(t, kind)
    const { anna, olga } = scene
    for (const step of steps) await step(scene)
    const deputy = await scene.startDeputy()
    await scene.stop('olga')
    t.is(await scene.run(deputy, { only: anna.peer }), expected)
    const isListed = async () =>
      (await deputy.providers(NO_REQUIREMENTS)).providers.some(({ peer }) => peer === anna.peer)
    if (!anna.provider.view().settings.allow.includes('*'))
      await until(async () => (await isListed()) === (expected === 'succeeded'), 'the advert follows the access')
    if (name === undefined) return
    await until(() => anna.people.parties.of(deputy.peer).name.match(name) !== null, 'her name is known')
    const { parties } = anna.people
    t.deepEqual(parties.of(deputy.peer).peers, [olga.peer, deputy.peer])
    const [hosted] = await anna.provider.history(0, Date.now() + 1)
    t.is(hosted?.knownAs, parties.of(olga.peer).name)
  })

for (const kind of ['open', 'private', 'managed'] as const)
  test.serial(`${kind} network: a revocation ends the deputy's jobs, and the next key is another`, async (t) => {
    const scene = await Scene.create(t, kind)
    const { anna, olga } = scene
    if (kind === 'open') await befriend(scene)
    const deputy = await scene.startDeputy()
    const running = await scene.occupy(deputy)
    await olga.mandates.revoke()
    await until(() => anna.provider.view().leases.length === 0, 'the job has ended')
    running.finish()
    if (kind !== 'managed') t.is(await scene.run(deputy, { only: anna.peer }), 'not-allowed')
    t.is(await scene.run(await scene.startDeputy('next'), { only: anna.peer }), 'succeeded')
    t.is(anna.people.parties.of(deputy.peer).name, anna.people.parties.of(olga.peer).name)
  })

test.serial('a removed member takes her deputy with her', async (t) => {
  const scene = await Scene.create(t, 'managed')
  const { anna } = scene
  const deputy = await scene.startDeputy()
  const running = await scene.occupy(deputy)
  await anna.memberAdmin.remove('olga')
  await until(() => anna.provider.view().leases.length === 0, 'the job has ended')
  running.finish()
  t.true(anna.managed.isRemoved(deputy.peer))
})

test.serial("an owner's deputy does not get the machine's full report", async (t) => {
  const scene = await Scene.create(t, 'private')
  const { anna, olga } = scene
  anna.people.setOwn(olga.peer, true)
  const deputy = await scene.startDeputy()
  t.is(await scene.run(deputy), 'succeeded')
  const reportTo = async (node: SwarmNode) => (await node.machines.list()).find(({ peer }) => peer === anna.peer)
  t.not((await reportTo(olga))?.details, undefined)
  t.like(await reportTo(deputy), { name: 'anna', details: undefined })
})

for (const kind of ['open', 'managed'] as const)
  test.serial(`${kind} network: the key outlasts ten years`, async (t) => {
    const scene = await Scene.create(t, kind)
    if (kind === 'open') await befriend(scene)
    if (kind === 'open') await allow('friends')(scene)
    const { key } = scene.olga.mandates.issue()
    t.is(await scene.run(await scene.startDeputy(), { only: scene.anna.peer }), 'succeeded')
    for (const name of ['olga', 'deputy']) await scene.stop(name)
    scene.aheadMs = 3650 * DAY_MS
    t.is(await scene.run(await scene.startWithKey(key), { only: scene.anna.peer, waitMs: 60_000 }), 'succeeded')
  })
