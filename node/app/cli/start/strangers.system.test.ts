/** With default settings, a stranger's job runs on a confined node, or not at all. */
import { globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { defaultDataDir } from '../../../core/config/paths.ts'
import { hasRootSettings } from '../../../core/config/root-settings.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { findEnvironment } from '../../../lease/environment/environment.ts'
import { unavailableReason } from '../../../machine/privileged/_lab.ts'
import { readText } from '../../../machine/privileged/host/read.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { confinementProblem } from '../../../machine/privileged/monitor/support.ts'
import { type Ended, makePlace, start } from '../_harness.ts'

const missing =
  (await unavailableReason()) || (await confinementProblem(tmpdir())) || ((await findEnvironment()) ? '' : 'no Python')
const it = missing === '' ? test.serial : test.serial.skip
const NEEDS = `[needs confinement${missing && `: ${missing}`}]`
const WAIT_MS = 120_000
const RUN = 'run --yes --only anyone --ray none --memory 150MB --wait 1m'

/** A machine on loopback. A command line is split at its spaces. */
function machineOf(t: ExecutionContext, settings: NodeJS.ProcessEnv = {}) {
  const place = makePlace(t)
  const env = {
    ...place.env,
    XDG_DATA_HOME: dirname(defaultDataDir()),
    SWARM_PROFILE: 'testnet',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    SWARM_MDNS: 'false',
    SWARM_MAP_PORTS: 'false',
    SWARM_PUBLIC_DHT: 'false',
    ...settings
  }
  const swarm = async (line: string): Promise<Ended> => await start(line.split(' '), { cwd: place.workDir, env }).ended
  // Teardowns run in reverse order, so the node stops before its directory is removed.
  t.teardown(async () => void (await swarm('stop --force')))
  const ok = async (line: string): Promise<Ended> => {
    const ended = await swarm(line)
    t.is(ended.code, 0, `${line}\n${ended.stderr}`)
    return ended
  }
  const status = async (): Promise<NodeStatus> => JSON.parse((await ok('status --json')).stdout) as NodeStatus
  /** As the kernel sees the process that talks to peers. */
  const hasRoot = (): boolean => statSync(`/proc/${readFileSync(join(place.dataDir, 'store.pid'), 'utf8')}`).uid === 0
  return { ...place, swarm, ok, status, hasRoot }
}
type Machine = ReturnType<typeof machineOf>

async function strangerOf(t: ExecutionContext, provider: Machine): Promise<Machine> {
  return machineOf(t, { SWARM_BOOTSTRAP: (await provider.status()).addrs[0] })
}

it(`${NEEDS} a running node that allows everyone gives up root, keeps its files, and can go back`, async (t) => {
  const provider = machineOf(t)
  await provider.ok('start --detach')
  const { peer } = await provider.status()
  writeFileSync(join(provider.dir, 'words.txt'), 'from the dataset')
  writeFileSync(join(provider.workDir, 'read.sh'), 'cat $SWARM_DATA/words/* || cat $SWARM_DATA/words\n')
  await provider.ok('data add words ../words.txt')
  t.true(provider.hasRoot())

  t.regex((await provider.ok('provider set --allow everyone')).stderr, /confined +yes.*accepts jobs from: everybody/s)
  t.false(provider.hasRoot())
  await (await strangerOf(t, provider)).ok(`${RUN} -- python train.py`)
  const own = await provider.ok(`${RUN} --data words -- sh read.sh`)
  t.regex(own.stdout, /from the dataset/)
  t.notRegex(own.stderr, /could not compare/)

  // The node can change `allow` itself, so that must not give it root again.
  await provider.ok('provider set --allow friends')
  await provider.ok('stop')
  await provider.ok('start --detach')
  t.false(provider.hasRoot())

  await provider.ok('stop')
  await provider.ok('config unset confine')
  await provider.ok('start --detach')
  t.true(provider.hasRoot())
  t.is((await provider.status()).peer, peer)
  t.regex((await provider.ok(`${RUN} --data words -- sh read.sh`)).stdout, /from the dataset/)
})

it(`${NEEDS} a job and a map that were queued before the confinement deliver their results`, async (t) => {
  const provider = machineOf(t)
  const { workDir, dir } = provider
  writeFileSync(join(dir, 'input.txt'), 'outside the project')
  await provider.ok('start --detach')
  await provider.ok('provider pause --for 20m')
  const { stdout } = await provider.ok(
    'run --yes --detach --ray none --memory 150MB --wait 1h -o out -- cp train.py copy.py'
  )
  await provider.ok('map --yes --detach --name queued --memory 150MB -o mapped ../input.txt -- cat {}')
  await provider.ok('stop')
  await provider.ok('start --detach --allow everyone')
  t.false(provider.hasRoot())
  await provider.ok('provider resume')
  await provider.ok(`job wait ${stdout.trim()}`)
  t.is(globSync('out/**/copy.py', { cwd: workDir }).length, 1)
  const isMapped = (): boolean =>
    globSync(join(workDir, 'mapped/**')).some((file) => readText(file).includes('outside the project'))
  t.true(await until(isMapped, WAIT_MS, 200))
})

it(`${NEEDS} a node that cannot be confined serves only friends, and says why`, async (t) => {
  const provider = machineOf(t, { SWARM_ALLOW: 'everyone', SWARM_EVENT_LOG: join(makePlace(t).dir, 'events') })
  const reason = /strangers are refused.*--event-log is outside.*config set confine false/
  const whileStopped = ['doctor', 'start --dry-run', 'provider set --allow everyone']
  const whileRunning = ['status', 'doctor', 'provider', 'provider --json', 'provider set --allow everyone']
  for (const line of [...whileStopped, 'start --detach', ...whileRunning]) {
    const { stdout, stderr } = await provider.swarm(line)
    t.regex(stdout + stderr, reason, line)
    t.notRegex(stdout + stderr, /accepts jobs from:? +everybody/, line)
  }
  const stranger = await strangerOf(t, provider)
  t.is((await stranger.swarm(`${RUN} -- python train.py`)).code, 121)
  await provider.ok(`${RUN} -- python train.py`)
  const { invitation } = JSON.parse((await provider.ok('invite sam --json')).stdout) as { invitation: string }
  await stranger.ok(`join ${invitation}`)
  await stranger.ok(`${RUN} -- python train.py`)
})

it(`${NEEDS} a node that cannot restart now refuses strangers until it has`, async (t) => {
  const provider = machineOf(t)
  await provider.ok('start --detach --allow friends')
  t.regex((await provider.ok('provider set --allow everyone')).stderr, /--allow would apply again.*restart it/s)
  t.is((await (await strangerOf(t, provider)).swarm(`${RUN} -- python train.py`)).code, 121)
  await provider.ok('stop')
  await provider.ok('start --detach')
  t.false(provider.hasRoot())
})

for (const [when, setUp] of [
  ['its owner has turned confinement off', 'config set confine false'],
  ['its network is private', 'network new lab']
] as const)
  it(`${NEEDS} a node keeps root and allows everyone if ${when}`, async (t) => {
    const provider = machineOf(t)
    await provider.ok(setUp)
    await provider.swarm('stop')
    const { stderr } = await provider.ok('start --detach --allow everyone')
    t.notRegex(stderr, /strangers/)
    t.true(provider.hasRoot())
    t.is((await provider.status()).provider.strangersRefused, undefined)
  })

it(`${NEEDS} a node that has lost its private network's secret is not confined for that`, async (t) => {
  const provider = machineOf(t, { SWARM_ALLOW: 'everyone' })
  await provider.ok('network new lab')
  await provider.ok('stop')
  for (const name of ['networks.json', 'last-good']) rmSync(join(provider.dataDir, name), { recursive: true })
  t.regex((await provider.swarm('start --detach')).stderr, /the secret of the network lab is missing/)
  t.false(hasRootSettings(provider.dataDir))
})
