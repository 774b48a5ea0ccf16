import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import type { JobSubmission } from '../job.ts'
import { partsOf } from '../running/deletion/_markers.ts'
import { needs } from '../running/_network.ts'
import { type Clinic, openClinic } from '../running/_patients.ts'

const ONE = { ...needs, nodes: 1 }

/** Resolves when the job has ended, or with `STAY`, when it runs. */
async function run({ network, node }: Clinic, more: Partial<JobSubmission>): Promise<string> {
  const { job } = await node.submit(await network.submission(undefined, { needs: ONE, ...more }))
  const awaited = more.env?.['STAY'] === undefined ? 'job:ended' : 'job:started'
  for await (const { event } of node.events({ job, sinceAt: 0, signal: AbortSignal.timeout(90_000) }))
    if (event === awaited) return job
  throw new Error(`no ${awaited}`)
}

test('the trail has jobs from before a dataset was named, and jobs that got it while running', async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  const jobs = async (): Promise<Set<string>> =>
    new Set((await node.audit.where('patients')).holders.map(({ job }) => job))
  const early = await run(clinic, { data: [{ name: 'd', path: at('lab/p/2025') }] })
  const derived = await run(clinic, { data: [{ name: 'd', path: `job:${early}` }] })
  const running = await run(clinic, { env: { STAY: '1' }, data: [{ name: 'd', path: at('code') }] })
  t.deepEqual(await node.audit.names(), ['d'])
  await node.data.add('patients', at('lab/p'))
  t.deepEqual(await jobs(), new Set([early, derived]))
  await node.datasetRules.admit(running, [at('lab/p/2025/a.csv')])
  t.deepEqual(await jobs(), new Set([early, derived, running]))
})

test('trials with --forget are deleted after their study, or when their dataset is forgotten', async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  const isDeleted = async (job: string): Promise<boolean> => {
    for (let tries = 0; tries < 600; tries++, await sleep(100))
      if ((await node.audit.ofJob(job)).every(({ deletion }) => deletion === 'confirmed')) return true
    return false
  }
  const trial = { needs: { ...ONE, forget: true }, origin: { study: 'lr' } }
  const first = await run(clinic, { ...trial, result: 'both', data: [{ name: 'd', path: at('lab/p') }] })
  const second = await run(clinic, { ...trial, env: { STAY: '1' }, data: [{ name: 'r', path: `job:${first}` }] })
  t.like(partsOf(node).files.get(second)?.data, [{ keptBy: undefined }], 'it reads the downloaded copy')
  t.like((await node.result(first)).providers, [{ keptUntilAt: undefined }], 're-runs compare that copy')
  t.like(await node.audit.ofJob(first), [{ deletion: 'deferred', reason: 'the study lr is still running' }])
  await node.audit.forget('d')
  t.true(await isDeleted(first))
  await node.stop(second)
  t.true(await isDeleted(second))
})
