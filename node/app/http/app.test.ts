import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import type { ReceiptView } from '../../jobs/job.ts'
import { createNodeDouble, type NodeDouble } from './_node-double.ts'
import { GPU, JOB, OTHER, SELF, statusOf } from './_samples.ts'
import { Services } from '../../workloads/serving/services.ts'
import { Maps } from '../../workloads/maps/maps.ts'
import { Steps } from '../../workloads/pipelines/steps.ts'
import { DeputyHost } from '../../deputies/host/deputy-host.ts'
import { OwnDeputy } from '../../deputies/own/own-deputy.ts'
import { Uploads } from '../../files/uploads.ts'
import { Studies } from '../../workloads/studies/studies.ts'
import { createApi } from './app.ts'
import { OPERATIONS } from './operations.ts'
import { FilesSchema } from '../schema/jobs.ts'
import { receiptJson } from '../schema/receipts.ts'
import { EventHistorySchema, JobSchema, ReceiptsSchema } from '../../jobs/job-schema.ts'
import { JobsSchema } from '../schema/job-list.ts'
import { StatusSchema } from '../../jobs/node-schema.ts'
import { projectFolder } from '../../lease/environment/project/_project.ts'

const NEEDS = {
  nodes: 2,
  cpus: 1,
  memoryMib: 1024,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  durationMs: 0,
  termMs: 1000,
  perNode: false,
  egress: '' as const,
  minNodes: 0,
  ray: '',
  python: ''
}
const RECEIPT: ReceiptView = {
  id: 'r1',
  role: 'provider',
  job: JOB,
  attempt: 1,
  epoch: 7,
  provider: SELF,
  requester: OTHER,
  units: ['GPU-5f0c'],
  startedAt: 1000,
  endedAt: 13_000,
  unitMs: 12_000,
  signedUnitMs: 12_000,
  priceMicroPerGpuHour: 250_000,
  amountMicro: 833,
  cause: 'succeeded',
  signed: 'both',
  dispute: '',
  bytes: new Uint8Array([1, 2, 3, 4])
}
const SUBMISSION = {
  name: 'train',
  needs: NEEDS,
  command: ['python', 'train.py'],
  source: { dir: '/tmp' },
  env: { KEY: 'value' },
  output: '/tmp/out',
  waitMs: 0,
  dryRun: false,
  confirm: false
}

function setUp() {
  const node = createNodeDouble()
  const faults: unknown[] = []
  const stops: string[] = []
  const address = {
    url: 'http://127.0.0.1:1/?key=k',
    page: `http://${JOB}.localhost:1/?key=k`,
    address: 'http://127.0.0.1:1',
    token: 't'
  }
  const dashboards = { open: async () => address, close: async () => {}, closeAll: async () => {} }
  const maps = new Maps({ node, dataDir: '/nowhere', maxArchiveBytes: () => 1 })
  const app = createApi(
    {
      settings: [],
      node,
      dashboards,
      notebooks: dashboards,
      page: {
        open: async () => address.url,
        openNetwork: async (host) => ({ url: `https://${host}:1/?key=k`, fingerprint: 'AB' }),
        closeNetwork: async () => {}
      },
      explain: async ({ job }) => [`${job} was unlucky`],
      uploads: new Uploads('/nowhere'),
      deputy: new OwnDeputy({ node, dataDir: '/nowhere' }),
      deputyHost: new DeputyHost({ node, onFault: () => {} }),
      maps,
      steps: new Steps({ node, maps, dataDir: '/nowhere', maxArchiveBytes: () => 1 }),
      studies: new Studies({ node, dataDir: '/nowhere', maxArchiveBytes: () => 1 }),
      services: new Services({ node, dataDir: '/nowhere', maxArchiveBytes: () => 1 }),
      shutdown: async () => void stops.push('shutdown'),
      onFault: (error) => faults.push(error)
    },
    '0.1.0'
  )
  const send = (method: string, path: string, body?: unknown) =>
    app.request(path, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } })
    })
  return { node, app, faults, stops, send }
}

/** The first `count` events of a server-sent stream. */
async function firstEvents(response: Response, count: number): Promise<Array<{ event: string }>> {
  const events: Array<{ event: string }> = []
  let text = ''
  for await (const chunk of Readable.fromWeb(response.body as never)) {
    text += String(Buffer.from(chunk as Uint8Array))
    const blocks = text.split('\n\n')
    text = blocks.pop() ?? ''
    for (const block of blocks)
      events.push(
        JSON.parse(
          block
            .split('\n')
            .find((line) => line.startsWith('data:'))
            ?.slice(5) ?? ''
        ) as { event: string }
      )
    if (events.length >= count) break
  }
  return events
}

