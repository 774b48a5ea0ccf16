import { createHash } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import { noise } from '../data/_sets.ts'
import { testHub, type TestHub, type TestModel } from './_hub.ts'
import { ModelErrorCode } from './errors.ts'
import { Models } from './models.ts'

const COMMIT = 'c0'.repeat(20)
const MODEL: TestModel = {
  commit: COMMIT,
  files: {
    'config.json': Buffer.from('{}'),
    'model.safetensors': noise(9 * 2 ** 20, 1),
    'pytorch_model.bin': noise(2000, 2),
    'deep/a b#c.txt': Buffer.from('x'),
    'empty.txt': Buffer.alloc(0)
  }
}

async function opened(t: ExecutionContext, models: Record<string, TestModel>): Promise<[Models, TestHub]> {
  const hub = await testHub(models)
  const own = new Models(`${hub.url}/`)
  t.teardown(() => {
    own.close()
    hub.close()
  })
  return [own, hub]
}

test('a model is listed at the commit of its revision, with the SHA-256 of each file, and without reading large ones', async (t) => {
  const [models, hub] = await opened(t, { 'a/b': MODEL })
  const { address, manifest } = await models.list('hf:a/b')
  t.is(address, `hf:a/b@${COMMIT}`)
  t.is(manifest.hub, `a/b@${COMMIT}`)
  t.deepEqual(
    manifest.files.map(({ path }) => path),
    ['config.json', 'deep/a b#c.txt', 'empty.txt', 'model.safetensors']
  )
  const sha256 = createHash('sha256').update(MODEL.files['model.safetensors']!).digest('hex')
  t.like(manifest.files[3], { sizeBytes: 9 * 2 ** 20, sha256 })
  t.is(manifest.chunks[0]?.sha256, createHash('sha256').update('{}').digest('hex'))
  t.false(hub.asked.some((path) => path.includes('safetensors')))
  t.is((await models.list(address)).manifest.digest, manifest.digest, 'the pinned address gives the same list')
})

test('mirrors and caches tell less in their first answer, and give the same list', async (t) => {
  const [models, hub] = await opened(t, { 'a/b': MODEL })
  const { digest } = (await models.list('hf:a/b')).manifest
  for (const telling of ['tree', 'headers', 'nowhere'] as const) {
    hub.telling = telling
    hub.asked.length = 0
    t.is((await models.list('hf:a/b')).manifest.digest, digest, telling)
    const isRead = hub.asked.some((path) => path.startsWith('/store/'))
    t.is(isRead, telling === 'nowhere', `large files are read only if nothing else tells their digests: ${telling}`)
  }
})

test('the address of a model for vLLM says which format was chosen, so later replicas get the same', async (t) => {
  const weights = { 'consolidated.safetensors': noise(2000, 1), 'model.safetensors': noise(2000, 2) }
  const files = { 'params.json': Buffer.from('{}'), ...weights }
  const [models] = await opened(t, { 'a/b': { commit: COMMIT, files } })
  const { address, manifest } = await models.list('hf:a/b', { command: ['vllm', 'serve'] })
  t.deepEqual(
    manifest.files.map(({ path }) => path),
    ['consolidated.safetensors', 'params.json']
  )
  t.is((await models.list(address)).manifest.digest, manifest.digest)
})

test('a busy hub is waited for as long as it says, unless that is too long', async (t) => {
  const [, hub] = await opened(t, { 'a/b': MODEL })
  const told: string[] = []
  const models = new Models(hub.url, {}, (text) => told.push(text))
  t.teardown(() => models.close())
  hub.busy = { ratelimit: '"api";r=0;t=0' }
  await t.notThrowsAsync(async () => await models.list('hf:a/b'))
  t.regex(told.join(), /^127\.0\.0\.1:\d+ is busy for 1 s$/)
  t.is(hub.asked.filter((path) => path.includes('/revision/')).length, 2)
  hub.busy = { 'retry-after': '7200' }
  await t.throwsAsync(async () => await models.list('hf:a/b'), {
    code: ModelErrorCode.hub,
    message: /returned HTTP 429 for hf:a\/b: 127\.0\.0\.1:\d+ is busy for 720[01] s/
  })
})

test('what is missing, gated or no hub at all is said with what to do', async (t) => {
  const [models, hub] = await opened(t, { 'a/b': MODEL, 'a/gated': { ...MODEL, isGated: true } })
  const said = async (text: string, code: string): Promise<string> =>
    (await t.throwsAsync(async () => await models.list(text), { code }))?.message ?? ''
  t.regex(await said('hf:a/gated', ModelErrorCode.unknown), /is gated: accept its terms at .*\/a\/gated; .*HF_TOKEN/)
  t.regex(
    await said('hf:a/none', ModelErrorCode.unknown),
    /does not exist, or is private: check its name at .*\/a\/none; log in/
  )
  t.regex(await said('hf:a/b@v9', ModelErrorCode.unknown), /no hf:a\/b with this revision/)
  hub.close()
  t.regex(await said('hf:a/b', ModelErrorCode.hub), /does not answer for hf:a\/b: .*SWARM_MODEL_HUB/)
  await t.throwsAsync(async () => await new Models('none').list('hf:a/b'), { code: ModelErrorCode.hub })
})

test('a small file with other bytes than the hub lists is refused', async (t) => {
  const [models] = await opened(t, { 'a/b': { ...MODEL, wrong: { 'config.json': Buffer.from('[]') } } })
  await t.throwsAsync(async () => await models.list('hf:a/b'), {
    message: /data for config\.json .* does not match its file list/
  })
})
