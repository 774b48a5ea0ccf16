import test, { type ExecutionContext } from 'ava'
import type { Chunk } from '../blob/manifest.ts'
import { noise, scratch } from '../data/_sets.ts'
import { layerOf, miniImage } from './_mini-image.ts'
import { type TestRegistry, testRegistry } from './_registry.ts'
import { AllowedRegistries, Images, type ImagesOptions } from './images.ts'
import { resolveImage } from './image-reader.ts'
import { parseImageName } from './name.ts'
import { parseChallenges, Registry } from './registry.ts'
import { loginText } from './login.ts'

const TAR = layerOf({ 'etc/os-release': 'ID=test\n' })
const LOGIN = { username: 'me', password: 'secret', token: 'refresh' }

async function opened(
  t: ExecutionContext,
  options: Partial<ImagesOptions> = {}
): Promise<{ registry: TestRegistry; images: Images; name: string }> {
  const registry = await testRegistry()
  const images = new Images({ dir: await scratch(t), env: { HOME: await scratch(t) }, ...options })
  t.teardown(() => {
    images.close()
    registry.close()
  })
  return { registry, images, name: registry.push('a/b:1', miniImage([TAR])) }
}

/** Requests for manifests that registries count. */
function pulls({ asked }: TestRegistry): string[] {
  return asked.filter((path) => path.startsWith('/v2/') && path.includes('/manifests/'))
}

test('a tag costs as few manifests as possible, and its token is used again until it expires', async (t) => {
  const { registry, images, name } = await opened(t)
  await images.resolve(name)
  t.is(pulls(registry).length, 2, 'the first is refused until there is a token')
  registry.asked.length = 0
  await images.resolve(name)
  t.is(pulls(registry).length, 1)
  t.false(registry.asked.some((path) => path.startsWith('/token')))
  registry.expireTokens()
  await images.resolve(name)
  t.is(registry.asked.filter((path) => path.startsWith('/token')).length, 1)
})

test('of several platforms the usual one is chosen', async (t) => {
  const { registry, images } = await opened(t)
  const name = registry.push('many', miniImage([TAR], { architecture: 'arm64' }), miniImage([TAR]))
  const architecture = async (asked: string): Promise<string> => (await images.resolve(asked)).config.architecture
  t.is(await architecture(name), 'amd64')
  const rare = registry.push('rare', miniImage([TAR], { architecture: 's390x' }), miniImage([TAR], { os: 'windows' }))
  t.is(await architecture(rare), 's390x')
  const windows = registry.push('windows', miniImage([TAR], { os: 'windows' }))
  await t.throwsAsync(async () => await architecture(windows), { message: /is an image for windows/ })
})

test('layers may be packed in all ways, in the manifests of Docker and of OCI', async (t) => {
  const { registry, images } = await opened(t)
  for (const form of ['oci', 'docker'] as const)
    for (const [packing, ending] of [
      ['gzip', 'tar.gz'],
      ['zstd', 'tar.zst'],
      ['none', 'tar']
    ] as const) {
      const { list } = await images.resolve(registry.push('a', miniImage([TAR], { form, packing })))
      t.is(list.files[1]?.path, `layers/000.${ending}`)
    }
})

test('a busy registry is waited for as long as it says, and one that says six hours is not', async (t) => {
  const told: string[] = []
  const { registry, images, name } = await opened(t, { onWait: (text) => told.push(text) })
  registry.usesTokens = false
  registry.busy = { 'retry-after': '0' }
  await images.resolve(name)
  t.is(pulls(registry).length, 2)
  t.regex(told.join(), /^127\.0\.0\.1:\d+ is busy for 1 s$/)
  registry.busy = { 'ratelimit-limit': '100;w=21600', 'ratelimit-remaining': '0;w=21600' }
  await t.throwsAsync(async () => await images.resolve(name), {
    code: 'ERR_IMAGE_REGISTRY',
    message: /has rate-limited image pulls from this machine.*`docker login 127\.0\.0\.1:\d+`/
  })
})

