import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { DeputyKey } from './deputy-key.ts'

test('each machine learns of a revocation once, even if it was offline or is a later friend', async (t) => {
  const { peer: self, sign } = createIdentity()
  const file = join(await scratch(t), 'deputy-key.json')
  const world = { providers: ['anna', 'ben'], offline: ['ben'], told: [] as string[] }
  const open = (): DeputyKey =>
    new DeputyKey({
      file,
      self,
      sign,
      network: 'swarm',
      managed: { id: undefined, issueTicket: () => new Uint8Array(), revokeTickets: () => {} },
      providers: () => world.providers,
      send: async (peer) => (world.offline.includes(peer) ? 'offline' : void world.told.push(peer))
    })
  const key = open()
  await key.revoke()
  t.deepEqual(world.told, [], 'there is no key yet')
  key.issue([])
  await key.revoke()
  t.deepEqual(world.told, ['anna'])
  world.offline = []
  await key.outbox.retry()
  t.deepEqual(world.told, ['anna', 'ben'])
  world.providers.push('carl')
  await open().outbox.retry()
  t.deepEqual(world.told, ['anna', 'ben', 'carl'])
})
