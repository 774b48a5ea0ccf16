import test from 'ava'
import { until } from '../../machine/privileged/host/wait.ts'
import { TokenNode, type TokenNodeOptions } from './token-node.ts'

test('the last state of a pool that no longer checks in is marked as outdated', async (t) => {
  const machines = [{ peer: 'pool', addrs: [], pool: { busy: 1 } }]
  const tokens = new TokenNode({
    own: { view: [{ machines }], machines, drop: () => {} },
    p2p: { peers: () => [], learn: () => {} },
    client: { service: () => Promise.reject(new Error('offline')) },
    stateOf: () => ({ requester: { jobs: {} } }),
    attestation: { sweep: () => {} },
    checkInMs: 5
  } as unknown as TokenNodeOptions)
  const problem = (): string => tokens.view[0]?.machines[0]?.pool?.problem ?? ''
  tokens.start()
  t.teardown(() => tokens.stop())
  t.is(problem(), '')
  t.true(await until(() => problem().includes('does not answer'), 30_000, 5))
})
