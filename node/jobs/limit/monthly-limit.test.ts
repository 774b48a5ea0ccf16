import { readFileSync } from 'node:fs'
import test from 'ava'
import type { PeerState } from '../../../protocol/peer.ts'
import { Script } from '../../../protocol/requester/_script.ts'
import { configFileOf } from '../../core/config/index.ts'
import { NodeErrorCode } from '../../core/errors.ts'
import { scratch } from '../../files/data/_sets.ts'
import { type LimitOptions, openMonthlyLimit } from './monthly-limit.ts'

const FIVE = { micro: 5_000_000, currency: 'USD' }

function open(config: object) {
  const script = new Script()
  const requester = { jobs: {}, accounts: { spent: { '2026-01/USD': 1, '2026-02/USD': 2 } } }
  const limit = openMonthlyLimit({
    config: config as LimitOptions['config'],
    isPrivate: false,
    stateOf: () => ({ requester }) as unknown as PeerState,
    report: (report) => void script.report(report),
    now: () => Date.parse('2026-02-10')
  })
  return { ...limit, enforced: () => script.state.policy?.monthlyLimit }
}

test('a changed limit is enforced at once and after a restart', async (t) => {
  const dataDir = await scratch(t)
  const { set, enforced } = open({ dataDir })
  for (const limit of [FIVE, undefined]) {
    t.deepEqual(set(limit), { month: '2026-02', ...(limit && { limit }), spent: [{ currency: 'USD', micro: 2 }] })
    t.deepEqual(enforced(), limit)
    t.deepEqual(open(JSON.parse(readFileSync(configFileOf(dataDir), 'utf8')) as object).enforced(), limit)
  }
})

test('a node with a project key cannot have a limit', async (t) => {
  const config = { dataDir: await scratch(t), projectKey: 'key' }
  const { set } = open(config)
  t.throws(() => set(FIVE), { code: NodeErrorCode.limitRefused })
  t.throws(() => open({ ...config, monthlyLimit: '5USD' }), { code: NodeErrorCode.limitRefused })
})
