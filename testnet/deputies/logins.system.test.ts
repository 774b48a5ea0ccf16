/** What a deputy's host gets of the user's logins and work, found by searching its disk for planted values. */
import { lstatSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { stringify } from 'yaml'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { unlessMissing } from '../../node/core/disk/missing.ts'
import { layerOf, miniImage } from '../../node/files/images/_mini-image.ts'
import { type TestRegistry, testRegistry } from '../../node/files/images/_registry.ts'
import { type TestHub, testHub } from '../../node/files/models/_hub.ts'
import { listen, sendFile, type TestServer } from '../../node/files/web/_server.ts'
import { canRun, NEEDS, test } from '../guarantees/_test.ts'
import { type ExecResult, run, type Variables } from '../rootless/command.ts'
import { deputyDataDir } from './_data-dir.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

const HANDED_OVER = /your deputy on host manages it/
const QUESTION = 'such logins, now and for later work?'
const TIMEOUT_MS = 240_000
const QUOTA_MIB = 64
const REGISTRY_LOGIN = { username: 'me', password: 'planted-password' }
const LOGINS = {
  bucket: 'planted-bucket-key',
  hub: 'planted-hub-token',
  registry: Buffer.from(`me:${REGISTRY_LOGIN.password}`).toString('base64')
}
/** Parts of work that must stay on the laptop. */
const WORK = { code: 'planted-code', file: 'planted-name', command: 'planted-word', secret: 'planted-value' }
const SMALL_FIELDS = { cpus: 0.1, memory: '700MB', ray: 'none' }
const ALL = Object.keys(LOGINS)

let lab: DeputyLab
let bucket: TestServer
let hub: TestHub
let registries: Record<'open' | 'closed', TestRegistry>
let images: Record<'open' | 'closed', string>

ava.before(async (t) => {
  if (!canRun) return
  t.timeout(TIMEOUT_MS)
  bucket = await listen((request, response) => {
    const { url = '', headers, method } = request
    const object = '<Contents><Key>d/rows</Key><Size>4</Size><ETag>"1"</ETag></Contents>'
    const isSigned = headers.authorization !== undefined || url.includes('X-Amz-Signature')
    if (url.startsWith('/closed') && !isSigned) response.writeHead(403).end()
    else if (url.includes('list-type')) response.end(`<ListBucketResult>${object}</ListBucketResult>`)
    else if (method === 'POST') response.end('<Upload><UploadId>1</UploadId></Upload>')
    else sendFile(request, response, Buffer.from('rows'), { etag: '"1"' })
  })
  const model = { commit: 'a'.repeat(40), files: { 'config.json': Buffer.from('{}') } }
  hub = await testHub({ 'lab/open': model, 'lab/closed': { ...model, isGated: true, token: LOGINS.hub } })
  registries = { open: await testRegistry(), closed: await testRegistry() }
  registries.closed.login = REGISTRY_LOGIN
  const image = miniImage([layerOf({ 'bin/sh': '' })])
  images = { open: registries.open.push('lab/app:1', image), closed: registries.closed.push('lab/app:1', image) }
  // The host's gateway does not know the server to which a registry redirects.
  for (const registry of Object.values(registries))
    registry.trouble = (request, response) => {
      const blob = image.blobs.get(/\/blobs\/(.*)/.exec(request.url ?? '')?.[1] ?? '')
      if (blob !== undefined) sendFile(request, response, blob)
      return blob !== undefined
    }
  const hosts = [new URL(bucket.url).host, new URL(hub.url).host, registries.open.host, registries.closed.host]
  const host = { SWARM_DATA_HOSTS: hosts.join(), SWARM_DEPUTY_DISK_MIB: String(QUOTA_MIB) }
  lab = new DeputyLab()
  await lab.up({ env: (name): Variables => ({ SWARM_MODEL_HUB: hub.url, ...(name === 'host' && host) }) })
  await occupyProvider()
  const auth = { auth: LOGINS.registry }
  await lab.laptop.write({
    '../docker/config.json': JSON.stringify({
      auths: { [registries.open.host]: auth, [registries.closed.host]: auth }
    }),
    '../large/zeros': '0'.repeat((QUOTA_MIB + 1) << 20),
    [`../local/${WORK.file}.py`]: `# ${WORK.code}\n`
  })
})
ava.after.always(async () => {
  if (!canRun) return
  await (lab as DeputyLab | undefined)?.down()
  for (const server of [bucket, hub, ...Object.values(registries)]) server.close()
})

/** Without `--memory`, its owner's job takes the whole machine, so all other work waits. */
async function occupyProvider(): Promise<void> {
  const provider = lab.machine('gpu')
  await provider.ok(
    'run',
    '-dy',
    '--name=busy',
    '--wait=5m',
    '--only=mine',
    '--working-dir=none',
    '--ray=none',
    '--',
    'sleep 3600'
  )
  await lab.until('a busy provider', async () => /busy +running/.test(await provider.ok('ps')))
}

/** Runs a command in a shell that has all three logins. */
async function swarm(args: readonly string[], { folder = '.', env = {}, within = [] as string[] } = {}) {
  const shell = {
    AWS_ENDPOINT_URL: bucket.url,
    AWS_ACCESS_KEY_ID: 'me',
    AWS_SECRET_ACCESS_KEY: LOGINS.bucket,
    HF_TOKEN: LOGINS.hub,
    DOCKER_CONFIG: join(lab.laptop.place.project, '../docker'),
    ...env
  }
  return await run([...within, ...lab.laptop.command(['env', '-C', folder, 'swarm', ...args], shell)])
}

/** The keys of the values that lie anywhere in the host's data directory. */
function onHost(planted: Record<string, string> = LOGINS): string[] {
  const contents = contentsBelow(lab.dataDir(lab.host))
  return Object.keys(planted).filter((key) => contents.some((content) => content.includes(planted[key]!)))
}

/** All paths and the content of all files, except those that are deleted meanwhile. */
function contentsBelow(path: string): string[] {
  try {
    const stats = lstatSync(path)
    if (stats.isDirectory()) return [path, ...readdirSync(path).flatMap((name) => contentsBelow(join(path, name)))]
    return stats.isFile() ? [path, readFileSync(path, 'latin1')] : [path]
  } catch (error) {
    return unlessMissing(error) ?? []
  }
}

async function untilOnHost(t: ExecutionContext, expected: string[]): Promise<void> {
  await lab.until('the logins', () => onHost().join() === expected.join(), 60_000).catch(() => {})
  t.deepEqual(onHost(), expected)
}

type Access = 'open' | 'closed'

function fields(access: Access) {
  return { ...SMALL_FIELDS, image: images[access], data: { rows: `s3://${access}/d/`, model: `hf:lab/${access}` } }
}

function flags(access: Access): string[] {
  const { image, data } = fields(access)
  const size = Object.entries(SMALL_FIELDS).map(([name, value]) => `--${name}=${value}`)
  return [...size, `--image=${image}`, `--data=rows=${data.rows}`, `--data=model=${data.model}`]
}

async function withFile(verb: string, name: string, content: object): Promise<string[]> {
  await lab.laptop.write({ [`${name}.yaml`]: stringify({ name, ...content }) })
  return [verb, '-dy', `${name}.yaml`]
}

const WORKLOADS: Array<{
  kind: string
  submit: (name: string, access: Access) => Promise<string[]> | string[]
  stop: string[]
  resume?: string[]
}> = [
  {
    kind: 'job',
    submit: (name, access) => ['run', '-dy', `--name=${name}`, '--wait=1h', ...flags(access), '--', 'true'],
    stop: ['cancel']
  },
  {
    kind: 'map',
    submit: (name, access) => ['map', '-dy', `--name=${name}`, ...flags(access), 'a', '--', 'echo {}'],
    stop: ['map', 'stop'],
    resume: ['map', 'resume', '--detach']
  },
  {
    kind: 'study',
    submit: async (name, access) =>
      await withFile('tune', name, {
        job: { ...fields(access), command: 'true' },
        space: { rate: { type: 'log', min: 0.1, max: 1 } },
        searcher: { name: 'random' },
        metric: 'loss',
        trials: 1
      }),
    stop: ['tune', 'stop'],
    resume: ['tune', 'resume', '--detach']
  },
  {
    // Only a step that has not begun needs the logins.
    kind: 'pipeline',
    submit: async (name, access) =>
      await withFile('run', name, {
        steps: {
          first: { ...SMALL_FIELDS, command: 'true' },
          last: { ...fields(access), command: 'true', after: ['first'] }
        }
      }),
    stop: ['pipeline', 'stop']
  }
]

async function queue(name: string, more: readonly string[]): Promise<ExecResult> {
  return await swarm(['run', '-dy', `--name=${name}`, '--wait=1h', ...SMALL_JOB, ...more, '--', 'true'])
}

for (const { kind, submit, stop } of WORKLOADS)
  test(`${NEEDS} ${kind}: without agreement it stays here, and public sources need none`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const closed = await swarm(await submit(`${kind}-here`, 'closed'))
    t.regex(closed.stderr, /needs this machine awake, because it needs your .*`swarm deputy use host --logins`/)
    t.regex((await swarm(await submit(`${kind}-open`, 'open'))).stderr, HANDED_OVER)
    t.deepEqual(onHost(), [])
    await lab.laptop.ok(...stop, `${kind}-here`)
    await lab.laptop.ok(...stop, `${kind}-open`)
  })

