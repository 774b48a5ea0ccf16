import type { Connection } from '@libp2p/interface'
import test from 'ava'
import { createGossipRepair, type GossipRepairNode } from './gossip-repair.ts'
import { PROFILES } from '../profile.ts'

function setUp(
  protocols: string[],
  options: { ageMs?: number; hears?: boolean; identifyFails?: boolean; isUnknown?: boolean } = {}
) {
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
    addEventListener: (_: string, listener: (event: unknown) => void) => {
      if (options.isUnknown !== true) listener({ detail: { connection } })
    },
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
  ['a peer that was never identified is identified', [[], { isUnknown: true }], ['identify']],
  ['it is identified also if its gossip arrives', [['/meshsub/1.2.0'], { isUnknown: true, hears: true }], ['identify']],
  [
    'a connection is closed if its peer cannot be identified',
    [[], { isUnknown: true, identifyFails: true }],
    ['identify', 'close']
  ]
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
