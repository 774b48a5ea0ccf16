import test from 'ava'
import { needs, signedAdvert, unit } from '../../../../protocol/advert/_adverts.ts'
import { KEEP_HOLDERS_MS } from '../../../../protocol/advert/shards.ts'
import { createAdvertStore } from '../../../../protocol/advert/store.ts'
import type { ResourceAdvert, Signed } from '../../../../protocol/messages/messages.ts'
import { createIdentity } from '../identity.ts'
import { type AdvertHolder, type AdvertHolderOptions, createAdvertHolder } from './advert-holder.ts'
import { type AdvertReply, type AdvertRequest, EMPTY_REPLY } from './advert-wire.ts'
import { type AdvertsOptions, createAdverts } from './adverts.ts'

const { signal } = new AbortController()

/** Real publishers, stores and lookups, in a DHT in which each position has its own holders. Prices fall to 1. */
async function setUp(providerCount: number) {
  const state = { nowMs: 0, fetched: 0, walks: 0, fault: (_holder: string): AdvertReply | undefined => undefined }
  const wallMs = () => state.nowMs
  const signed = new Map<Uint8Array, Signed<ResourceAdvert>>()
  const servers = new Map<string, { store: ReturnType<typeof createAdvertStore>; holder: AdvertHolder }>()
  const ask = async (peer: string, request: AdvertRequest) => {
    if (!servers.has(peer)) {
      const store = createAdvertStore()
      servers.set(peer, { store, holder: createAdvertHolder({ store, wallMs } as AdvertHolderOptions) })
    }
    const { store, holder } = servers.get(peer)!
    if ('put' in request) return store.put(signed.get(request.put.advert)!, request.put.keys, wallMs())
    const reply = state.fault(peer) ?? holder.answer(request, 'requester')
    state.fetched += reply.adverts.length
    return reply
  }
  const find = async (position: string) => {
    state.walks++
    return { peers: Array.from({ length: 16 }, (_, at) => `${position} ${at}`), complete: true }
  }
  const node = (self: string) =>
    createAdverts({
      self,
      wallMs,
      ask,
      reader: { open: (bytes: Uint8Array) => ({ advert: signed.get(bytes) }) },
      closest: { find, local: () => [], networkNodes: () => 1000, reset: () => {} },
      restricted: { collect: async () => {}, list: () => [] },
      remembered: () => [],
      remember: () => {}
    } as unknown as AdvertsOptions)
  const providers = Array.from({ length: providerCount }, (_, at) => {
    const { peer } = createIdentity()
    const adverts = node(peer)
    const price = providerCount - at
    const body = { region: '', priceMicroPerGpuHour: price, units: [unit('a100', price === 1 ? 80 : 40)] }
    const publish = async (ttlMs = 600_000) => {
      const advert = signedAdvert(peer, { ...body, seq: ++state.nowMs, ttlMs }, state.nowMs)
      signed.set(advert.bytes!, advert)
      return await adverts.advertise(advert.bytes!)
    }
    return { publish, stop: adverts.stop }
  })
  for (const { publish } of providers) await publish()
  const requester = node('requester')
  const prices = async (limit: number, asked = needs(), byPrice = false) => {
    const { candidates } = await requester.lookup(asked, limit, signal, [], byPrice)
    return candidates.map(({ advert }) => advert.body.priceMicroPerGpuHour)
  }
  const stop = async () => void (await Promise.all(providers.map((provider) => provider.stop())))
  return { state, providers, last: providers.at(-1)!, requester, prices, stop }
}

test.serial('lookups fetch few adverts, and reach all of 600 providers', async (t) => {
  const { state, prices, stop } = await setUp(600)
  t.teardown(stop)
  const reached = new Set<number>()
  for (let round = 0; round < 100; round++) {
    const sample = await prices(20)
    t.is(new Set(sample).size, 20)
    for (const price of sample) reached.add(price)
  }
  t.true(state.fetched / 100 < 50, `${state.fetched} fetched`)
  t.true(reached.size > 400, `${reached.size} reached`)
  state.fetched = 0
  t.is((await prices(40)).length, 40)
  t.true(state.fetched < 400, 'a sample of more than a page')
  t.is((await prices(1024)).length, 600, 'a list')
  t.deepEqual(await prices(20, needs({ minMemoryGb: 80 })), [1], 'a rare GPU')
  t.deepEqual(await prices(5, needs(), true), [1, 2, 3, 4, 5], 'the cheapest')
})

for (const count of [1, 7, 20, 21])
  test.serial(`one honest holder is enough for ${count} providers`, async (t) => {
    const { state, requester, stop } = await setUp(count)
    t.teardown(stop)
    state.walks = 0
    state.fault = (holder) => {
      if (holder.endsWith(' 0')) throw new Error('dead')
      if (holder.endsWith(' 1')) return { ...EMPTY_REPLY, seen: 256, matched: 256 }
      return holder.endsWith(' 4') ? undefined : EMPTY_REPLY
    }
    const { candidates, matched } = await requester.lookup(needs(), 20, signal)
    t.is(candidates.length, Math.min(count, 20))
    if (count < 20) t.is(matched, count)
    t.is(state.walks, 1, 'no shard is read')
  })

test.serial(
  'a provider renews and withdraws in its shard without a walk, and moves up when there is room',
  async (t) => {
    const { state, last, prices, stop } = await setUp(257)
    t.teardown(stop)
    t.true((await prices(1024)).includes(1))
    state.walks = 0
    t.is(await last.publish(), 10)
    await last.publish(0)
    t.is(state.walks, 0)
    t.false((await prices(1024)).includes(1))
    state.nowMs += KEEP_HOLDERS_MS
    await last.publish()
    t.deepEqual(await prices(20), [1])
    state.walks = 0
    t.deepEqual(await prices(20), [1])
    t.is(state.walks, 1)
  }
)

test.serial('shards are still read after many have left, and a tombstone reaches an earlier shard', async (t) => {
  const { state, providers, last, prices, stop } = await setUp(257)
  t.teardown(stop)
  state.nowMs += KEEP_HOLDERS_MS - 10_000
  for (const { publish } of [...providers.slice(0, 100), last]) await publish()
  t.deepEqual(await prices(20, needs({ minMemoryGb: 80 })), [1])
  state.nowMs += 10_000
  await last.publish()
  await last.publish(0)
  t.is((await prices(1024)).length, 100)
})
