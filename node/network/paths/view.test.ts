import test from 'ava'
import { type PairView, describePairPath, relayNameOf } from './view.ts'

const nameOf = () => 'kelp-puffin'
const at = { address: '192.0.2.7', port: 51820 }
const pair: PairView = { peer: 'b', state: 'up', foundMs: 20.7, used: 0, why: 'nearest', mtu: 1280, candidates: [] }

test('people read how two members reach each other, or why they do not', (t) => {
  const words = (over: Partial<PairView>) => describePairPath({ ...pair, ...over }, nameOf)
  t.is(words({ candidates: [{ kind: 'mapped', ...at }] }), 'direct, punched in 21 ms')
  t.is(words({ candidates: [{ kind: 'lan', ...at }] }), 'direct, found in the same network in 21 ms')
  t.is(words({ candidates: [{ kind: 'relay', relay: 'r', ...at }] }), 'relayed by kelp-puffin')
  t.is(words({ candidates: [{ kind: 'relay', relay: 'r', relayName: 'mint-ibex', ...at }] }), 'relayed by mint-ibex')
  t.is(words({ state: 'failed', why: 'UDP is blocked here', candidates: [] }), 'no path: UDP is blocked here')
  t.is(words({ state: 'searching', used: undefined, candidates: [] }), 'searching')
})

test('a relay has the name that it tells, if a node can be called so', (t) => {
  t.deepEqual(relayNameOf('mint-ibex'), { relayName: 'mint-ibex' })
  for (const wrong of ['', 'a'.repeat(33), 'mint\u001b[2J', 'mint ibex', 'mint\n', 7, undefined])
    t.deepEqual(relayNameOf(wrong), {})
})
