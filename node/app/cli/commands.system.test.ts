/** Most commands as child processes with a node double: their text, their JSON and their exit codes. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { JOB, OTHER, SELF } from '../http/_samples.ts'
import { DONE, setUp } from './_ended-job.ts'
import { swarm } from './_harness.ts'

/** Each command, a pattern for its text, and the fields of its JSON. */
const COMMANDS: Array<[string[], RegExp, string[]]> = [
  [['status'], /node +alice +12D3KooW.*\n.*\n.*\naddresses/, ['peer', 'reachability', 'joinLine', 'provider', 'pid']],
  [['peers'], /12D3KooW\w+ +outbound +1\.3 ms +now +\/ip4\/127\.0\.0\.1\/tcp\/1\n/, ['peers']],
  [['providers', '--wide'], /driver 580\.1; utilisation 97 %/, ['providers', 'seen', 'matched', 'failed']],
  [
    ['providers', '--gpus', 'A100', '--accept-claimed'],
    /bob +…\w{8} +A100 80GB \(claimed\) +1\/1/,
    ['providers', 'seen', 'matched', 'failed']
  ],
  [['provider'], /offers +A100 80GB \(claimed\)/, ['settings', 'leases', 'draining']],
  [['queue'], /^$/, ['queue', 'totals']],
  [['ps'], /j-00112233445566aa +train +succeeded +1 +bob/, ['jobs']],
  [['job', 'list'], /j-00112233445566aa +train +succeeded +1 +bob/, ['jobs']],
  [['job', 'list', '--state', 'ended', '--grep', 'TRAIN'], /j-00112233445566aa .* python train\.py/, ['jobs']],
  [
    ['job', 'show', JOB],
    /state +succeeded +the program exited with 0 on bob/,
    ['view', 'events', 'spans', 'receipts', 'timing']
  ],
  [['job', 'show', 'j-0011', '--timing'], /driver +bob +0 ms +20\.0 s +█+/, ['timing']],
  [['job', 'result', 'train'], /\/tmp\/out\/bob +5 B/, ['output', 'providers', 'outcome', 'runExitCode']],
  [['receipts'], /j-00112233445566aa +requester +…\w+ +…\w+ +1 +12\.0 s +0\.000833 +succeeded/, ['receipts']],
  [['receipts', 'list', '--since', '7d'], /0\.000833/, ['receipts']],
  [['config'], /data-dir +\/.*environment +SWARM_DATA_DIR/, ['file', 'settings', 'warnings']],
  [['doctor'], /✓ Node +v\d+/, ['can', 'checks']]
]

for (const [args, text, fields] of COMMANDS) {
  test(`swarm ${args.join(' ')} prints text for people, and JSON with --json`, async (t) => {
    const { run } = await setUp(t)
    const people = await run(...args)
    const json = await run(...args, '--json')
    t.is(people.code, 0, people.stderr)
    t.regex(people.stdout, text)
    t.notRegex(people.stdout + people.stderr, /\u001b/)
    t.is(json.code, 0, json.stderr)
    const value = JSON.parse(json.stdout) as Record<string, unknown>
    for (const field of fields) t.true(field in value, `${field} in ${Object.keys(value).join(', ')}`)
  })
}

