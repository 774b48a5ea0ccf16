import { randomBytes } from 'node:crypto'
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { systemClock } from '../../core/clock.ts'
import { needs, TestNetwork, unit } from './_network.ts'
import type { Host } from './host/host.ts'
import type { RunningNode } from './running-node.ts'
import { packJob, type SubmitOptions } from './requester/submit.ts'

test('a new probe of the machine changes the offer only if a GPU became busy or a tenth of the disk changed', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = (await network.start('one', 'provider')) as RunningNode
  const offered = (): unknown[] => [node.provider.view().settings.diskMib, node.provider.view().settings.notes]
  t.deepEqual(offered(), [10_000, {}])
  node.provider.refresh({ diskMib: 9_500, notes: {} })
  t.deepEqual(offered(), [10_000, {}], 'a little less disk changes nothing')
  node.provider.refresh({ diskMib: 8_000, notes: {} })
  t.deepEqual(offered(), [8_000, {}])
  node.provider.refresh({ diskMib: 8_001, notes: { utilisation: '97 %' } })
  t.deepEqual(offered(), [8_001, { utilisation: '97 %' }])
  t.true(node.provider.view().settings.offering)
  node.provider.refreshHosting({ ...node.provider.view().settings, indexes: ['pytorch'] })
  t.deepEqual(
    node.provider.view().settings.indexes,
    ['pytorch'],
    'pip may say only after the start which index it uses'
  )
})

test('a drain waits for the jobs that run, its deadline ends them, and offering again cancels it', async (t) => {
  const begun = Promise.withResolvers<void>()
  const ends = Promise.withResolvers<number>()
  const program = async (): Promise<number> => {
    begun.resolve()
    return await ends.promise
  }
  const network = await TestNetwork.create(t, { program })
  const provider = await network.start('one', 'provider')
  const requester = await network.start('two', 'requester')
  const { job } = await requester.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  await begun.promise

  const cancelled = provider.provider.drain({ deadlineMs: 60_000 })
  t.like(provider.provider.view(), { draining: true, settings: { offering: false } })
  t.truthy(provider.provider.view().drainsUntilAt)
  await provider.provider.set({ offering: true })
  t.false(await cancelled)
  t.like(provider.provider.view(), { draining: false, drainsUntilAt: undefined, settings: { offering: true } })

  t.true(await provider.provider.drain({ deadlineMs: 0 }))
  t.is((await requester.wait(job, { until: 'ended' })).outcome?.cause, 'driver-lost')
  t.deepEqual(provider.provider.view().leases, [])
  ends.resolve(0)
})

test('a machine that could offer nothing at the start is examined again when it shall, and then runs jobs', async (t) => {
  const resources = {
    gpus: [],
    devices: new Map(),
    units: [unit],
    diskMib: 10_000,
    notes: {}
  } as unknown as Host['resources']
  const machine = { privileged: undefined, environment: undefined, resources, swept: [] }
  let missing = ['Ray is not installed']
  const network = await TestNetwork.create(t, { program: async () => 0 }, { host: () => ({ ...machine, missing }) })
  const node = await network.start('one', 'provider')
  t.like(node.provider.view(), { notOffered: 'Ray is not installed', settings: { offering: false } })
  t.like(await node.provider.set({ offering: true }), { notOffered: 'Ray is not installed' })
  missing = []
  t.like(await node.provider.set({ offering: true }), { notOffered: undefined, settings: { offering: true } })
  await node.provider.set({ offering: false })
  t.regex(node.provider.view().notOffered ?? '', /is disabled/)
  const seen: unknown[] = []
  const until = new AbortController()
  for await (const { event, reason } of node.events({ sinceAt: 0, signal: until.signal })) {
    if (event.startsWith('provider:')) seen.push([event, reason])
    if (seen.length === 2) until.abort()
  }
  t.like(seen, [['provider:offered', undefined], ['provider:withdrawn']])
})

const WITHOUT_RULES = {
  uploader: { sketch: async () => undefined, offerPatch: () => '' },
  library: { names: () => [], version: '' },
  lineage: { datasetsOf: async () => [], track: async () => {} },
  secrets: { check: async <Job>(job: Job) => job },
  people: { only: '', contacts: {} },
  rulesOf: () => []
}

