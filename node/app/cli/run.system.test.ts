/** `swarm run` as a child process with a node double: steps, labels, exit codes and refusals. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { JOB, OTHER, SELF } from '../http/_samples.ts'
import type { Outcome } from '../../../protocol/messages/messages.ts'
import { markAsStderr } from '../../files/logs/log-marks.ts'
import { makePlace, serveDouble, start, swarm } from './_harness.ts'
import { FUNNEL, MEMBERS, outcome, PLAN, play } from './_play.ts'

const LOG =
  'starting\n\u001b[36m(Worker pid=12, ip=100.64.0.1)\u001b[0m epoch 1\n(Worker pid=13, ip=100.64.0.2) epoch 1\nlast line without an end'

/** The double's results are not on disk, so they cannot be applied. */
function placeApart(t: ExecutionContext): ReturnType<typeof makePlace> {
  const place = makePlace(t)
  return { ...place, env: { ...place.env, SWARM_IN_PLACE: 'false' } }
}

test('a log of both streams has numbered steps and lines labelled by provider, and the exit code is 0', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => play(node, outcome({}), LOG)
  const within = ['sh', '-c', '"$@" >&2', 'sh']
  const args = ['run', '--nodes', '2', '--', 'python', 'train.py']
  const { code, stdout, stderr } = await start(args, { cwd: place.workDir, env: place.env, within }).ended
  t.is(code, 0, stderr)
  t.deepEqual(stderr.match(/^\[[a-z]+\].*/gm), [
    '[bob]   starting',
    '[alice] (Worker pid=12) epoch 1',
    '[bob]   (Worker pid=13) epoch 1',
    '[bob]   last line without an end'
  ])
  const numbers = [...stderr.matchAll(/\[(\d)\/9\]/g)].map(([, number]) => number)
  t.deepEqual(numbers, ['1', '2', '3', '4', '5', '6', '7', '8', '9'])
  t.regex(stderr, new RegExp(`^job ${JOB}`))
  t.regex(stderr, /\[4\/9\] leased 2 of 3 bidders: alice \(A100 80GB \(claimed\), 0.25\/h\) and bob/)
  t.regex(stderr, /signed by both/)
  t.regex(stderr, /swarm job show j-\w+ --timing/)
  t.notRegex(stdout + stderr, /\u001b/)
})

test("a script's pipe gets the bytes of a program on one provider, and its stderr stays apart", async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => play(node, outcome({}), `1,2\r\n${markAsStderr(Buffer.from('slow\n')).toString()}3,4`)
  const { code, stdout, stderr } = await swarm(['run', '--', 'predict'], { cwd: place.workDir, env: place.env })
  t.deepEqual({ code, stdout }, { code: 0, stdout: '1,2\r\n3,4' }, stderr)
  t.regex(stderr, /^slow$/m)
  t.like(node.calls.findLast(([name]) => name === 'submit')?.[1], { marksStderr: true })
})

for (const [kind, within] of Object.entries({ pipe: ['sh', '-c', '"$@" | cat', 'sh'], socket: ['env'] }))
  test(`a script's ${kind} gets no names from a job on several providers`, async (t) => {
    const place = placeApart(t)
    const node = await serveDouble(t, place.dataDir)
    node.onSubmit = () => play(node, outcome({}), '1,2\n3,4\n')
    const { ended } = start(['run', '--nodes', '2', '--', 'predict'], { cwd: place.workDir, env: place.env, within })
    const { stdout, stderr } = await ended
    t.is(stdout, '1,2\n3,4\n', stderr)
  })

test('steps of which the command has not heard when the job ends are shown all the same', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  const { events } = node
  // The connection stands still after the second event.
  node.events = async function* (options) {
    let count = 0
    for await (const event of events(options)) if (++count <= 2) yield event
  }
  node.onSubmit = () => play(node, outcome({}), LOG)
  const { code, stderr } = await swarm(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  t.is(code, 0, stderr)
  const numbers = [...stderr.matchAll(/\[(\d)\/9\]/g)].map(([, number]) => number)
  t.deepEqual(numbers, ['1', '2', '3', '4', '5', '6', '7', '8', '9'])
})