test('a hostile name or reason stays text in every output', async (t) => {
  const { run, node } = await setUp(t)
  const bad = 'evil\u001b]0;title\u0007\u001b[2J\n=HYPERLINK("x")'
  const lease = {
    job: JOB,
    attempt: 1,
    epoch: 1,
    requester: OTHER,
    friend: bad,
    phase: 'started',
    units: [],
    name: bad
  }
  const { state } = node
  const { provider } = state.status
  const settings = { ...provider.settings, region: bad, notes: { driver: bad } }
  state.status = {
    ...state.status,
    name: bad,
    warnings: [bad],
    provider: { ...provider, settings, notOffered: bad, leases: [{ ...lease, priceMicroPerGpuHour: 1 } as never] }
  }
  const [listing] = state.found.providers
  if (listing !== undefined) {
    const advert = { ...listing.advert, name: bad, region: bad, notes: { driver: bad } }
    state.found.providers = [{ ...listing, advert, friend: bad }]
  }
  const outcome = { cause: 'failed', exitCode: 1, signal: '', peer: OTHER, detail: bad, lastLines: [bad] }
  const members = node.job(JOB).members.map((member) => ({ ...member, name: bad, region: bad }))
  node.change({ name: bad, outcome: outcome as never, members })
  const hosted = {
    job: JOB,
    attempt: 1,
    name: bad,
    requester: OTHER,
    friend: bad,
    startedAt: 1,
    endedAt: Date.now(),
    ranMs: 1
  }
  node.provider.history = async () => [{ ...hosted, gpus: [bad], cause: bad, amountMicro: 1 }]
  state.people = {
    friends: [{ name: bad, machines: [], sinceAt: 1 }],
    bans: [{ name: bad, peers: [], sinceAt: 1 }],
    invitations: []
  }
  const commands = [
    'status',
    'providers --wide',
    'provider',
    'provider history',
    'provider history --csv',
    'friends',
    'peers'
  ]
  for (const command of [...commands, 'job list', `job show ${JOB}`, 'receipts']) {
    const { code, stdout, stderr } = await run(...command.split(' '))
    t.is(code, 0, `${command}: ${stderr}`)
    // oxlint-disable-next-line no-control-regex -- These are what must not come through.
    t.notRegex(stdout + stderr, /[\u0007\u001b]/, command)
    t.notRegex(stdout + stderr, /^\s*"?=HYPERLINK/m, command)
  }
})

test('if no provider has the GPUs that were asked for, `swarm providers` says how to see all', async (t) => {
  const { run, node } = await setUp(t)
  node.state.found = { providers: [], seen: 0, matched: 0, unfit: [], failed: [] }
  t.regex((await run('providers', '--gpus', 'H100')).stderr, /without these flags all providers are listed/)
  t.notRegex((await run('providers')).stderr, /without --gpus/)
})

test('swarm without a command prints its usage and the first commands to try', async (t) => {
  const { run } = await setUp(t)
  const { code, stderr } = await run()
  t.is(code, 2)
  t.regex(stderr, /^Usage: swarm .*Run jobs:\n {2}swarm run/s)
})

test('--json is also accepted before the command', async (t) => {
  const { run } = await setUp(t)
  t.like(JSON.parse((await run('--json', 'status')).stdout) as object, { peer: SELF })
})

test('a log is printed with labels, as it is, or as JSON lines', async (t) => {
  const { run } = await setUp(t)
  t.is((await run('job', 'logs', JOB)).stdout, '[bob] (W pid=1) hi\n')
  t.is((await run('job', 'logs', JOB, '--raw')).stdout, '(W pid=1, ip=100.64.0.1) hi\n')
  t.deepEqual(JSON.parse((await run('job', 'logs', JOB, '--json')).stdout), { provider: 'bob', text: '(W pid=1) hi' })
})

test('--tail prints the last lines in every form, and --follow repeats none', async (t) => {
  const { run, node } = await setUp(t)
  Object.assign(node.state, { log: Buffer.from('a\nb\nc\n'), isLogComplete: true })
  t.is((await run('logs', JOB, '--tail', '2')).stdout, '[bob] b\n[bob] c\n')
  t.is((await run('logs', JOB, '-n', '1', '--raw')).stdout, 'c\n')
  t.is((await run('logs', JOB, '-n', '1', '--json')).stdout, '{"provider":"bob","text":"c"}\n')
  t.is((await run('logs', JOB, '-n', '2', '--follow', '--raw')).stdout, 'b\nc\n')
  t.is((await run('logs', JOB, '--tail', 'few')).code, 2)
})

test('a log as JSON lines keeps its indentation, and --json excludes --raw', async (t) => {
  const { run, node } = await setUp(t)
  node.state.log = Buffer.from('def f():\n    return "[x]  y"\n')
  const lines = (await run('job', 'logs', JOB, '--json')).stdout.trimEnd().split('\n')
  t.deepEqual(
    lines.map((line) => JSON.parse(line) as unknown),
    [
      { provider: 'bob', text: 'def f():' },
      { provider: 'bob', text: '    return "[x]  y"' }
    ]
  )
  const { code, stderr } = await run('job', 'logs', JOB, '--json', '--raw')
  t.is(code, 2)
  t.regex(stderr, /--raw cannot be combined with --json: remove one of them/)
})

test('wait shows the steps of a job that has ended, and has the exit code of run', async (t) => {
  const { run, node } = await setUp(t)
  node.change({ submittedAt: 0, outcome: { ...DONE, cause: 'failed', exitCode: 9 } })
  const { code, stdout, stderr } = await run('job', 'wait', JOB)
  t.is(code, 9)
  t.is(stdout, '[bob] (W pid=1) hi\n')
  t.regex(stderr, /\[5\/9\].*\n(.*\n)*.*\[9\/9\]/)
})

test('stop waits until the job has ended, and says so if it already has', async (t) => {
  const { run, node } = await setUp(t)
  t.regex((await run('job', 'stop', JOB)).stderr, /has already ended \(succeeded\)/)
  node.change({ phase: 'running', outcome: undefined })
  const { code, stderr } = await run('job', 'stop', JOB)
  t.is(code, 0)
  t.regex(stderr, /is stopped; its files are in/)
  t.deepEqual(node.calls, [['stop', JOB]])
})

test('swarm logs and swarm cancel act on a job by its name', async (t) => {
  const { run, node } = await setUp(t)
  t.is((await run('logs', 'train')).stdout, '[bob] (W pid=1) hi\n')
  node.change({ phase: 'running', outcome: undefined })
  const { code, stdout } = await run('cancel', 'train', '--json')
  t.is(code, 0)
  t.like(JSON.parse(stdout) as object, { job: JOB, phase: 'ended' })
  t.deepEqual(node.calls, [['stop', JOB]])
})

test('a running study comes before a job of its name, and the shortcuts name its commands', async (t) => {
  const { run, node, place } = await setUp(t)
  const study = { name: 'train', job: { command: 'python train.py' }, metric: 'loss', searcher: 'random', trials: 1 }
  const space = { rate: { type: 'float', min: 0, max: 1 } }
  writeFileSync(join(place.workDir, 'study.yaml'), JSON.stringify({ ...study, space }))
  node.state.found = { ...node.state.found, providers: [] }
  const submitted = new Promise<void>((resolve) => (node.onSubmit = () => resolve()))
  const started = await run('tune', 'study.yaml', '--detach')
  t.is(started.code, 0, started.stderr)
  t.regex(started.stderr, /needs this machine awake.*--on HOST/)
  await submitted
  // The double has a single job, which now has the trial's name.
  node.change({ name: 'train' })
  const canceled = await run('cancel', JOB, 'train')
  t.is(canceled.code, 2)
  t.regex(canceled.stderr, /'train' is a study, not a job\n.*`swarm tune stop train`/)
  t.false(node.calls.some(([call]) => call === 'stop'))
  t.regex((await run('logs', 'train')).stderr, /`swarm tune show train`/)
  t.is((await run('tune', 'stop', 'train')).code, 0)
  t.is(
    (await run('logs', 'train')).stdout,
    '[bob] (W pid=1) hi\n',
    'once the study has stopped, the name means the job'
  )
})

test('swarm logs takes the name of a service, and swarm cancel names the command that stops it', async (t) => {
  const { run, node } = await setUp(t)
  node.state.found = { ...node.state.found, providers: [] }
  const started = await run('serve', '--name', 'llm', '--detach', '--', 'python', 'train.py')
  t.is(started.code, 0, started.stderr)
  const logs = await run('logs', 'llm')
  t.is(logs.code, 0, logs.stderr)
  t.regex((await run('cancel', 'llm')).stderr, /'llm' is a service, not a job\n.*`swarm serve stop llm`/)
})

test('swarm ssh gives ssh its settings and the command, and has its exit code', async (t) => {
  const { node, place } = await setUp(t)
  node.change({ phase: 'running', outcome: undefined })
  const ssh = () =>
    swarm(['ssh', 'train', '--rank', '1', 'ls', '-l'], { cwd: place.workDir, env: { ...place.env, PATH: place.dir } })
  t.regex((await ssh()).stderr, /cannot run `ssh`\n.*install the OpenSSH client/)
  writeFileSync(join(place.dir, 'ssh'), '#!/bin/sh\nprintf "%s\\n" "$@"\nexit 5\n', { mode: 0o755 })
  const { code, stdout } = await ssh()
  t.is(code, 5)
  t.regex(stdout, /^-F\n\/dev\/null\n/)
  t.regex(stdout, new RegExp(`\n-o\nProxyCommand .*swarm'? job pipe --rank 1 ${JOB}\n`))
  t.regex(stdout, /\n-o\nForwardAgent no\n/)
  t.true(stdout.endsWith(`\n--\n${JOB}.swarm\nls\n-l\n`), stdout)
})

test('stop names the files that did not come back', async (t) => {
  const { run, node } = await setUp(t)
  node.change({ phase: 'running', outcome: undefined })
  const { result } = node.state
  if (result?.providers[0] !== undefined) result.providers[0].reason = 'ckpt.pt: 600 MiB is too much'
  const { code, stderr } = await run('job', 'stop', JOB)
  t.is(code, 0)
  t.regex(stderr, /is stopped; .*\nincomplete result: bob: ckpt\.pt: 600 MiB is too much/)
})

test('a job that continued without a provider succeeds, with a note', async (t) => {
  const { run, node } = await setUp(t)
  const dropped = [{ peer: 'p', name: 'carl', folder: '', sizeBytes: 0, missing: true, reason: 'lost' }]
  Object.assign(node.state.result ?? {}, { dropped })
  for (const command of ['wait', 'result']) {
    const { code, stderr } = await run('job', command, JOB)
    t.is(code, 0)
    t.regex(stderr, /lost provider: carl: lost/)
    t.notRegex(stderr, /incomplete/)
  }
})

test('the summary of a job that ended before it could restart says where its backup is', async (t) => {
  const { run, node } = await setUp(t)
  node.change({ startedAt: undefined, lastRanOn: [{ peer: 'p', name: 'bob' }] })
  t.regex((await run('job', 'wait', JOB)).stderr, /\/tmp\/out\/bob +5 B/)
})

test('dashboard prints only an address on loopback to stdout', async (t) => {
  const { run, node } = await setUp(t)
  node.change({ phase: 'running', outcome: undefined })
  const { code, stdout } = await run('job', 'dashboard', JOB)
  t.is(code, 0)
  t.regex(stdout, /^http:\/\/127\.0\.0\.1:\d+\/\?key=[\w-]{32}\n$/)
  t.is((await fetch(stdout.trim(), { redirect: 'manual' })).status, 303)
  t.is((await run('job', 'dashboard', JOB, '--close')).code, 0)
  await t.throwsAsync(fetch(stdout.trim()))
})

test('provider set changes who is allowed, for the running node and for later starts', async (t) => {
  const { run, node } = await setUp(t)
  const { code, stderr } = await run('provider', 'set', '--allow', OTHER, '--price', '0.5')
  t.is(code, 0, stderr)
  t.deepEqual(node.calls, [['setProvider', { priceMicroPerGpuHour: 500_000, allow: [SELF, OTHER] }]])
  const { settings } = JSON.parse((await run('config', '--json')).stdout) as {
    settings: Array<{ key: string; value: string; source: string }>
  }
  t.like(
    settings.find(({ key }) => key === 'priceMicroPerGpuHour'),
    { value: '500000', source: 'file' }
  )
  t.is((await run('provider', 'set', '--disallow', OTHER)).code, 0)
  t.deepEqual(node.calls.at(-1), ['setProvider', { allow: [SELF] }])
  t.is((await run('provider', 'set', '--allow', 'bob?')).code, 2)

  // '*' comes from a flag of this start, so the next start shall not have it.
  node.state.status.provider.settings.allow = [SELF, '*']
  const refused = await run('provider', 'set', '--disallow', OTHER)
  t.is(refused.code, 2)
  t.regex(refused.stderr, /everyone is allowed/)
  t.is((await run('provider', 'set', '--allow', OTHER)).code, 0)
  t.deepEqual(node.calls.at(-1), ['setProvider', { allow: [SELF, '*', OTHER] }])
  const later = JSON.parse((await run('config', '--json')).stdout) as {
    settings: Array<{ key: string; value: string }>
  }
  t.false(later.settings.find(({ key }) => key === 'allow')?.value.includes('*'))
  t.is((await run('provider', 'set')).code, 2)
})

const WRONG: Array<[string[], RegExp, number]> = [
  [['stop', 'train'], /stops the node on this machine, and takes no job/, 2],
  [['status', 'train'], /shows the node on this machine, and takes no job/, 2],
  [['config', 'set', 'max-term', '24'], /max-term: '24' has no unit/, 2],
  [['frobnicate'], /unknown command 'frobnicate'/, 2],
  [['job', 'shw', JOB], /unknown command 'shw'.*show/, 2],
  [['job', 'show'], /missing required argument 'job'/, 2],
  [['logs', 'nothing'], /no job 'nothing'/, 2],
  [['ssh', 'train'], /job j-00112233445566aa has ended/, 2],
  [['job', 'show', 'j-ffff'], /no job 'j-ffff'/, 2],
  [['job', 'show', 'j-ffffffffffffffff'], /no job j-f+/, 2],
  [['status', '--nonsense'], /unknown option '--nonsense'/, 2],
  [['providers', '--gpus', 'A100:40'], /use a whole number from 1 to 16 \(memory is written 40GB\)/, 2],
  [['status', '--data-dir', '/nonexistent/x'], /no node is running with the data directory \/nonexistent\/x/, 120]
]
for (const [args, message, code] of WRONG) {
  test(`swarm ${args.join(' ')} is refused with a reason`, async (t) => {
    const { run } = await setUp(t)
    const people = await run(...args)
    t.is(people.code, code, people.stderr)
    t.is(people.stdout, '')
    t.regex(people.stderr, message)
    const { error } = JSON.parse((await run(...args, '--json')).stdout) as {
      error: { exitCode: number; message: string; exit: string }
    }
    t.is(error.exitCode, code)
    t.regex(error.message, message)
  })
}

test('an unknown SWARM_ variable is refused with the closest one that exists', async (t) => {
  const { place } = await setUp(t)
  const { code, stderr } = await swarm(['status'], { cwd: place.workDir, env: { ...place.env, SWARM_REGON: 'eu' } })
  t.is(code, 2)
  t.regex(stderr, /SWARM_REGON.*SWARM_REGION/)
})
