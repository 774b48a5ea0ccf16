/** Who learns what a provider offers. */
import test from 'ava'
import { NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'

const stage = { program: async () => 0 }

async function listed(node: SwarmNode): Promise<string[]> {
  return (await node.providers(NO_REQUIREMENTS)).providers.map(({ advert }) => advert.name).sort()
}

async function untilListed(node: SwarmNode, names: string[]): Promise<void> {
  await until(async () => (await listed(node)).join() === names.join(), `the providers are [${names.join()}]`)
}

test('a provider is listed for exactly the peers that may run jobs there, as its settings change', async (t) => {
  const network = await TestNetwork.create(t, stage)
  const stranger = await network.start('stranger', 'requester')
  const tower = await network.start('tower', 'provider', {}, { allow: 'friends' })
  const friend = await network.start('friend', 'requester')
  const guest = await network.start('guest', 'requester')
  await friend.people.join(tower.people.invite('friend', Date.now() + 60_000))
  const rows: Array<[() => unknown, SwarmNode[]]> = [
    [() => {}, [friend]],
    [() => tower.provider.set({ allow: ['friends', guest.peer] }), [friend, guest]],
    [() => tower.provider.pause(), []],
    [() => tower.provider.resume(), [friend, guest]],
    [() => tower.provider.set({ allow: ['*'] }), [friend, guest, stranger]],
    [() => tower.provider.set({ allow: ['me'] }), []],
    [() => tower.provider.set({ allow: ['friends'] }), [friend]],
    [() => tower.people.ban('friend'), []]
  ]
  for (const [change, audience] of rows) {
    await change()
    for (const node of audience) await untilListed(node, ['tower'])
    for (const node of [friend, guest, stranger]) if (!audience.includes(node)) await untilListed(node, [])
  }
  t.deepEqual(await listed(tower), ['tower'])
})

test('a friend whose node has just started finds the provider at once, and runs a job there', async (t) => {
  const network = await TestNetwork.create(t, stage)
  const tower = await network.start('tower', 'provider', {}, { allow: 'friends' })
  const before = await network.start('friend', 'requester')
  await before.people.join(tower.people.invite('friend', Date.now() + 60_000))
  await before.close()
  network.nodes.delete('friend')
  const friend = await network.start('friend', 'requester')
  t.deepEqual(await listed(friend), ['tower'])
  const { job } = await friend.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  t.is((await friend.wait(job)).outcome?.cause, 'succeeded')
})