function withJob(node: NodeDouble): void {
  node.change({
    phase: 'running',
    startedAt: Date.now(),
    members: [
      {
        peer: OTHER,
        name: 'bob',
        index: 1,
        region: 'eu',
        roles: ['driver'],
        units: [GPU],
        priceMicroPerGpuHour: 1,
        epoch: 1
      }
    ]
  })
}

test('the status matches its schema', async (t) => {
  const { send } = setUp()
  const response = await send('GET', '/v1/status')
  t.is(response.status, 200)
  t.true(StatusSchema.safeParse(await response.json()).success)
  t.is((await send('GET', 'http://localhost//v1//status')).status, 200, 'a base URL may end in a slash')
})

test('a submission reaches the node with its environment', async (t) => {
  const { app, node, send } = setUp()
  const response = await send('POST', '/v1/jobs', SUBMISSION)
  t.is(response.status, 201)
  t.is(((await response.json()) as { job: string }).job, JOB)
  const [, submitted] = node.calls[0] ?? []
  t.like(submitted, { env: { KEY: 'value' }, source: { dir: '/tmp' } })
  const body = JSON.stringify(SUBMISSION).replace('"waitMs":0', '"waitMs":6687881544318117707')
  const rounded = await app.request('/v1/jobs', { method: 'POST', body })
  t.is(rounded.status, 400)
  t.regex(await rounded.text(), /6687881544318117707 has too many digits/)
})

test('a submission with an unknown option is refused', async (t) => {
  const { node, send } = setUp()
  for (const [path, body, message] of [
    ['jobs', { ...SUBMISSION, inPlce: true }, /^unknown field inPlce; did you mean inPlace/],
    [
      'jobs',
      { ...SUBMISSION, needs: { ...NEEDS, totalGpu: 2 } },
      /^needs: unknown field totalGpu; did you mean totalGpus/
    ],
    ['maps', { job: { needs: NEEDS, command: ['true'], onyl: 'mine' } }, /job: unknown field onyl/],
    ['studies', { job: { needs: NEEDS, command: ['true'], maxCostMicro: 1 } }, /job: unknown field maxCostMicro/],
    ['steps', { steps: [{ only: 'mine' }] }, /steps\.0: unknown field only/],
    ['services', { wram: '9-17' }, /unknown field wram/]
  ] as const) {
    const response = await send('POST', `/v1/${path}`, body)
    t.is(response.status, 400)
    t.regex(((await response.json()) as { message: string }).message, message)
  }
  t.deepEqual(node.calls, [])
})

test('a service cannot have the name with which paths of the API begin', async (t) => {
  const { message } = (await (await setUp().send('POST', '/v1/services', { name: 'v1' })).json()) as { message: string }
  t.regex(message, /name: must not be v1/)
})

test('an error names the wrong field but never its value', async (t) => {
  const { node, send } = setUp()
  const response = await send('POST', '/v1/jobs', { ...SUBMISSION, env: { 'A B': 'secret' }, output: 'relative' })
  t.is(response.status, 400)
  const body = (await response.json()) as { code: string; message: string }
  t.is(body.code, 'ERR_BAD_REQUEST')
  t.regex(body.message, /env/)
  t.regex(body.message, /output: must be an absolute path/)
  t.notRegex(body.message, /secret/)
  t.deepEqual(node.calls, [])
})

test('a body that is not JSON is a bad request', async (t) => {
  const { app } = setUp()
  const response = await app.request('/v1/jobs', { method: 'POST', body: '{' })
  t.is(response.status, 400)
})

test('a body beyond the limit is refused', async (t) => {
  const { app } = setUp()
  const response = await app.request('/v1/jobs', {
    method: 'POST',
    body: 'x'.repeat(5_000_000),
    headers: { 'content-length': '5000000' }
  })
  t.is(response.status, 413)
})

test('an unknown job is 404 with its code, a malformed job id 400, and an unknown path 404', async (t) => {
  const { send } = setUp()
  const unknown = await send('GET', `/v1/jobs/${JOB}`)
  t.is(unknown.status, 404)
  t.like((await unknown.json()) as object, { code: 'ERR_JOB_UNKNOWN' })
  t.is((await send('GET', '/v1/jobs/nonsense')).status, 400)
  t.like((await (await send('GET', '/v1/nothing')).json()) as object, { code: 'ERR_NO_ROUTE' })
})

