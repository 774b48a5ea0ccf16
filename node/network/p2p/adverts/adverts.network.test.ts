import { type LengthPrefixedStream, lpStream } from '@libp2p/utils'
import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { advertBody, needs, unit } from '../../../../protocol/advert/_adverts.ts'
import { advertKeys, capabilityKey } from '../../../../protocol/advert/keys.ts'
import { sealEnvelope } from '../../../../protocol/messages/envelope.ts'
import {
  advertOf,
  connected,
  makeNet,
  makeNode,
  makeStranger,
  network,
  stopAll,
  type TestNode,
  until
} from '../_net.ts'
import { ADVERT_PROTOCOL, type AdvertRequest, decodeReply, encodeRequest } from './advert-wire.ts'
import { sortByDistance } from '../closest.ts'
import { createIdentity } from '../identity.ts'

const soon = () => AbortSignal.timeout(60_000)
let nodes: TestNode[] = []
/** How far the clock of all nodes is ahead. */
let aheadMs = 0
const wallMs = () => Date.now() + aheadMs

test.serial.before(async () => {
  // Nodes that know all others agree on who is closest to a key.
  nodes = await makeNet(8, { wallMs }, 7)
})
test.after.always(() => stopAll(nodes))

/** Some nodes to ask from. */
const some = (): TestNode[] => [0, 5, 7].map(at)
const at = (i: number): TestNode => nodes[i] as TestNode
/** Looks up adverts. If this host stood still, answers of living holders came too late, and it asks again. */
const lookUp = async (from: TestNode, asked = needs(), limit = 300, provider?: string) => {
  const isLate = (reason: string) => reason.startsWith('walk ') || nodes.some(({ p2p }) => reason.includes(p2p.self))
  for (;;) {
    const result = await from.p2p.lookup(asked, limit, soon(), provider === undefined ? [] : [provider])
    if (!result.failed.some(isLate)) return result
  }
}
const found = async (from: TestNode, asked = needs(), limit = 300) =>
  (await lookUp(from, asked, limit)).candidates.map(({ peer }) => peer).sort()
/** Stores an advert at so many holders. Each of them may be too late to say that it has the advert. */
const store = async (node: TestNode, advert: Uint8Array, holders = 5) =>
  await until(async () => (await node.p2p.advertise(advert)) >= holders, `${holders} hold the advert`)

test.serial('every node finds all live adverts that fit, and holders do the matching', async (t) => {
  const providers = nodes.slice(0, 6)
  const bodies = providers.map((_, i) => ({
    seq: 10,
    units: [unit(i < 3 ? 'a100' : 'h100', i === 0 ? 40 : 80)],
    region: i % 2 === 0 ? 'eu' : 'us'
  }))
  for (const [i, node] of providers.entries()) await store(node, advertOf(node, bodies[i]))
  const ids = (...of: number[]) => of.map((i) => at(i).p2p.self).sort()
  for (const node of some()) {
    t.deepEqual(await found(node), ids(0, 1, 2, 3, 4, 5))
    t.deepEqual(await found(node, needs({ models: ['a100'], minMemoryGb: 80 })), ids(1, 2))
    t.deepEqual(await found(node, needs({ models: ['a100', 'h100'] }, { region: 'eu' })), ids(0, 2, 4))
  }
  const result = await lookUp(at(7), needs({ minMemoryGb: 500 }))
  t.deepEqual([result.candidates, result.seen, result.matched, result.failed], [[], 6, 0, []])
  t.like(result.unfit, [{ code: 'gpu-memory', count: 6 }], 'the result says why')
  t.regex(result.unfit[0]?.example ?? '', /^gpus: asked 500GB\.\., have [48]0GB$/)
  const { unfit } = await lookUp(at(7), needs({ minMemoryGb: 500 }), 32, at(0).p2p.self)
  t.like(unfit, [{ code: 'gpu-memory', count: 5 }], 'a provider that is asked itself gives its own reason')
  t.deepEqual((await lookUp(at(7))).unfit, [], 'reasons are only collected if none fits')
})

