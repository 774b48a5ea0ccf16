import test from 'ava'
import type { Commit, JobOffer, Requirements } from '../../messages/messages.ts'
import { Bench } from '../_bench.ts'
import { commitOf, JOB, NEEDS, REQUESTER, SETTINGS } from '../_fixtures.ts'
import { ASSUMED_BYTES_PER_SECOND } from './offer.ts'

const MIB = 1024 * 1024
const list = '12'.repeat(32)
const { arch } = SETTINGS.versions
const image = { list, sizeBytes: 10 * ASSUMED_BYTES_PER_SECOND, diskBytes: 200 * MIB, host: 'docker.io', arch }
const needs = { ...NEEDS, image }
const about = { job: JOB, attempt: 1, name: 'train', addrs: [], trace: 't-1', oneIn: 0 }
const offer: JobOffer = { type: 'jobOffer', ...about, needs }
const able = { ...SETTINGS, versions: { ...SETTINGS.versions, images: true } }

test('a bid says what of the image is still to be fetched, and how long that takes', (t) => {
  const bidOf = (settings: typeof SETTINGS) =>
    new Bench(undefined, settings).hear(REQUESTER, offer).sent('bid')[0]?.body
  t.like(bidOf(able), { imageBytes: image.sizeBytes, startWaitMs: 10_000 })
  const held = bidOf({ ...able, heldImages: [list], imageMib: 0 })
  t.is(held?.startWaitMs, 0)
  t.is(held?.imageBytes, undefined)
})

test('a provider refuses an image that its machine, its owner or its disk does not take', (t) => {
  const refusalOf = (settings: typeof SETTINGS) =>
    new Bench(undefined, settings).hear(REQUESTER, offer).sent('refusal')[0]?.body
  t.like(refusalOf(SETTINGS), { code: 'image', field: 'image', final: true })
  t.like(refusalOf({ ...able, images: ['off'] }), { code: 'image', field: 'image.host', have: 'off' })
  t.like(refusalOf({ ...able, images: ['ghcr.io'] }), { asked: 'docker.io', have: 'ghcr.io' })
  t.like(refusalOf({ ...able, imageMib: 199 }), { code: 'disk', asked: '200 MiB for an image' })
})

test('a Commit has the image of its Award, or is refused', (t) => {
  const answer = (given: Commit['image'], asked: Requirements = needs) => {
    const bench = new Bench(undefined, able)
    const grant = bench.granted({ needs: asked })
    return bench.hear(REQUESTER, commitOf([grant], { image: given }))
  }
  const named = { name: 'docker.io/library/python', manifest: { sha256: list, sizeBytes: 900 }, sizeBytes: 1000 }
  t.is(answer(named).sent('lease').length, 1)
  for (const other of [
    undefined,
    { ...named, manifest: { sha256: 'ff'.repeat(32), sizeBytes: 900 } },
    { ...named, sizeBytes: image.sizeBytes + 1 }
  ])
    t.like(answer(other).sent('refusal')[0]?.body, { of: 'commit', code: 'bad-request', field: 'image' })
  t.is(answer(named, NEEDS).sent('refusal')[0]?.body.field, 'image')
})
