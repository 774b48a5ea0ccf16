/** Everyday situations: a user without root, busy or unsuitable providers, two jobs on one host, and the dashboard. */
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { spawn } from 'node:child_process'
import test from 'ava'
import { probeTcp, listeningPorts } from '../../node/machine/privileged/_lab.ts'
import { runIn } from '../../node/machine/privileged/host/command.ts'
import { isAlive, identifyProcess } from '../../node/machine/privileged/host/process-table.ts'
import { FAILING, CONNECTING, WAITING, WAITING_BESIDE_RAY } from './_programs.ts'
import { programOf, waitForExit, signalProgram } from './_processes.ts'
import { type CommandResult, Running, withTimeout } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import type { NodePlan } from './plan.ts'
import { inNamespace } from './process.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
/** The id of a user that does not exist. The user ids of jobs are far above it. */
const UID = 54_321
const A100 = { models: ['a100'], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }

let stage: Stage
const OFFERS: Array<Record<string, string>> = [
  { SWARM_CLAIM_GPUS: 'A100:80GB:2', SWARM_CPUS: '2', SWARM_MEMORY_MIB: '3000', SWARM_REGION: 'double' },
  { SWARM_REGION: 'solo', SWARM_MEMORY_MIB: '2048' },
  { SWARM_REGION: 'closed', SWARM_ALLOW: '' }
]
test.before(async () => {
  if (!NEEDS.includes(':'))
    stage = await Stage.up({ providers: 3, requesters: 2, seed: 13, env: (index) => OFFERS[index] ?? {} })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a user without root and with only Node on the path runs a job, and is told that a node was started in the background`, async (t) => {
  const place = stage.requesters[1] ?? stage.requester
  const home = join(stage.dir, 'home')
  const work = stage.folder(FAILING)
  chmodSync(stage.dir, 0o755)
  mkdirSync(home)
  chownSync(home, UID, UID)
  const output = join(home, 'results', 'first')
  const swarm = async (...args: string[]): Promise<CommandResult> => {
    const running = asUser(place, home, work, args)
    return await withTimeout(
      running.ended,
      () => `swarm ${args[0]} of a user; the output was:\n${running.stdout}\n${running.stderr}`
    )
  }
  const ran = await swarm(
    'run',
    '--region',
    'solo',
    '--memory',
    '800MB',
    '--env',
    'CODE=0',
    '--output',
    output,
    '--',
    'python',
    'main.py'
  )
  t.is(ran.code, 0, ran.stderr)
  t.regex(ran.stderr, /no node is running; starting one in the background/)
  t.regex(ran.stderr, /swarm stop/)
  const [folder = ''] = readdirSync(output).filter((name) => name !== 'log.txt')
  for (const path of ['log.txt', folder, join(folder, 'partial.txt')]) t.is(statSync(join(output, path)).uid, UID, path)
  t.is(readFileSync(join(output, folder, 'partial.txt'), 'utf8'), 'as far as it came')

  const status = JSON.parse((await swarm('status', '--json')).stdout) as { pid: number; dataDir: string }
  t.is(status.dataDir, join(home, '.local/share/swarm'))
  const node = identifyProcess(status.pid)
  t.truthy(node)
  t.is((await swarm('stop')).code, 0)
  if (node !== undefined) await waitForExit(node)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} if no provider fits or allows the user, the exit code is 121, with how many were seen, matched and asked, and why they refused`, async (t) => {
  const { requester } = stage
  const run = async (...flags: string[]): Promise<CommandResult> =>
    await stage.swarm(
      requester,
      'run',
      ...flags,
      '--working-dir',
      stage.folder(WAITING),
      '--output',
      stage.output(),
      '--',
      'python',
      'main.py'
    )
  const large = await run('--memory', '64GB')
  t.is(large.code, 121, large.stderr)
  t.regex(large.stderr, /2 seen → 0 match/, 'the provider that allows nobody shows no advert')
  const closed = await run('--region', 'closed')
  t.is(closed.code, 121, closed.stderr)
  t.regex(closed.stderr, new RegExp(`1 × not allowed: .*swarm provider set --allow ${stage.peerOf(requester)}`))
})

it(`${NEEDS} if all providers are busy, the exit code is 121; with --wait the provider calls once it is free`, async (t) => {
  const { requester } = stage
  const first = await stage.submit(requester, WAITING, { needs: { region: 'solo', durationMs: 12_000 } })
  const { program } = await stage.waitForProgram(requester, first)
  const flags = [
    'run',
    '--region',
    'solo',
    '--memory',
    '800MB',
    '--ray',
    'none',
    '--env',
    'CODE=0',
    '--working-dir',
    stage.folder(FAILING),
    '--output',
    stage.output()
  ]
  const refused = await stage.swarm(requester, ...flags, '--', 'python', 'main.py')
  t.is(refused.code, 121, refused.stderr)
  t.regex(refused.stderr, /1 × busy: is busy; queue the job with --wait/)

  const waiting = stage.start(requester, [...flags, '--wait', '3m', '--', 'python', 'main.py'])
  const second = await waiting.job()
  await stage.event(
    requester,
    ({ event, job, code }) => event === 'job:refused' && job === second && code === 'busy',
    'the refusal'
  )
  signalProgram(program)
  t.is((await stage.waitForEnd(requester, first)).outcome?.cause, 'succeeded')
  const { code, stderr } = await waiting.ended
  t.is(code, 0, stderr)
  const events = stage.testnet.nodes
    .flatMap((node) => stage.history(node))
    .filter(({ job, event }) => job === second && ['waiting:called', 'job:leased'].includes(event))
    .sort((a, b) => a.t - b.t)
  t.deepEqual(
    events.map(({ event }) => event),
    ['waiting:called', 'job:leased']
  )
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

const HOLDING = `
import os, signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
held = b"x" * (int(os.environ["MIB"]) << 20)
print("holding", flush=True)
signal.sigwait([signal.SIGUSR1])
`

it(`${NEEDS} jobs with --memory share a machine, and one that exceeds it is evicted only when the machine is full`, async (t) => {
  const { requester } = stage
  const start = (memory: string, mib: number): Running =>
    stage.start(requester, [
      ...`run --region solo --ray none --cpus 0.5 --memory ${memory} --env MIB=${mib}`.split(' '),
      ...['--working-dir', stage.folder(HOLDING), '--output', stage.output(), '--', 'python', 'main.py']
    ])
  const greedy = start('100MiB', 900)
  await greedy.waitFor('stdout', /holding/)
  const small = start('100MiB', 10)
  await small.waitFor('stdout', /holding/)
  const finish = async (running: Running): Promise<void> => {
    signalProgram(programOf(stage.peerOf(stage.providers[1]!), await running.job(), 1)!)
    t.is((await running.ended).code, 0, running.stderr)
  }
  await finish(small)
  t.notRegex(greedy.stderr, /out of memory/)

  const large = start('1800MiB', 1300)
  const { code, stderr } = await withTimeout(greedy.ended, () => `the eviction:\n${large.stderr}`)
  t.is(code, 137, stderr)
  t.regex(stderr, /out of memory: it used \d+ MiB with 100 MiB reserved.*--memory/)
  await large.waitFor('stdout', /holding/)
  await finish(large)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} two jobs on one provider cannot reach each other or the host, and the host cannot reach them`, async (t) => {
  const { requester } = stage
  const needs = { gpus: A100, acceptClaimed: true }
  // Ray opens the ports that are probed.
  const first = await stage.waitForProgram(
    requester,
    await stage.submit(requester, WAITING_BESIDE_RAY, { needs, ray: true })
  )
  const inside = `/proc/${first.program.pid}/ns/net`
  const ports = await listeningPorts(inside)
  const addresses = [...(await runIn(inside, ['ip', '-o', 'addr'])).matchAll(/inet6? ((?:100|fd)[0-9a-f.:]+)/g)].map(
    ([, address = '']) => address
  )
  t.true(ports.length > 0 && addresses.some((address) => address.includes(':')))
  // Some ports are open only on the loopback address, so not every pair answers.
  const own = addresses.flatMap((address) => ports.map((port) => ({ address, port })))
  const fromInside = await Promise.all(own.map(async ({ address, port }) => await probeTcp(inside, address, port)))
  t.true(fromInside.includes('open'), 'the job itself can reach its ports')

  // Every job has the same IPv4 addresses in its mesh, so the second job would reach itself there.
  const ownTargets = own.filter(({ address }) => address.includes(':')).map(({ address, port }) => `${address} ${port}`)
  const hosts = stage.testnet.nodes.map(({ address }) => `${address} 4101`)
  const job = await stage.submit(requester, CONNECTING, {
    needs,
    env: { TARGETS: [...ownTargets, ...hosts].join(',') }
  })
  const second = await stage.waitForProgram(requester, job)
  t.is(second.lead, first.lead, 'both run on the provider with two units')
  const fromHost = await Promise.all(
    own.map(async ({ address, port }) => await probeTcp(`/run/netns/${first.lead.namespace}`, address, port, 2))
  )
  t.deepEqual([...new Set(fromHost)], ['silent'])
  signalProgram(second.program)
  const view = await stage.waitForEnd(requester, job)
  const log = readFileSync(join(view.output, 'log.txt'), 'utf8')
  t.notRegex(log, /OPEN|refused/, log)
  t.is([...log.matchAll(/^closed/gm)].length, ownTargets.length + hosts.length)
  t.true(isAlive(first.program))
  signalProgram(first.program)
  t.is((await stage.waitForEnd(requester, first.view.job)).outcome?.cause, 'succeeded')
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} the dashboard starts on request, needs its cookie, accepts only its own Host and Origin, and ends with the job`, async (t) => {
  const { requester } = stage
  const job = await stage.submit(requester, WAITING, { ray: true })
  const { program } = await stage.waitForProgram(requester, job)
  const asked = await stage.swarm(requester, 'job', 'dashboard', job, '--json')
  t.is(asked.code, 0, asked.stderr)
  const { url } = JSON.parse(asked.stdout) as { url: string }
  const { origin, host } = new URL(url)
  const get = async (path: string, headers: Record<string, string> = {}): Promise<Answer> =>
    await ask(requester, `${origin}${path}`, headers)
  t.is((await get('/api/version')).status, 401)
  t.is((await get('/', { host: 'evil.example' })).status, 403)
  const entered = await ask(requester, url, {})
  t.is(entered.status, 303)
  const [cookie = ''] = entered.headers['set-cookie'] ?? []
  t.regex(cookie, /HttpOnly; SameSite=Strict/)
  t.is((await ask(requester, url, {})).status, 401, 'the URL works once')
  const mine = { cookie: cookie.split(';')[0] ?? '' }
  t.is((await get('/api/version', { ...mine, origin: 'http://evil.example' })).status, 403)
  t.is((await get('/api/version', { ...mine, host: `localhost.evil.example:${host.split(':')[1]}` })).status, 403)
  const version = await get('/api/version', mine)
  t.is(version.status, 200, version.body)
  t.is((JSON.parse(version.body) as { ray_version: string }).ray_version, '2.60.0')
  signalProgram(program)
  await stage.waitForEnd(requester, job)
  await t.throwsAsync(get('/api/version', mine), { message: /ECONNREFUSED/ })
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

/**
 * Runs the CLI as a user without privileges, with only Node on the path and almost no environment. The repository is
 * mounted for this, since only root may be able to read its folder.
 */
function asUser(place: NodePlan, home: string, cwd: string, args: string[]): Running {
  const { SWARM_NETWORK = '', SWARM_PROFILE = '', SWARM_MDNS = '' } = place.env
  const { address, peer } = { address: stage.requester.address, peer: stage.peerOf(stage.requester) }
  const repository = join(stage.dir, 'repository')
  const bin = join(stage.dir, 'bin')
  for (const folder of [repository, bin]) mkdirSync(folder, { recursive: true })
  const binds = `mount --bind '${root}' ${repository} && mount --bind '${dirname(process.execPath)}' ${bin} && exec "$@"`
  const env = [
    `PATH=${bin}`,
    `HOME=${home}`,
    `SWARM_NETWORK=${SWARM_NETWORK}`,
    `SWARM_PROFILE=${SWARM_PROFILE}`,
    `SWARM_MDNS=${SWARM_MDNS}`,
    'SWARM_ONLY=anyone',
    `SWARM_LISTEN=/ip4/${place.address}/tcp/4102`,
    `SWARM_BOOTSTRAP=/ip4/${address}/tcp/4101/p2p/${peer}`
  ]
  const [file = '', ...rest] = inNamespace(place.namespace, [
    'unshare',
    '--mount',
    'sh',
    '-c',
    binds,
    'sh',
    'setpriv',
    `--reuid=${UID}`,
    `--regid=${UID}`,
    '--clear-groups',
    '--no-new-privs',
    '/usr/bin/env',
    '-i',
    ...env,
    join(bin, 'node'),
    join(repository, 'node/app/cli/main.ts'),
    ...args
  ])
  return new Running(spawn(file, rest, { cwd, stdio: ['ignore', 'pipe', 'pipe'] }))
}

interface Answer {
  status: number
  headers: Record<string, string[] | undefined>
  body: string
}

/** Sends a GET request from a node's network. It does not use `fetch`, which would replace the Host header. */
async function ask(node: NodePlan, url: string, headers: Record<string, string>): Promise<Answer> {
  const script = `
    const [url, headers] = process.argv.slice(1)
    require('node:http').get(url, { headers: JSON.parse(headers) }, async (answer) => {
      const body = Buffer.concat(await Array.fromAsync(answer)).toString()
      console.log(JSON.stringify({ status: answer.statusCode, headers: answer.headers, body }))
    }).on('error', (error) => { console.error(error.code); process.exitCode = 1 })`
  const [file = '', ...rest] = inNamespace(node.namespace, [
    process.execPath,
    '-e',
    script,
    url,
    JSON.stringify(headers)
  ])
  const { code, stdout, stderr } = await new Running(spawn(file, rest, { stdio: ['ignore', 'pipe', 'pipe'] })).ended
  if (code !== 0) throw new Error(stderr)
  return JSON.parse(stdout) as Answer
}