test(`${NEEDS} one question covers later work, and only the login that it names`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const ask = async (name: string, data: string, answer: string): Promise<string> => {
    const args = ['run', '-d', `--name=${name}`, '--wait=1h', ...SMALL_JOB, '--only=friends', `--data=d=${data}`]
    const { stdout } = await swarm([...args, '--', 'true'], { within: inTerminal([[QUESTION, `${answer}\n`]]) })
    return `${stdout.includes(QUESTION) ? 'asked' : 'not asked'}, ${HANDED_OVER.test(stdout) ? 'deputy' : 'here'}`
  }
  t.is(await ask('yes-1', 'hf:lab/closed', 'y'), 'asked, deputy')
  t.is(await ask('yes-2', 'hf:lab/closed', 'n'), 'not asked, deputy')
  t.is(await ask('no-1', 's3://closed/d/', 'n'), 'asked, here')
  t.is(await ask('no-2', 's3://closed/d/', 'y'), 'not asked, here')
  t.deepEqual(onHost(), ['hub'])
  await lab.laptop.ok('cancel', 'yes-1', 'yes-2', 'no-1', 'no-2')
  await untilOnHost(t, [])
  await lab.laptop.ok('deputy', 'use', 'host', '--logins')
})

for (const [reason, flag] of [
  ['--no-deputy', '--no-deputy'],
  ['its volumes', '--volume=cache:/cache'],
  ['your deputy cannot take it: this work needs', '--data=large=../large'],
  ['your deputy cannot take it: its host does not connect', '--data=web=WEB/rows']
] as const)
  test(`${NEEDS} the host gets nothing of work that stays here: ${reason}`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const web = await listen((request, response) => sendFile(request, response, Buffer.from('rows'), { etag: '"1"' }))
    t.teardown(web.close)
    const args = ['run', '-dy', '--wait=1h', ...flags('closed'), '--env=MY_KEY', flag.replace('WEB', web.url)]
    const options = { folder: '../local', env: { MY_KEY: WORK.secret } }
    const { stdout, stderr } = await swarm([...args, '--', 'echo', WORK.command], options)
    t.regex(stderr, new RegExp(`needs this machine awake, because (of )?${reason}`))
    t.deepEqual(onHost({ ...LOGINS, ...WORK }), [])
    await lab.laptop.ok('cancel', stdout.trim())
  })