test('a fault of the node is 500, reported, and shows no stack', async (t) => {
  const { node, faults, send } = setUp()
  node.status = async () => {
    throw new Error('broken')
  }
  const response = await send('GET', '/v1/status')
  t.is(response.status, 500)
  t.deepEqual(await response.json(), { name: 'Error', code: 'ERR_INTERNAL', message: 'broken', hint: '' })
  t.is(faults.length, 1)
})

test('a long list of jobs is written in pieces, and pages and filters are passed on', async (t) => {
  const { node, send } = setUp()
  const ids = Array.from({ length: 450 }, (_, at) => `j-${at.toString(16).padStart(16, '0')}`)
  for (const [at, job] of ids.entries()) node.change({ job, submittedAt: 1000 - at }, job)
  const all = JobsSchema.parse(await (await send('GET', '/v1/jobs')).json())
  t.deepEqual(
    all.jobs.map(({ job }) => job),
    ids
  )
  const page = JobsSchema.parse(await (await send('GET', `/v1/jobs?limit=300&before=${ids[9]}`)).json())
  t.deepEqual([page.jobs.length, page.jobs[0]?.job, page.next], [300, ids[10], ids[309]])
  t.deepEqual(await (await send('GET', '/v1/jobs?state=active,failed&sinceAt=2000&text=x')).json(), { jobs: [] })
  for (const wrong of ['limit=0', 'limit=1001', 'state=asleep', 'sinceAt=yesterday', 'before=train'])
    t.is((await send('GET', `/v1/jobs?${wrong}`)).status, 400, wrong)
})

test('jobs, one job and its story match their schemas', async (t) => {
  const { node, send } = setUp()
  withJob(node)
  node.push({ event: 'job:started' })
  node.state.spans.push({ step: 'offer', node: OTHER, startMs: 0, ms: 1 })
  t.true(JobsSchema.safeParse(await (await send('GET', '/v1/jobs')).json()).success)
  t.true(JobSchema.safeParse(await (await send('GET', `/v1/jobs/${JOB}`)).json()).success)
  t.true(EventHistorySchema.safeParse(await (await send('GET', `/v1/jobs/${JOB}/story`)).json()).success)
})

test('receipts match their schema, and a page with as many as were asked for tells where the next one begins', async (t) => {
  const { node, send } = setUp()
  const read = async (query = '') => ReceiptsSchema.parse(await (await send('GET', `/v1/receipts${query}`)).json())
  t.deepEqual(await read(), { receipts: [] })
  node.state.receipts = [RECEIPT, { ...RECEIPT, id: 'r2', endedAt: 12_000 }]
  t.deepEqual(await read(), { receipts: node.state.receipts.map(receiptJson) })
  t.is((await read('?limit=2&order=oldest')).next, '0000000000000012000/r2')
  t.is((await read('?limit=3&after=0000000000000012000/r2')).next, undefined)
  t.like(node.calls.at(-1), ['receipts', { limit: 3, oldestFirst: false, after: '0000000000000012000/r2' }])
  t.is((await send('GET', '/v1/receipts?limit=0')).status, 400)
})

test('the log is streamed from an offset to its end', async (t) => {
  const { node, send } = setUp()
  withJob(node)
  node.appendLog('one\ntwo\n', true)
  const response = await send('GET', `/v1/jobs/${JOB}/logs?offset=4&follow=true`)
  t.is(await response.text(), 'two\n')
  t.is((await send('GET', `/v1/jobs/${JOB}/logs?offset=-1`)).status, 400)
})

test('a reader of events gets earlier ones since a given time, then new ones as they happen', async (t) => {
  const { node, send } = setUp()
  withJob(node)
  node.push({ event: 'job:offered' })
  const response = await send('GET', `/v1/events?job=${JOB}&sinceAt=0`)
  const reading = firstEvents(response, 2)
  node.push({ event: 'job:planned' })
  t.deepEqual(
    (await reading).map(({ event }) => event),
    ['job:offered', 'job:planned']
  )
})

test('stop, confirm and wait reach the node', async (t) => {
  const { node, send } = setUp()
  withJob(node)
  await send('POST', `/v1/jobs/${JOB}/confirm`, { accept: true })
  const waiting = send('GET', `/v1/jobs/${JOB}/wait?until=ended`)
  await send('POST', `/v1/jobs/${JOB}/stop`)
  t.like((await (await waiting).json()) as object, { phase: 'ended' })
  t.deepEqual(node.calls, [
    ['confirm', JOB, true],
    ['stop', JOB]
  ])
})