test("the program's own exit code is passed on, with the provider and the last lines", async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () =>
    play(
      node,
      outcome({ cause: 'failed', exitCode: 3, peer: OTHER, lastLines: ['Traceback', 'ValueError: bad'] }),
      'x\n'
    )
  const { code, stderr } = await swarm(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  t.is(code, 3)
  t.regex(stderr, /the program exited with 3 on bob/)
  t.regex(stderr, /ValueError: bad/)
})

test('with --quiet, a run that went well says nothing of its own, and one that failed says all', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  const at = { cwd: place.workDir, env: place.env }
  const args = ['run', '--quiet', '--', 'python', 'train.py']
  const log = `a,b\r\n1\r2\n${JSON.stringify({ text: 'x'.repeat(70_000) })}`
  node.onSubmit = () => play(node, outcome({}), log)
  const { code, stdout, stderr } = await swarm(args, at)
  t.deepEqual([code, stdout, stderr], [0, log, ''])
  node.onSubmit = () => play(node, outcome({ cause: 'failed', exitCode: 3, lastLines: ['ValueError: bad'] }), '')
  const failed = await swarm(args, at)
  t.is(failed.code, 3)
  t.regex(failed.stderr, /^job j-[^]*\[9\/9\][^]*ValueError: bad/)
})

test('with --quiet, a run that went well still warns of a changed version and of a restart', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  const { result } = node
  node.result = async (...args) => ({ ...(await result(...args)), packageChanges: ['six 1.17.0 instead of 1.16.0'] })
  node.onSubmit = () => {
    node.change({ logParts: [0, 4].map((offset) => ({ offset, members: MEMBERS })) })
    play(node, outcome({}), 'one\none\ntwo\n')
  }
  const args = ['run', '--quiet', '--', 'python', 'train.py']
  const { code, stdout, stderr } = await swarm(args, { cwd: place.workDir, env: place.env })
  t.deepEqual([code, stdout], [0, 'one\none\ntwo\n'])
  t.regex(stderr, /^warning: packages differ .*: six 1\.17\.0 instead of 1\.16\.0\nwarning: .* restarted.*\n$/)
})

test('stdout with the output of two attempts fails a strict run, but not if only the last one printed', async (t) => {
  for (const [offset, expected] of [
    [4, 125],
    [0, 0]
  ] as const) {
    const place = placeApart(t)
    const node = await serveDouble(t, place.dataDir)
    node.onSubmit = () => {
      node.change({ strict: true, logParts: [0, offset].map((at) => ({ offset: at, members: MEMBERS })) })
      play(node, outcome({}), 'one\none\ntwo\n')
    }
    const args = ['run', '--quiet', '--', 'python', 'train.py']
    const { code, stderr } = await swarm(args, { cwd: place.workDir, env: place.env })
    t.is(code, expected, stderr)
  }
})

test('with --quiet, a run that went well still names what was left out of the upload', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  const submit = node.submit.bind(node)
  node.submit = async (job) => {
    const submitted = await submit(job)
    return { ...submitted, archive: { ...submitted.archive, leftOut: ['.env: it may contain secrets'] } }
  }
  node.onSubmit = () => play(node, outcome({}), 'one\n')
  const args = ['run', '--quiet', '--', 'python', 'train.py']
  const { code, stdout, stderr } = await swarm(args, { cwd: place.workDir, env: place.env })
  t.deepEqual([code, stdout, stderr], [0, 'one\n', 'warning: left out .env: it may contain secrets\n'])
})

