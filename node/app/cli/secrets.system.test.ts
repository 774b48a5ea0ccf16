/** A known secret stops every workload and interface, wherever in the job's files it lies. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { DEFAULT_NETWORK } from '../../../protocol/network/names.ts'
import { CODE_FOLDER } from '../../core/installation.ts'
import { clientPath } from '../../python/_client-path.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { needs } from '../../jobs/running/_network.ts'
import { SENT_FOLDER, sendLine } from '../../lease/environment/packages/supplied.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { connect } from '../client/connect.ts'
import { callOperation } from '../http/client.ts'
import { socketPath } from '../http/socket.ts'
import { startAgent } from '../mcp/_agent.ts'
import { inTerminal } from '../terminal/_terminal.ts'
import { type Ended, start, swarm } from './_harness.ts'
import { besideStranger, type BesideStranger } from './_stranger.ts'

const TOKEN = `hf_${'Qm7vK2pZ'.repeat(4)}`
const PROGRAM = '-- python train.py'
const JOB = '{command: python train.py}'
const FILES = {
  'train.py': 'print(1)',
  'study.yaml': `name: studied\nmetric: loss\nmode: min\ntrials: 1\nspace: {x: {type: choice, values: [1]}}\njob: ${JOB}`,
  'steps.yaml': `steps:\n  stepped: ${JOB}`
}
const WORKLOADS = [
  `run -d ${PROGRAM}`,
  `map -d 1..2 ${PROGRAM} {}`,
  'tune -d study.yaml',
  'run steps.yaml -d',
  `serve -d --name served ${PROGRAM}`
]

async function placeWith(t: ExecutionContext, files: Record<string, string>): Promise<BesideStranger> {
  const place = await besideStranger(t, DEFAULT_NETWORK)
  place.node.people.only = 'anyone'
  for (const [path, text] of Object.entries({ ...FILES, ...files })) {
    mkdirSync(dirname(join(place.cwd, path)), { recursive: true })
    place.write(path, text)
  }
  return place
}

async function run(place: BesideStranger, line: string, reply?: string): Promise<Ended> {
  if (reply === undefined) return await swarm(line.split(' '), place)
  return await start(line.split(' '), { ...place, within: inTerminal([['later jobs? [y/N]', reply]]) }).ended
}

for (const line of WORKLOADS)
  test(`swarm ${line} stops, and a yes in a terminal lets it through`, async (t) => {
    const place = await placeWith(t, { 'keys.py': TOKEN })
    const { code, stderr } = await run(place, line)
    t.regex(stderr, /error: keys\.py has a Hugging Face token.*nothing was sent\n.*!keys\.py/)
    t.false(stderr.includes(TOKEN))
    t.deepEqual([code, place.node.jobs()], [2, []])
    const agreed = await run(place, line, 'y\r')
    t.is(agreed.code, 0, agreed.stdout)
    t.true(await until(async () => place.node.jobs().length > 0, 60_000))
  })

test('work for own machines is not stopped, and stays there when the user adds a friend', async (t) => {
  const place = await placeWith(t, { 'keys.py': TOKEN })
  place.node.people.only = ''
  for (const line of WORKLOADS) t.is((await run(place, line)).code, 0, line)
  await Promise.all(['studied', 'stepped', 'served'].map(place.sentAs))
  for (const { name, restrictedBy } of place.node.jobs())
    t.regex(String(restrictedBy), /the secret in keys\.py \(only mine\)/, name)
})

test('a yes covers only those secrets, and --yes, a no and a dry run give none', async (t) => {
  const place = await placeWith(t, { 'keys.py': TOKEN })
  t.is((await run(place, `run -d --yes ${PROGRAM}`, 'y\r')).code, 2)
  t.is((await run(place, `run -d ${PROGRAM}`, '\r')).code, 124)
  t.regex((await run(place, `run --dry-run ${PROGRAM}`)).stderr, /keys\.py has .* would be refused/)
  t.is((await run(place, `run -d --name first ${PROGRAM}`, 'y\r')).code, 0)
  place.write('keys.py', `# edited\n${TOKEN}`)
  t.is((await run(place, 'job again first -d')).code, 0)
  place.write('keys.py', `${TOKEN}2`)
  const { stdout } = await run(place, 'job again first -d --json')
  t.like(JSON.parse(stdout), { error: { code: 'ERR_SECRET', secrets: [{ file: 'keys.py' }] } })
})

/** How else a file reaches a provider, and the line that sends it. */
const WAYS: Array<{ line: string; files: Record<string, string>; path: string }> = [
  { line: `run -d --data set=set ${PROGRAM}`, files: { 'set/a.jsonl': TOKEN }, path: 'set/a.jsonl' },
  {
    line: `run -d --data set=../b.csv ${PROGRAM}`,
    files: { '../b.csv': `${'1,2\n'.repeat(2 ** 20 - 2)}${TOKEN}` },
    path: 'b.csv'
  },
  {
    line: 'tune -d study.yaml',
    files: { 'study.yaml': FILES['study.yaml'].replace(/}$/, ', data: {set: set}}'), 'set/c': TOKEN },
    path: 'set/c'
  },
  { line: `map -d in/d.txt ${PROGRAM} {}`, files: { 'in/d.txt': TOKEN }, path: 'in/d.txt' },
  { line: `run -d --include e.log ${PROGRAM}`, files: { '.gitignore': '*.log', 'e.log': TOKEN }, path: 'e.log' }
]

