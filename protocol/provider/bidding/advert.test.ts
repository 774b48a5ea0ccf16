import test from 'ava'
import { Feature } from '../../fit/features.ts'
import { MAX_VOLUMES_PER_REQUESTER } from '../../market/volumes.ts'
import { samples } from '../../messages/_samples.ts'
import { sealEnvelope } from '../../messages/envelope.ts'
import type { Bid, Message, ResourceAdvert } from '../../messages/messages.ts'
import { MAX_SPEED_NOTES } from '../../messages/shape.ts'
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
