/** Against the registry that most others are built on, with images that skopeo has pushed. */
import { execFile, spawn, spawnSync } from 'node:child_process'
import { on } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { fetchBlob } from '../blob/fetch.ts'
import { type BlobSource, LocalSource } from '../blob/source.ts'
import { cacheOf, noise, scratch } from '../data/_sets.ts'
import { digestOf, layerOf, miniImage } from './_mini-image.ts'
import { savedImages } from './file/_saved.ts'
import { Images, type PinnedImage } from './images.ts'

const isMissing = ['docker-registry', 'skopeo'].some((name) => spawnSync(name, ['--version']).status !== 0)
const it = isMissing ? test.skip : test
const NEEDS = '[needs docker-registry, skopeo]'
/** The password `secret`, hashed with bcrypt. */
const PASSWORDS = 'me:$2b$04$yGlVHvdmXj.IrYZHZQwHYu55bFyaahVCd3LoigCcwxIuxAIbUFRbi\n'

async function skopeo(...args: string[]): Promise<string> {
  return (await promisify(execFile)('skopeo', ['--insecure-policy', ...args])).stdout
}

/** Starts a registry, and returns its host. */
async function startRegistry(t: ExecutionContext, more: object = {}): Promise<string> {
  const dir = await scratch(t)
  const storage = { filesystem: { rootdirectory: join(dir, 'store') } }
  const log = { accesslog: { disabled: true } }
  writeFileSync(
    join(dir, 'config'),
    JSON.stringify({ version: '0.1', log, storage, http: { addr: '127.0.0.1:0' }, ...more })
  )
  const child = spawn('docker-registry', ['serve', join(dir, 'config')], { stdio: ['ignore', 'ignore', 'pipe'] })
  t.teardown(() => void child.kill())
  for await (const [line] of on(createInterface(child.stderr), 'line', { close: ['close'] })) {
    const [, host] = /listening on (127\.0\.0\.1:\d+)/.exec(line) ?? []
    if (host !== undefined) return host
  }
  throw new Error('docker-registry did not start')
}

/** Pushes an image with a layer of several chunks, and returns the digests of its layers as skopeo reads them. */
async function push(t: ExecutionContext, name: string, ...login: string[]): Promise<string[]> {
  const file = join(await scratch(t), 'image.tar')
  const layers = [layerOf({ weights: noise(9 * 2 ** 20, 1) }), layerOf({ small: 'x' })]
  writeFileSync(file, savedImages('oci', [miniImage(layers)], ['x']))
  await skopeo('copy', '--dest-tls-verify=false', ...login, `oci-archive:${file}`, `docker://${name}`)
  return JSON.parse(await skopeo('inspect', '--tls-verify=false', ...login, `docker://${name}`)).Layers
}

async function openImages(t: ExecutionContext, host: string, env: NodeJS.ProcessEnv = {}): Promise<Images> {
  const images = new Images({ dir: await scratch(t), registries: [host], env: { HOME: await scratch(t), ...env } })
  t.teardown(() => images.close())
  return images
}

/** The digests of the layers that a provider gets from a source. */
async function pull(t: ExecutionContext, { list }: PinnedImage, source: BlobSource): Promise<string[]> {
  const blob = await (await cacheOf(t)).hold(list, 'me')
  await fetchBlob({ manifest: list, into: blob, sources: [source] }).done
  return list.files.map((_, file) => digestOf(readFileSync(blob.filePath(file)))).slice(1)
}

function requesterOf({ holding }: PinnedImage): BlobSource {
  return new LocalSource('requester', async () => holding, true)
}

it(`${NEEDS} layers arrive from a registry, and from a pull-through cache that does not have them yet`, async (t) => {
  const origin = await startRegistry(t)
  const layers = await push(t, `${origin}/a/b:1`)
  const newCache = async (): Promise<string> => await startRegistry(t, { proxy: { remoteurl: `http://${origin}` } })
  for (const side of ['provider', 'requester'])
    for (const host of [origin, await newCache()]) {
      const images = await openImages(t, host)
      const image = await images.resolve(`${host}/a/b:1`)
      t.deepEqual(await pull(t, image, side === 'provider' ? images.source(image.list)! : requesterOf(image)), layers)
    }
})

it(`${NEEDS} a registry with passwords is read with the login that skopeo stored`, async (t) => {
  const dir = await scratch(t)
  const path = join(dir, 'passwords')
  const authFile = join(dir, 'auth.json')
  writeFileSync(path, PASSWORDS)
  const host = await startRegistry(t, { auth: { htpasswd: { realm: 'test', path } } })
  await skopeo('login', '--tls-verify=false', '--authfile', authFile, '-u', 'me', '-p', 'secret', host)
  const layers = await push(t, `${host}/a/b:1`, '--authfile', authFile)
  await t.throwsAsync((await openImages(t, host)).resolve(`${host}/a/b:1`), { message: /or is private/ })
  const images = await openImages(t, host, { REGISTRY_AUTH_FILE: authFile })
  const image = await images.resolve(`${host}/a/b:1`)
  t.true(image.isPrivate)
  t.deepEqual(await pull(t, image, requesterOf(image)), layers)
  await t.throwsAsync(pull(t, image, images.source(image.list)!), { message: /answers 401/ }, 'leases have no login')
})
