/** `swarm run` from start to result, with failures, a lost connection, Ctrl+C and returning to a job. */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import type { Span } from '../../node/jobs/job.ts'
import { runIn } from '../../node/machine/privileged/host/command.ts'
import { COUNTING, EACH_NODE, FAILING, LARGE_OUTPUT, OPEN_FILES, ORDINARY, WAITING } from './_programs.ts'
import { signalProgram } from './_processes.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

let stage: Stage
test.before(async () => {
  const env = (): Record<string, string> => ({ SWARM_MAX_RESULT_MIB: '64' })
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 3, requesters: 1, seed: 11, env })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

const STEPS = [
  'offer',
  'award',
  'bids',
  'grants',
  'tunnel',
  'sandbox',
  'head',
  'workers',
  'driver',
  'result',
  'teardown'
]

it(`${NEEDS} a Ray program runs on two providers; results, log, receipts and timing come back, and nothing is left behind`, async (t) => {
  const output = stage.output()
  const { code, stdout, stderr } = await stage.swarm(
    stage.requester,
    'run',
    '--nodes',
    '2',
    '--cpus',
    '1',
    '--memory',
    '1GB',
    '--env',
    'NODES=2',
    '--working-dir',
    stage.folder(EACH_NODE),
    '--output',
    output,
    '--json',
    '--',
    'python',
    'main.py'
  )
  t.is(code, 0, stderr)
  const ran = JSON.parse(stdout) as {
    job: string
    view: { members: Array<{ name: string; peer: string }> }
    receipts: unknown[]
  }
  const names = ran.view.members.map(({ name }) => name)
  t.is(new Set(names).size, 2)
  for (const name of names) t.regex(readFileSync(join(output, name, 'rank.txt'), 'utf8'), /^[01]$/)
  const log = readFileSync(join(output, 'log.txt'), 'utf8')
  t.regex(log, /^nodes 2$/m)
  t.is([...log.matchAll(/rank [01] wrote/g)].length, 2)
  t.true(ran.receipts.length > 0)
  const receipts = await stage.waitForReceipts(stage.requester, ran.job, 2)
  t.deepEqual(receipts.map(({ provider }) => provider).sort(), ran.view.members.map(({ peer }) => peer).sort())
  for (const { unitMs, dispute } of receipts) t.true(unitMs > 0 && dispute === '')

  // A busy member may tell its steps too late, and is asked again.
  const { unownedMs, totalMs } = await until(
    `a span for each of ${STEPS.join(', ')}`,
    async () => {
      const shown = await stage.swarm(stage.requester, 'job', 'show', ran.job, '--timing', '--json')
      const { spans, timing } = JSON.parse(shown.stdout) as {
        spans: Span[]
        timing: { unownedMs: number; totalMs: number }
      }
      return STEPS.every((step) => spans.some((span) => span.step === step)) ? timing : undefined
    },
    TIMEOUT_MS
  )
  t.log(`${unownedMs} of ${totalMs} ms have no owner`)
  t.true(unownedMs < totalMs * 0.05, `${unownedMs} of ${totalMs} ms have no owner`)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} a failed program's exit code, last lines, provider and output come back`, async (t) => {
  const output = stage.output()
  const { code, stderr } = await stage.swarm(
    stage.requester,
    'run',
    '--cpus',
    '1',
    '--memory',
    '800MB',
    '--env',
    'CODE=3',
    '--working-dir',
    stage.folder(FAILING),
    '--output',
    output,
    '--',
    'python',
    'main.py'
  )
  t.is(code, 3, stderr)
  const [folder = ''] = readdirSync(output).filter((name) => name !== 'log.txt')
  t.true(stderr.includes(`the program exited with 3 on ${folder}`), stderr)
  t.regex(stderr, /ValueError: the last line/)
  t.is(readFileSync(join(output, folder, 'partial.txt'), 'utf8'), 'as far as it came')
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} a program has no open files of its provider, and an empty stdin`, async (t) => {
  for (const flags of [
    ['--ray', 'none'],
    ['--nodes', '2', '--per-node']
  ]) {
    const { code, stdout, stderr } = await stage.swarm(
      stage.requester,
      ...stage.program(OPEN_FILES, flags, { ray: true })
    )
    t.is(code, 0, stderr)
    const lines = stdout.split('\n').filter((line) => /(open|input): /.test(line))
    t.is(lines.length, flags.length === 2 ? 2 : 4, stdout)
    for (const line of lines) t.regex(line, /(open: \[\]|input: '')$/)
  }
})

it(`${NEEDS} files that are too large, sockets and links to nothing are named at the end, and the exit code is 125`, async (t) => {
  const output = stage.output()
  const flags = ['--cpus', '1', '--memory', '800MB', '--ray', 'none', '--working-dir', stage.folder(LARGE_OUTPUT)]
  // Nothing listens there. The data sets of the job are reached all the same.
  flags.push('--env', 'http_proxy=http://127.0.0.1:9')
  const { code, stderr } = await stage.swarm(
    stage.requester,
    'run',
    ...flags,
    '--output',
    output,
    '--',
    'python',
    'main.py'
  )
  t.is(code, 125, stderr)
  t.regex(stderr, /incomplete result: .*model\.bin: 100 MiB, and this provider's result limit is 64 MiB/)
  const [folder = ''] = readdirSync(output).filter((name) => name !== 'log.txt')
  t.is(readFileSync(join(output, folder, 'small.txt'), 'utf8'), 'small')
  const sparse = statSync(join(output, folder, 'sparse.bin'))
  t.is(sparse.size, 200 * 2 ** 20)
  t.true(sparse.blocks * 512 < 2 ** 20, 'a hole takes no room on the way, nor here')
  const names = readdirSync(join(output, folder), { encoding: 'buffer' }).map((name) => name.toString('latin1'))
  t.deepEqual(names.filter((name) => name.startsWith('Mu')).sort(), ['Mu\xe9oz', 'Mu\xf1oz'])
  t.is(readFileSync(join(output, folder, 'best'), 'utf8'), 'weights', 'what a link leads to comes back')
  t.regex(stderr, /sock: neither a file, a folder nor a link; gone: a link to \/tmp\/gone, which does not exist/)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} what a program saves in its working directory comes back, and what does not fit fails the run`, async (t) => {
  const output = stage.output()
  const folder = stage.folder(ORDINARY)
  writeFileSync(join(folder, 'notes.txt'), 'sent')
  const flags = ['--cpus', '1', '--memory', '800MB', '--ray', 'none', '--working-dir', folder, '--output', output]
  const { code, stderr } = await stage.swarm(stage.requester, 'run', ...flags, '--', 'python', 'main.py')
  t.is(code, 125, stderr)
  const [name = ''] = readdirSync(output).filter((each) => each !== 'log.txt')
  const files = readdirSync(join(output, name), { recursive: true }).map(String)
  t.deepEqual(files.filter((file) => !file.startsWith('data')).sort(), [
    '.cache',
    '.cache/hub',
    'model.pt',
    'out',
    'out/checkpoint-1',
    'out/checkpoint-1/trainer_state.json',
    'swarm-deleted.txt',
    'swarm-lost.txt'
  ])
  t.regex(stderr, /incomplete result: .*: data: \d of 11 files, \d0 MiB/)
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} after a lost connection the log goes on without gaps or repeats, and a stopped job's output comes back`, async (t) => {
  const { requester } = stage
  const output = stage.output()
  const run = stage.start(requester, [
    'run',
    '--cpus',
    '1',
    '--memory',
    '800MB',
    '--ray',
    'none',
    '--working-dir',
    stage.folder(COUNTING),
    '--output',
    output,
    '--',
    'python',
    'main.py'
  ])
  await run.waitFor('stdout', /line 50$/m)
  const job = await run.job()
  const { program } = await stage.waitForProgram(requester, job)
  await cut(requester.namespace)
  try {
    const lost = async (): Promise<true | undefined> =>
      (await stage.testnet.status(requester))?.connectedPeers === 0 || undefined
    await until('the requester to have lost its peers', lost)
  } finally {
    await rejoin(requester.namespace)
  }
  const before = run.stdout
  await run.waitFor('stdout', new RegExp(`line ${lastLine(before) + 100}$`, 'm'))
  signalProgram(program)
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  const lines = stdout.trimEnd().split('\n')
  const count = lines.length - 1
  t.deepEqual(lines, [...Array.from({ length: count }, (_, i) => `line ${i}`), `last ${count}`])
  t.deepEqual(readFileSync(join(output, 'log.txt'), 'utf8').trimEnd().split('\n'), lines)

  const second = await stage.submit(requester, WAITING, { ray: true })
  const running = await stage.waitForProgram(requester, second)
  const stopped = await stage.swarm(requester, 'job', 'stop', second)
  t.is(stopped.code, 0, stopped.stderr)
  const view = await stage.waitForEnd(requester, second)
  t.is(view.outcome?.cause, 'stopped')
  t.is(readFileSync(join(view.output, running.lead.name, 'made.txt'), 'utf8'), 'made before the end')
  t.is((await stage.swarm(requester, 'job', 'wait', second)).code, 124)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