for (const { kind, submit, stop, resume } of WORKLOADS)
  test(`${NEEDS} ${kind}: the host has the logins until it ends`, async (t) => {
    t.timeout(TIMEOUT_MS)
    t.regex((await swarm(await submit(kind, 'closed'))).stderr, HANDED_OVER)
    // Its end makes the deputy sweep.
    await queue(`${kind}-other`, ['--data=rows=s3://closed/d/rows'])
    await lab.laptop.ok('cancel', `${kind}-other`)
    await lab.until('a sweep', () => onHost({ url: '"url":"s3://closed/d/rows"' }).length === 0)
    t.deepEqual(onHost(), ALL, await lab.laptop.ok('ps'))
    await lab.laptop.ok(...stop, kind)
    await untilOnHost(t, [])
    if (resume === undefined) return
    t.like(await swarm([...resume, kind]), { code: 0 })
    t.deepEqual(onHost(), ALL)
    await lab.laptop.ok(...stop, kind)
    await untilOnHost(t, [])
  })

test(`${NEEDS} a job that waits for another reads its sources after a crash of the host`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const job = ['run', '-dy', '--wait=1h', ...SMALL_JOB]
  await swarm([...job, '--name=first', '--', 'true'])
  const data = ['--data=rows=s3://closed/d/', '--data=model=hf:lab/closed']
  const command = 'cat /data/rows/rows /data/model/config.json | tee copy'
  t.regex((await swarm([...job, '--name=last', '--after=first', ...data, '--', command])).stderr, HANDED_OVER)
  await lab.kill(lab.host)
  await lab.start(lab.host)
  await lab.machine('gpu').ok('cancel', 'busy')
  await lab.until('the end', async () => /last +host +succeeded/.test(await lab.laptop.ok('ps')))
  t.regex(await lab.laptop.ok('logs', 'last'), /rows\{\}/)
  await untilOnHost(t, [])
  const upload = await swarm(['job', 'result', 'last', '--output=s3://closed/out'])
  t.is(upload.code, 0, upload.stderr)
  await untilOnHost(t, [])
})

