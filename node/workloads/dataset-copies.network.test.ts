import { globSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import ava, { type ExecutionContext } from 'ava'
import { MAX_COPY_BYTES } from '../files/data/dataset-copies.ts'
import { needs } from '../jobs/running/_network.ts'
import { RECORDS, openClinic } from '../jobs/running/_patients.ts'
import { partsOf } from '../jobs/running/deletion/_markers.ts'
import { Services } from './serving/services.ts'

const test = ava.serial
const JOB = { needs: { ...needs, nodes: 1 }, command: ['cat'], times: { bidsMs: 30_000 } }

async function until<T>(find: () => T | undefined | false): Promise<T> {
  for (const signal = AbortSignal.timeout(90_000); ; await delay(20, undefined, { signal })) {
    const found = find()
    if (found !== undefined && found !== false) return found
  }
}

/** A service that is scaled to zero stands for all workloads, since the test decides when it makes a job. */
async function setUp(t: ExecutionContext, staying?: Promise<number>) {
  const clinic = await openClinic(t, staying)
  const { network, at } = clinic
  const node = () => network.nodes.get('requester')!
  const open = () => new Services({ node: node(), dataDir: at('requester'), maxArchiveBytes: () => 1e6 })
  let services = open()
  t.teardown(async () => await services.close())
  const plan = { name: 's', dir: at('code'), env: {}, port: 8000, replicas: 0, maxRequests: 1, loadMs: 60_000 }
  return {
    ...clinic,
    node,
    services: () => services,
    serve: async (path: string) => await services.begin({ ...plan, job: { ...JOB, data: [{ name: 'd', path }] } }),
    copies: () => globSync('{services/*/datasets,job-datasets/*}/*', { cwd: at('requester') }),
    async restart() {
      await services.close()
      await network.crash('requester')
      await network.start('requester', 'requester')
      services = open()
      await services.open()
    },
    async replica() {
      await services.change('s', { replicas: 1 })
      return await until(() =>
        node()
          .jobs()
          .find(({ name }) => name === 's')
      )
    },
    /** The first file that the job's providers get. */
    async sentBy(job: string) {
      const { files, ownSets } = partsOf(node())
      const set = await ownSets.holding(job, files.get(job)!.data![0]!.manifest.sha256)
      return Buffer.from((await set!.read(0))!).toString()
    }
  }
}

test('a copy outlasts its original and a crash, follows later rules, and goes with its owners', async (t) => {
  const { node, services, serve, copies, restart, replica, sentBy, at, write } = await setUp(t)
  await serve(at('lab/main.py'))
  symlinkSync(at('lab/p'), at('link'))
  await serve(at('link'))
  await serve(at('link'))
  t.is(copies().length, 1, 'updates delete the copies of earlier versions')
  rmSync(at('link'))
  renameSync(at('lab/p'), at('moved'))
  write({ 'lab/p/b.csv': 'others', 'requester/services/x/datasets/a': '', 'requester/job-datasets/j-1/a': '' })
  await restart()
  t.is(copies().length, 1, 'a start deletes what a crash has left')

  await node().data.add('place', at('lab/p'), 'mine')
  await node().data.add('content', at('moved'), 'mine')
  const { job, restrictedBy } = await replica()
  t.regex(String(restrictedBy), /dataset content \(only mine\).*dataset place \(only mine\)/)
  t.is(await sentBy(job), RECORDS)
  await services().stop('s')
  await until(() => copies().length === 0)
})

test('a job keeps its copy across a restart, and reads the original if that copy is damaged', async (t) => {
  const { network, node, copies, restart, sentBy, at, write } = await setUp(t)
  const data = [{ name: 'd', path: at('lab/p') }]
  const { job } = await node().submit(await network.submission(undefined, { ...JOB, data, env: { STAY: '1' } }))
  await node().wait(job, { until: 'running' })
  write({ 'lab/p/2025/a.csv': 'edited' })
  await restart()
  t.is(await sentBy(job), RECORDS)
  writeFileSync(at(`requester/${copies()[0]}`), 'damaged')
  await restart()
  await t.throwsAsync(sentBy(job), { message: /a\.csv changed/ })
})

test('a service starts no replica from a large dataset that has changed, until the next update', async (t) => {
  const { services, serve, copies, replica, sentBy, at, write } = await setUp(t)
  write({ 'lab/p/large': Buffer.alloc(MAX_COPY_BYTES) })
  await serve(at('lab/p'))
  t.deepEqual(copies(), [])
  write({ 'lab/p/2025/a.csv': 'edited' })
  await services().change('s', { replicas: 1 })
  await until(() => services().get('s')?.setup.failure)
  const { changedData, note } = await services().view('s')
  t.deepEqual(changedData, ['d'])
  t.regex(note, /a\.csv was changed.*the dataset d has changed/)
  t.is((await serve(at('lab/p'))).changedData, undefined)
  t.is(await sentBy((await replica()).job), 'edited')
})

test('a result is pinned when it arrives, also after a restart and before anything reads it', async (t) => {
  const exit = Promise.withResolvers<number>()
  const { network, node, serve, restart, replica, sentBy, at } = await setUp(t, exit.promise)
  const { job } = await node().submit(await network.submission(undefined, { ...JOB, only: 'mine', env: { STAY: '1' } }))
  await node().wait(job, { until: 'running' })
  await serve('job:test')
  await restart()
  exit.resolve(0)
  await until(() => globSync('services/**/pin.json', { cwd: at('requester') })[0])
  writeFileSync(at('results/own/made-by.txt'), 'edited')
  t.is(await sentBy((await replica()).job), 'own')
})