test('a change of provider settings with unknown fields or malformed peer ids is refused', async (t) => {
  const { node, send } = setUp()
  t.is((await send('PATCH', '/v1/provider', { units: [] })).status, 400)
  t.is((await send('PATCH', '/v1/provider', { allow: ['12D3KooW…'] })).status, 400)
  t.is((await send('PATCH', '/v1/provider', { allow: ['*'], priceMicroPerGpuHour: 5 })).status, 200)
  t.deepEqual(node.calls, [['setProvider', { allow: ['*'], priceMicroPerGpuHour: 5 }]])
})

test('registries are passed on as the node compares them', async (t) => {
  const { node, send } = setUp()
  t.is((await send('PATCH', '/v1/provider', { images: ['nas'] })).status, 400)
  t.is((await send('PATCH', '/v1/provider', { images: ['Docker.io ', 'HTTP://nas:5000'] })).status, 200)
  t.deepEqual(node.calls, [['setProvider', { images: ['docker.io', 'http://nas:5000'] }]])
})

test('a pause has a length or none, and hours are checked before they are changed', async (t) => {
  const { node, send } = setUp()
  t.is((await send('POST', '/v1/provider/pause', { forMs: -1 })).status, 400)
  t.is((await send('PATCH', '/v1/provider', { hours: '99' })).status, 400)
  const paused = await send('POST', '/v1/provider/pause', {})
  t.like(await paused.json(), { closed: { by: 'pause' } })
  t.is((await send('PATCH', '/v1/provider', { hours: '22-8' })).status, 200)
  t.is((await send('POST', '/v1/provider/resume')).status, 200)
  t.deepEqual(node.calls, [['pauseProvider', { now: false }], ['setProvider', { hours: '22-8' }], ['resumeProvider']])
})

test('a shutdown needs force while jobs of others run', async (t) => {
  const { node, stops, send } = setUp()
  const lease = {
    job: JOB,
    attempt: 1,
    epoch: 1,
    requester: OTHER,
    phase: 'started' as const,
    units: [GPU],
    priceMicroPerGpuHour: 0,
    name: 'theirs'
  }
  node.state.status = statusOf({ provider: { ...node.state.status.provider, leases: [lease] } })
  const refused = await send('POST', '/v1/shutdown', { force: false })
  t.is(refused.status, 409)
  t.regex(((await refused.json()) as { message: string }).message, /theirs/)
  t.is((await send('POST', '/v1/shutdown', { force: true })).status, 200)
  t.deepEqual(node.calls, [['endLeases']])
  t.deepEqual(stops, ['shutdown'])
})

test('a drain with stop ends the process when no job is left, and a long deadline is refused', async (t) => {
  const { node, stops, send } = setUp()
  t.is((await send('POST', '/v1/drain', { deadlineMs: 1e12 })).status, 400)
  t.is((await send('POST', '/v1/drain', {})).status, 200)
  t.is((await send('POST', '/v1/drain', { deadlineMs: 5, stop: true })).status, 200)
  t.deepEqual(node.calls, [
    ['drain', {}],
    ['drain', { deadlineMs: 5 }]
  ])
  await new Promise((resolve) => setImmediate(resolve))
  t.deepEqual(stops, ['shutdown'])
})

test('the routes and the operations of the OpenAPI document are the same', async (t) => {
  const { app, send } = setUp()
  const routes = new Set(
    app.routes
      .filter(({ method }) => method !== 'ALL')
      .map(({ method, path }) => `${method} ${path.length > 1 ? path.replace(/\/$/, '') : path}`)
  )
  t.deepEqual([...routes].sort(), Object.keys(OPERATIONS).sort())
  const document = (await (await send('GET', '/openapi.json')).json()) as {
    openapi: string
    paths: Record<string, Record<string, { requestBody?: object; parameters: Array<{ name: string }> }>>
  }
  t.is(document.openapi, '3.1.0')
  t.truthy(document.paths['/v1/jobs']?.['post']?.requestBody)
  t.deepEqual(
    document.paths['/v1/jobs/{job}/logs']?.['get']?.parameters.map(({ name }) => name),
    ['job', 'offset', 'tail', 'follow', 'marks', 'keepWaiting']
  )
})

test('a job runs again with other flags, but with no other files of this machine', async (t) => {
  const { node, send } = setUp()
  withJob(node)
  const workingDir = projectFolder(t, { 'train.py': '' })
  node.state.earlier = {
    job: JOB,
    flags: { workingDir, output: `${workingDir}/out` },
    command: ['python', 'train.py'],
    variables: [],
    archive: 'a'
  }
  const again = async (flags: object) => await send('POST', `/v1/jobs/${JOB}/again`, { flags })
  t.is((await again({ note: 'once more' })).status, 201)
  t.like(node.calls.at(-1), ['submit', { note: 'once more', command: SUBMISSION.command }])
  for (const flags of [{ workingDir: '/etc' }, { data: 'all=/' }, { env: 'A=b' }, { output: '/tmp' }])
    t.is((await again(flags)).status, 400, JSON.stringify(flags))
})

