import test from 'ava'
import { describeReach } from './reach.ts'

const HOME = { udp: '', seenAs: '203.0.113.7', isPublic: false, relays: ['r1', 'r2'], connectedPeers: 3 } as const
const ALONE = { udp: '', isPublic: false, relays: [], connectedPeers: 0 } as const

const CASES = [
  ['nobody was met yet', ALONE, 'not known yet: no peer is connected'],
  ['only nodes in a LAN were met', { ...ALONE, connectedPeers: 2 }, /^from the local network;/],
  [
    'a public address',
    { ...ALONE, isPublic: true, udp: 'open' },
    'at a public address: others reach this node directly'
  ],
  [
    'a public address in a network that meets in public',
    { ...ALONE, isPublic: true, udp: 'open', publicDht: { isUsed: true } },
    /directly; its address is listed .*--no-public-dht/
  ],
  [
    'nobody was met, and it is known why',
    { ...ALONE, publicDht: { isUsed: true, problem: 'no response over UDP' } },
    /no peer is connected, and no response over UDP$/
  ],
  [
    'a forwarded port',
    { ...HOME, isPublic: true, forwardedPort: 4101 },
    /^behind a router that forwards port 4101: .*directly$/
  ],
  [
    'a router that keeps ports',
    { ...HOME, udp: 'easy' },
    'behind a router that allows hole punching: multi-node jobs work; relays: 2'
  ],
  ['a router that changes ports', { ...HOME, udp: 'hard' }, /multi-node jobs work through relays; relays: 2$/],
  ['blocked UDP', { ...HOME, udp: 'none' }, /blocks UDP: .* TCP streams; relays: 2$/],
  ['blocked UDP at a public address', { ...ALONE, isPublic: true, udp: 'none' }, /UDP is blocked: .* TCP streams$/],
  ['no relay', { ...HOME, udp: 'easy', relays: [] }, /no relay found yet: others cannot reach this node$/]
] as const

for (const [what, facts, expected] of CASES)
  test(`one line says how a node is reached: ${what}`, (t) => {
    const { text } = describeReach({ ...facts, relays: [...facts.relays] })
    if (typeof expected === 'string') t.is(text, expected)
    else t.regex(text, expected)
  })
