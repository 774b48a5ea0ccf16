import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { planTestnet } from './plan.ts'
import { Testnet } from './testnet.ts'

test('a testnet that an earlier version has started can be opened', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-testnet-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const place = { namespace: 'swt-0a1b2c-n0', address: '10.88.0.1' }
  const node = { index: 0, role: 'provider', name: 'amber-newt', ...place, dataDir: join(dir, 'amber-newt'), env: {} }
  const network = { id: '0a1b2c', bridge: 'swt-0a1b2c-br', places: [place] }
  const state = { plan: { id: '0a1b2c', network, nodes: [node] }, processes: {} }
  writeFileSync(join(dir, 'testnet.json'), JSON.stringify(state))
  const testnet = Testnet.open(dir)
  t.is(testnet.routerOf(testnet.node('amber-newt')), undefined)
  t.throws(() => testnet.node('kelp-puffin'), { message: /the nodes are amber-newt$/ })
})

test('nodes at homes have the settings of people’s own nodes, and only the meeting points are public', (t) => {
  const options = { dir: '/nowhere', providers: 2, requesters: 1, seed: 1 }
  const { network, nodes } = planTestnet({ ...options, homes: { nat: 'mixed' } })
  for (const { env } of nodes)
    for (const name of ['SWARM_PROFILE', 'SWARM_ANNOUNCE', 'SWARM_LISTEN']) t.false(name in env, name)
  t.deepEqual(
    nodes.map(({ role, address }) => [role, address.startsWith('192.168.')]),
    [
      ['provider', true],
      ['provider', true],
      ['requester', true],
      ['meeting-point', false],
      ['meeting-point', false]
    ]
  )
  t.deepEqual(
    network?.routers?.map(({ nat }) => nat),
    ['hard', 'easy', 'easy']
  )
  const lab = planTestnet({ ...options, homes: { nat: 'easy', perHome: 8 }, providers: 9 })
  t.is(lab.network?.routers?.length, 3)
  t.is(lab.nodes.length, 12)
  t.deepEqual(
    lab.network?.places.slice(7, 11).map(({ address, router }) => `${address} ${router}`),
    ['192.168.1.17 0', '192.168.1.10 1', '192.168.1.10 2', '45.3.0.1 undefined']
  )
  const names = (homes = {}): string[] => planTestnet({ ...options, ...homes }).nodes.map(({ name }) => name)
  t.deepEqual(names({ homes: { nat: 'easy' } }).slice(0, 3), names(), 'a seed gives the same providers')
})