const SAVING = `
import os, signal, sys, time
def save(*_):
    time.sleep(3)
    with open(os.environ['SWARM_OUTPUT'] + '/checkpoint.txt', 'w') as file: file.write('saved')
    sys.exit(0)
signal.signal(signal.SIGTERM, save)
print('ready', flush=True)
while True: time.sleep(0.1)
`

it(`${NEEDS} a program that needs 3 s to save its work after SIGTERM gets them when its job is stopped`, async (t) => {
  const { requester } = stage
  const job = await stage.submit(requester, SAVING)
  const { lead } = await stage.waitForProgram(requester, job)
  t.is((await stage.swarm(requester, 'job', 'stop', job)).code, 0)
  const view = await stage.waitForEnd(requester, job)
  t.is(view.outcome?.cause, 'stopped')
  t.is(readFileSync(join(view.output, lead.name, 'checkpoint.txt'), 'utf8'), 'saved')
})

it(`${NEEDS} Ctrl+C leaves a job running and says how to return to it, which wait, logs and result do`, async (t) => {
  const { requester } = stage
  const run = stage.start(requester, stage.program(WAITING))
  await run.waitFor('stdout', /ready/)
  const job = await run.job()
  const { program, lead } = await stage.waitForProgram(requester, job)
  run.child.kill('SIGINT')
  const left = await run.ended
  t.is(left.code, 130)
  t.regex(left.stderr, new RegExp(`the job continues[^]*swarm job wait ${job}[^]*swarm job logs -f ${job}`))

  const logs = stage.start(requester, ['job', 'logs', '-f', '--raw', job])
  const wait = stage.start(requester, ['job', 'wait', job])
  await Promise.all([logs.waitFor('stdout', /ready/), wait.waitFor('stdout', /ready/)])
  signalProgram(program)
  t.is((await wait.ended).code, 0)
  t.is((await logs.ended).stdout, 'ready\nreleased\n')
  const again = stage.output()
  const result = await stage.swarm(requester, 'job', 'result', job, '--output', again)
  t.is(result.code, 0, result.stderr)
  t.true(existsSync(join(again, lead.name, 'made.txt')))
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} Ctrl+C at a provider names its running jobs, and a second one ends them, with their output coming back`, async (t) => {
  const { requester, testnet } = stage
  const job = await stage.submit(requester, WAITING)
  const { lead } = await stage.waitForProgram(requester, job)
  const log = () => readFileSync(join(lead.dataDir, 'node.log'), 'utf8')
  testnet.signal(lead, 'SIGINT')
  await until('the jobs to be named', () => log().includes('Press Ctrl+C again to stop them now') || undefined)
  t.true(log().includes(job))
  t.is((await responseJson(testnet.client(lead).provider.$get())).draining, true)
  // Signals at the same moment count as one, since a terminal and a wrapper may both send it.
  await until('a moment to pass', debounce())
  testnet.signal(lead, 'SIGINT')
  const view = await stage.waitForEnd(requester, job)
  t.not(view.outcome?.cause, 'succeeded')
  t.log(`${view.outcome?.cause}: ${view.outcome?.detail}`)
  t.true(existsSync(join(view.output, lead.name, 'made.txt')))
  await until('the node to end', () => !testnet.running(lead) || undefined, TIMEOUT_MS)
  await testnet.start(lead)
  await stage.waitForProviders()
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

function debounce(): () => true | undefined {
  const start = performance.now()
  return () => performance.now() - start > 300 || undefined
}

function lastLine(text: string): number {
  return Number([...text.matchAll(/line ([0-9]+)$/gm)].at(-1)?.[1] ?? 0)
}

/** Resets every TCP connection of a node, and prevents new ones. */
async function cut(namespace: string): Promise<void> {
  const chain = (hook: string): string =>
    `chain ${hook} { type filter hook ${hook} priority 0; tcp flags & rst == rst accept; meta l4proto tcp drop; }`
  await runIn(
    `/run/netns/${namespace}`,
    ['nft', '-f', '-'],
    `table inet cut {\n${chain('input')}\n${chain('output')}\n}\n`
  )
  await runIn(`/run/netns/${namespace}`, ['ss', '-K', '-Htn'])
}

async function rejoin(namespace: string): Promise<void> {
  await runIn(`/run/netns/${namespace}`, ['nft', 'delete', 'table', 'inet', 'cut'])
}