test('a private image is read with the login that the person has, and is known as private', async (t) => {
  const { registry, images, name } = await opened(t)
  t.is((await images.resolve(name)).isPrivate, undefined)
  registry.login = LOGIN
  registry.expireTokens()
  await t.throwsAsync(async () => await images.resolve(name), {
    code: 'ERR_IMAGE_UNKNOWN',
    message: /does not exist, or is private: .* `docker login 127\.0\.0\.1:\d+`/
  })
  for (const login of [{ username: 'me', password: 'secret' }, { identityToken: 'refresh' }]) {
    images.useLogin(name, loginText(login))
    registry.expireTokens()
    t.true((await images.resolve(name)).isPrivate)
  }
})

test('a login does not make an image private that everybody can read, and a wrong one does not close it', async (t) => {
  const { registry, images, name } = await opened(t)
  images.useLogin(name, loginText({ username: 'me', password: 'old' }))
  t.is((await images.resolve(name)).isPrivate, undefined)
  t.true(
    registry.asked.some((path) => path.startsWith('HEAD /v2/')),
    'this is found out without a pull'
  )
})

test('a tag that is gone, and a registry that does not answer, are said with what to do', async (t) => {
  const { registry, images, name } = await opened(t)
  const said = async (text: string): Promise<string> =>
    (await t.throwsAsync(async () => await images.resolve(text)))?.message ?? ''
  registry.push('a/b:2.9-cuda13', miniImage([TAR]))
  t.regex(
    await said(`${registry.host}/a/b:2.9-cuda`),
    /a\/b:2\.9-cuda does not exist: .* are 2\.9-cuda13, 1; use .*13$/
  )
  t.regex(await said(`${registry.host}/a/c`), /a\/c:latest does not exist: .* has no such image/)
  registry.close()
  t.regex(await said(name), /does not answer for .*\/a\/b:1: .*`docker save`/)
})

test('a registry that stalls within a manifest gives one sentence with the cause', async (t) => {
  const { registry, name } = await opened(t)
  registry.trouble = (_, response) => (response.write('{'), true)
  const client = new Registry(registry.host, { isChosen: true, isPlain: true, silentMs: 200 })
  t.teardown(() => client.close())
  await t.throwsAsync(resolveImage(client, parseImageName(name), new AbortController().signal), {
    code: 'ERR_IMAGE_REGISTRY',
    message: /^\S+ does not answer for \S+: no data received for 0\.2 s; try again later/
  })
})

test('what a registry sends has to be what it names', async (t) => {
  const { registry, images, name } = await opened(t)
  const { manifests, blobs } = registry.repositories.get('a/b')!
  const manifest = manifests.get('1')!
  const fields = JSON.parse(manifest.bytes.toString())
  const said = async (changed: object): Promise<string> => {
    manifests.set('1', { ...manifest, bytes: Buffer.from(JSON.stringify({ ...fields, ...changed })) })
    return (await t.throwsAsync(async () => await images.resolve(name)))?.message ?? ''
  }
  const [layer] = fields.layers
  t.regex(await said({ schemaVersion: 1 }), /schema 1 manifest format/)
  t.regex(await said({ config: { ...fields.config, size: 7 } }), /sent a config that does not match its digest/)
  t.regex(await said({ config: { ...fields.config, size: 2 ** 40 } }), /has a config of 1099511627776 bytes/)
  t.regex(await said({ config: { ...fields.config, mediaType: 'application/vnd.cncf.helm.config.v1+json' } }), /helm/)
  t.regex(await said({ layers: [{ ...layer, size: -1 }] }), /without a SHA-256 and a size/)
  t.regex(await said({ layers: Array.from({ length: 1000 }, () => layer) }), /1000 layers, and at most 127/)
  const foreign = 'application/vnd.docker.image.rootfs.foreign.diff.tar.gzip'
  t.regex(await said({ layers: [{ ...layer, mediaType: foreign }] }), /non-distributable layer/)
  t.regex(await said({ layers: [{ ...layer, mediaType: `${layer.mediaType}+encrypted` }] }), /encrypted layers/)
  t.regex(await said({ layers: [{ ...layer, mediaType: 'text/plain' }] }), /unknown media type, text\/plain/)
  manifests.set('1', manifest)
  blobs.set(fields.config.digest, Buffer.from('{}'))
  await t.throwsAsync(async () => await images.resolve(name), { message: /sent a config that does not match/ })
})

