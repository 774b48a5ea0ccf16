import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { DeputyKey } from './deputy-key.ts'
import { UNREACHABLE } from './request.ts'

test('each machine learns of a revocation once, even if it was offline or is a later friend', async (t) => {
  const { peer: self, sign } = createIdentity()
  const file = join(await scratch(t), 'deputy-key.json')
  const world = { monoMs: 0, providers: ['anna', 'ben'], offline: ['ben'], told: [] as string[] }
  const open = (): DeputyKey =>
    new DeputyKey({
      file,
      self,
      sign,
      network: 'swarm',
      managed: { id: undefined, issueTicket: () => new Uint8Array(), revokeTickets: () => {} },
      monoMs: () => world.monoMs,
      providers: () => world.providers,
      send: async (peer) => (world.offline.includes(peer) ? UNREACHABLE : void world.told.push(peer))
    })
  const key = open()
  await key.revoke()
  t.deepEqual(world.told, [], 'there is no key yet')
  key.issue([], [])
  await key.revoke()
  t.deepEqual(world.told, ['anna'])
  Object.assign(world, { offline: [], monoMs: 60_000 })
  await key.sendRevocations()
  t.deepEqual(world.told, ['anna', 'ben'])
  world.providers.push('carl')
  await open().sendRevocations()
  t.deepEqual(world.told, ['anna', 'ben', 'carl'])
})
