import { hash } from 'node:crypto'
import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { BlobCache } from '../blob/cache.ts'
import { LocalSource } from '../blob/source.ts'
import { noise, scratch } from '../data/_sets.ts'
import { HubCache } from '../hub-cache.ts'
import { openJobApi } from '../job-api/_listener.ts'
import { testHub, type TestModel } from '../models/_hub.ts'
import { Models } from '../models/models.ts'
import { JobHub, type JobHubOptions } from './job-hub.ts'
import { RequesterHub } from './requester-hub.ts'

const MIB = 2 ** 20
const JOB = 'j-0123456789abcdef'
const COMMIT = 'c0'.repeat(20)
const WEIGHTS = noise(5 * MIB, 1)
const OTHER = noise(5 * MIB, 2)
const FILES = { 'README.md': Buffer.from('card'), 'm.safetensors': WEIGHTS, 'deep/a b.bin': OTHER }
const MODEL: TestModel = { commit: COMMIT, files: FILES }
const LARGE = '/a/b/resolve/main/m.safetensors'

const digestOf = async (answer: Response): Promise<string> => hash('sha256', await answer.bytes())

async function setUp(t: ExecutionContext) {
  const gated = { ...MODEL, isGated: true, token: 'hf_mine' }
  const hub = await testHub({ 'a/b': MODEL, 'datasets/old': MODEL, 'a/gated': gated })
  const models = new Models(hub.url)
  models.useToken('hf_mine')
  const dir = await scratch(t)
  const data: Array<{ root: string; hub: string }> = []
  const cachedModels: object[] = []
  const addCachedModel = async (_: string, model: object): Promise<void> => void cachedModels.push(model)
  const askAs = (job: string, pins?: string): JobHubOptions['askRequester'] => {
    const files = { get: () => ({ data, origin: { pins } }), pinsFile: () => join(dir, job), addCachedModel }
    // A new one for each question, as after a restart.
    return async (question) => await new RequesterHub({ config: { dataDir: dir }, models, files }).answer(job, question)
  }
  const askRequester = askAs(JOB)
  t.teardown(() => {
    models.close()
    hub.close()
  })

  async function member(options: Partial<JobHubOptions> = {}, maxBytes = 64 * MIB) {
    const cache = new BlobCache({ dir: await scratch(t), maxBytes })
    await cache.open()
    const ended = new AbortController()
    const failures: string[] = []
    const notes: string[] = []
    const route = new JobHub({
      cache,
      askRequester,
      requester: 'anna',
      hubCache: new HubCache(await scratch(t)),
      client: models.providerHub,
      signal: ended.signal,
      patienceMs: 0,
      sets: () => [],
      members: () => [],
      trafficLeftBytes: () => Infinity,
      onUse() {},
      onNote: async (text) => void notes.push(text),
      onFailed({ message }) {
        failures.push(message)
        ended.abort()
      },
      ...options
    })
    const { jobApi, url } = await openJobApi(t)
    jobApi.add(route)
    t.teardown(async () => {
      ended.abort()
      await cache.close()
    })
    const get = async (path: string, init?: RequestInit): Promise<Response> => await fetch(`${url}/hub${path}`, init)
    const failureOf = async (path: string): Promise<string> => {
      await t.throwsAsync(get(path), undefined, 'a library could ignore any status')
      return failures.join()
    }
    return { get, failureOf, cache, route, notes }
  }

  /** As `--data`, for a set that has only the weights. */
  async function name(text: string): Promise<Pick<JobHubOptions, 'sets'>> {
    const { address, manifest } = await models.list(text)
    data.push({ root: address, hub: hub.url })
    await writeFile(join(dir, 'weights'), WEIGHTS)
    return {
      sets: () => [{ manifest: async () => manifest, async whenComplete() {}, path: () => join(dir, 'weights') }]
    }
  }
  return { hub, member, name, askRequester, askAs, cachedModels }
}

for (const telling of ['revision', 'tree', 'headers', 'nowhere'] as const)
  test(`serves files and ranges of a hub with digests in: ${telling}`, async (t) => {
    const { hub, member } = await setUp(t)
    hub.telling = telling
    const { get } = await member()
    t.like(Object.fromEntries((await get(LARGE, { method: 'HEAD' })).headers), {
      'x-repo-commit': COMMIT,
      etag: `"${hash('sha256', WEIGHTS)}"`,
      'content-length': String(WEIGHTS.length)
    })
    const part = await get('/a/b/resolve/main/deep/a%20b.bin', { headers: { range: 'bytes=-8' } })
    t.is(await digestOf(part), hash('sha256', OTHER.subarray(-8)))
    t.is(await (await get('/datasets/old/resolve/main/README.md')).text(), 'card')
  })