const ENDS: Array<[Partial<Outcome>, number]> = [
  [{ cause: 'provider-lost', peer: OTHER }, 123],
  [{ cause: 'driver-lost' }, 123],
  [{ cause: 'stopped' }, 124],
  [{ cause: 'term-over' }, 124],
  [{ cause: 'failed', signal: 'SIGKILL', exitCode: -1 }, 137]
]
for (const [end, expected] of ENDS) {
  test(`the end ${end.cause}${end.signal === undefined ? '' : ` by ${end.signal}`} gives ${expected}`, async (t) => {
    const place = placeApart(t)
    const node = await serveDouble(t, place.dataDir)
    node.onSubmit = () => {
      play(node, outcome(end), '')
      Object.assign(node.state.result?.providers[0] ?? {}, { missing: true, reason: 'no files' })
      if (end.cause === 'driver-lost') node.change({ mayGetFiles: true })
    }
    const { code, stderr } = await swarm(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
    t.is(code, expected)
    t.is(stderr.includes('swarm job result'), end.cause === 'driver-lost')
  })
}

test('a success with an incomplete result ends with 125, and says what is missing', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => {
    play(node, outcome({}), 'x\n')
    const { result } = node.state
    if (result?.providers[1] !== undefined)
      Object.assign(result.providers[1], { missing: true, reason: 'digest differs' })
  }
  const { code, stderr } = await swarm(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  t.is(code, 125, stderr)
  t.regex(stderr, /incomplete result: bob: digest differs/)
})

test('missing files are named after every end, but only a success gets another exit code for them', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => {
    play(node, outcome({ cause: 'term-over' }), 'x\n')
    const { result } = node.state
    if (result?.providers[1] !== undefined) result.providers[1].reason = 'ckpt.pt: 600 MiB is too much'
  }
  const run = await swarm(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  t.is(run.code, 124, run.stderr)
  t.regex(run.stderr, /incomplete result: bob: ckpt\.pt: 600 MiB is too much/)
  const result = await swarm(['job', 'result', JOB], { cwd: place.workDir, env: place.env })
  t.is(result.code, 125, result.stderr)
  t.regex(result.stderr, /incomplete result: bob: ckpt\.pt: 600 MiB is too much/)
  t.regex(result.stdout, /\/tmp\/out\/alice +1\.2 kB\n\/tmp\/out\/bob +1\.2 kB, incomplete\n/)
})

test('if no provider takes the job, the exit code is 121, and each kind of refusal has its advice', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => {
    node.push({ event: 'job:offered' })
    const refusals = [
      { code: 'not-allowed', count: 2, example: '' },
      { code: 'price', count: 1, example: 'asked 1, have 5' }
    ]
    node.change({
      phase: 'ended',
      funnel: { seen: 9, matched: 3, asked: 3, answered: 3, bids: 0, refusals },
      outcome: outcome({ cause: 'no-provider' })
    })
    node.push({ event: 'job:ended' })
  }
  const { code, stderr } = await swarm(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  t.is(code, 121)
  t.regex(stderr, /9 seen → 3 match → 3 asked → 3 answered → 0 bids/)
  t.regex(stderr, new RegExp(`2 × not allowed: .*swarm provider set --allow ${SELF}`))
  t.regex(stderr, /1 × price: is too expensive; raise or remove --max-price/)
})

test('with --json, stdout has one object and stderr has the log', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => play(node, outcome({ cause: 'provider-lost' }), 'hello\n')
  const { code, stdout, stderr } = await swarm(['run', '--json', '--', 'python', 'train.py'], {
    cwd: place.workDir,
    env: place.env
  })
  t.is(code, 123)
  t.like(JSON.parse(stdout) as object, { job: JOB, exitCode: 123, exit: 'lost', outcome: { cause: 'provider-lost' } })
  t.regex(stderr, /\[bob\] {3}hello/)
})

test('with --json, the program’s own exit code is called `program`, even if Swarm uses the same number', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => play(node, outcome({ cause: 'failed', exitCode: 121 }), '')
  const run = await swarm(['run', '--json', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  t.is(run.code, 121)
  t.like(JSON.parse(run.stdout) as object, { exitCode: 121, exit: 'program' })
})

test('--dry-run prints the plan to stdout and runs nothing', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = ({ dryRun }) => {
    t.true(dryRun)
    node.change({ members: MEMBERS, funnel: FUNNEL })
    node.push({ event: 'job:planned', plan: PLAN })
    node.change({ phase: 'ended', outcome: outcome({ detail: 'dry run' }) })
  }
  const { code, stdout, stderr } = await swarm(['run', '--dry-run', '--', 'python', 'train.py'], {
    cwd: place.workDir,
    env: place.env
  })
  t.is(code, 0, stderr)
  t.regex(stdout, /PROVIDER +PEER +UNITS +REGION +PRICE\/h +READY IN +CHOSEN/)
  t.regex(stdout, /alice .* A100 \(claimed\) +eu +0.25 +now +✓ head/)
})

test('--detach prints only the id to stdout, and how to return to the job to stderr', async (t) => {
  const place = placeApart(t)
  await serveDouble(t, place.dataDir)
  const { code, stdout, stderr } = await swarm(['run', '-d', '--', 'python', 'train.py'], {
    cwd: place.workDir,
    env: place.env
  })
  t.is(code, 0)
  t.is(stdout, `${JOB}\n`)
  t.regex(stderr, new RegExp(`swarm job wait ${JOB}`))
})

