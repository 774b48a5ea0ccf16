import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { globSync, statSync } from 'node:fs'
import { readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { EndCause } from '../../../protocol/messages/messages.ts'
import { systemClock } from '../../core/clock.ts'
import { BlobCache } from '../../files/blob/cache.ts'
import { type ServedBlob, RemoteDataset, LocalSource } from '../../files/blob/source.ts'
import { cacheOf, library, noise, scratch, writeSet } from '../../files/data/_sets.ts'
import { JobApiServer } from '../../files/job-api/server.ts'
import { listedModel } from '../../files/models/_hub.ts'
import { Models } from '../../files/models/models.ts'
import { endCauseOfDataError, LeaseData, type LeaseDataOptions } from './parts/data.ts'

const MIB = 2 ** 20
const FILE = 'model.safetensors'
const TENSORS = [noise(3 * MIB, 1), noise(6 * MIB, 2), noise(4 * MIB, 3)] as const
const HEADER = Buffer.from(
  JSON.stringify({
    __metadata__: { format: 'pt' },
    a: { dtype: 'U8', shape: [3, MIB], data_offsets: [0, 3 * MIB] },
    b: { dtype: 'BF16', shape: [3, MIB], data_offsets: [3 * MIB, 9 * MIB] },
    c: { dtype: 'F32', shape: [MIB], data_offsets: [9 * MIB, 13 * MIB] }
  })
)
const WEIGHTS = Buffer.concat([Buffer.from(BigUint64Array.of(BigInt(HEADER.length)).buffer), HEADER, ...TENSORS])
const FILES = { 'config.json': Buffer.from('{}'), [FILE]: WEIGHTS }

/** A model on a hub, and a provider's cache. */
async function hubModel(t: ExecutionContext, cacheBytes?: number, files: Record<string, Buffer> = FILES) {
  const { hub, models, manifest } = await listedModel(t, { commit: 'c0'.repeat(20), files })
  const sent = { bytes: 0 }
  hub.trouble = ({ headers }, _, bytes) => {
    const [, first = 0, last = bytes.length - 1] = /(\d+)-(\d+)/.exec(headers.range ?? '') ?? []
    sent.bytes += Number(last) - Number(first) + 1
    return false
  }
  const relayed = new RemoteDataset(manifest, models.source(manifest))
  return { hub, models, manifest, sent, relayed, own: new RemoteDataset(manifest), cache: await cacheOf(t, cacheBytes) }
}

interface Member extends Pick<LeaseDataOptions, 'models' | 'hostPolicy'> {
  cache: BlobCache
  /** What the requester has. */
  own: ServedBlob
  requester?: string
  isWhole?: boolean
}

async function member(t: ExecutionContext, { cache, own, requester = 'anna', isWhole, ...rest }: Member) {
  const folder = await scratch(t)
  const failed = Promise.withResolvers<Error>()
  const source = () => new LocalSource(requester, async () => own, true)
  const data = new LeaseData({
    ...rest,
    lease: 'j-0123456789abcdef/1',
    job: 'j-0123456789abcdef',
    attempt: 1,
    name: '0123456789',
    folder,
    requester,
    sandbox: async () => {},
    clock: systemClock,
    emit() {},
    onFailed: failed.resolve,
    privileged: { level: 'userns', connect: async () => await Promise.reject(new Error('nobody is there')) },
    bulk: { cache, dataSource: source, keptSource: source }
  })
  const api = new JobApiServer({}).add(data.route)
  const listener = createServer().listen(0, '127.0.0.1')
  await once(listener, 'listening')
  api.serve(listener)
  t.teardown(async () => {
    api.close()
    await data.stop()
  })
  await data.make()
  const { digest, bytes, sizeBytes } = await own.manifest()
  data.begin([{ name: 'model', manifest: { sha256: digest, sizeBytes: bytes.length }, sizeBytes }], {
    split: { layers: [1, 1], data: 'model' },
    partialData: isWhole ? undefined : 'model'
  })
  await data.ready(() => {})
  const url = `http://127.0.0.1:${(listener.address() as AddressInfo).port}/data`
  const get = async (start: number, end: number, file = FILE): Promise<Response> =>
    await fetch(`${url}/model/${file}`, { headers: { range: `bytes=${start}-${end - 1}` } })
  return {
    data,
    get,
    failed: failed.promise,
    async check(start: number, end: number, file = FILE): Promise<void> {
      t.true(WEIGHTS.subarray(start, end).equals(await (await get(start, end, file)).bytes()))
    },
    async python(code: string): Promise<string> {
      const env = { ...process.env, SWARM_DATA: data.folder, SWARM_DATA_URL: url, TMPDIR: folder }
      const program = `import hashlib\nfrom _swarm_weights import *\nw = Weights("model")\n${code}`
      const cwd = join(import.meta.dirname, '../../python')
      return (await promisify(execFile)('python3', ['-B', '-c', program], { env, cwd })).stdout.trim()
    }
  }
}

const rangeFiles = ({ dir }: BlobCache): string[] => globSync(join(dir, '*/*-*-*')).sort()

for (const isWhole of [false, true])
  test(`a program reads a tensor and the config of a ${isWhole ? 'whole' : 'partial'} model`, async (t) => {
    const model = await hubModel(t)
    const { python } = await member(t, { ...model, isWhole })
    const printed = await python(`b = tensors(w)["b"]
print(hashlib.sha256(w.read(*b[:3])).hexdigest(), b.dtype, b.shape, len(w.files()), int(bool(w.directory())))
print((w.small_files() / "config.json").read_text())`)
    t.is(printed, `${hash('sha256', TENSORS[1])} BF16 (3, ${MIB}) 2 ${Number(isWhole)}\n{}`)
    if (!isWhole) t.is(model.sent.bytes, 8 + HEADER.length + 6 * MIB)
    await t.throwsAsync(python('w.read("config.json", 1, 2)'), { message: /WeightsError: .*it has 2 bytes/ })
  })

test('overlapping reads download each byte once, and count as traffic of the job', async (t) => {
  const model = await hubModel(t)
  let meteredBytes = 0
  const meter = ({ receivedBytes }: { receivedBytes: number }): void => void (meteredBytes += receivedBytes)
  const hostPolicy = { hostsFor: () => [], meterFor: () => meter } as unknown as NonNullable<Member['hostPolicy']>
  const { check } = await member(t, { ...model, hostPolicy })
  await check(2 * MIB, 2 * MIB + 9)
  await Promise.all([check(MIB, 6 * MIB), check(5 * MIB, 9 * MIB), check(MIB, 9 * MIB)])
  t.is(model.sent.bytes, 8 * MIB)
  t.is(Math.floor(meteredBytes / MIB), 8)
})

test('ranges outlast a restart for their requester alone, and damaged ones are downloaded again', async (t) => {
  const model = await hubModel(t)
  const downloadedBy = async (more: Partial<Member>): Promise<number> => {
    model.sent.bytes = 0
    const { check, data } = await member(t, { ...model, ...more })
    await check(3 * MIB, 13 * MIB)
    await data.stop()
    t.like(data.progress()[0], { fetchedBytes: model.sent.bytes, cachedBytes: 10 * MIB - model.sent.bytes })
    return model.sent.bytes / MIB
  }
  t.is(await downloadedBy({}), 10)
  const cache = new BlobCache(model.cache)
  await cache.open()
  t.is(Math.floor(cache.usedBytes / MIB), 10)
  t.is(await downloadedBy({ cache }), 0)
  const [altered, missing, , short] = rangeFiles(cache)
  await Promise.all([writeFile(altered!, 'other', { flag: 'r+' }), rm(missing!), truncate(short!, 5)])
  t.is(await downloadedBy({ cache }), 6)
  t.is(await downloadedBy({ cache, requester: 'ben' }), 10)
  t.true(cache.has(model.manifest.digest))
  t.true(await cache.remove(model.manifest.digest))
  t.deepEqual(await readdir(cache.dir), [])
})

test('a full cache drops the layers of an earlier partition, and then names its setting', async (t) => {
  const model = await hubModel(t, 6 * MIB)
  const first = await member(t, model)
  await first.check(0, 5 * MIB)
  await first.data.stop()
  const { check, python, failed } = await member(t, model)
  await check(8 * MIB, 12 * MIB)
  t.true(rangeFiles(model.cache).reduce((sum, file) => sum + statSync(file).size, 0) <= 6 * MIB)
  await t.throwsAsync(python(`w.read("${FILE}", ${3 * MIB}, ${5 * MIB})`), { message: /WeightsError/ })
  t.regex((await failed).message, /cache full.*--blob-cache/)
  t.is(endCauseOfDataError(await failed), EndCause.preparing)
})

test('a hub that fails once is asked again, and one that ignores ranges gives the right bytes', async (t) => {
  const model = await hubModel(t)
  let requests = 0
  model.hub.trouble = (_, response, bytes) => Boolean(requests++ === 0 ? response.destroy() : response.end(bytes))
  await (await member(t, model)).check(3 * MIB, 5 * MIB)
})

test('the requester passes on what the hub refuses to a provider, and the lease fails if it cannot', async (t) => {
  const model = await hubModel(t)
  const refusing = await hubModel(t)
  refusing.hub.models.clear()
  const { get, failed } = await member(t, refusing)
  t.is((await get(0, 8)).status, 502)
  t.regex((await failed).message, /answers 401 for model\.safetensors/)
  await (await member(t, { ...refusing, own: model.relayed })).check(5 * MIB, 8 * MIB)
  t.is(model.sent.bytes, 4 * MIB)
})

test('without a hub, a member may send GGUF tensors, but no weights that nothing checks', async (t) => {
  const workerOf = async (file: string) => {
    const model = await hubModel(t, undefined, { [file]: WEIGHTS })
    const worker = await member(t, { ...model, models: new Models('none') })
    worker.data.addSource(new LocalSource('rank 0', async () => model.relayed))
    return worker
  }
  const { data, check } = await workerOf('m.gguf')
  await check(5 * MIB, 8 * MIB, 'm.gguf')
  t.is(data.progress()[0]?.fromMembersBytes, 4 * MIB)
  t.is((await (await workerOf(FILE)).get(0, 8)).status, 502)
})

test("a local directory comes in chunks that are checked against the requester's digests", async (t) => {
  const set = await (await library(t)).hash(await writeSet(await scratch(t), FILES))
  const own: ServedBlob = {
    manifest: async () => set.sealed,
    bitfield: () => set.bitfield(),
    read: async (index) => (index === 1 ? noise(MIB, 9) : await set.read(index))
  }
  const { data, check, get } = await member(t, { own, cache: await cacheOf(t) })
  await check(MIB + 1, 3 * MIB - 1)
  t.is(data.progress()[0]?.fetchedBytes, 2 * MIB)
  t.regex(await (await get(0, 8)).text(), /anna sent corrupt data/)
})

test("rank 0's whole copy is repaired at the next start", async (t) => {
  const model = { ...(await hubModel(t)), isWhole: true }
  await (await member(t, model)).data.stop()
  const [config, weights] = globSync(join(model.cache.dir, '*/files/*')).sort()
  await Promise.all([rm(config!), writeFile(weights!, 'other', { flag: 'r+' })])
  const { data } = await member(t, model)
  for (const [path, bytes] of Object.entries(FILES))
    t.true(bytes.equals(await readFile(join(data.folder, 'model', path))))
})

test('a worker reads a whole copy from an earlier job, unless that is damaged', async (t) => {
  const model = await hubModel(t)
  const first = await member(t, { ...model, isWhole: true })
  await first.check(0, WEIGHTS.length)
  await first.data.stop()
  model.sent.bytes = 0
  await (await member(t, model)).check(1, 6 * MIB)
  t.is(model.sent.bytes, 0)
  await writeFile(globSync(join(model.cache.dir, '*/files/*')).sort()[1]!, 'other', { flag: 'r+' })
  await (await member(t, model)).check(1, 6 * MIB)
})

test('a split model explains idle GPUs only while it downloads', async (t) => {
  const model = await hubModel(t)
  const { data, check } = await member(t, model)
  let awaited = 0
  model.hub.trouble = () => {
    awaited = data.blockingDownloads().length
    return false
  }
  await check(0, MIB)
  t.deepEqual([awaited, data.blockingDownloads().length], [1, 0])
})