test('lists files, and says what is absent', async (t) => {
  const { get, notes } = await (await setUp(t)).member()
  const paths = async (path: string, init?: RequestInit): Promise<string[]> =>
    ((await (await get(`/api/datasets/old/${path}`, init)).json()) as Array<{ path: string }>).map((each) => each.path)
  t.deepEqual(await paths('tree/main?recursive=False'), ['README.md', 'm.safetensors', 'deep'])
  t.true((await paths('tree/main?recursive=True')).includes('deep/a b.bin'))
  t.deepEqual(await paths('tree/main/deep'), ['deep/a b.bin'])
  t.deepEqual(await paths('paths-info/main', { method: 'POST', body: 'paths=deep&paths=none' }), ['deep'])
  t.like(await (await get('/api/models/a/b')).json(), { sha: COMMIT, siblings: [{ rfilename: 'README.md' }] })
  for (const [path, code] of Object.entries({
    '/a/b/resolve/main/none': 'EntryNotFound',
    '/a/b/resolve/v9/README.md': 'RevisionNotFound',
    '/a/typo/resolve/main/README.md': 'RepoNotFound',
    '/a/gated/resolve/main/README.md': 'GatedRepo'
  }))
    t.is((await get(path, { headers: { authorization: 'Bearer hf_mine' } })).headers.get('x-error-code'), code)
  t.regex(notes.join(), /--data NAME=hf:a\/gated/)
})

test('nothing but downloads reaches the hub', async (t) => {
  const { hub, member } = await setUp(t)
  const { get } = await member()
  for (const line of [
    'POST /api/models/a/b/commit/main',
    `PUT ${LARGE}`,
    'GET /api/whoami-v2',
    'GET /api/models?q=x'
  ]) {
    const [method = '', path = ''] = line.split(' ')
    t.regex(await (await get(path, { method })).text(), /--egress internet/)
  }
  t.deepEqual(hub.asked, [])
})

test('a name keeps its commit for other members when the branch moves', async (t) => {
  const { hub, member } = await setUp(t)
  const read = async (): Promise<string> => await (await (await member()).get('/a/b/resolve/main/README.md')).text()
  t.is(await read(), 'card')
  hub.models.set(`a/b@${COMMIT}`, MODEL)
  hub.models.set('a/b', { commit: 'd1'.repeat(20), files: { 'README.md': Buffer.from('new') } })
  t.is(await read(), 'card')
})

