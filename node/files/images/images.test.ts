import { createHash } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import { cacheOf, noise, scratch } from '../data/_sets.ts'
import { fetchBlob } from '../blob/fetch.ts'
import { type BlobSource, LocalSource } from '../blob/source.ts'
import type { CachedBlob } from '../blob/cached-blob.ts'
import { layerOf, miniImage } from './_mini-image.ts'
import { testRegistry, type TestRegistry } from './_registry.ts'
import { Images, type ImagesOptions, type PinnedImage } from './images.ts'

const DAY_MS = 86_400_000
const LOWER = layerOf({ 'etc/os-release': 'ID=test\n', 'opt/weights': noise(9 * 2 ** 20, 1) })
const UPPER = layerOf({ 'opt/run': '#!/bin/sh\n' })

async function registryOf(t: ExecutionContext): Promise<TestRegistry> {
  const registry = await testRegistry()
  t.teardown(() => registry.close())
  return registry
}

async function imagesOf(t: ExecutionContext, options: Partial<ImagesOptions> = {}): Promise<Images> {
  const images = new Images({ dir: await scratch(t), ...options })
  t.teardown(() => images.close())
  return images
}

async function fetched(t: ExecutionContext, { list }: PinnedImage, source: BlobSource): Promise<CachedBlob> {
  const blob = await (await cacheOf(t)).hold(list, 'me')
  await fetchBlob({ manifest: list, into: blob, sources: [source] }).done
  return blob
}

test('a name becomes a list of config and layers, which a provider fetches from the registry', async (t) => {
  const registry = await registryOf(t)
  const name = registry.push('a/b:1', miniImage([LOWER, UPPER], { config: { Cmd: ['/opt/run'], Env: ['A=1'] } }))
  const image = await (await imagesOf(t)).resolve(name)
  t.is(image.name, name)
  t.is(image.host, registry.host)
  t.regex(image.root, /^oci:127\.0\.0\.1:\d+\/a\/b@sha256:[0-9a-f]{64}$/)
  t.deepEqual(
    image.list.files.map(({ path }) => path),
    ['config.json', 'layers/000.tar.gz', 'layers/001.tar.gz']
  )
  t.deepEqual(image.config, {
    architecture: 'amd64',
    os: 'linux',
    config: { Cmd: ['/opt/run'], Env: ['A=1'] },
    history: []
  })
  t.false(registry.asked.some((path) => path.startsWith('/store/') && path.includes(image.list.files[1]?.sha256 ?? '')))

  const provider = await imagesOf(t, { registries: [registry.host] })
  const blob = await fetched(t, image, provider.source(image.list)!)
  t.true(blob.have.isFull)
  const whole = createHash('sha256')
  const { firstChunk, chunkCount, sha256 } = image.list.files[1]!
  for (let at = 0; at < chunkCount; at++) whole.update((await blob.read(firstChunk + at))!)
  t.is(sha256, whole.digest('hex'))
  t.deepEqual(registry.leaked, [], 'the store of layers is told no token')
})

test('a registry that a stranger names is asked at public addresses alone, unless the owner of the node named it', async (t) => {
  const registry = await registryOf(t)
  const { list } = await (await imagesOf(t)).resolve(registry.push('a', miniImage([UPPER])))
  registry.asked.length = 0
  const stranger = (await imagesOf(t, { registries: ['on'] })).source(list)!
  const read = async (): Promise<void> => {
    for await (const _ of stranger.read('', [{ index: 0, length: 1 }], AbortSignal.timeout(60_000))) t.fail()
  }
  await t.throwsAsync(read, { message: /127\.0\.0\.1, which is not a public address/ })
  t.deepEqual(registry.asked, [])
  for (const registries of ['off', 'ghcr.io'])
    t.is((await imagesOf(t, { registries: [registries] })).source(list), undefined)
})

test("the requester's node passes on what providers cannot get, also after a restart", async (t) => {
  const registry = await registryOf(t)
  const dir = await scratch(t)
  const image = await (await imagesOf(t, { dir })).resolve(registry.push('a', miniImage([LOWER])))
  const later = await imagesOf(t, { dir })
  for (const holding of [image.holding, await later.reopen(image.root, image.list.digest)]) {
    const blob = await fetched(t, image, new LocalSource('requester', async () => holding, true))
    t.true(blob.have.isFull)
  }
  await later.retain(new Set(), Date.now() + 2 * DAY_MS)
  await t.throwsAsync(async () => await later.reopen(image.root, image.list.digest), { message: /run the job again/ })
})