test('layers go on arriving when the token expires or the registry loses a connection', async (t) => {
  const { registry, images } = await opened(t)
  const layer = layerOf({ weights: noise(9 * 2 ** 20, 1) })
  const { list } = await images.resolve(registry.push('large', miniImage([layer], { packing: 'none' })))
  const provider = new Images({ dir: await scratch(t), registries: [registry.host] })
  t.teardown(() => provider.close())
  const source = provider.source(list)!
  const [, first, ...rest] = list.chunks
  const read = async ({ index, length, at }: Chunk): Promise<void> => {
    for await (const { bytes } of source.read('', [{ index, length }], AbortSignal.timeout(60_000)))
      t.true(Buffer.from(bytes!).equals(layer.subarray(at, at + length)))
  }
  await read(first!)
  registry.expireTokens()
  registry.asked.length = 0
  // The store of layers forgets the places that it gave out before.
  let isOld = true
  registry.trouble = (request, response) => {
    const isRefused = isOld && request.url?.startsWith('/store/') === true
    if (isRefused) response.writeHead(403).end()
    else isOld = false
    return isRefused
  }
  await Promise.all(rest.map(read))
  t.is(registry.asked.filter((path) => path.startsWith('/token')).length, 1)
})

test('a layer with another size than the manifest says is refused at its first bytes', async (t) => {
  const { registry, images } = await opened(t)
  const name = registry.push('lies', miniImage([layerOf({ weights: noise(9 * 2 ** 20, 1) })], { packing: 'none' }))
  const { list } = await images.resolve(name)
  for (const [digest, bytes] of registry.repositories.get('lies')!.blobs)
    registry.repositories.get('lies')!.blobs.set(digest, Buffer.concat([bytes, bytes]))
  const provider = new Images({ dir: await scratch(t), registries: [registry.host] })
  t.teardown(() => provider.close())
  const { index, length } = list.chunks.at(-1)!
  const read = async (): Promise<void> => {
    for await (const _ of provider.source(list)!.read('', [{ index, length }], AbortSignal.timeout(60_000))) t.fail()
  }
  await t.throwsAsync(read, { code: 'refused', message: /has \d+ bytes for layers\/000\.tar, and lists \d+/ })
})

test('a registry without encryption is asked so only if the owner of the node names it so', async (t) => {
  const allowed = new AllowedRegistries(['on', 'http://nas.home:5000', 'https://localhost:5000', 'quay.io'])
  const hosts = ['nas.home:5000', 'localhost:5000', 'localhost:6000', 'quay.io', 'ghcr.io']
  t.deepEqual(
    hosts.filter((host) => allowed.isPlain(host)),
    ['nas.home:5000', 'localhost:6000']
  )
  t.deepEqual(
    hosts.filter((host) => allowed.isNamed(host)),
    ['nas.home:5000', 'localhost:5000', 'quay.io']
  )
  t.false(allowed.isNamed('on') || new AllowedRegistries(['off']).allows('off'), 'these words are no registries')
  const { registry, name } = await opened(t)
  const images = new Images({ dir: await scratch(t), registries: [`https://${registry.host}`] })
  t.teardown(() => images.close())
  await t.throwsAsync(async () => await images.resolve(name), {
    message: /if it does not support TLS, .*`swarm provider set --images on,http:\/\/127\.0\.0\.1:\d+`/
  })
  images.allow(['on', `http://${registry.host}`])
  t.is((await images.resolve(name)).name, name, 'the advice helps')
})

test('the challenges of registries are read as they write them', (t) => {
  const bearer = { scheme: 'bearer', realm: 'https://auth.docker.io/token', service: 'registry.docker.io' }
  const scope = 'repository:a/b:pull,push'
  const [first] = parseChallenges(
    `Bearer realm="https://auth.docker.io/token",service="registry.docker.io",scope="${scope}"`
  )
  t.deepEqual(first, { ...bearer, scope })
  const both = parseChallenges(`Basic realm="x, Bearer y", Bearer service=registry.docker.io , realm="${bearer.realm}"`)
  t.deepEqual(both, [
    { ...bearer, scope: '' },
    { scheme: 'basic', realm: 'x, Bearer y', service: '', scope: '' }
  ])
  t.deepEqual(parseChallenges('Negotiate'), [])
  t.deepEqual(parseChallenges(undefined), [])
})
