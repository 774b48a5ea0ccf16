import test from 'ava'
import { GoodPeers, MAX_GOOD_PEERS } from './joining-memory.ts'

/** As many as are remembered. */
function full(worth: number): GoodPeers {
  const peers = new GoodPeers()
  for (let at = 0; at < MAX_GOOD_PEERS; at++) peers.load(`old-${at}`, worth)
  return peers
}

test('a newcomer takes a place only when it has proved better than somebody who has one', (t) => {
  const peers = full(2)
  t.deepEqual(peers.met('new'), [])
  t.deepEqual(peers.met('new'), [])
  t.deepEqual(peers.met('new'), [
    ['old-0', 0],
    ['new', 3]
  ])
  t.is(peers.list().length, MAX_GOOD_PEERS)
  t.is(peers.list()[0], 'new')
})

test('silence alone makes nobody forget a peer', (t) => {
  const peers = full(8)
  for (let again = 0; again < 20; again++) for (const peer of peers.list()) peers.doubted(peer)
  t.is(peers.list().length, MAX_GOOD_PEERS)
  peers.met('new')
  t.deepEqual(peers.met('new').length, 2, 'but then a better one needs little')
})

test('peers that are met often come first', (t) => {
  const peers = new GoodPeers()
  for (const peer of ['a', 'b', 'c', 'b', 'c', 'c']) peers.met(peer)
  t.deepEqual(peers.list(), ['c', 'b', 'a'])
  t.deepEqual(peers.doubted('stranger'), [])
})
