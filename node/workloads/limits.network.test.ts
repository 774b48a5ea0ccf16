/** Every workload is refused at its submission if it can never fit a managed network's limits. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { DEFAULT_TERM_MS } from '../../protocol/limits.ts'
import { HOUR_MS } from '../core/text/duration.ts'
import { needs } from '../jobs/running/_network.ts'
import { gpuLab } from '../jobs/usage/_lab.ts'
import type { ProgramJob } from './base/program-job.ts'
import { Maps } from './maps/maps.ts'
import { Steps } from './pipelines/steps.ts'
import { Services } from './serving/services.ts'
import { PLAN } from './studies/_studies.ts'
import { Studies } from './studies/studies.ts'

function jobOf(count: number, time: Partial<ProgramJob['needs']> = {}): ProgramJob {
  const gpus = { count, models: [], minMemoryGb: 0, maxMemoryGb: 0 }
  return { needs: { ...needs, nodes: 1, gpus, termMs: DEFAULT_TERM_MS, ...time }, command: ['cat'] }
}

const TOO_LONG = /network limit --max-time.*needs 120 min, and the limit is 60 min/
const EXCESSES: Array<[ProgramJob, RegExp]> = [
  [jobOf(2), /network limit NAME --gpus.*needs 2 GPUs, and your limit is 1/],
  [jobOf(1, { termMs: 2 * HOUR_MS }), TOO_LONG],
  [jobOf(1, { durationMs: 2 * HOUR_MS }), TOO_LONG]
]

test("work that can never fit the network's limits is refused, and leaves nothing behind", async (t) => {
  const lab = await gpuLab(t)
  const tower = await lab.addProvider('carl', 'tower')
  const node = lab.admin
  await node.memberAdmin.setLimits({ gpus: 1, maxTimeMs: HOUR_MS })

  const dir = join(lab.network.dir, 'code')
  mkdirSync(dir)
  const options = { node, dataDir: join(lab.network.dir, 'workloads'), maxArchiveBytes: () => 1e6 }
  const maps = new Maps(options)
  const studies = new Studies(options)
  const steps = new Steps({ ...options, maps })
  const services = new Services(options)
  for (const each of [maps, studies, steps, services]) t.teardown(async () => await each.close())

  const common = { name: 'w', dir, env: {} }
  const output = join(lab.network.dir, 'out')
  const service = { ...common, port: 8000, replicas: 1, maxRequests: 1, loadMs: 60_000 }
  const workloads: Record<string, (job: ProgramJob) => Promise<unknown>> = {
    map: async (job) => await maps.begin({ ...common, job, inputs: ['1..2'], from: dir, output }),
    study: async (job) => await studies.begin({ ...common, job, plan: PLAN, output, reportTimeoutMs: 60_000 }),
    pipeline: async (job) =>
      await steps.begin({ name: 'w', output, steps: [{ ...common, job: { ...job, waitMs: 0 }, after: [] }] }),
    service: async (job) => await services.begin({ ...service, job }),
    'fine-tuning': async (job) => await services.begin({ ...service, job: jobOf(1), tuning: { job } } as never)
  }
  for (const [name, begin] of Object.entries(workloads))
    for (const [job, message] of EXCESSES) await t.throwsAsync(begin(job), { code: 'ERR_OVER_LIMIT', message }, name)
  t.deepEqual([await maps.list(), await studies.list(), node.jobs()], [[], [], []])

  t.is((await node.quote(jobOf(1, { durationMs: HOUR_MS }), [tower.peer])).length, 1, 'within the limits')
  t.is((await tower.quote(jobOf(2, { termMs: 2 * HOUR_MS }), [tower.peer])).length, 1, 'on his own machine')
})
