import { hash } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import { maintainer } from '../../../protocol/network/_maintainers.ts'
import { encodeExclusions } from '../../../protocol/network/file-exclusions.ts'
import { connected, makeNode, until } from '../p2p/_net.ts'
import type { SwarmLibp2p } from '../p2p/swarm-libp2p.ts'
import { filesIn, scratch, version } from './_files.ts'
import { exchangeFiles } from './exchange.ts'

/** A node with its network file, which has joined through `first`. */
async function makeMember(t: ExecutionContext, first?: { addrs: () => string[] }) {
  const composed: SwarmLibp2p[] = []
  const { p2p } = await makeNode({
    bootstrap: first?.addrs() ?? [],
    onComposed: (node) => void composed.push(node)
  })
  const files = filesIn(scratch(t))
  const exchange = exchangeFiles(composed[0] as SwarmLibp2p, files)
  t.teardown(async () => {
    await exchange.stop()
    await p2p.stop()
  })
  await p2p.start()
  await exchange.start()
  if (first !== undefined) await until(() => connected(p2p) > 0, 'the node has joined')
  return { p2p, files, exchange }
}

test('a new version reaches nodes over others, with its exclusions, and those that join later', async (t) => {
  const first = await makeMember(t)
  const second = await makeMember(t, first.p2p)
  const third = await makeMember(t, first.p2p)
  const excluded = maintainer(70).peer
  const list = encodeExclusions([{ peer: excluded, why: 'junk', untilMs: Date.now() + 60_000 }])
  const next = version(2, { madeAt: Date.now(), endsAt: Date.now() + 1e9, exclusions: hash('sha256', list, 'buffer') })
  second.files.take([{ ...next, list }])
  await until(() => third.files.isExcluded(excluded), 'the third node has the version and its list')
  const late = await makeMember(t, third.p2p)
  await until(() => late.files.isExcluded(excluded), 'so has a newcomer')
  t.is(late.files.newest.version, 2)
})

test('whoever was away gets all versions, also more than fit into one answer', async (t) => {
  const first = await makeMember(t)
  first.files.take(Array.from({ length: 20 }, (_, before) => version(before + 2)))
  const second = await makeMember(t, first.p2p)
  await until(() => second.files.newest.version === 21, 'all versions are there')
  t.deepEqual(second.files.newest, first.files.newest)
})

test('a node notices that most of its peers have a version that nobody gives to it', async (t) => {
  const first = await makeMember(t)
  const liars = await Promise.all([1, 2, 3].map(async () => await makeMember(t, first.p2p)))
  t.is(first.exchange.withheld(), undefined)
  for (const { files } of liars) {
    Object.defineProperty(files, 'newest', { value: { ...files.newest, version: 7 } })
    files.versionsAfter = () => []
  }
  await Promise.all(liars.map(async ({ exchange }) => await exchange.ask()))
  await until(() => first.exchange.withheld() !== undefined, 'the node notices it')
  t.deepEqual(first.exchange.withheld(), { version: 7, peers: 3 })
})
