import type { Connection } from '@libp2p/interface'
import test from 'ava'
import { createGossipRepair, type GossipRepairNode } from './gossip-repair.ts'
import { PROFILES } from '../profile.ts'

function setUp(protocols: string[], options: { ageMs?: number; hears?: boolean; identifyFails?: boolean } = {}) {
  const did: string[] = []
  const connection = {
    id: 'c',
    remotePeer: 'p',
    status: 'open',
    timeline: { open: Date.now() - (options.ageMs ?? 60_000) },
    close: async () => void did.push('close')
  } as unknown as Connection
  const node = {
    getConnections: () => [connection],
    peerStore: { get: async () => ({ protocols }) },
    services: {
      storeErrors: { log: () => undefined },
      identify: {
        identify: async () => {
          did.push('identify')
          if (options.identifyFails) throw new Error('timeout')
        }
      }
    }
  } as unknown as GossipRepairNode
  const repair = createGossipRepair(node, { hasStreamFrom: () => options.hears ?? false }, PROFILES.public)
  return { did, check: repair.check }
}

const cases: Array<[string, Parameters<typeof setUp>, string[]]> = [
  ['a connection with gossip is left alone', [['/meshsub/1.2.0'], { hears: true }], []],
  ['a new connection is left alone', [[], { ageMs: 1000 }], []],
  ['a connection to a gossip peer that cannot be heard is closed', [['/meshsub/1.2.0']], ['close']],
  ['a peer without gossip is left alone', [['/swarm/ping/1.0.0']], []],
  ['a peer that was never identified is identified', [[]], ['identify']],
  ['a connection is closed if its peer cannot be identified', [[], { identifyFails: true }], ['identify', 'close']]
]
for (const [name, given, expected] of cases) {
  test(name, async (t) => {
    const { did, check } = setUp(...given)
    await check()
    t.deepEqual(did, [], 'nothing happens at the first check')
    await check()
    t.deepEqual(did, expected)
  })
}
