import { EventEmitter, on } from 'node:events'
import test, { type ExecutionContext } from 'ava'
import { RequesterHub } from '../files/job-hub/requester-hub.ts'
import type { JobSubmission } from '../jobs/job.ts'
import { needs } from '../jobs/running/_network.ts'
import { openClinic } from '../jobs/running/_patients.ts'
import { Maps } from './maps/maps.ts'
import { Steps } from './pipelines/steps.ts'
import { Services } from './serving/services.ts'
import { isOver, setUp as setUpStudies, until } from './studies/_studies.ts'

const job = { needs: { ...needs, nodes: 1 }, command: ['cat'] }

/** The commit that a job gets while its hub has `commit`. */
async function load(dataDir: string, { origin = {} }: JobSubmission, commit: string): Promise<unknown> {
  const files = { get: () => ({ origin }), async addCachedModel() {}, pinsFile: () => `${dataDir}/${commit}` }
  const hub = new RequesterHub({ config: { dataDir }, files, models: undefined as never })
  return await hub.answer('j-1', { ask: 'pin', repository: 'a/b', revision: 'main', commit })
}

async function setUp(t: ExecutionContext) {
  const { node, at } = await openClinic(t)
  const events = new EventEmitter()
  const submitted = on(events, 'job', { signal: AbortSignal.timeout(60_000) })
  const submit = node.submit.bind(node)
  node.submit = async (submission, signal) => {
    events.emit('job', submission)
    return await submit(submission, signal)
  }
  const shared = { node, dataDir: at('requester'), maxArchiveBytes: () => 1e6 }
  const maps = new Maps(shared)
  const all = { maps, steps: new Steps({ ...shared, maps }), services: new Services(shared) }
  for (const one of Object.values(all)) t.teardown(async () => await one.close())
  const nextJobLoads = async (commit: string): Promise<unknown> =>
    await load(shared.dataDir, (await submitted.next()).value![0], commit)
  return { ...all, at, nextJobLoads, program: { name: 'w', job, dir: at('code'), env: {} } }
}

test('a map keeps its commits until all pieces are repeated', async (t) => {
  const { maps, at, nextJobLoads, program } = await setUp(t)
  const map = { ...program, inputs: ['1..1'], from: at('code'), output: at('out') }
  await maps.begin(map)
  t.is(await nextJobLoads('old'), 'old')
  await maps.stop('w')
  await maps.begin(map)
  t.is(await nextJobLoads('new'), 'old')
  await maps.begin({ ...map, env: { CHANGED: '1' } })
  t.is(await nextJobLoads('new'), 'new')
})

test('the steps of a pipeline share commits, including its maps', async (t) => {
  const { steps, at, nextJobLoads, program } = await setUp(t)
  const first = { ...program, after: [], job: { ...job, waitMs: 0 } }
  const each = { ...first, name: 'each', map: { inputs: ['1..1'], from: at('code') } }
  await steps.begin({ name: 'p', output: at('out'), steps: [first, each] })
  t.deepEqual([await nextJobLoads('old'), await nextJobLoads('new')], ['old', 'old'])
})

test('the replicas of a service share commits until it is updated', async (t) => {
  const { services, nextJobLoads, program } = await setUp(t)
  const service = { ...program, port: 8000, replicas: 2, maxRequests: 1, loadMs: 60_000 }
  await services.begin(service)
  t.deepEqual([await nextJobLoads('old'), await nextJobLoads('new')], ['old', 'old'])
  await services.begin(service)
  t.is(await nextJobLoads('new'), 'new')
})

test('the trials of a study share commits, including those of --data', async (t) => {
  const { dir, node, make, submission } = setUpStudies(t)
  Object.assign(node, { data: { pin: async (address: string) => `${address}@old` } })
  const trials: JobSubmission[] = []
  const submit = node.submit.bind(node)
  node.submit = async (trial) => {
    trials.push(trial)
    return await submit(trial)
  }
  const studies = make()
  const study = submission({ trials: 2 })
  await studies.begin({ ...study, job: { ...study.job, data: [{ name: 'model', path: 'hf:c/d' }] } })
  await until(studies, isOver)
  t.is(await load(`${dir}/data`, trials[0]!, 'old'), 'old')
  t.is(await load(`${dir}/data`, trials[1]!, 'new'), 'old')
  t.like(trials[1], { data: [{ path: 'hf:c/d@old' }] })
})