test('a program runs with the fields of a job file, and a mistake in them is named', async (t) => {
  const { node, send } = setUp()
  const folder = projectFolder(t, { 'train.py': '' })
  const run = async (job: object) => await send('POST', '/v1/run/job', { folder, job })
  const running = await run({ command: 'python train.py', maxTime: '2h', output: 'out' })
  t.is(running.status, 201)
  t.like(await running.json(), { job: JOB, output: `${folder}/out`, warnings: [] })
  t.like(node.calls.at(-1), ['submit', { command: SUBMISSION.command }])
  t.deepEqual(await (await send('GET', `/v1/jobs/${JOB}/advice`)).json(), { lines: [`${JOB} was unlucky`] })
  for (const [job, problem] of [
    [{ gpu: 1 }, /job: unknown field gpu; did you mean gpus\?/],
    [{ maxTime: '3' }, /job\.maxTime: must be a number with a unit/]
  ] as const) {
    const refused = await run(job)
    t.is(refused.status, 400)
    t.regex(await refused.text(), problem)
  }
})

test('files of a result come as pictures or as files to save, and never as pages', async (t) => {
  const { node, send } = setUp()
  const folder = mkdtempSync(join(tmpdir(), 'swarm-files-test-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  for (const name of ['a.html', 'b.svg', 'c.js']) writeFileSync(join(folder, name), '<script>alert(1)</script>')
  const provider = { peer: OTHER, name: 'bob', folder, sizeBytes: 1, missing: false, reason: '' }
  node.state.result = { job: JOB, outcome: {} as never, output: folder, log: '', providers: [provider] }
  const { folders } = FilesSchema.parse(await (await send('GET', `/v1/jobs/${JOB}/files`)).json())
  t.deepEqual(
    folders[0]?.files.map(({ path }) => path),
    ['a.html', 'b.svg', 'c.js']
  )
  const read = async (path: string) => await send('GET', `/v1/jobs/${JOB}/file?peer=${OTHER}&path=${path}&limit=8`)
  const types = await Promise.all(
    ['a.html', 'b.svg', 'c.js'].map(async (path) => (await read(path)).headers.get('content-type'))
  )
  t.deepEqual(types, ['application/octet-stream', 'image/svg+xml', 'application/octet-stream'])
  const picture = await read('b.svg')
  t.is(await picture.text(), '<script>')
  t.regex(picture.headers.get('content-security-policy') ?? '', /default-src 'none'.*sandbox/)
  t.is((await read('../a')).status, 404)
})

test('a study whose search space gives no valid values is refused, with the field that is wrong', async (t) => {
  const { send } = setUp()
  const rows: Array<[searcher: string, lr: object, message: string]> = [
    ['random', { type: 'log', min: -1, max: 1 }, 'lr.min: must be a number above 0'],
    ['random', { type: 'int', min: 0.5, max: 3 }, 'lr.min: must be a whole number'],
    ['random', { type: 'float', min: 2, max: 1 }, 'lr.max: must be a number above min (2)'],
    ['random', { type: 'float', min: -1e308, max: 1e308 }, 'lr.max: must be a number closer to min'],
    ['grid', { type: 'float', min: 0, max: 1 }, 'lr.points: must be set for a grid search']
  ]
  for (const [name, lr, message] of rows) {
    const limits = { trials: 1, parallel: 1, maxLosses: 1, maxFailures: 1 }
    const plan = { ...limits, space: { lr }, searcher: { name, seed: 0 }, metric: 'loss', mode: 'min' }
    const response = await send('POST', '/v1/studies', { plan })
    const text = await response.text()
    t.is(response.status, 400)
    t.true(text.includes(`plan.space.${message}`), text)
  }
})

test('a variable called `constructor` reaches the node, and `__proto__` is refused instead of dropped', async (t) => {
  const { node, send } = setUp()
  const refusal = await send('POST', '/v1/jobs', { ...SUBMISSION, env: { ['__proto__']: 'a' } })
  t.is(refusal.status, 400)
  t.regex(await refusal.text(), /the name __proto__ is reserved/)
  await send('POST', '/v1/jobs', { ...SUBMISSION, env: { constructor: 'a' } })
  t.like(node.calls.find(([name]) => name === 'submit')?.[1], { env: { constructor: 'a' } })
})
