import { join } from 'node:path'
import test from 'ava'
import { DAY_MS, foundLab } from '../../jobs/members/_lab.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { TestNetwork } from '../../jobs/running/_network.ts'
import { until } from '../../network/p2p/_net.ts'
import { Keys } from './keys.ts'
import { revokeRemovedKeys } from './removed-keys.ts'

test("a removal revokes the person's keys, also on a node that was offline, and nobody else's", async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const { admin, join: invite } = await foundLab(network)
  const ben = await invite('ben')
  const eve = await invite('eve')
  const dora = await invite('dora')
  // Ben's friend "dora" is not the member of that name.
  await admin.people.join(ben.people.invite('dora', Date.now() + DAY_MS), 'ben')
  const keysOf = (name: string): Keys => new Keys(join(network.dir, `${name}-keys.json`))
  const bensKeys = keysOf('ben')
  const evesKeys = keysOf('eve')
  const follow = (node: SwarmNode, keys: Keys): void => {
    const sharing = { keys: async () => await keys.list(), removeKey: async (name: string) => await keys.remove(name) }
    t.teardown(revokeRemovedKeys(node, sharing, (error) => t.fail(String(error))))
  }
  const names = async (keys: Keys): Promise<string[]> => (await keys.list()).map(({ name }) => name).sort()
  const share = async (keys: Keys, name: string, user: SwarmNode): Promise<void> => {
    const { key } = await keys.add({ name, services: [] }, 'invitation')
    t.true((await keys.find(key))?.admit(user.peer))
    await keys.close()
  }
  for (const name of ['Eve', 'dora', 'website']) await bensKeys.add({ name, services: [] }, 'key')
  await share(bensKeys, 'laptop', dora)
  await share(evesKeys, 'ben', ben)
  follow(eve, evesKeys)
  await ben.close()
  network.nodes.delete('ben')

  await admin.memberAdmin.remove('eve')
  await admin.memberAdmin.remove('dora')
  const removedAt = Date.now()
  const returned = await network.start('ben', 'requester')
  await until(() => returned.managed.isRemoved(eve.peer), 'ben has heard of the removal')
  await until(() => Date.now() > removedAt, 'the next key is younger than the removal')
  await bensKeys.add({ name: 'eve', services: [] }, 'key')
  follow(returned, bensKeys)
  await until(async () => (await names(bensKeys)).length === 3, 'two keys are revoked')
  t.deepEqual(await names(bensKeys), ['dora', 'eve', 'website'])
  t.true(eve.managed.isSelfRemoved)
  t.deepEqual(await names(evesKeys), ['ben'])

  await invite('finn')
  const keysAhead = new Keys(join(network.dir, 'anna-keys.json'), () => Date.now() + DAY_MS)
  await keysAhead.add({ name: 'finn', services: [] }, 'key')
  follow(admin, keysAhead)
  await admin.memberAdmin.remove('finn')
  await until(async () => (await names(keysAhead)).length === 0, 'a key is revoked although its date is later')
})
