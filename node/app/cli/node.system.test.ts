/** The command line with real nodes, which only request jobs: how they start, how they end, and what they need. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, chownSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { hasPrivilege } from '../../machine/privileged/capabilities.ts'
import { makePlace, start, swarm } from './_harness.ts'

/** The user and the group `nobody` of Debian, with no home and no rights. */
const NOBODY = 65_534

function setUp(t: ExecutionContext, more: NodeJS.ProcessEnv = {}) {
  const place = makePlace(t)
  const env = {
    ...place.env,
    SWARM_NETWORK: `cli-${process.pid}`,
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_OFFER: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    ...more
  }
  const at = { cwd: place.workDir, env }
  const run = (...args: string[]) => swarm(args, at)
  // Otherwise a node in the background would outlive a failed test.
  t.teardown(async () => void (await run('stop', '--force')))
  return { ...place, env, at, run }
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
  } catch {
    return false
  }
}

test('a node in the background is ready when start --detach returns, and leaves nothing after stop', async (t) => {
  const { run, dataDir } = setUp(t)
  const started = await run('start', '--detach')
  t.is(started.code, 0, started.stderr)
  t.regex(
    started.stdout,
    /join through +SWARM_NETWORK=cli-\d+ SWARM_BOOTSTRAP=\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\/12D3KooW/
  )
  t.regex(started.stdout, /reachable +not known yet/)
  t.is(statSync(join(dataDir, 'swarm.sock')).mode & 0o777, 0o600)
  const { pid, peer } = JSON.parse((await run('status', '--json')).stdout) as { pid: number; peer: string }
  t.true(isRunning(pid))
  const again = await run('start')
  t.is(again.code, 120)
  t.regex(again.stderr, new RegExp(`data directory ${dataDir} is in use.*pid ${pid}`))
  const stopped = await run('stop')
  t.is(stopped.code, 0, stopped.stderr)
  t.false(isRunning(pid))
  t.false(existsSync(join(dataDir, 'swarm.sock')))
  t.is((await run('status')).code, 120)
  chmodSync(dataDir, 0o777)
  const open = await run('start', '-d')
  t.is(open.code, 0)
  t.regex(open.stdout + open.stderr, /is writable by other users \(mode 777\)/)
  t.is((JSON.parse((await run('status', '--json')).stdout) as { peer: string }).peer, peer)
})

const root = hasPrivilege() ? test : test.skip

root(
  '[needs root] a node whose public address is on its own link announces it, and prints a line to join by it',
  async (t) => {
    const { workDir, env } = setUp(t, { SWARM_PROFILE: 'public', SWARM_LISTEN: '/ip4/0.0.0.0/tcp/4101' })
    // A namespace of its own with a public address. It goes when the node ends.
    const link = 'ip link add eth0 type veth peer name far && ip addr add 203.0.113.7/24 dev eth0'
    const script = `${link} && for name in lo eth0 far; do ip link set $name up; done && exec "$@"`
    const node = start(['start'], { cwd: workDir, env, within: ['unshare', '--net', 'sh', '-c', script, 'sh'] })
    await node.printed('stderr', /running; Ctrl\+C stops it/)
    node.kill('SIGINT')
    const { stdout } = await node.ended
    t.regex(stdout, /SWARM_BOOTSTRAP=\/ip4\/203\.0\.113\.7\/tcp\/4101\/p2p\/12D3KooW/)
  }
)

root(
  '[needs root] on a full disk a node ends when asked, gives its port back and says what was not saved',
  async (t) => {
    const { run, dataDir } = setUp(t)
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', dataDir])
    t.teardown(() => execFileSync('umount', ['--lazy', dataDir]))
    t.is((await run('start', '--detach')).code, 0)
    const { pid } = JSON.parse((await run('status', '--json')).stdout) as { pid: number }
    t.throws(() => writeFileSync(join(dataDir, 'fill'), new Uint8Array(9 * 2 ** 20)), { code: 'ENOSPC' })
    const { code, stderr } = await run('stop')
    t.is(code, 0, stderr)
    t.regex(stderr, /not saved: .*No space left on device/)
    t.false(isRunning(pid))
  }
)

test('a node whose terminal is closed goes on while it has a job, and ends if it has nothing to do', async (t) => {
  const { at, run, dataDir } = setUp(t)
  const node = start(['start'], at)
  await node.printed('stderr', /running; Ctrl\+C stops it/)
  const job = start(['run', '--wait', '10m', '--', 'python', 'train.py'], at)
  await job.printed('stderr', /\[2\/9\]|no provider|waiting/)
  node.kill('SIGHUP')
  const log = (): string =>
    existsSync(join(dataDir, 'node.log')) ? readFileSync(join(dataDir, 'node.log'), 'utf8') : ''
  while (!log().includes('the terminal was closed; the node keeps running')) t.is((await run('status')).code, 0)
  t.is((await run('job', 'stop', 'train')).code, 0)
  await job.ended
  node.kill('SIGHUP')
  t.is((await node.ended).code, 0)
})

test('a node in the foreground ends with Ctrl+C, and replaces the socket of one that was killed', async (t) => {
  const { at, dataDir } = setUp(t)
  const killed = start(['start'], at)
  await killed.printed('stderr', /running; Ctrl\+C stops it/)
  killed.kill('SIGKILL')
  t.is((await killed.ended).signal, 'SIGKILL')
  t.true(existsSync(join(dataDir, 'swarm.sock')))
  const next = start(['start'], at)
  await next.printed('stderr', /running; Ctrl\+C stops it/)
  next.kill('SIGINT')
  const { code, stderr } = await next.ended
  t.is(code, 0, stderr)
  t.false(existsSync(join(dataDir, 'swarm.sock')))
})

