import ava, { type ExecutionContext } from 'ava'
import type { JobView } from '../jobs/job.ts'
import type { SwarmNode } from '../jobs/node.ts'
import { needs } from '../jobs/running/_network.ts'
import { type Clinic, openClinic } from '../jobs/running/_patients.ts'
import { type MapSubmission, Maps } from './maps/maps.ts'
import { Steps } from './pipelines/steps.ts'
import { Services } from './serving/services.ts'

/** One test after the other: with all their 15 nodes in one thread, a job can take a busy machine over a minute. */
const test = ava.serial

const RULE = /the dataset patients \(only mine\)/
const job = { needs: { ...needs, nodes: 1 }, command: ['cat'], times: { bidsMs: 30_000 } }

function workloadsOf(t: ExecutionContext, { node, at }: Clinic): { maps: Maps; steps: Steps; services: Services } {
  const shared = { node, dataDir: at('requester'), maxArchiveBytes: () => 1e6 }
  const maps = new Maps(shared)
  const all = { maps, steps: new Steps({ ...shared, maps }), services: new Services(shared) }
  for (const one of Object.values(all)) t.teardown(async () => await one.close())
  return all
}

function mapOf({ at }: Clinic, more: Partial<MapSubmission>): MapSubmission {
  return { name: 'm', job, inputs: ['1..1'], dir: at('code'), from: at('lab'), env: {}, output: at('mapped'), ...more }
}

/** The first job with this name that is none of `known`, once it runs. */
async function nextJob(node: SwarmNode, name: string, known: readonly JobView[] = []): Promise<JobView> {
  const find = (): JobView | undefined =>
    node.jobs().find((view) => view.name === name && !known.some((old) => old.job === view.job))
  const signal = AbortSignal.timeout(60_000)
  if (find() === undefined) for await (const _ of node.events({ signal })) if (find() !== undefined) break
  const next = find()
  if (next === undefined) throw new Error(`no new job named ${name} within 60 s: ${JSON.stringify(node.jobs())}`)
  return await node.wait(next.job, { until: 'running', signal })
}

test("a rule that is added while a map runs moves its workers, and holds for the map's results", async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  const { maps } = workloadsOf(t, clinic)
  await maps.begin(mapOf(clinic, { inputs: ['p/**/*.csv'], chunk: 10 }))
  const first = await nextJob(node, 'm')
  t.is(first.restrictedBy, undefined)
  await node.data.add('patients', at('lab/p'), 'mine')
  t.like(await node.datasetRules.apply('patients'), [{ job: first.job, isStopped: true }])
  const second = await nextJob(node, 'm', [first])
  t.regex(String(second.restrictedBy), RULE)
  t.like(second.members, [{ name: 'own' }])
  write({ 'mapped/files/out': 'derived' })
  t.regex(String((await node.datasetRules.check({ data: [{ name: 'x', path: at('mapped') }] })).restrictedBy), RULE)
})

test('a service follows a later rule after a restart, although the file that it packed has changed', async (t) => {
  const clinic = await openClinic(t)
  const { network, at, write } = clinic
  const before = workloadsOf(t, clinic).services
  await before.begin({
    name: 's',
    job,
    dir: at('lab'),
    env: {},
    port: 8000,
    replicas: 0,
    maxRequests: 1,
    loadMs: 60_000
  })
  await before.close()
  await network.crash('requester')
  write({ 'lab/p/2025/a.csv': 'other patients by now' })
  const node = await network.start('requester', 'requester')
  await node.data.add('patients', at('lab/p'), 'mine')
  const { services } = workloadsOf(t, { ...clinic, node })
  await services.open()
  await services.change('s', { replicas: 1 })
  t.regex(String((await nextJob(node, 's')).restrictedBy), RULE)
})

test('a map step keeps its own rule and inherits that of the step before', async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  await node.data.add('patients', at('lab/p'), 'mine')
  const step = { after: [], env: {}, job: { ...job, only: 'friends', waitMs: 0 } }
  const steps = [
    { ...step, name: 'split', dir: at('lab') },
    { ...step, name: 'each', dir: at('code'), map: { inputs: ['job:split/*.txt'], from: at('code') } }
  ]
  const pipelines = workloadsOf(t, clinic).steps
  const view = await pipelines.begin({ name: 'p', output: at('piped'), steps })
  t.regex(String(view.restrictedBy), RULE)
  t.regex(String((await nextJob(node, 'p-each')).restrictedBy), /^--only friends,the dataset patients/)
  for (const name of ['split', 'renamed']) {
    const again = {
      name: 'p',
      output: at('piped'),
      steps: [{ ...step, name, dir: at('code'), job: { ...job, waitMs: 0 } }]
    }
    await t.throwsAsync(pipelines.begin(again), { message: /last ran with --only friends/ })
  }
})

test('a map fails if its rules leave no provider, and a stricter re-run replaces its workers', async (t) => {
  const clinic = await openClinic(t)
  const { network, node, at } = clinic
  const { maps } = workloadsOf(t, clinic)
  await node.data.add('patients', at('lab/p'), 'mine')
  const { peer: stranger } = await network.nodes.get('stranger')!.status()
  await t.throwsAsync(maps.begin(mapOf(clinic, { job: { ...job, only: 'zoe' } })), { message: /no friend named zoe/ })
  const disjoint = mapOf(clinic, { job: { ...job, only: stranger }, inputs: ['p/2025/a.csv'] })
  await t.throwsAsync(maps.begin(disjoint), { code: 'ERR_ONLY', message: RULE })
  t.deepEqual([await maps.list(), node.jobs()], [[], []])

  await maps.begin(mapOf(clinic, {}))
  const open = await nextJob(node, 'm')
  const unfit = { ...job, only: 'mine', needs: { ...job.needs, cpus: 64 } }
  let view = await maps.begin(mapOf(clinic, { job: unfit }))
  t.is((await node.wait(open.job)).outcome?.cause, 'stopped')
  const signal = AbortSignal.timeout(90_000)
  while (view.state === 'running' && !signal.aborted) view = await maps.wait('m', view.version, signal)
  t.is(view.state, 'failed')
  t.regex(view.reason, /no allowed provider accepts it.*--only mine/)
})

test('a map keeps the setting that it started with, and a re-run applies a stricter one', async (t) => {
  const clinic = await openClinic(t)
  const { node } = clinic
  const { maps } = workloadsOf(t, clinic)
  await maps.begin(mapOf(clinic, {}))
  const open = await nextJob(node, 'm')
  node.people.only = 'mine'
  await maps.begin(mapOf(clinic, {}))
  const strict = await nextJob(node, 'm', [open])
  node.people.only = ''
  await node.stop(strict.job)
  t.regex(String((await nextJob(node, 'm', [open, strict])).restrictedBy), /only=mine at the workload's start/)
  await t.throwsAsync(maps.begin(mapOf(clinic, {})), { message: /last ran with --only mine/ })
  const { audience } = await node.datasetRules.check({ only: 'mine,removed', origin: { setting: '' } })
  t.deepEqual(audience, node.people.contacts.mine, 'a stored rule outlasts the removal of one friend')
})