test('the jobs of a workload keep one commit, and say that the branch has moved', async (t) => {
  const { hub, member, askAs } = await setUp(t)
  const read = async (job: string, pins?: string): Promise<string> => {
    const { get, notes } = await member({ askRequester: askAs(job, pins) })
    return [await (await get('/a/b/resolve/main/README.md')).text(), ...notes].join()
  }
  t.is(await read('j-1', 'map'), 'card')
  hub.models.set(`a/b@${COMMIT}`, MODEL)
  hub.models.set('a/b', { commit: 'd1'.repeat(20), files: { 'README.md': Buffer.from('new') } })
  t.regex(await read('j-2', 'map'), /^card,hf:a\/b@main stays at c0c0.*revision="d1d1/)
  t.deepEqual([await read('j-3', 'study'), await read('j-4')], ['new', 'new'])
})

test('without its requester, a job resolves a commit but no branch', async (t) => {
  const { member } = await setUp(t)
  const { get } = await member({ askRequester: async () => await Promise.reject(new Error('offline')) })
  t.is((await get(`/api/models/a/b/revision/${COMMIT}`)).status, 200)
  t.regex(await (await get('/api/models/a/b')).text(), /keep it online/)
})

test('a branch waits for an offline requester, so that the next attempt gets the same commit', async (t) => {
  const { hub, member, askRequester } = await setUp(t)
  let tries = 0
  const first = await member({
    patienceMs: 10_000,
    askRequester: async (question) =>
      await (tries++ === 0 ? Promise.reject(new Error('offline')) : askRequester(question))
  })
  t.like(await (await first.get('/api/models/a/b')).json(), { sha: COMMIT })
  hub.models.set(`a/b@${COMMIT}`, MODEL)
  hub.models.set('a/b', { ...MODEL, commit: 'd1'.repeat(20) })
  t.like(await (await (await member()).get('/api/models/a/b')).json(), { sha: COMMIT })
})

test('weights come from the cache or from another member', async (t) => {
  const { hub, member } = await setUp(t)
  const first = await member()
  await digestOf(await first.get(LARGE))
  hub.trouble = (_, response) => Boolean(response.writeHead(500).end())
  const source = new LocalSource('first', async (address) => (await first.route.large.holding(address))!)
  for (const options of [{ cache: first.cache }, { members: () => [source] }])
    t.is(await digestOf(await (await member(options)).get(LARGE)), hash('sha256', WEIGHTS))
})

test('a cached file is not served if the hub lists it but withholds it', async (t) => {
  const { hub, member } = await setUp(t)
  const { get, cache } = await member()
  await digestOf(await get(LARGE))
  const other = await member({ cache })
  await other.get('/api/models/a/b')
  hub.models.set('a/b', { ...MODEL, isGated: true })
  t.regex(await other.failureOf(LARGE), /is gated/)
})

test('the token opens only what the job has named', async (t) => {
  const { hub, member, name, askRequester } = await setUp(t)
  t.is(await askRequester({ ask: 'list', repository: 'a/gated', revision: 'main' }), null)
  t.deepEqual(hub.asked, [])
  const some = await member(await name('hf:a/gated/*.safetensors'))
  t.is(await digestOf(await some.get('/a/gated/resolve/main/m.safetensors')), hash('sha256', WEIGHTS))
  t.regex(await some.failureOf('/a/gated/resolve/main/README.md'), /does not include this file.*hf:a\/gated\/\*/)
  const whole = await member(await name('hf:a/gated'))
  t.is(await (await whole.get('/a/gated/resolve/main/README.md')).text(), 'card')
})

test('after a failed listing, the next files fail too although the hub is back', async (t) => {
  const { hub, member } = await setUp(t)
  const { get } = await member()
  hub.models.set('a/b', { ...MODEL, commit: 'broken' })
  t.is((await get('/a/b/resolve/main/README.md')).status, 424)
  hub.models.set('a/b', MODEL)
  t.is((await get(LARGE)).status, 424)
})

test('wrong bytes end the attempt', async (t) => {
  const { hub, member } = await setUp(t)
  hub.models.set('a/b', { ...MODEL, wrong: { 'README.md': Buffer.from('cart'), 'm.safetensors': OTHER } })
  t.regex(await (await member()).failureOf('/a/b/resolve/main/README.md'), /README.md.*does not match/)
  t.regex(await (await member()).failureOf(LARGE), /corrupt/)
})

test("the owner's limits hold, and shards take turns in a small cache", async (t) => {
  const { hub, member } = await setUp(t)
  t.regex(await (await member({}, MIB)).failureOf(LARGE), /SWARM_BLOB_CACHE_MIB/)
  t.regex(await (await member({ trafficLeftBytes: () => MIB })).failureOf(LARGE), /SWARM_MONTHLY_TRAFFIC_GIB/)
  t.regex(await (await (await member({ client: undefined })).get(LARGE)).text(), /allows no hub/)
  t.false(hub.asked.some((path) => path.startsWith('/store')))
  const { get } = await member({}, 6 * MIB)
  const shards = [LARGE, '/a/b/resolve/main/deep/a%20b.bin'].map(async (path) => await digestOf(await get(path)))
  t.deepEqual(await Promise.all(shards), [hash('sha256', WEIGHTS), hash('sha256', OTHER)])
})

const SMALL = '/a/b/resolve/main/README.md'

/** A provider at which anna has loaded the model. `later` starts another job there, after a restart. */
async function loadedBefore(t: ExecutionContext, telling: 'revision' | 'nowhere' = 'revision') {
  const { hub, member, askAs, cachedModels } = await setUp(t)
  hub.telling = telling
  const dir = await scratch(t)
  const { get, cache } = await member({ hubCache: new HubCache(dir) })
  for (const path of [SMALL, LARGE]) await digestOf(await get(path))
  const later = async (requester = 'anna') =>
    await member({ cache, hubCache: new HubCache(dir), requester, askRequester: askAs('j-2') })
  return { hub, dir, later, cachedModels }
}

for (const telling of ['revision', 'nowhere'] as const)
  test(`without the hub, only its requester gets a model again, and is told (digests in: ${telling})`, async (t) => {
    const { hub, later, cachedModels } = await loadedBefore(t, telling)
    hub.close()
    const { get, notes, failureOf } = await later()
    t.is(await (await get(SMALL)).text(), 'card')
    t.is(await digestOf(await get(LARGE)), hash('sha256', WEIGHTS))
    t.regex(notes.join(), /unreachable.*c0c0/)
    t.deepEqual(cachedModels, [{ repository: 'a/b', commit: COMMIT }])
    t.regex(await failureOf('/a/b/resolve/main/deep/a%20b.bin'), /the hub failed/)
    t.is((await (await later()).get(SMALL.replace('main', COMMIT))).status, 200)
    t.is((await (await later('ben')).get(SMALL)).status, 424)
  })

for (const status of [401, 403, 404, 451])
  test(`a refusal with ${status} never falls back, not even in a later outage`, async (t) => {
    const { hub, later } = await loadedBefore(t)
    const loads: boolean[] = []
    for (const each of [503, status, 503]) {
      hub.status = each
      loads.push((await (await later()).get(SMALL)).ok)
    }
    t.deepEqual(loads, [true, false, false])
  })

test('cached answers are evicted, deleted for one requester, and ignored if damaged', async (t) => {
  const dir = await scratch(t)
  const cache = new HubCache(dir, 2.5 * MIB)
  const keys = ['anna', 'ben', 'cleo'].map((requester) => ({ requester, repository: 'a/b', question: 'list main' }))
  const sizes = async () => await Promise.all(keys.map(async (key) => (await cache.get(key))?.length))
  for (const key of keys) await cache.put(key, Buffer.alloc(MIB))
  t.deepEqual(await sizes(), [undefined, MIB, MIB])
  await cache.forget({ requester: 'ben' })
  t.deepEqual(await sizes(), [undefined, undefined, MIB])
  for (const name of await readdir(dir)) await writeFile(join(dir, name), 'x', { flag: 'a' })
  t.deepEqual(await sizes(), [undefined, undefined, undefined])
})
