import { appendFileSync } from 'node:fs'
import { rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { rawTar } from '../../archive/_tar.ts'
import type { ServedBlob } from '../../blob/source.ts'
import { noise, scratch, writeSet } from '../../data/_sets.ts'
import { digestOf, layerOf, miniImage, type MiniOptions } from '../_mini-image.ts'
import { Images, type PinnedImage } from '../images.ts'
import { savedImages } from './_saved.ts'

const DAY_MS = 86_400_000
const LOWER = layerOf({ 'etc/os-release': 'ID=test\n', 'opt/weights': noise(3 * 2 ** 20, 1) })
const UPPER = layerOf({ 'opt/run': '#!/bin/sh\n' })

async function opened(t: ExecutionContext): Promise<{ dir: string; images: Images; file: string }> {
  const dir = await scratch(t)
  const images = new Images({ dir: join(dir, 'node') })
  t.teardown(() => images.close())
  return { dir, images, file: join(dir, 'image.tar') }
}

function mini(options: MiniOptions = {}, layers = [LOWER, UPPER]) {
  return miniImage(layers, { packing: 'none', config: { Cmd: ['/opt/run'] }, ...options })
}

/** The content of a file of the list, as members get it. */
async function contentOf({ list }: PinnedImage, holding: ServedBlob, path: string): Promise<Buffer> {
  const { firstChunk, chunkCount } = list.files.find((file) => file.path === path)!
  const parts = Array.from({ length: chunkCount }, async (_, at) => await holding.read(firstChunk + at))
  return Buffer.concat((await Promise.all(parts)).map((part) => part!))
}

for (const form of ['old docker', 'docker', 'podman', 'oci'] as const)
  test(`the layers of a file of ${form} are read where they lie in it, also after a restart`, async (t) => {
    const { dir, images, file } = await opened(t)
    await writeFile(file, savedImages(form, [mini({}, [LOWER, UPPER, LOWER])], ['me/test:1']))
    const image = await images.resolve(file)
    t.like(image, { name: file, root: file, host: '', config: { config: { Cmd: ['/opt/run'] } } })
    t.regex(image.digest, /^sha256:[0-9a-f]{64}$/)
    t.is(image.list.hub, undefined)
    t.is(images.source(image.list), undefined, 'no registry has it')
    const later = new Images({ dir: join(dir, 'node') })
    t.teardown(() => later.close())
    for (const holding of [image.holding, await later.reopen(image.root, image.list.digest)]) {
      t.true((await contentOf(image, holding, 'layers/000.tar')).equals(LOWER))
      t.true((await contentOf(image, holding, 'layers/001.tar')).equals(UPPER))
      t.true((await contentOf(image, holding, 'layers/002.tar')).equals(LOWER))
    }
  })

test('layers are named by how they are packed, whatever their names say', async (t) => {
  const { images, file } = await opened(t)
  for (const [packing, ending] of [
    ['gzip', 'tar.gz'],
    ['zstd', 'tar.zst']
  ] as const) {
    await writeFile(file, savedImages('docker', [mini({ packing })], ['x']))
    t.is((await images.resolve(file)).list.files[1]?.path, `layers/000.${ending}`)
  }
})

test('a compressed file is unpacked once, and its copy goes when no job needs it', async (t) => {
  const { dir, images } = await opened(t)
  const tar = savedImages('old docker', [mini()], ['x'])
  for (const [name, bytes] of [
    ['a.tar.gz', gzipSync(tar)],
    ['b.tar.zst', zstdCompressSync(tar)]
  ] as const) {
    const file = join(dir, name)
    await writeFile(file, bytes)
    const image = await images.resolve(file)
    await rm(file)
    t.true((await contentOf(image, image.holding, 'layers/000.tar')).equals(LOWER))
    await images.retain(new Set())
    t.true((await contentOf(image, image.holding, 'layers/001.tar')).equals(UPPER), 'a next job may need it')
    await images.retain(new Set([image.list.digest]), Date.now() + 2 * DAY_MS)
    await images.retain(new Set(), Date.now() + 2 * DAY_MS)
    t.true((await contentOf(image, image.holding, 'layers/001.tar')).equals(UPPER), 'a job has just used it')
    await images.retain(new Set(), Date.now() + 4 * DAY_MS)
    await t.throwsAsync(async () => await image.holding.read(0), { code: 'changed' })
  }
})

test('a file that was written anew is another image, and members of the old job are told', async (t) => {
  const { images, file } = await opened(t)
  await writeFile(file, savedImages('docker', [mini()], ['x']))
  const first = await images.resolve(file)
  t.is((await images.resolve(file)).list.digest, first.list.digest)
  await writeFile(file, savedImages('docker', [mini({}, [UPPER])], ['x']))
  t.not((await images.resolve(file)).list.digest, first.list.digest)
  await t.throwsAsync(async () => await first.holding.read(1), { code: 'changed' })
})

test('a file that grows while it is read is refused with what to do', async (t) => {
  const { images, file } = await opened(t)
  await writeFile(file, savedImages('docker', [mini()], ['x']))
  // The signal is asked before each part is read.
  const throwIfAborted = (): void => appendFileSync(file, 'more')
  const signal = Object.assign(new AbortController().signal, { throwIfAborted })
  await t.throwsAsync(async () => await images.resolve(file, signal), {
    code: 'ERR_IMAGE_FILE',
    message: /changed while it was read: wait until it is fully written/
  })
})

test('a path with a digest means the image that it had, or none', async (t) => {
  const { images, file } = await opened(t)
  await writeFile(file, savedImages('docker', [mini()], ['x']))
  const { digest } = await images.resolve(file)
  t.is((await images.resolve(`${file}@${digest}`)).digest, digest)
  await writeFile(file, savedImages('docker', [mini({ config: {} })], ['x']))
  await t.throwsAsync(async () => await images.resolve(`${file}@${digest}`), { message: /has changed, and sha256:/ })
})

test('a folder in the form of OCI is taken too, and nothing outside of it', async (t) => {
  const { dir, images } = await opened(t)
  const { blobs, manifest, mediaType } = mini()
  const pathOf = (digest: string): string => `blobs/${digest.replace(':', '/')}`
  const manifests = [{ mediaType, digest: digestOf(manifest), size: manifest.length }]
  const folder = await writeSet(join(dir, 'layout'), {
    'oci-layout': '{}',
    'index.json': JSON.stringify({ schemaVersion: 2, manifests }),
    [pathOf(digestOf(manifest))]: manifest,
    ...Object.fromEntries([...blobs].map(([digest, bytes]) => [pathOf(digest), bytes]))
  })
  const image = await images.resolve(folder)
  t.true((await contentOf(image, image.holding, 'layers/000.tar')).equals(LOWER))
  const layer = join(folder, pathOf(digestOf(LOWER)))
  await rename(layer, join(dir, 'secret'))
  await symlink(join(dir, 'secret'), layer)
  await writeFile(join(folder, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests, changed: true }))
  await t.throwsAsync(async () => await images.resolve(folder), { message: /blobs\/sha256\/[0-9a-f]{64} is missing/ })
})

