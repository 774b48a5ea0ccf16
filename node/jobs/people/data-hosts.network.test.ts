import test from 'ava'
import type { HostPolicy } from '../../files/web/host-policy.ts'
import { doubleWork, TestNetwork } from '../running/_network.ts'

test('by default only the owner and friends may name hosts, and a change applies at once', async (t) => {
  const stage = { program: async () => 0 }
  const policies = new Map<string, HostPolicy | undefined>()
  const network = await TestNetwork.create(t, stage, {
    work(context) {
      policies.set(context.self, context.hostPolicy)
      return doubleWork(stage)(context)
    }
  })
  const ben = await network.start('ben', 'provider')
  const anna = await network.start('anna', 'requester')
  const allowed = (): string[] => [ben, anna].map(({ peer }) => policies.get(ben.peer)!.hostsFor(peer).join())
  t.deepEqual(allowed(), ['on', ''])
  await anna.people.join(ben.people.invite('anna', Date.now() + 60_000))
  t.deepEqual(allowed(), ['on', 'on'])
  ben.people.ban('anna')
  t.deepEqual(allowed(), ['on', ''])
  t.like(await ben.provider.set({ dataHosts: ['off'] }), { dataHosts: ['off'] })
  t.deepEqual(allowed(), ['off', 'off'])
})