test.serial('every holder refuses an outdated advert, whoever stores it', async (t) => {
  const owner = at(0)
  const thief = at(6)
  const old = advertOf(owner, { seq: 11, priceMicroPerGpuHour: 1 })
  const newest = advertOf(owner, { seq: 12, priceMicroPerGpuHour: 9 })
  const raw = await rawNode()
  const key = capabilityKey('gpu', '')
  const closest = sortByDistance(
    key,
    nodes.map(({ p2p }) => p2p.self)
  ).slice(0, 5)
  const hasNewest = async (peer: string) =>
    (await raw.get(peer, [key])).adverts.some((advert) => Buffer.from(advert).equals(newest))
  await until(async () => {
    await owner.p2p.advertise(newest)
    return (await Promise.all(closest.map(hasNewest))).every(Boolean)
  }, 'the closest nodes have the newest advert')
  // If a holder answers the thief too late, the thief asks one of the others.
  for (const { p2p } of nodes) await raw.put(p2p.self, [key], newest)
  await t.throwsAsync(thief.p2p.advertise(new Uint8Array([1, 2, 3])), { message: /not valid/ })
  t.is(await thief.p2p.advertise(old), 0, 'no holder takes it')
  for (const { p2p } of nodes) t.deepEqual((await raw.put(p2p.self, [key], old)).refused, [{ key, reason: 'old' }])
  await raw.stop()
  const price = async (node: TestNode) =>
    (await lookUp(node)).candidates.find(({ peer }) => peer === owner.p2p.self)?.advert.body.priceMicroPerGpuHour
  for (const node of some()) t.is(await price(node), 9)
})

test.serial('expired adverts are no longer found, and a tombstone removes one at once', async (t) => {
  const short = at(3)
  const gone = at(4)
  await store(short, advertOf(short, { seq: 20, ttlMs: 500_000 }))
  t.true((await found(at(6))).includes(short.p2p.self))
  await store(gone, advertOf(gone, { seq: 20, ttlMs: 0, units: [] }), nodes.length)
  for (const node of some()) t.false((await found(node)).includes(gone.p2p.self))
  aheadMs = 400_000
  t.true((await found(at(6))).includes(short.p2p.self))
  aheadMs = 501_000
  for (const node of some()) t.false((await found(node)).includes(short.p2p.self))
  aheadMs = 0
})

test.serial('more than 32 adverts arrive in pages, each once, and invalid ones are refused', async (t) => {
  const ask = at(6)
  const strangers = Array.from({ length: 70 }, () => createIdentity())
  const body = advertBody({ units: [unit('l4', 24)], region: '' })
  const keys = advertKeys(body)
  const issuedAt = Date.now()
  const seal = ({ peer, sign }: (typeof strangers)[number]) =>
    sealEnvelope({ from: peer, issuedAt, expiresAt: issuedAt + 600_000, body }, { network, sign })
  const holders = sortByDistance(
    capabilityKey('l4', ''),
    nodes.map(({ p2p }) => p2p.self)
  ).slice(0, 3)
  const raw = await rawNode()
  for (const holder of holders) for (const stranger of strangers) await raw.put(holder, keys, seal(stranger))
  const forged = seal(strangers[0] as (typeof strangers)[number])
  forged[forged.length - 1] = (forged.at(-1) as number) ^ 1
  t.regex(JSON.stringify((await raw.put(holders[0] as string, keys, forged)).refused), /signature/)
  await raw.stop()
  t.deepEqual(await found(ask, needs({ models: ['l4'] })), strangers.map(({ peer }) => peer).sort())
  t.is((await found(ask, needs({ models: ['l4'] }), 10)).length, 10)
})

test.serial('holders send samples that differ, and the cheapest adverts on request', async (t) => {
  const asked = needs({ models: ['t4'] })
  const raw = await rawNode()
  const issuedAt = Date.now()
  for (let price = 1; price <= 24; price++) {
    const { peer, sign } = createIdentity()
    const body = advertBody({ units: [unit('t4', 16)], priceMicroPerGpuHour: price })
    const advert = sealEnvelope({ from: peer, issuedAt, expiresAt: issuedAt + 600_000, body }, { network, sign })
    for (const holder of some()) await raw.put(holder.p2p.self, [capabilityKey('t4', '')], advert)
  }
  const sample = { allUpTo: 4, cheapestFirst: false }
  const reply = await raw.ask(at(0).p2p.self, {
    get: { keys: [capabilityKey('t4', '')], needs: asked, limit: 2, cursor: '', sample }
  })
  await raw.stop()
  t.deepEqual([reply.adverts.length, reply.matched], [2, 24])
  const reached = new Set<string>()
  await until(async () => {
    for (const peer of await found(at(6), asked, 12)) reached.add(peer)
    return reached.size === 24
  }, 'every provider was in a sample')
  const { candidates, matched } = await at(6).p2p.lookup(asked, 3, soon(), [], true)
  t.deepEqual([candidates.map(({ advert }) => advert.body.priceMicroPerGpuHour), matched], [[1, 2, 3], 24])
})

