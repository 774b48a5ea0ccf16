import test from 'ava'
import { createRng } from '../rng.ts'
import { samplePeers, isBusy, MAX_REFERRED_PEERS, mayStay } from './admission.ts'

test('a node sends newcomers on above 80 % of its connections, and keeps the last ones for those who need it', (t) => {
  t.deepEqual([isBusy(240, 300), isBusy(241, 300)], [false, true])
  t.deepEqual([mayStay(285, 300, false), mayStay(286, 300, false), mayStay(299, 300, true)], [true, false, true])
})

test('of 100 peers in one part of the internet and 15 elsewhere, one and the 15 are named', (t) => {
  const seed = Number(process.env['SWARM_SEED'] ?? 1)
  const crowd = Array.from({ length: 100 }, (_, at) => ({ network: '45.1', at }))
  const others = Array.from({ length: 15 }, (_, at) => ({ network: `46.${at}`, at }))
  const named = samplePeers([...crowd, ...others], createRng(seed))
  t.is(named.length, MAX_REFERRED_PEERS)
  t.is(named.filter(({ network }) => network === '45.1').length, 1, `seed ${seed}`)
})
