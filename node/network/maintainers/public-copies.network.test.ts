import test from 'ava'
import { FIVE, maintainer } from '../../../protocol/network/_maintainers.ts'
import { createVerify } from '../p2p/identity.ts'
import { CLOSED_OUTSIDE, withDhtNodes } from '../p2p/outside.ts'
import { makeDht } from '../p2p/public-dht/_dht.ts'
import { createPublicDht } from '../p2p/public-dht/public-dht.ts'
import { filesIn, scratch, version } from './_files.ts'
import { createPublicCopies } from './public-copies.ts'

test('a node that has missed versions finds them and their seeds in the public DHT, with no maintainer online', async (t) => {
  const small = await makeDht()
  t.teardown(small.stop)
  const memberWith = (files = filesIn(scratch(t))) => {
    const dht = createPublicDht({
      keys: () => [new Uint8Array(20)],
      outside: withDhtNodes(CLOSED_OUTSIDE, small.nodes)
    })
    t.teardown(dht.close)
    return { files, copies: createPublicCopies({ dht, files, verify: createVerify(), isPublic: () => true }) }
  }
  const stays = memberWith()
  const wasAway = memberWith()
  const seeds = [{ peer: maintainer(80).peer, address: '203.0.113.7:4101' }]
  // In version 2 two of five maintainers are new, and one of them has signed.
  const changed = [...FIVE.slice(0, 3), maintainer(90), maintainer(91)]
  const maintainers = changed.map(({ peer }) => peer)
  const second = version(2, { keepers: maintainers, seeds }, [...changed.slice(0, 3), maintainer(90)])
  stays.files.take([second, version(3, { keepers: maintainers, seeds }, changed.slice(2))])
  t.is(stays.files.newest.version, 3)
  await stays.copies.store()
  const found: string[] = []
  await wasAway.copies.source.find((address) => void found.push(String(address)), new AbortController().signal)
  t.is(wasAway.files.newest.version, 3)
  t.deepEqual(found, [`/ip4/203.0.113.7/tcp/4101/p2p/${maintainer(80).peer}`])
})
