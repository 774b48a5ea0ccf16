/**
 * Data sets from the requester's folder to the programs of two members, which read them while they arrive, and models from
 * a hub.
 */
import type { ChildProcess } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { globSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { MAX_COPY_FILES } from '../../node/files/data/dataset-copies.ts'
import type { ServiceView } from '../../node/workloads/serving/setup.ts'
import type { StepsView } from '../../node/workloads/pipelines/setup.ts'
import { HUB_COMMIT, WEIGHTS } from './_hub-models.ts'
import { HUB_ENV, startHubs } from './_hubs.ts'
import { TIMEOUT_MS, withTimeout } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { command } from './command.ts'
import { inNamespace, until } from './process.ts'
import type { JobDataView } from '../../node/files/data/schema.ts'

const MIB = 2 ** 20
/** Limits a node's line to 1 MB/s. */
const TBF = ['tbf', 'rate', '8mbit', 'burst', '64kb', 'latency', '200ms']

/** Reads every file when it arrives, then some bytes of the last one by its URL. It runs on every member. */
const READING = `
import hashlib, os, urllib.request, swarm.data
rank = os.environ['SWARM_NODE_RANK']
for path in swarm.data.files('corpus'):
    print('rank', rank, 'read', os.path.relpath(path, swarm.data.folder('corpus')), hashlib.sha256(open(path, 'rb').read()).hexdigest(), flush=True)
url = swarm.data.urls('corpus')[-1]
with urllib.request.urlopen(urllib.request.Request(url, headers={'range': 'bytes=1048570-1048579'})) as answer:
    print('rank', rank, 'range', answer.status, answer.read().hex(), flush=True)
swarm.data.wait_all('corpus')
print('rank', rank, 'complete', os.path.exists(os.path.join(swarm.data.folder('corpus'), '.complete')), flush=True)
try:
    open(os.path.join(swarm.data.folder('corpus'), 'mine'), 'w')
except OSError as error:
    print('rank', rank, 'cannot write:', error.strerror, flush=True)
`

/** Prints a line for each file that has arrived, and ends after the last one. */
const WAITING_FOR_ALL = `
import swarm.data
for path in swarm.data.files('corpus'):
    print('has', path, flush=True)
`

/** Looks at a model as an engine does, which expects all of its files when it starts. */
const LOADING = `
import hashlib, os
folder = os.path.join(os.environ['SWARM_DATA'], 'model')
for name in sorted(os.listdir(folder)):
    print(os.environ['SWARM_NODE_RANK'], name, hashlib.sha256(open(os.path.join(folder, name), 'rb').read()).hexdigest())
`

const BY_NAME = `
import hashlib, os, urllib.request
with urllib.request.urlopen(os.environ['HF_ENDPOINT'] + '/owner/tiny/resolve/main/model.safetensors') as answer:
    print(os.environ['SWARM_NODE_RANK'], answer.headers['x-repo-commit'], hashlib.sha256(answer.read()).hexdigest())
`

const STEPS = `
ray: none
memory: 800MB
steps:
  make:
    result: provider
    command: [python, -c, "import os; open(os.environ['SWARM_OUTPUT'] + '/a.bin', 'wb').write(os.urandom(3 << 20))"]
  read:
    command: [python, -c, "import os; print(len(open(os.environ['SWARM_DATA'] + '/made/a.bin', 'rb').read()))"]
    data: { made: job:make }
`

/** Size of the providers' caches. One of the tests has a larger data set. */
const CACHE_MIB = 48

let stage: Stage
const hubs: ChildProcess[] = []
test.before(async () => {
  const env = (): Record<string, string> => ({ SWARM_BLOB_CACHE_MIB: String(CACHE_MIB), ...HUB_ENV })
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 43, env })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  for (const hub of hubs) hub.kill()
  await (stage as Stage | undefined)?.down()
})

/** The first data set of a job, with what each member has of it. A busy member may answer too late, and is asked again. */
async function dataOf(job = ''): Promise<JobDataView | undefined> {
  const ask = async (): Promise<JobDataView | undefined> => {
    const shown = await stage.swarm(stage.requester, 'job', 'show', job, '--json')
    const [set] = (JSON.parse(shown.stdout) as { data: JobDataView[] }).data
    return set?.members.every(({ progress }) => progress !== undefined) ? set : undefined
  }
  return await until(`all members of ${job} to say what they have`, ask, TIMEOUT_MS)
}

/** Makes a folder with files. */
function makeSet(name: string, files: Record<string, Buffer>): string {
  const root = join(stage.dir, name)
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(join(root, path, '..'), { recursive: true })
    writeFileSync(join(root, path), content)
  }
  return root
}

const withRay = ['--cpus', '1', '--memory', '800MB', '-y']
const flags = [...withRay, '--ray', 'none']

