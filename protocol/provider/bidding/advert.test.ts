import test from 'ava'
import { Feature } from '../../fit/features.ts'
import { MAX_VOLUMES_PER_REQUESTER } from '../../market/volumes.ts'
import { samples } from '../../messages/_samples.ts'
import { sealEnvelope } from '../../messages/envelope.ts'
import type { Bid, JobOffer, Message, ResourceAdvert } from '../../messages/messages.ts'
import { MAX_SPEED_NOTES } from '../../messages/shape.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { alice, awardOf, gpu, JOB, NEEDS, REQUESTER, SETTINGS, TRACE, WALL_START } from '../_fixtures.ts'
import { Bench } from '../_bench.ts'
import { fittedAdvert } from './advert.ts'

const text = (chars: number): string => 'a'.repeat(chars)
const times = <T>(length: number, one: T): T[] => Array.from({ length }, () => one)

function sealedBytes(body: Message): number {
  const signed = { from: text(52), issuedAt: 4e12, expiresAt: 4e12, body }
  return sealEnvelope(signed, { network: text(32), sign: () => new Uint8Array(64) }).length
}

test('a host with eight GPUs, relays and all features stays within the message sizes', (t) => {
  const advert = samples.resourceAdvert as ResourceAdvert
  const bid = samples.bid as Bid
  const host = {
    units: times(8, { ...advert.units[0]!, unit: text(40), model: 'NVIDIA H100 80GB HBM3' }),
    addrs: times(8, text(150)),
    versions: { ...advert.versions, features: Object.values(Feature), pythons: times(5, '3.13') }
  }
  t.true(sealedBytes({ ...advert, ...host }) > 2048)
  t.true(sealedBytes(fittedAdvert({ ...advert, ...host })) <= 2048)
  t.is(fittedAdvert(advert), advert)
  const volumes = times(MAX_VOLUMES_PER_REQUESTER, { name: text(41), sizeBytes: 1e13 })
  const speeds = times(MAX_SPEED_NOTES, bid.speeds ?? []).flat()
  t.true(sealedBytes({ ...bid, ...host, volumes, speeds, heldArchiveBytes: 1e10 }) <= 8192)
})

const FRIENDS_ONLY: ProviderSettings = { ...SETTINGS, allow: ['guest'], friends: ['anna', 'eve'], banned: ['eve'] }
const PUBLIC: ProviderSettings = { ...FRIENDS_ONLY, allow: ['*'] }

for (const [name, before, after, expected] of [
  ['a new friend', FRIENDS_ONLY, { ...FRIENDS_ONLY, friends: ['ben'] }, ['advert for guest,ben']],
  ['a pause', FRIENDS_ONLY, { ...PUBLIC, offering: false }, ['tombstone for guest,anna']],
  ['opening', FRIENDS_ONLY, PUBLIC, ['tombstone for guest,anna', 'advert for the DHT']],
  ['closing', PUBLIC, FRIENDS_ONLY, ['tombstone for the DHT', 'advert for guest,anna']]
] as const)
  test(`only peers that may run jobs get the advert, after ${name}`, (t) => {
    const bench = new Bench(alice, before).feed({
      type: 'command',
      command: { type: 'setProvider', settings: after as ProviderSettings }
    })
    const sent = bench
      .did('advertise')
      .map(
        ({ advert, audience }) => `${advert.ttlMs === 0 ? 'tombstone' : 'advert'} for ${audience?.join() ?? 'the DHT'}`
      )
    t.deepEqual(sent, [...expected])
  })

test("a stranger's refusals are the same whatever the provider has, whom it serves and when", (t) => {
  const answers = (settings: ProviderSettings): Message[] => {
    const bench = new Bench(alice, settings)
    const offer = {
      ...(samples.jobOffer as JobOffer),
      job: JOB,
      trace: TRACE,
      needs: NEEDS,
      asksPrice: true,
      waits: true,
      turn: undefined
    }
    return [offer, awardOf()].flatMap((request) =>
      bench
        .hear(REQUESTER, request)
        .sent('refusal')
        .map(({ body }) => body)
    )
  }
  for (const state of [{}, { offering: false, closedBy: 'pause' as const }]) {
    const plain = answers({ ...FRIENDS_ONLY, ...state })
    const other = {
      allow: [],
      units: [gpu('a', { model: 'h100' })],
      diskMib: 1,
      priceMicroPerGpuHour: 7,
      offeredAgainAt: WALL_START + 9e6
    }
    t.is(plain.length, 2)
    t.deepEqual(answers({ ...FRIENDS_ONLY, ...state, ...other }), plain)
  }
})