test('a file that is no image, or broken, is refused with what to do', async (t) => {
  const { dir, images, file } = await opened(t)
  const tar = savedImages('podman', [mini()], ['x'])
  const said = async (bytes: Buffer): Promise<string> => {
    await writeFile(file, bytes)
    const error = await t.throwsAsync(async () => await images.resolve(file), { code: 'ERR_IMAGE_FILE' })
    t.regex(error?.message ?? '', /`docker save -o image\.tar /)
    return error?.message ?? ''
  }
  t.regex(await said(tar.subarray(0, 2 * 2 ** 20)), /it ends in the middle of [0-9a-f]{64}\.tar/)
  t.regex(await said(gzipSync(tar).subarray(0, 5000)), /unexpected end of file/)
  t.regex(await said(Buffer.from('<html>not found</html>'.repeat(100))), /it is not a tar archive/)
  t.regex(await said(Buffer.alloc(0)), /it is empty/)
  t.regex(await said(LOWER), /`docker export`/)
  t.regex(await said(Buffer.from('fd377a585a00', 'hex')), /decompress it first with `xz -dk /)
  t.regex(
    await said(rawTar([{ path: 'manifest.json', content: '[{"Config":"../../x","Layers":[]}]' }])),
    /x is missing/
  )
  const two = savedImages('docker', [mini(), mini({ config: {} })], ['me/one:1', 'me/two:1'])
  t.regex(await said(two), /has 2 images, me\/one:1, me\/two:1\..* `docker save -o image\.tar me\/one:1`/)
  await t.throwsAsync(async () => await images.resolve(join(dir, 'none.tar')), { message: /none\.tar does not exist/ })
})
