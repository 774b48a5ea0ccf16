import { join } from 'node:path'
import test from 'ava'
import { needsOf } from '../../protocol/requester/_script.ts'
import { scratch, writeSet } from '../files/data/_sets.ts'
import { jobAddress } from '../files/data/address.ts'
import { jobNamed, pinJob, type PinningNode, pinPrices } from './snapshot.ts'

test('a workload keeps its prices, or else gets the current ones, or else those of the job that it replaces', async (t) => {
  const ranges = (micro: number) => (micro === 0 ? [] : [{ lowestMicro: micro, highestMicro: micro }])
  for (const [own, quoted, pinned] of [
    [1, 2, 1],
    [0, 2, 2],
    [0, 0, 3]
  ] as const) {
    const quote: PinningNode['quote'] = async (_, audience) => {
      t.deepEqual(audience, ['anna'])
      return ranges(quoted)
    }
    const job = { needs: needsOf(), command: [], prices: ranges(own) }
    t.deepEqual((await pinPrices({ quote }, job, ['anna'], { prices: ranges(3) })).prices, ranges(pinned))
  }
})

const RESULTS: Record<string, object[]> = {
  one: [{ folder: '/out/a' }],
  two: [{ folder: '/out/a' }, { folder: '/out/b' }],
  kept: [{ folder: '/out/a', keptUntilAt: 1 }],
  lost: [{ folder: '' }]
}
const NODE = {
  pinImage: async (image: string) => `${image}@1`,
  pinPackages: async () => ['git=1'],
  findNamed: async (name: string) => (name in RESULTS ? `j-${name}` : undefined),
  result: async (job: string) => ({ output: '/out', providers: RESULTS[job.slice(2)] }),
  data: {
    pin: async (path: string) => `${path}@1`,
    pinUrl: async () => ({ listing: 'objects' }),
    copyFiles: async () => undefined,
    pinFiles: async ({ path }: { path: string }) => `files of ${path}`
  }
} as unknown as PinningNode

test('each kind of dataset is pinned once, unless another job has yet to write it', async (t) => {
  for (const [given, pinned] of [
    [{ path: '/data' }, { listing: 'files of /data' }],
    [{ path: '/data', listing: 'earlier' }, {}],
    [{ path: '/later' }, {}],
    [{ path: 's3://bucket/key' }, { listing: 'objects' }],
    [{ path: 'hf:org/model' }, { path: 'hf:org/model@1' }],
    [{ path: jobAddress('one') }, { path: jobAddress('j-one'), listing: 'files of /out/a' }],
    [{ path: jobAddress('two') }, { path: jobAddress('j-two'), listing: 'files of /out' }],
    [{ path: jobAddress('kept') }, { path: jobAddress('j-kept') }],
    [{ path: jobAddress('lost') }, { path: jobAddress('j-lost') }]
  ] as const) {
    const set = { name: 'set', ...given }
    const job = await pinJob(NODE, { command: [], data: [set] }, '/copies', ({ path }) => path === '/later')
    t.deepEqual(job, { command: [], data: [{ ...set, ...pinned }] })
  }
  await t.throwsAsync(jobNamed(NODE, 'typo'), { message: /no job typo/ })
})

test('the image is pinned, and the requirements file is read once', async (t) => {
  const dir = await writeSet(await scratch(t), { 'r.txt': 'numpy\n' })
  const job = { command: [], image: 'base', requirements: join(dir, 'r.txt') }
  t.like(await pinJob(NODE, job, '/copies'), { image: 'base@1', requirementsText: 'numpy\n' })
  t.like(await pinJob(NODE, { ...job, requirementsText: 'earlier' }, '/copies'), { requirementsText: 'earlier' })
})

test('a rerun describes an awaited result as before, unless it was edited after its arrival', async (t) => {
  const set = { name: 'set', path: jobAddress('j-one') }
  const awaited = { ...set, pinDir: 'copies/j-one' }
  for (const [listing, expected] of [
    ['files of /out/a', awaited],
    ['before the edit', { ...set, listing: 'files of /out/a' }]
  ] as const) {
    const resultPins = { ...NODE.data.resultPins, once: async () => ({ listing }) }
    const node = { ...NODE, data: { ...NODE.data, resultPins } }
    const job = { command: [], data: [{ ...set, path: jobAddress('one') }] }
    t.deepEqual((await pinJob(node, job, '/copies', undefined, { data: [awaited] })).data, [expected])
  }
})
