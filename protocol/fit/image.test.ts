import test from 'ava'
import { bidFault } from '../market/bid.ts'
import { NO_REQUIREMENTS, RefusalCode, type UnitOffer, type Versions } from '../messages/messages.ts'
import { imageMismatch, imagesNote, noteMismatch, registryMismatch } from './image.ts'

const versions: Versions = { swarm: '0.1.0', ray: '2.60.0', python: '3.11', arch: 'x64' }
const image = { list: 'ab'.repeat(32), sizeBytes: 1000, diskBytes: 2000, host: 'ghcr.io', arch: 'x64' }

test('a job with an image fits only providers that run images, on a processor for which it was built', (t) => {
  t.is(imageMismatch({}, { arch: 'arm64' }), undefined)
  t.is(imageMismatch({ image }, { images: true, arch: 'x64' }), undefined)
  t.is(imageMismatch({ image }, { arch: 'x64' })?.code, RefusalCode.image)
  t.like(imageMismatch({ image }, { images: true, arch: 'arm64' }), { asked: 'x64', have: 'arm64' })
})

test('packages fit systems with the same C library or a newer one, and no provider that states none', (t) => {
  const packages = { ...image, host: '', libc: '2.36' }
  const codeOf = (have: Partial<Versions>) =>
    imageMismatch({ image: packages }, { images: true, arch: 'x64', ...have })?.code
  t.is(codeOf({ libc: '2.36' }), undefined)
  t.is(codeOf({ libc: '2.41' }), undefined)
  t.is(codeOf({ libc: '2.9' }), RefusalCode.packages)
  t.is(codeOf({ libc: '' }), RefusalCode.packages)
  t.is(codeOf({}), RefusalCode.packages)
  t.is(codeOf({ libc: '2.36', arch: 'arm64' }), RefusalCode.packages)
  // They come from no registry.
  t.is(registryMismatch({ image: packages }, ['docker.io']), undefined)
  t.is(registryMismatch({ image: packages }, ['off'])?.code, RefusalCode.packages)
})

test('the bid of a provider that runs no images is left out', (t) => {
  const unit: UnitOffer = {
    unit: 'cpu-0',
    model: 'cpu',
    vramMib: 0,
    memoryGb: 0,
    claimed: false,
    cpus: 4,
    memoryMib: 1024
  }
  const bid = { units: [unit], priceMicroPerGpuHour: 0, versions }
  t.is(bidFault({ ...NO_REQUIREMENTS, image }, bid), RefusalCode.image)
  t.is(bidFault({ ...NO_REQUIREMENTS, image }, { ...bid, versions: { ...versions, images: true } }), undefined)
})

test('an owner who names registries gets images of these alone, and none from the disk of a requester', (t) => {
  const fits = (host: string, images?: string[]) =>
    registryMismatch({ image: { ...image, host } }, images) === undefined
  t.true(fits('ghcr.io') && fits(''))
  t.true(fits('ghcr.io', ['on']) && fits('', ['on']))
  t.false(fits('ghcr.io', ['off']) || fits('', ['off']) || fits('off', ['off']))
  t.true(fits('ghcr.io', ['docker.io', 'ghcr.io']))
  t.true(fits('registry.lan:5000', ['http://registry.lan:5000']))
  t.false(fits('quay.io', ['docker.io', 'ghcr.io']) || fits('', ['docker.io']))
})

test('an advert says which registries are allowed, so that its provider need not be asked', (t) => {
  t.deepEqual(imagesNote(['on']), {})
  t.is(noteMismatch({ image }, imagesNote(['on'])), undefined)
  t.is(noteMismatch({ image }, imagesNote(['docker.io', 'ghcr.io'])), undefined)
  t.is(noteMismatch({ image }, imagesNote(['docker.io']))?.have, 'docker.io')
  t.is(noteMismatch({ image }, imagesNote(['off']))?.code, RefusalCode.image)
  t.is(noteMismatch({}, imagesNote(['off'])), undefined)
})