for (const { line, files, path } of WAYS)
  test(`swarm ${line} stops for ${path}, until .swarmignore names it`, async (t) => {
    const place = await placeWith(t, files)
    t.regex((await run(place, line)).stderr, new RegExp(`error: \\S*${path} has a Hugging Face token`))
    t.deepEqual(place.node.jobs(), [])
    place.write('.swarmignore', `!${path}`)
    t.like(await run(place, line), { code: 0 })
  })

test("the commit's message, a job that waits, and files for a running job are searched too", async (t) => {
  const place = await placeWith(t, { '../keys.py': TOKEN })
  place.node.provider.pause()
  const git = `git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm 'use ${TOKEN}'`
  execFileSync('sh', ['-c', git], { cwd: place.cwd })
  t.regex((await run(place, `run -d --repository ${PROGRAM}`)).stderr, /error: \.git\/COMMIT_EDITMSG has/)
  const job = (await run(place, `run -d --name first --wait 1h --nodes 2 ${PROGRAM}`)).stdout.trim()
  await t.throwsAsync(place.node.datasetRules.admit(job, [join(place.cwd, '../keys.py')]), { code: 'ERR_SECRET' })
  place.write('keys.py', TOKEN)
  t.regex((await run(place, `run -d --after first ${PROGRAM}`)).stderr, /error: keys\.py has/)
})

test("an image's context, a local package and converted examples are named by the user's own file", async (t) => {
  const copy = `cache/a1/${SENT_FOLDER}/a1/keys.py`
  const { node, cwd } = await placeWith(t, { 'image/Dockerfile': 'COPY . .', 'image/run.sh': TOKEN, [copy]: TOKEN })
  const at = (path: string): string => join(cwd, path)
  const jobs = {
    'image/run.sh': { image: at('image') },
    'lib/keys.py': { packages: { text: sendLine({ folder: at('cache/a1'), copyOf: at('lib') }) } },
    'chats.csv': { data: [{ name: 'training', path: at(copy), convertedFrom: at('chats.csv') }] }
  }
  for (const [name, job] of Object.entries(jobs))
    await t.throwsAsync(node.secrets.check({ ...job, origin: { dirs: [cwd] } }), {
      message: new RegExp(`^${name} has`)
    })
})

test('the API, the dashboard, MCP and both clients get the refusal', async (t) => {
  const place = await placeWith(t, { 'keys.py': TOKEN })
  const { cwd, dataDir, env } = place
  const refusal = { message: /keys\.py has a Hugging Face token/ }
  const command = ['python', 'train.py']
  const call = async (name: string, request: object): Promise<unknown> =>
    await callOperation(socketPath(dataDir), name, request)
  const { file: archive } = await packDirectory(cwd, { into: join(cwd, '../packed') })
  const { requirements: _, dataBytes: __, ...asked } = needs
  const job = { name: 'a', command, needs: asked, env: {}, waitMs: 0, dryRun: false, confirm: false }
  for (const source of [{ dir: cwd }, { archive }]) {
    const body = { ...job, source, output: join(cwd, '../out') }
    await t.throwsAsync(call('POST /v1/jobs', { body }), refusal)
  }
  const params = await call('POST /v1/uploads', {})
  await call('PUT /v1/uploads/:upload/file', { params, query: { path: 'keys.py' }, body: Buffer.from(TOKEN) })
  await t.throwsAsync(call('POST /v1/uploads/:upload/run', { params, body: { command: ['true'] } }), refusal)
  const agent = await startAgent(t, cwd, env)
  t.regex(await agent.call('run', { command: command.join(' ') }), refusal.message)
  const client = await connect({ dataDir, start: false })
  await t.throwsAsync(client.run({ command, workingDir: cwd }), refusal)
  writeFileSync(join(cwd, 'submit.py'), "import swarm\nswarm.run('train.py')")
  const python = execa('python3', ['submit.py'], { cwd, env: { ...env, PYTHONPATH: join(CODE_FOLDER, 'node/python') } })
  await t.throwsAsync(python, refusal)
  t.deepEqual(place.node.jobs(), [])
})

test("a secret in a Python function's global is refused, although it is in no file", async (t) => {
  const { cwd, env, node } = await placeWith(t, {})
  const options = { cwd, env: { ...env, PYTHONPATH: await clientPath() } }
  // The length of this key, which precedes it in a pickle, is the digit 3.
  const definitions = `import swarm\nKEY = "sk-${'aB3dEf7h'.repeat(6)}"\ndef size(n): return len(KEY)\n`
  for (const call of ['swarm.job(size)(1)', 'list(swarm.map(size, [1]))'])
    await t.throwsAsync(execa('python3', ['-c', definitions + call], options), {
      message: /pickled-call has an OpenAI key/
    })
  t.deepEqual(node.jobs(), [])
})