test('if its port is taken, a node does not start and names the port', async (t) => {
  const server = createServer()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => void server.close())
  const { port } = server.address() as AddressInfo
  const { run } = setUp(t, { SWARM_LISTEN: `/ip4/127.0.0.1/tcp/${port}` })
  for (const args of [['start'], ['start', '--detach']]) {
    const { code, stderr } = await run(...args)
    t.is(code, 120)
    t.regex(stderr, new RegExp(`tcp/${port}: the port is in use`))
  }
})

test('a node starts even if a bootstrap address does not answer, and shows the reason', async (t) => {
  const peer = '12D3KooWAbYjd3DVvyvTpvbFUtG7UJmTNn4wnHYY2XvvzcPFkxYu'
  const { run } = setUp(t, { SWARM_BOOTSTRAP: `/ip4/127.0.0.1/tcp/1/p2p/${peer}` })
  t.is((await run('start', '-d')).code, 0)
  // The first dial may still be under way.
  for (let isSaid = false; !isSaid; ) {
    const { code, stdout } = await run('status')
    t.is(code, 0)
    isSaid = /join failed +\/ip4\/127\.0\.0\.1\/tcp\/1\/p2p\/\w+: .+/.test(stdout)
  }
})

test('start --dry-run shows what the machine would offer, and writes nothing', async (t) => {
  const { run, dataDir } = setUp(t, { SWARM_OFFER: 'true', SWARM_CLAIM_GPUS: 'A100:80GB:2' })
  const { code, stdout } = await run('start', '--dry-run', '--region', 'eu')
  t.is(code, 0)
  t.regex(stdout, /claimed:1 +A100 80GB \(claimed\)/)
  t.regex(stdout, /region eu/)
  t.deepEqual(await run('status').then(({ code }) => code), 120)
  t.false(existsSync(join(dataDir, 'identity.key')))
})

test('run starts a node in the background if none runs, and explains why no provider took the job', async (t) => {
  const { run } = setUp(t)
  const { code, stdout, stderr } = await run('run', '--', 'python', 'train.py')
  t.is(code, 121, stderr)
  t.is(stdout, '')
  t.regex(stderr, /no node is running; starting one in the background/)
  t.regex(stderr, /node started \(pid \d+, log .*node\.log\).*swarm stop/)
  t.regex(stderr, /0 seen → 0 match/)
  t.regex(stderr, /`swarm peers`/)
  const listed = await run('job', 'list')
  t.regex(listed.stdout, /train +no provider/)
  t.is((await run('job', 'wait', 'train')).code, 121)
  const shown = JSON.parse((await run('job', 'show', 'train', '--json')).stdout) as {
    view: { outcome: { cause: string } }
    events: Array<{ event: string }>
  }
  t.is(shown.view.outcome.cause, 'no-provider')
  t.true(shown.events.some(({ event }) => event === 'job:ended'))
  t.is((await run('run', '--json', '--dry-run', '--', 'python', 'train.py')).code, 121)
})

test('data add starts a node in the background if none runs', async (t) => {
  const { run } = setUp(t)
  const { code, stdout, stderr } = await run('data', 'add', 'work', '.')
  t.is(code, 0, stderr)
  t.regex(stderr, /no node is running; starting one in the background/)
  t.regex(stdout, /^work +\/.* files?, /)
  t.regex((await run('data', 'list')).stdout, /^work .* ready /m)
})

test("a program's variables are not written to the log or the event log", async (t) => {
  const { run, dataDir } = setUp(t)
  t.is((await run('run', '--env', 'TOKEN=very-secret-value', '--', 'python', 'train.py')).code, 121)
  for (const file of ['node.log', 'events.ndjson'])
    t.notRegex(readFileSync(join(dataDir, file), 'utf8'), /very-secret-value/)
})

// A folder of `mktemp -d`, for example, lets nobody else in.
const isOpen = spawnSync(process.execPath, ['--version'], { uid: NOBODY, gid: NOBODY }).error === undefined
const asNobody = isOpen ? test : test.skip
asNobody(
  '[needs root and a checkout that others can read] a user without rights, Python, WireGuard or any program on the path can request jobs',
  async (t) => {
    const place = makePlace(t)
    for (const path of [place.dir, place.dataDir, place.workDir, join(place.workDir, 'train.py')]) {
      chownSync(path, NOBODY, NOBODY)
      chmodSync(path, 0o755)
    }
    const env = {
      ...place.env,
      PATH: '/nonexistent',
      NODE_COMPILE_CACHE: '',
      XDG_STATE_HOME: '',
      SWARM_NETWORK: `cli-${process.pid}`,
      SWARM_PROFILE: 'testnet',
      SWARM_MDNS: 'false',
      SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
    }
    const at = { cwd: place.workDir, env, uid: NOBODY }
    const run = (...args: string[]) => swarm(args, at)
    t.teardown(async () => void (await run('stop', '--force')))
    const { code, stderr } = await run('run', '--', 'python', 'train.py')
    t.is(code, 121, stderr)
    const status = await run('status')
    t.regex(status.stdout, /offers +nothing/)
    const doctor = await run('doctor')
    t.is(doctor.code, 0)
    t.regex(doctor.stdout, /can request jobs: yes +can host jobs: no/)
    t.is((await run('stop')).code, 0)
    t.is(statSync(place.dataDir).uid, NOBODY)
  }
)