test(`${NEEDS} of the copies that a deputy finds at its start, it keeps those that work needs`, async (t) => {
  t.timeout(TIMEOUT_MS)
  await occupyProvider()
  await queue('writer', ['--output=s3://closed/out', '--data=model=hf:lab/open'])
  await lab.kill(lab.host)
  const dataDir = deputyDataDir(lab.dataDir(lab.host))
  writeFileSync(join(dataDir, 'hub-tokens.json'), JSON.stringify({ [hub.url]: LOGINS.hub }))
  writeFileSync(join(dataDir, 'hub-tokens.json.1234.new'), LOGINS.hub)
  writeFileSync(join(dataDir, 'images/file-logins.json'), JSON.stringify({ 'a.example/b': `basic:${LOGINS.registry}` }))
  t.deepEqual(onHost(), ALL)
  await lab.start(lab.host)
  await untilOnHost(t, ['bucket'])
})

test(`${NEEDS} a logout names a host that is down, reaches it later, and withdraws the agreement`, async (t) => {
  t.timeout(TIMEOUT_MS)
  await lab.kill(lab.host)
  const { code, stderr } = await lab.laptop.swarm('data', 'logout')
  t.is(code, 125)
  t.regex(stderr, /host has not confirmed, and may still have your logins/)
  t.deepEqual(onHost(), ['bucket'])
  await lab.stop(lab.laptop)
  await lab.start(lab.laptop)
  await lab.start(lab.host)
  await untilOnHost(t, [])
  t.regex((await queue('again', ['--data=rows=s3://closed/d/'])).stderr, /because it needs your bucket keys/)
  t.regex((await lab.laptop.swarm('data', 'logout')).stderr, /your deputy on host has deleted all logins/)
})
