import test from 'ava'
import type { Bid } from '../messages/messages.ts'
import { canMesh, type UdpReport } from '../fit/udp.ts'
import { createRng } from '../rng.ts'
import { bidOf, needsOf, sha256 } from '../requester/_script.ts'
import { chooseGroup } from './gang.ts'
import { createCompletionRanker } from './ranker.ts'

const ranker = createCompletionRanker(sha256)
const OPEN = { udp: 'open' } as const
const EASY = { udp: 'easy' } as const
const HARD = { udp: 'hard' } as const
const NONE = { udp: 'none' } as const
const RELAYED = { udp: 'hard', relays: 2 } as const

/** Chooses among these bidders, of which the first is ready first. */
function choose(said: Array<Partial<Bid>>, nodes: number, apart: string[] = []) {
  const bids = said.map((word, at) => ({
    peer: `p${at}`,
    atMonoMs: 0,
    bid: bidOf({ startWaitMs: at * 1_000, ...word })
  }))
  const needs = needsOf({ nodes })
  const choice = chooseGroup(ranker.rank(bids, needs, 'j-1'), nodes, needs, (a, b) =>
    apart.includes([a, b].sort().join(' '))
  )
  return (
    choice && {
      peers: choice.ranked
        .slice(0, nodes)
        .map(({ peer }) => peer)
        .join(),
      left: choice.excludedByUdp
    }
  )
}

test('two providers can be joined if a packet of one gets in at the other, or a relay is known', (t) => {
  const joins = (a: UdpReport, b: UdpReport): boolean => {
    t.is(canMesh(a, b), canMesh(b, a))
    return canMesh(a, b)
  }
  for (const word of [OPEN, EASY, HARD, {}]) t.true(joins(OPEN, word), JSON.stringify(word))
  for (const word of [OPEN, EASY, HARD, NONE, RELAYED, {}]) t.false(joins(NONE, word), JSON.stringify(word))
  t.true(joins(EASY, EASY))
  t.false(joins(EASY, HARD))
  t.false(joins(HARD, HARD))
  t.true(joins(EASY, RELAYED))
  t.true(joins(HARD, RELAYED))
  t.true(joins(HARD, {}), 'one that does not say is tried')
})

test('a gang has the best providers of which any two can be joined, and the others are counted', (t) => {
  t.deepEqual(choose([NONE, HARD, EASY, OPEN, EASY], 2), { peers: 'p1,p3', left: 3 })
  t.deepEqual(choose([NONE, HARD, EASY, OPEN, EASY], 3), { peers: 'p2,p3,p4', left: 2 })
  t.deepEqual(choose([HARD, HARD, RELAYED], 2), { peers: 'p0,p2', left: 1 })
  t.is(choose([HARD, HARD, EASY], 2), undefined)
  t.deepEqual(choose([NONE, HARD], 1), { peers: 'p0', left: 0 }, 'one provider needs no tunnel')
})

test('a pair that could not be joined is not chosen again, but each of the two is', (t) => {
  t.deepEqual(choose([OPEN, OPEN, OPEN], 2, ['p0 p1']), { peers: 'p0,p2', left: 1 })
  t.deepEqual(choose([OPEN, OPEN, OPEN], 2, ['p0 p1', 'p0 p2']), { peers: 'p1,p2', left: 1 })
  t.is(choose([OPEN, OPEN], 2, ['p0 p1']), undefined)
})

test('if no other gang is possible, providers in one local network are tried whatever their router does', (t) => {
  const at = (address: string): Partial<Bid> => ({ ...HARD, addrs: [`/ip4/${address}/tcp/4101/p2p/x`] })
  t.deepEqual(choose([at('192.168.1.7'), at('192.168.1.8')], 2), { peers: 'p0,p1', left: 0 })
  t.is(choose([at('192.168.1.7'), at('192.168.2.8')], 2), undefined)
  t.is(choose([at('172.17.0.1'), at('172.17.0.1')], 2), undefined, 'one address, two networks')
  t.deepEqual(choose([at('10.0.0.1'), at('10.0.0.2'), OPEN], 2), { peers: 'p0,p2', left: 1 }, 'a sure gang comes first')
})

test('of 256 providers behind all kinds of routers a gang is chosen that can be joined, as large as possible', (t) => {
  const rng = createRng(7)
  const kinds = [OPEN, EASY, HARD, NONE, {}]
  const said = Array.from({ length: 256 }, () => kinds[rng.below(kinds.length)] ?? {})
  const able = said.filter((word) => word !== NONE && word !== HARD).length
  t.is(choose(said, able)?.peers.split(',').length, able)
  t.is(choose(said, able + 1), undefined)
})

test('streams join providers without UDP or WireGuard, but only to others that have streams', (t) => {
  const versions = { ...bidOf({}).versions, features: ['streams'] }
  const [blocked, open] = [NONE, OPEN].map((word) => ({ ...word, versions })) as [Partial<Bid>, Partial<Bid>]
  const rootless = { ...OPEN, versions: { ...versions, lacks: 'wireguard' } }
  t.is(choose([blocked, OPEN, blocked], 2)?.peers, 'p0,p2')
  t.is(choose([rootless, OPEN, open], 2)?.peers, 'p0,p2')
  t.is(choose([rootless, blocked, open], 3)?.peers, 'p0,p1,p2')
  for (const needy of [blocked, rootless]) t.is(choose([needy, OPEN], 2), undefined)
  t.is(choose([blocked, blocked], 2, ['p0 p1']), undefined)
  t.is(choose([blocked, open, open], 2)?.peers, 'p1,p2', 'a gang that needs no relay comes first')
})