test('a working directory is packed up to the configured size', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-submit-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  const work = await mkdtemp(join(dir, 'work-'))
  const blobs = await mkdtemp(join(dir, 'blobs-'))
  await writeFile(join(work, 'large.bin'), randomBytes(3 * 2 ** 20))
  const submission = await new TestNetwork(dir, { program: async () => 0 }, {}).submission()
  const ownSets = { resolve: async () => [] }
  const options = {
    uploader: {},
    blobs: { dir: blobs },
    files: {},
    clock: systemClock,
    config: { maxArchiveMib: 2 },
    ownSets
  }
  await t.throwsAsync(packJob({ ...submission, source: { dir: work } }, options as unknown as SubmitOptions), {
    message: /more than 2\.?0? MiB.*\.swarmignore/
  })
  t.deepEqual(await readdir(blobs), [], 'nothing is left')
})

test('a data set inside the working directory is not packed with it', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-submit-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  const work = await mkdtemp(join(dir, 'work-'))
  const into = await mkdtemp(join(dir, 'blobs-'))
  await mkdir(join(work, 'corpus'))
  for (const name of ['train.py', 'corpus/a.bin', 'corpus/b.bin']) await writeFile(join(work, name), name)
  const submission = await new TestNetwork(dir, { program: async () => 0 }, {}).submission()
  const set = { name: 'corpus', root: join(work, 'corpus'), manifest: { sha256: '', sizeBytes: 1 }, sizeBytes: 24 }
  const options = {
    ...WITHOUT_RULES,
    blobs: { dir: into, adopt: async () => {} },
    files: { create: async () => {} },
    clock: systemClock,
    config: { maxArchiveMib: 2 },
    ownSets: { resolve: async () => [set] }
  }
  const asked = { ...submission, source: { dir: work }, data: [{ name: set.name, path: set.root }] }
  t.is((await packJob(asked, options as unknown as SubmitOptions)).archive.files, 1)
})

test('earlier results inside the working directory are not packed with it', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-submit-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  const work = await mkdtemp(join(dir, 'work-'))
  const into = await mkdtemp(join(dir, 'blobs-'))
  await mkdir(join(work, 'out'))
  for (const name of ['train.py', 'out/model.bin']) await writeFile(join(work, name), name)
  const submission = await new TestNetwork(dir, { program: async () => 0 }, {}).submission()
  const options = {
    ...WITHOUT_RULES,
    blobs: { dir: into, adopt: async () => {} },
    files: { create: async () => {} },
    clock: systemClock,
    config: { maxArchiveMib: 2 },
    ownSets: { resolve: async () => [] }
  } as unknown as SubmitOptions
  const filesFor = async (output: string): Promise<number> =>
    (await packJob({ ...submission, source: { dir: work }, output }, options)).archive.files
  t.is(await filesFor(join(work, 'out')), 1)
  t.is(await filesFor(work), 2, 'the working directory itself is packed even if results go there')
})

test('the program has the note of its job in a variable, unless its user gives that variable another value', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-submit-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  const submission = await new TestNetwork(dir, { program: async () => 0 }, {}).submission()
  const kept: Array<Record<string, string>> = []
  const options = {
    ...WITHOUT_RULES,
    blobs: { dir: await mkdtemp(join(dir, 'blobs-')), adopt: async () => {} },
    files: { create: async (_: unknown, env: Record<string, string>) => void kept.push(env) },
    clock: systemClock,
    config: { maxArchiveMib: 2 },
    ownSets: { resolve: async () => [] }
  } as unknown as SubmitOptions
  await packJob({ ...submission, note: 'первая попытка' }, options)
  await packJob({ ...submission, note: 'x', env: { SWARM_NOTE: 'mine' } }, options)
  await packJob(submission, options)
  t.deepEqual(
    kept.map((env) => env['SWARM_NOTE']),
    ['первая попытка', 'mine', undefined]
  )
})

test('a provider stops offering the internet while its firewall blocks jobs, and resumes by itself', async (t) => {
  let problem: string | undefined
  const privileged = {
    level: 'userns',
    keepReady: async () => {},
    egressMissing: async () => problem
  } as unknown as Host['privileged']
  const host = { privileged, environment: undefined, resources: undefined, missing: [], swept: [] }
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = (await network.start('one', 'provider', { host }, { egress: 'internet' })) as RunningNode
  t.is(node.provider.view().settings.egress, 'internet')
  problem = 'the firewall drops'
  await node.provider.checkEgress()
  t.like(node.provider.view().settings, { egress: '', offering: true })
  t.regex((await node.status()).warnings.join(), /the firewall drops/)
  problem = undefined
  await node.provider.checkEgress()
  t.is(node.provider.view().settings.egress, 'internet')
  t.notRegex((await node.status()).warnings.join(), /firewall/)
})
