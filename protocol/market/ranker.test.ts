import test from 'ava'
import { bidOf, needsOf, sha256, versions } from '../requester/_script.ts'
import { chooseGroup } from './gang.ts'
import { createCompletionRanker, DEFAULT_MARKET_VIEW, transferMs } from './ranker.ts'

const ranker = createCompletionRanker(sha256)
const received = (peer: string, over: Parameters<typeof bidOf>[0] = {}) => ({ peer, bid: bidOf(over), atMonoMs: 0 })
const order = (bids: Array<ReturnType<typeof received>>, needs = needsOf()) =>
  ranker.rank(bids, needs, 'j-1').map((row) => row.peer)

test('a provider that is ready is ranked above a cheaper one that is not', (t) => {
  const cheap = received('cheap', { startWaitMs: 20_000, priceMicroPerGpuHour: 1 })
  const ready = received('ready', { startWaitMs: 0, priceMicroPerGpuHour: 1_000_000 })
  t.deepEqual(order([cheap, ready]), ['ready', 'cheap'])
})

test('of two providers that are ready at the same time, the cheaper one is ranked first', (t) => {
  const dear = received('dear', { startWaitMs: 10, priceMicroPerGpuHour: 2 })
  const cheap = received('cheap', { startWaitMs: 700, priceMicroPerGpuHour: 1 })
  t.deepEqual(order([dear, cheap]), ['cheap', 'dear'])
})

test('the time to transfer the archive counts', (t) => {
  const slow = received('slow', { transferBytesPerSecond: 100_000 })
  const fast = received('fast', { transferBytesPerSecond: 10_000_000, priceMicroPerGpuHour: 5 })
  t.deepEqual(order([slow, fast], needsOf({ archiveBytes: 1_000_000 })), ['fast', 'slow'])
  t.is(transferMs(1_000_000, 0), 1_000)
})

test('ties are ordered by a hash of job and peer, the same each time and different between jobs', (t) => {
  const bids = ['a', 'b', 'c', 'd'].map((peer) => received(peer))
  const firsts = new Set(
    Array.from({ length: 40 }, (_, i) => ranker.rank(bids, needsOf(), `j-${i}`).map((row) => row.peer)[0])
  )
  t.deepEqual([...firsts].sort(), ['a', 'b', 'c', 'd'])
  t.deepEqual(order(bids), order([...bids].reverse()))
})

test('a friend wins an equal bid, but not against a cheaper stranger', (t) => {
  const view = { ...DEFAULT_MARKET_VIEW, isTrusted: (peer: string) => peer === 'friend' }
  const winners = (priceMicroPerGpuHour: number): Set<string | undefined> => {
    const bids = [received('stranger', { priceMicroPerGpuHour }), received('friend', { priceMicroPerGpuHour: 2 })]
    return new Set(Array.from({ length: 40 }, (_, i) => ranker.rank(bids, needsOf(), `j-${i}`, view)[0]?.peer))
  }
  t.deepEqual(winners(2), new Set(['friend']))
  t.deepEqual(winners(1), new Set(['stranger']))
})

test('a gang has one minor version of Ray and of Python: the group wins whose slowest member is ready first', (t) => {
  const old = { ...versions, ray: '2.59.1' }
  const bids = [
    received('a', { startWaitMs: 0 }),
    received('b', { startWaitMs: 9_000 }),
    received('c', { startWaitMs: 1_000, versions: old }),
    received('d', { startWaitMs: 2_000, versions: old }),
    received('e', { startWaitMs: 0, versions: { ...versions, python: '3.12.1' } })
  ]
  const choice = chooseGroup(ranker.rank(bids, needsOf({ nodes: 2 }), 'j-1'), 2, needsOf())
  t.deepEqual(
    choice?.ranked.map((row) => row.peer),
    ['c', 'd']
  )
  t.is(choice?.excludedByVersions, 3)
  t.is(chooseGroup(ranker.rank(bids, needsOf({ nodes: 3 }), 'j-1'), 3, needsOf()), undefined)
  const withoutRay = needsOf({ ray: 'none' })
  t.is(chooseGroup(ranker.rank(bids, withoutRay, 'j-1'), 4, withoutRay)?.excludedByVersions, 1, 'all with Python 3.11')
})

test('members of a gang may have different patch versions', (t) => {
  const bids = [received('a'), received('b', { versions: { ...versions, ray: '2.60.3', python: '3.11.9' } })]
  t.is(chooseGroup(ranker.rank(bids, needsOf(), 'j-1'), 2, needsOf())?.ranked.length, 2)
})

test('with a requirements file all members of a gang have the same architecture', (t) => {
  const arm = { ...versions, arch: 'arm64' }
  const bids = [received('a'), received('b', { versions: arm }), received('c', { startWaitMs: 9_000 })]
  const plain = needsOf({ nodes: 2 })
  t.is(chooseGroup(ranker.rank(bids, plain, 'j-1'), 2, plain)?.ranked.length, 3)
  const withFile = needsOf({ nodes: 2, requirements: 'ab'.repeat(32) })
  const choice = chooseGroup(ranker.rank(bids, withFile, 'j-1'), 2, withFile)
  t.deepEqual(
    choice?.ranked.map((row) => row.peer),
    ['a', 'c']
  )
  t.is(choice?.excludedByVersions, 1)
  t.is(chooseGroup(ranker.rank(bids, withFile, 'j-1'), 3, withFile), undefined)
})

test('a gang has several architectures if too few have the same, and all know such locks', (t) => {
  const able = { ...versions, mixedArch: true }
  const bids = [
    received('a', { versions: able }),
    received('b', { versions: { ...able, arch: 'arm64' } }),
    received('c', { versions, startWaitMs: 9_000 }),
    received('d', { versions: { ...able, arch: 'arm64', python: '3.12' } })
  ]
  const needs = needsOf({ nodes: 2, requirements: 'ab'.repeat(32) })
  const choose = (some: typeof bids, nodes = 2) =>
    chooseGroup(ranker.rank(some, needs, 'j-1'), nodes, needs)?.ranked.map(({ peer }) => peer)
  t.deepEqual(choose(bids), ['a', 'c'], 'one architecture is better, even if it takes longer')
  t.deepEqual(choose(bids.slice(0, 2)), ['a', 'b'])
  t.is(choose(bids, 3), undefined, 'c would make a lock for itself alone')
})