test('if a region has no provider, the exit code is 121, and the advice is about other regions', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  node.state.found = { ...node.state.found, seen: 2 }
  node.onSubmit = () => {
    node.change({ phase: 'ended', outcome: outcome({ cause: 'no-provider' }) })
    node.push({ event: 'job:ended' })
  }
  const args = ['run', '--region', 'us', '--', 'python', 'train.py']
  const { code, stderr } = await swarm(args, { cwd: place.workDir, env: place.env })
  t.is(code, 121, stderr)
  t.regex(stderr, /region us has no provider for this job, and none of 2 providers elsewhere matches/)
  t.like(node.calls.findLast(([name]) => name === 'providers')?.[1] as object, { region: '', cpus: 1 })
})

test('flags and variables reach the node, and the default result folder gets a .gitignore', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  const args = [
    'run',
    '-d',
    '--nodes',
    '2',
    '--gpus',
    'A100,H100:24GB..:2',
    '--cpus',
    '2',
    '--memory',
    '4GiB',
    '--region',
    'eu',
    '--max-price',
    '0.5',
    '--max-time',
    '1h',
    '--duration',
    '90s',
    '--accept-claimed',
    '--wait',
    '10m',
    '-e',
    'A=1',
    '-e',
    'HOME',
    '--name',
    'mine',
    '--',
    'python',
    'train.py',
    '--nodes',
    '7'
  ]
  t.is((await swarm(args, { cwd: place.workDir, env: place.env })).code, 0)
  const [, submitted] = node.calls.find(([name]) => name === 'submit') ?? []
  t.like(submitted, {
    name: 'mine',
    command: ['python', 'train.py', '--nodes', '7'],
    env: { A: '1', HOME: place.dir },
    waitMs: 600_000,
    source: { dir: place.workDir },
    needs: {
      nodes: 2,
      gpus: { models: ['a100', 'h100'], minMemoryGb: 24, maxMemoryGb: 0, count: 2 },
      cpus: 2,
      memoryMib: 4096,
      region: 'eu',
      maxPriceMicroPerGpuHour: 500_000,
      termMs: 3_600_000,
      durationMs: 90_000,
      acceptClaimed: true
    }
  })
  t.regex(readFileSync(join(place.workDir, 'swarm-results', '.gitignore'), 'utf8'), /^\*$/m)
})

test('flags before and after a job file, and a command after it, take precedence over its fields', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  const file = join(place.workDir, 'job.yaml')
  writeFileSync(file, 'nodes: 2\nmemory: 3GB\nenv:\n  A: file\n  B: file\ncommand: python train.py --lr 1\n')
  const run = async (...args: string[]): Promise<Record<string, unknown>> => {
    const { code, stderr } = await swarm(['run', ...args], { cwd: join(place.workDir, '..'), env: place.env })
    t.is(code, 0, stderr)
    return node.calls.findLast(([name]) => name === 'submit')?.[1] as Record<string, unknown>
  }
  const made = await run(
    '-d',
    '-e',
    'A=flag',
    file,
    '--nodes',
    '3',
    '--json',
    '--',
    'python',
    'train.py',
    '--nodes',
    '9'
  )
  t.like(made, {
    command: ['python', 'train.py', '--nodes', '9'],
    source: { dir: place.workDir },
    env: { A: 'flag', B: 'file' }
  })
  t.like(made['needs'], { nodes: 3, memoryMib: 2862 })
  t.like(await run(file, '-d'), { command: ['python', 'train.py', '--lr', '1'] })
  writeFileSync(file, 'nodes: 2\nmemroy: 3GB\n')
  const wrong = await swarm(['run', file], { cwd: place.workDir, env: place.env })
  t.is(wrong.code, 2)
  t.regex(wrong.stderr, /job\.yaml:2: memroy: there is no such field; did you mean memory\?/)
})

test('a job file of the examples is found from every folder', async (t) => {
  const place = placeApart(t)
  const node = await serveDouble(t, place.dataDir)
  const { code, stderr } = await swarm(['run', '-d', 'testnet/examples/torchrun/job.yaml'], {
    cwd: place.workDir,
    env: place.env
  })
  t.is(code, 0, stderr)
  t.like(node.calls.findLast(([name]) => name === 'submit')?.[1], { command: ['torchrun', 'train.py'] })
})
