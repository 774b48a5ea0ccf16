import { mock } from 'node:test'
import test from 'ava'
import { advertBody } from '../../../../protocol/advert/_adverts.ts'
import { advertKeys } from '../../../../protocol/advert/keys.ts'
import { createAdvertStore, type PutRefusal } from '../../../../protocol/advert/store.ts'
import { sealEnvelope } from '../../../../protocol/messages/envelope.ts'
import type { ResourceAdvert, Signed } from '../../../../protocol/messages/messages.ts'
import { type AdvertHolderOptions, createAdvertHolder, createAdvertReader } from './advert-holder.ts'
import type { AdvertRequest } from './advert-wire.ts'
import { type AdvertsOptions, createAdverts } from './adverts.ts'
import { createIdentity, createVerify, type Identity } from '../identity.ts'

const MINUTE_MS = 60_000
const self = createIdentity()

function signedAdvert(body: ResourceAdvert, { peer, sign }: Identity): Signed<ResourceAdvert> {
  const signed = { from: peer, issuedAt: Date.now(), expiresAt: Date.now() + 600_000, body }
  return { ...signed, bytes: sealEnvelope(signed, { network: 'test', sign }) }
}
const HOLDERS = ['a', 'b', 'c', 'd', 'e', 'f']

/** `createAdverts` with holders that answer as `answer` says. `asked` counts the requests to other nodes. */
function setUp(
  answer: (holder: string) => PutRefusal | undefined | Promise<PutRefusal | undefined>,
  holders = HOLDERS
) {
  const body = advertBody({ seq: 1 })
  const advert: Signed<ResourceAdvert> = {
    from: 'self',
    issuedAt: 0,
    expiresAt: 600_000,
    body,
    bytes: new Uint8Array(1)
  }
  const counted = { asked: 0 }
  const options = {
    self: 'self',
    wallMs: () => 0,
    reader: { open: () => ({ advert }), knows: () => true },
    closest: {
      find: async () => ({ peers: [...holders], complete: true }),
      networkNodes: () => holders.length,
      local: () => holders,
      reset: () => {},
      survey: async () => {}
    },
    ask: async (holder: string, { put }: { put: { keys: string[] } }) => {
      if (holder !== 'self') counted.asked++
      const reason = await answer(holder)
      const refused = reason === undefined ? [] : put.keys.map((key) => ({ key, reason }))
      return { stored: reason === undefined ? put.keys : [], refused }
    }
  }
  return { adverts: createAdverts(options as unknown as AdvertsOptions), counted, keys: advertKeys(body).length }
}

async function pass(ms: number): Promise<void> {
  mock.timers.tick(ms)
  for (let tick = 0; tick < 50; tick++) await Promise.resolve()
}

async function minutes(count: number): Promise<void> {
  for (let minute = 0; minute < count; minute++) await pass(MINUTE_MS)
}

test.serial('if all holders are full, only the next advert asks them again, not each repair', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  const { adverts, counted } = setUp(() => 'full')
  t.is(await adverts.advertise(new Uint8Array(1)), 0)
  const first = counted.asked
  t.true(first >= HOLDERS.length)
  await minutes(3)
  t.is(counted.asked, first)
  await adverts.advertise(new Uint8Array(1))
  t.is(counted.asked, 2 * first)
  await adverts.stop()
})

test.serial('if some holder has room, each repair looks for more', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  const { adverts, counted } = setUp((holder) => (holder === 'd' ? undefined : 'full'))
  t.is(await adverts.advertise(new Uint8Array(1)), 1)
  const first = counted.asked
  await minutes(2)
  t.is(counted.asked, 3 * first)
  await adverts.stop()
})

test.serial('a holder that nobody replaces is asked again soon after it did not answer', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  let isLate = true
  const answer = (holder: string) => (holder === 'b' && isLate ? Promise.reject(new Error('too late')) : undefined)
  const { adverts, counted } = setUp(answer, ['a', 'b'])
  t.is(await adverts.advertise(new Uint8Array(1)), 1)
  isLate = false
  await pass(10_000)
  t.is(counted.asked, 4)
  await pass(40_000)
  t.is(counted.asked, 4)
  await adverts.stop()
})

test.serial('a failed put of an earlier advert does not affect a newer one', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  const slow = Promise.withResolvers<PutRefusal>()
  let isFirst = true
  const answer = (holder: string) => (isFirst && holder !== 'self' ? slow.promise : undefined)
  const { adverts, counted } = setUp(answer, HOLDERS.slice(0, 5))
  const first = adverts.advertise(new Uint8Array(1))
  while (counted.asked === 0) await Promise.resolve()
  isFirst = false
  t.true((await adverts.advertise(new Uint8Array(1))) > 0)
  slow.resolve('full')
  await first
  const before = counted.asked
  await minutes(1)
  t.true(counted.asked > before)
  await adverts.stop()
})

test.serial('a node that was alone stores its advert as soon as there are others', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  const holders: string[] = []
  const { adverts, counted } = setUp(() => undefined, holders)
  t.is(await adverts.advertise(new Uint8Array(1)), 0)
  holders.push(...HOLDERS)
  await minutes(1)
  t.true(counted.asked > 0)
  await adverts.stop()
})

for (const ttlMs of [600_000, 0])
  test(`a holder that has a newer advert under this node’s key shows it, with a life of ${ttlMs} ms`, async (t) => {
    const body = advertBody({ seq: 5 })
    const [mine, other] = [5, 9].map((seq) =>
      signedAdvert({ ...body, seq, name: `seq ${seq}`, ttlMs: seq === 9 ? ttlMs : body.ttlMs }, self)
    ) as [Signed<ResourceAdvert>, Signed<ResourceAdvert>]
    const store = createAdvertStore()
    const reader = createAdvertReader({ network: 'test', verify: createVerify(), wallMs: Date.now })
    const limits = { limiter: { checked: () => {} }, bans: { strike: () => {} } }
    const holder = createAdvertHolder({ store, reader, wallMs: Date.now, ...limits } as unknown as AdvertHolderOptions)
    holder.answer({ put: { keys: advertKeys(body), advert: other.bytes! } }, self.peer)
    const seen: string[] = []
    const adverts = createAdverts({
      self: self.peer,
      wallMs: Date.now,
      reader,
      closest: {
        find: async () => ({ peers: ['holder'], complete: true }),
        networkNodes: () => 2,
        reset: () => {},
        survey: async () => {}
      },
      ask: async (_: string, request: AdvertRequest) => holder.answer(request, self.peer),
      onForeign: (advert: Signed<ResourceAdvert>) => seen.push(advert.body.name)
    } as unknown as AdvertsOptions)
    await adverts.advertise(mine.bytes!)
    await adverts.stop()
    t.deepEqual([...new Set(seen)], ['seq 9'])
  })