it(`${NEEDS} two members read a data set as files and by ranges while it arrives, and a second run fetches nothing`, async (t) => {
  const files = { 'a.bin': randomBytes(2 * MIB + 1), 'deep/b.bin': randomBytes(MIB), 'z.bin': randomBytes(2 * MIB) }
  const root = makeSet('corpus', files)
  const added = await stage.swarm(stage.requester, 'data', 'add', 'corpus', root, '--json')
  t.like(JSON.parse(added.stdout), { name: 'corpus', path: root, files: 3, sizeBytes: 5 * MIB + 1, state: 'ready' })
  const fetched: number[] = []
  for (const how of [
    [...withRay, '--data', 'corpus'],
    [...flags, '--data', `corpus=${root}`]
  ]) {
    const program = ['--working-dir', stage.folder(READING), '--output', stage.output(), '--', 'python', 'main.py']
    const args = ['run', '--nodes', '2', '--per-node', ...how, '--json', ...program]
    const { code, stdout, stderr } = await stage.swarm(stage.requester, ...args)
    t.is(code, 0, stderr)
    const { job } = JSON.parse(stdout) as { job: string }
    const { stdout: log } = await stage.swarm(stage.requester, 'job', 'logs', job, '--raw')
    for (const rank of ['0', '1']) {
      for (const [path, content] of Object.entries(files)) {
        const digest = createHash('sha256').update(content).digest('hex')
        t.true(log.includes(`rank ${rank} read ${path} ${digest}`), `${rank} ${path}\n${log}`)
      }
      const range = files['z.bin'].subarray(1_048_570, 1_048_580).toString('hex')
      t.true(log.includes(`rank ${rank} range 206 ${range}`), log)
      t.true(log.includes(`rank ${rank} complete True`), log)
      t.true(log.includes(`rank ${rank} cannot write: Read-only file system`), log)
    }
    const set = await dataOf(job)
    t.like(set, { name: 'corpus', path: root, sizeBytes: 5 * MIB + 1 })
    t.is(set?.members.length, 2)
    for (const { progress } of set?.members ?? []) t.like(progress, { haveBytes: 5 * MIB + 1, state: 'complete' })
    fetched.push((set?.members ?? []).reduce((sum, { progress }) => sum + (progress?.fetchedBytes ?? NaN), 0))
  }
  t.true((fetched[0] ?? 0) >= 2 * (5 * MIB + 1), String(fetched))
  t.is(fetched[1], 0, 'everything is in the cache')
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} two members load a model by name, and --forget deletes it from their caches`, async (t) => {
  hubs.push(...(await startHubs(stage.testnet)))
  const cached = (): string[] => stage.providers.flatMap(({ dataDir }) => globSync(join(dataDir, 'blob-cache/*')))
  const before = cached()
  const program = ['--working-dir', stage.folder(BY_NAME), '--output', stage.output(), '--', 'python', 'main.py']
  const args = ['run', '--nodes', '2', '--per-node', '--forget', ...flags, ...program]
  const { code, stdout, stderr } = await stage.swarm(stage.requester, ...args)
  for (const hub of hubs.splice(0)) hub.kill()
  t.is(code, 0, stderr)
  const digest = createHash('sha256').update(WEIGHTS).digest('hex')
  for (const rank of [0, 1]) t.true(stdout.includes(`${rank} ${HUB_COMMIT} ${digest}`), stdout)
  const isGone = async (): Promise<true | undefined> => cached().every((each) => before.includes(each)) || undefined
  await until('the model to be deleted', isGone, TIMEOUT_MS)
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} a model comes from the hubs of the providers, complete before the program starts, and a service of it fetches nothing again`, async (t) => {
  hubs.push(...(await startHubs(stage.testnet)))
  const program = ['--working-dir', stage.folder(LOADING), '--output', stage.output(), '--', 'python', 'main.py']
  const args = ['run', '--nodes', '2', '--per-node', ...flags, '--data', 'model=hf:owner/tiny', '--json', ...program]
  const { code, stdout, stderr } = await stage.swarm(stage.requester, ...args)
  t.is(code, 0, stderr)
  const { job } = JSON.parse(stdout) as { job: string }
  const { stdout: log } = await stage.swarm(stage.requester, 'job', 'logs', job, '--raw')
  const digest = createHash('sha256').update(WEIGHTS).digest('hex')
  for (const rank of [0, 1]) t.true(log.includes(`${rank} model.safetensors ${digest}`), log)
  t.false(log.includes('pytorch_model.bin'), 'the same weights in another format are left out')
  const first = await dataOf(job)
  t.like(first, { name: 'model', path: `hf:owner/tiny@${HUB_COMMIT}`, sizeBytes: WEIGHTS.length + 2 })
  for (const { progress } of first?.members ?? []) t.like(progress, { cachedBytes: 0, state: 'complete' })

  const folder = ['--working-dir', stage.folder('')]
  const engine = ['--', 'python', '-m', 'http.server', '8000', '--bind', '127.0.0.1', '--directory', '/data/model']
  const serve = async (model: string) =>
    await stage.swarm(stage.requester, 'serve', model, '--memory', '800MB', ...folder, '--json', ...engine)
  const served = await serve('hf:owner/tiny@main')
  t.is(served.code, 0, served.stderr)
  const { name, replicas } = JSON.parse(served.stdout) as ServiceView
  const second = await dataOf(replicas[0]?.job)
  t.like(second, { name: 'model', path: `hf:owner/tiny@${HUB_COMMIT}` })
  t.is(second?.members.length, 1)
  for (const { progress } of second?.members ?? []) t.like(progress, { fetchedBytes: 0, state: 'complete' })
  t.is((await stage.swarm(stage.requester, 'serve', 'stop', name)).code, 0)
  for (const [model, reason] of [
    ['hf:owner/tiny@v9', /no hf:owner\/tiny with this revision/],
    ['hf:owner/gated', /hf:owner\/gated is gated: accept its terms at .*HF_TOKEN/]
  ] as const) {
    const refused = await serve(model)
    t.is(refused.code, 2)
    t.regex(refused.stderr + refused.stdout, reason)
  }
  for (const hub of hubs.splice(0)) hub.kill()
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

// Before the steps, whose kept results take space in the caches.
it(`${NEEDS} a data set that is too large for every provider’s cache is refused before the job starts, with both sizes`, async (t) => {
  const root = makeSet('large', { 'all.bin': Buffer.alloc((CACHE_MIB + 6) * MIB) })
  const args = stage.program('', ['-y', '--data', `large=${root}`])
  const { code, stderr } = await stage.swarm(stage.requester, ...args)
  t.is(code, 121, stderr)
  t.regex(
    stderr,
    /2 × disk: has too little free disk space for the datasets.*needs 54 MiB of data, has 48 MiB for data/
  )
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} steps hand on their results from provider to provider, and those that are done do not run again`, async (t) => {
  const file = join(stage.folder(''), 'steps.yaml')
  writeFileSync(file, STEPS)
  const run = async (): Promise<StepsView> => {
    const { code, stdout, stderr } = await stage.swarm(stage.requester, 'run', file, '--json')
    t.is(code, 0, stderr)
    return JSON.parse(stdout) as StepsView
  }
  const { steps, output } = await run()
  const read = steps.find(({ name }) => name === 'read')?.job ?? ''
  const { stdout: log } = await stage.swarm(stage.requester, 'job', 'logs', read, '--raw')
  t.is(log.trim(), String(3 * MIB))
  const set = await dataOf(read)
  for (const { progress } of set?.members ?? []) t.is(progress?.fetchedBytes, progress?.fromMembersBytes)
  t.deepEqual(readdirSync(join(output, 'make')), ['log.txt'], 'its result did not come here')
  const again = await run()
  t.deepEqual(
    again.steps.map(({ job }) => job),
    steps.map(({ job }) => job)
  )
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} a data set that changes while it is read ends the job, with the name of the changed file`, async (t) => {
  // Chunks of the last file are requested only after a third of the set has arrived, so there is time to change it.
  const names = Array.from({ length: 48 }, (_, at) => `part-${String(at).padStart(2, '0')}.bin`)
  const root = makeSet('changing', Object.fromEntries(names.map((name) => [name, randomBytes(MIB / 4)])))
  // A small dataset would be copied.
  for (let at = 0; at < MAX_COPY_FILES; at++) writeFileSync(join(root, `z-${at}`), '')
  const shape = async (verb: string): Promise<void> => {
    const qdisc = ['tc', 'qdisc', verb, 'dev', 'eth0', 'root', ...(verb === 'add' ? TBF : [])]
    const [file = '', ...args] = inNamespace(stage.requester.namespace, qdisc)
    await command(file, args)
  }
  await shape('add')
  try {
    const program = [
      '--working-dir',
      stage.folder(WAITING_FOR_ALL),
      '--output',
      stage.output(),
      '--',
      'python',
      'main.py'
    ]
    const running = stage.start(stage.requester, ['run', ...flags, '--data', `corpus=${root}`, ...program])
    await running.job()
    writeFileSync(join(root, 'part-47.bin'), randomBytes(MIB / 4))
    const { code, stderr } = await withTimeout(
      running.ended,
      () => `the job to end; the output was:\n${running.stderr}`
    )
    // The exit code depends on whether the program had started.
    t.true(code === 122 || code === 123, `${code} ${stderr}`)
    t.regex(stderr, /a dataset transfer failed on .*dataset corpus: .*part-47\.bin changed while it was read/)
  } finally {
    await shape('del')
  }
  const missing = await stage.swarm(stage.requester, ...stage.program('', ['-y', '--data', 'corpse']))
  t.is(missing.code, 2)
  t.regex(missing.stderr, /no dataset named corpse/)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
