import test from 'ava'
import { advertBody } from '../../protocol/advert/_adverts.ts'
import { DuplicateIdentityDetector, twinWarning } from './twin.ts'

const at = (port: number) => `/ip4/10.0.0.${port}/tcp/4001/p2p/P`
const advert = (name: string, addrs: string[]) => ({
  from: 'P',
  issuedAt: 0,
  expiresAt: 1,
  body: { ...advertBody(), name, addrs }
})

test('an advert of another machine under this node’s key names it, its address, and what to do', (t) => {
  let now = 1_000
  const twins = new DuplicateIdentityDetector({ monoMs: () => now, wallMs: () => now })
  twins.recordAdvert(advert('copy', [at(2)]), { name: 'first', addrs: [at(1)] })
  t.deepEqual(twins.view(), { name: 'copy', addrs: [at(2)], seenAt: 1_000 })
  t.regex(
    twinWarning('P', twins.view()!),
    /^copy \(\/ip4\/10.0.0.2\/tcp\/4001\) runs with the same key .*swarm key new/
  )
  const last = advert('copy', [at(2)])
  twins.recordAdvert({ ...last, body: { ...last.body, ttlMs: 0 } }, { name: 'first', addrs: [at(1)] })
  t.is(twins.view(), undefined, 'it says that it has stopped')
  twins.recordAdvert(last, { name: 'first', addrs: [at(1)] })
  now += 3_600_000
  t.is(twins.view(), undefined, 'it is gone or has a key of its own')
})

test('a copy that kept the name is known by its address, and an own advert from before the clock was set back is none', (t) => {
  const twins = new DuplicateIdentityDetector({ monoMs: () => 0, wallMs: () => 0 })
  twins.recordAdvert(advert('first', [at(1)]), { name: 'first', addrs: [at(1), at(3)] })
  t.is(twins.view(), undefined)
  twins.recordAdvert(advert('first', [at(2)]), { name: 'first', addrs: [at(1)] })
  t.like(twins.view(), { name: 'first' })
})

test('a cloned machine is known by the one address that it has for itself', (t) => {
  const shared = ['/ip4/172.17.0.1/tcp/4001/p2p/P', '/ip4/45.3.0.1/tcp/4101/p2p/R/p2p-circuit/p2p/P']
  const twins = new DuplicateIdentityDetector({ monoMs: () => 0, wallMs: () => 0 })
  twins.recordAdvert(advert('first', [at(2), ...shared]), { name: 'first', addrs: [at(1), ...shared] })
  t.like(twins.view(), { name: 'first' })
})

test('answers of two peers to questions that this node has not asked show another machine, too', (t) => {
  let now = 0
  const twins = new DuplicateIdentityDetector({ monoMs: () => now, wallMs: () => now })
  for (const peer of ['A', 'B']) twins.recordUnsolicitedReply(peer)
  t.is(twins.view(), undefined, 'they may be for the run before')
  now = 60_000
  for (const peer of ['A', 'A']) twins.recordUnsolicitedReply(peer)
  t.is(twins.view(), undefined, 'one peer may be wrong')
  twins.recordUnsolicitedReply('B')
  t.regex(twinWarning('P', twins.view()!), /^another machine runs with the same key as this node \(peer P\)/)
  now += 20 * 60_000
  t.is(twins.view(), undefined, 'it is gone or has a key of its own')
})