test.serial('dead holders hide no advert', async (t) => {
  const owner = at(1)
  await store(owner, advertOf(owner, { seq: 30, units: [unit('v100', 32)], region: '' }))
  const order = sortByDistance(
    capabilityKey('v100', ''),
    nodes.map(({ p2p }) => p2p.self)
  )
  const victims = order.filter((peer) => peer !== owner.p2p.self && peer !== at(7).p2p.self).slice(0, 2)
  const dead = nodes.filter(({ p2p }) => victims.includes(p2p.self))
  nodes = nodes.filter((node) => !dead.includes(node))
  await stopAll(dead)
  const asker = nodes.at(-1) as TestNode
  t.deepEqual(await found(asker, needs({ models: ['v100'] })), [owner.p2p.self])
})

test.serial('a lone node finds itself, and its advert spreads when peers arrive', async (t) => {
  const lone = await makeNode()
  await lone.p2p.start()
  t.is(await lone.p2p.advertise(advertOf(lone)), 1)
  t.deepEqual(await found(lone), [lone.p2p.self])
  const a = await makeNode({ bootstrap: lone.p2p.addrs() })
  const b = await makeNode({ bootstrap: lone.p2p.addrs() })
  await Promise.all([a.p2p.start(), b.p2p.start()])
  t.teardown(() => stopAll([lone, a, b]))
  await until(() => connected(lone.p2p) === 2, 'joined')
  await until(async () => (await found(a)).includes(lone.p2p.self), 'found')
  const bank = await rawNode(a, b)
  t.teardown(bank.stop)
  await until(
    async () => (await bank.get(b.p2p.self, advertKeys(advertBody()))).adverts.length === 1,
    'held by another'
  )
})

test.serial('an aborted lookup returns what it has found', async (t) => {
  const aborted = AbortSignal.abort(new Error('enough'))
  const result = await at(2).p2p.lookup(needs(), 32, aborted)
  t.true(Array.isArray(result.candidates))
})

/** A peer that sends raw advert requests. */
async function rawNode(...others: TestNode[]) {
  const { node, stop } = await makeStranger()
  const addressOf = (peer: string) =>
    multiaddr([...nodes, ...others].find(({ p2p }) => p2p.self === peer)?.p2p.addrs()[0])
  const streams = new Map<string, LengthPrefixedStream>()
  const ask = async (peer: string, request: AdvertRequest) => {
    const stream = streams.get(peer) ?? lpStream(await node.dialProtocol(addressOf(peer), ADVERT_PROTOCOL))
    streams.set(peer, stream)
    await stream.write(encodeRequest(request))
    return decodeReply((await stream.read()).subarray())
  }
  return {
    ask,
    put: (peer: string, keys: string[], advert: Uint8Array) => ask(peer, { put: { keys, advert } }),
    get: (peer: string, keys: string[]) => ask(peer, { get: { keys, needs: needs(), limit: 32, cursor: '' } }),
    stop
  }
}

test.serial('two machines with the same key learn of each other from those who hold their adverts', async (t) => {
  const identity = createIdentity()
  const seen = new Set<string>()
  const bootstrap = nodes.flatMap(({ p2p }) => p2p.addrs())
  /** A machine with the key, and its advert, which others hold by now. */
  const join = async (name: string, seq: number) => {
    const onForeignAdvert = ({ body }: { body: { name: string } }) => void seen.add(body.name)
    const node = await makeNode({ identity, wallMs, bootstrap, onForeignAdvert })
    t.teardown(() => node.p2p.stop())
    await node.p2p.start()
    const advert = advertOf(node, { seq, name })
    await store(node, advert)
    return { node, advert }
  }
  const first = await join('first', 20)
  const copy = await join('copy', 21)
  // The first one may know of the copy by now, since each stores its advert again at times.
  t.false(seen.has('first'), 'the newer one meets no resistance')
  const learns = async ({ node, advert }: typeof first, of: string) =>
    await until(async () => {
      await node.p2p.advertise(advert)
      return seen.has(of)
    }, `it learns of ${of}`)
  await learns(first, 'copy')
  t.false(seen.has('first'))
  await store(first.node, advertOf(first.node, { seq: 22, name: 'first' }))
  await learns(copy, 'first')
})
