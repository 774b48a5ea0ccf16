/**
 * Opens the data folders of three nodes of release 0.9.0 in the managed network `lab`, whose admin Ann has set limits.
 * Her deputy on Hal's machine has the result of `overnight`, and runs the service `chat`, for which Carl has a key.
 *
 * Olga paused her provider while `uncollected` ran. Ann then submitted the job `queued`, the study `rates`, the map
 * `words`, the pipeline `steps`, and the service `tuned` with a batch and a fine-tuning, and stopped her node.
 * `uncollected` has ended since. Each has its own folder in `project/`, with an `input.txt` that names that folder.
 */
import { once } from 'node:events'
import { globSync, readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { MAX_BUSY_MS } from '../../../../protocol/limits.ts'
import { isNodeFileName } from '../../../core/state/node-files.ts'
import type { InPlaceSet } from '../../../files/data/in-place.ts'
import { unpackOld } from '../../../jobs/_released.ts'
import type { JobSubmission, JobView } from '../../../jobs/job.ts'
import type { Stage } from '../../../jobs/running/_network.ts'
import { partsOf } from '../../../jobs/running/deletion/_markers.ts'
import { openAiEngine, WORDS } from '../../../workloads/serving/_engine.ts'
import { answered, eventually, printed } from '../_released.ts'
import { filesIn, Lab, type LabNode, shortened, turnBackDate } from './_lab.ts'

/** A restart changes these. */
const TRANSIENT =
  /^(version|url|note|reason|waits|why|funnel|waiting|attempt|phase|replicas|workers|slots|leavesAt|mayBeOutdated)$/
const WORKLOADS = ['maps/words', 'steps/steps', 'studies/rates', 'services/tuned']

/** What a program got from its provider. */
interface Started {
  env: Record<string, string>
  files: Record<string, string>
}

function lasting(dir: string, name: string) {
  return JSON.parse(JSON.stringify(answered(dir, name), (field, value) => (TRANSIENT.test(field) ? undefined : value)))
}

/** A provider whose programs answer as an inference engine. Only the job `queued` and the steps end. */
async function openLab(t: ExecutionContext) {
  const dir = await unpackOld(t, '0.9.0')
  const engine = createServer(openAiEngine()('', {} as JobSubmission)).listen(0, '127.0.0.1')
  await once(engine, 'listening')
  t.teardown(() => engine.close().closeAllConnections())
  const started: Started[] = []
  const stage: Stage = {
    serverPort: (engine.address() as AddressInfo).port,
    async program(_, env, folder) {
      started.push({ env, files: filesIn(folder) })
      return ['job', 'prepare', 'count'].includes(env['KIND'] ?? '') ? 0 : await new Promise(() => {})
    }
  }
  const startedAs = async (kind: string, fits = (_: Started['env']): boolean => true): Promise<Started> =>
    await eventually(async () => started.find(({ env }) => env['KIND'] === kind && fits(env))).catch(() => {
      throw new Error(`no ${kind} has started, only: ${started.map(({ env }) => env['KIND']).join(', ')}`)
    })
  return { dir, lab: await Lab.in(t, dir, stage), startedAs }
}

/** Starts the deputy's node outside of its host. */
async function startDeputy(lab: Lab, dir: string): Promise<LabNode> {
  const [dataDir = ''] = globSync(join(dir, 'hal', 'deputies', '*', 'home', 'node'))
  const { key } = JSON.parse(readFileSync(join(dataDir, 'mandate.json'), 'utf8'))
  return await lab.start('deputy', { dataDir, projectKey: key })
}

async function clientOf({ call }: LabNode, apiKey?: string): Promise<OpenAI> {
  const { address, key } = await call<{ address: string; key: string }>('GET /v1/services')
  return new OpenAI({ baseURL: address, apiKey: apiKey ?? key, maxRetries: 0 })
}

test.before(turnBackDate)

test.serial('nodes of 0.9.0 find no damage, and keep their members, limits and waiting work', async (t) => {
  const { dir, lab } = await openLab(t)
  const files = ['ann', 'olga', 'hal'].flatMap((name) => readdirSync(join(dir, name)))
  const unknown = files.filter((file) => !isNodeFileName(file))
  t.deepEqual(unknown, [], 'state/node-files.ts has to list these, so that they are never uploaded')

  const ann = await lab.start('ann')
  for (const path of [...WORKLOADS, 'network/members'])
    t.like(await ann.call(`GET /v1/${path}`), lasting(dir, `ann-${path.replace('/', '-')}`), path)
  const { jobs } = await ann.call<{ jobs: JobView[] }>('GET /v1/jobs')
  const jobsById = Object.fromEntries(jobs.map((job) => [job.job, job]))
  // A service's replicas and a map's workers do not outlive their node.
  for (const job of lasting(dir, 'ann-jobs').jobs.filter(({ name }: JobView) => !['tuned', 'words'].includes(name)))
    t.like(jobsById[job.job], job, job.name)
  const submission = answered(dir, 'queued-submission')
  t.like(await ann.call(`GET /v1/jobs/${submission.job}/submission`), submission)
  const { since, host, report } = answered(dir, 'ann-deputy').deputy
  t.like(await ann.call('GET /v1/deputy'), { deputy: { since, host, report: { uncollected: report.uncollected } } })
  const { key } = answered(dir, 'served')
  t.like(await ann.call('GET /v1/services'), { key, joined: [{ name: 'chat', peer: report.peer }] })

  const hal = await lab.start('hal')
  t.like(await hal.call('GET /v1/provider/deputies'), { deputies: [{ user: ann.node.peer }] })
  const olga = await lab.start('olga')
  t.like(await olga.call('GET /v1/status'), { provider: { closed: { by: 'pause' } } })
  t.deepEqual(globSync(['**/*.damaged', '*/recovered.json'], { cwd: dir }), [])
})

test.serial('the limits of a lab of 0.9.0 still refuse work', async (t) => {
  const { lab } = await openLab(t)
  const limits = { gpus: 2, maxTimeMs: 2 * 86_400_000, exceptions: [{ name: 'bea', gpus: 4 }] }
  const olga = await lab.start('olga')
  t.like(await olga.call('GET /v1/network/limits'), limits)
  await olga.call('POST /v1/provider/resume')
  await lab.start('ann')
  const flags = ['--yes', '--max-time=3d', '--cpus=0.1', '--memory=300MB', '--ray=none', '--wait=1m']
  const { code, stderr } = await lab.swarm('ann', 'project/chat', 'run', ...flags, '--', 'true')
  t.not(code, 0)
  t.regex(stderr, /swarm\s+network\s+limit\s+--max-time/)
})

test.serial('each kind of work that 0.9.0 queued starts with its files, variables and parameters', async (t) => {
  const { dir, lab, startedAs } = await openLab(t)
  const olga = await lab.start('olga')
  const ann = await lab.start('ann')
  const { job, data } = answered(dir, 'queued-submission')
  // The double fetches no datasets. The original of this one is gone.
  const records = (await partsOf(ann.node).ownSets.holding(job, data[0].sha256)) as InPlaceSet
  const chunks = await Promise.all(records.sealed.chunks.map(async ({ index }) => (await records.read(index))!))
  t.is(String(Buffer.concat(chunks)), 'id,age\n2,51\nid,age\n1,34\n')
  await olga.call('POST /v1/provider/resume')
  await eventually(async () => ann.node.peers().at(0))
  // A provider's queue does not survive its restart, and a job asks again only after a minute.
  ann.skip(MAX_BUSY_MS + 1000)

  const kinds = { job: 'job', study: 'study', map: 'map', prepare: 'pipeline', count: 'pipeline' }
  for (const [kind, folder] of Object.entries(kinds))
    t.like((await startedAs(kind)).files, { 'input.txt': `input of ${folder}\n` }, kind)
  t.like(await ann.node.wait(job), { outcome: { cause: 'succeeded' } })
  for (const { number, params } of answered(dir, 'ann-studies-rates').trials) {
    const { env } = await startedAs('study', (env) => JSON.parse(env['SWARM_TRIAL']!).number === number)
    t.like(JSON.parse(env['SWARM_TRIAL']!), { study: 'rates', metric: 'loss', params })
  }
  t.like(await startedAs('service', (env) => !('BASE_DATA' in env)), {
    env: { PORT: '8080' },
    files: { 'input.txt': 'input of tuned\n' }
  })

  const client = await clientOf(ann)
  const tuning = answered(dir, 'fine-tuning')
  t.like(await startedAs('service', (env) => 'BASE_DATA' in env), {
    env: { BASE_DATA: 'model', N_EPOCHS: '8', SEED: '7' },
    files: { 'finetune.py': 'print("my own training")\n' }
  })
  t.like(await client.fineTuning.jobs.retrieve(tuning.id), { model: 'tuned', hyperparameters: tuning.hyperparameters })
  t.regex(await (await client.files.content(tuning.training_file)).text(), /"Arr, ahoy!"/)

  const batch = await eventually(async () => {
    const now = await client.batches.retrieve(answered(dir, 'batch').id)
    return ['in_progress', 'finalizing'].includes(now.status) ? undefined : now
  })
  t.like(batch, { status: 'completed', metadata: { topic: 'capitals' }, request_counts: { completed: 2, failed: 0 } })
  const lines = (await (await client.files.content(batch.output_file_id!)).text()).trim().split('\n')
  t.deepEqual(lines.map((line) => JSON.parse(line).custom_id).sort(), ['France', 'Peru'])
})

test.serial('a result that waited on a provider of 0.9.0 is downloaded and applied', async (t) => {
  const { dir, lab } = await openLab(t)
  await lab.start('olga')
  await lab.start('ann')
  await lab.ok('ann', 'project/late', 'job', 'wait', 'uncollected')
  t.deepEqual(filesIn(join(dir, 'project', 'late')), {
    'input.txt': 'input of late\n',
    'late.txt': 'input of late\n',
    'model.bin': shortened('late\n'.repeat(500_000))
  })
  t.regex(await lab.ok('ann', 'project/late', 'logs', 'uncollected'), /finished\n$/)
})

test.serial('a result that waited on a deputy of 0.9.0 is downloaded', async (t) => {
  const { dir, lab } = await openLab(t)
  await lab.start('olga')
  lab.addSshHost(await startDeputy(lab, dir))
  await lab.ok('ann', 'project/night', '--on=hal', 'job', 'result', 'overnight', '--output=out')
  t.like(filesIn(join(dir, 'project', 'night', 'out')), {
    'log.txt': 'finished\n',
    'olga/night.txt': 'input of night\n',
    'olga/model.bin': shortened('night\n'.repeat(500_000))
  })
})

test.serial('a service on a deputy of 0.9.0 starts again, and lets in who had a key', async (t) => {
  const { dir, lab, startedAs } = await openLab(t)
  const olga = await lab.start('olga')
  await olga.call('POST /v1/provider/resume')
  const deputy = await startDeputy(lab, dir)
  t.like(await startedAs('hosted'), { env: { PORT: '8080' }, files: { 'input.txt': 'input of chat\n' } })
  const question = { model: 'chat', messages: [{ role: 'user' as const, content: 'Hello' }] }
  const carl = await clientOf(deputy, printed(dir, 'carls-key.txt'))
  t.like(await carl.chat.completions.create(question), { choices: [{ message: { content: WORDS.join('') } }] })
  const stranger = await clientOf(deputy, 'swarm-unknown')
  await t.throwsAsync(stranger.chat.completions.create(question), { instanceOf: OpenAI.AuthenticationError })
  const { keys } = await deputy.call<{ keys: Array<{ name: string }> }>('GET /v1/sharing/keys')
  t.like(Object.fromEntries(keys.map((key) => [key.name, key])), {
    carl: { kind: 'key', services: ['chat'], tokensPerDay: 1000 },
    dora: { kind: 'invitation', services: ['chat'] }
  })
})
