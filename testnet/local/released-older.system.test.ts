/** Nodes of the releases before the last one, in one network with nodes of this version. */
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { startAnvil } from '../../node/core/chain/_anvil.ts'
import { createIdentity } from '../../node/network/p2p/identity.ts'
import {
  ALL_PAIRS,
  bothWays,
  type Check,
  it,
  jobMapAndPipeline,
  paidByChannel,
  paidByStatement,
  smallJobAt,
  TITLE,
  uploadWasPatch,
  volumeAndIncrementalUpload
} from './_release-checks.ts'
import { unpackRelease } from './_releases.ts'
import { TIMEOUT_MS } from './_running.ts'
import { Stage } from './_stage.ts'
import { TASKS_ON_ALL_NODES } from './_unguessable.ts'
import type { NodePlan } from './plan.ts'
import { until } from './process.ts'

/** Gives nodes their keys, so that each of them initiates the tunnels to those after it. */
function orderInitiators(nodes: readonly NodePlan[]): void {
  const hash = (peer: string): string => createHash('sha256').update(peer).digest('hex')
  const identities = nodes.map(() => createIdentity()).sort((a, b) => (hash(a.peer) < hash(b.peer) ? -1 : 1))
  for (const [at, { dataDir }] of nodes.entries()) {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 })
    const key = identities[at]?.privateKey
    if (key !== undefined) writeFileSync(join(dataDir, 'identity.key'), privateKeyToProtobuf(key), { mode: 0o600 })
  }
}

/** The address of a public node, which the release does not announce by itself. */
const announced = (index: number): Record<string, string> => ({ SWARM_ANNOUNCE: `/ip4/45.${index}.0.1/tcp/4101` })
const publicProvider = (index: number): Record<string, string> => ({
  ...announced(index),
  SWARM_OFFER: 'true',
  SWARM_ALLOW: '*',
  SWARM_CPUS: '1',
  SWARM_MEMORY_MIB: '1024',
  SWARM_REGION: 'public'
})

it(`${TITLE} nodes of 0.1.0 run jobs with new ones, whoever asks and whoever initiates the tunnels`, async (t) => {
  const main = await unpackRelease(t, '0.1.0')
  const home = 0
  const requester = 1
  const first = 2
  const released = 3
  const last = 4
  const stage = await Stage.up(
    {
      providers: 1,
      requesters: 1,
      homes: { nat: 'easy', meetingPoints: 3 },
      main: (index) => (index === released ? main : undefined),
      env: (index) => (index >= first ? publicProvider(index) : {})
    },
    (nodes) => orderInitiators([first, released, home, last].flatMap((at) => nodes[at] ?? []))
  )
  t.teardown(() => stage.down())
  const { testnet } = stage
  const run = async (from: number, nodes: number, ...flags: string[]): Promise<void> => {
    await stage.waitForProviders([testnet.node(from)])
    const what = ['--nodes', String(nodes), '--per-node', '--ray', 'none', ...flags]
    const { code, stdout, stderr } = await stage.swarm(testnet.node(from), ...stage.program(ALL_PAIRS, what))
    t.is(code, 0, stderr)
    t.is([...stdout.matchAll(new RegExp(`heard ${nodes - 1} others`, 'g'))].length, nodes, stdout)
  }
  await run(requester, 3, '--region', 'public')
  // The provider at home has relayed addresses, which the release does not know.
  await run(released, 4)
  // Nodes at homes still ask their routers for ports when the inventory is taken.
  await stage.expectNothingLeft(t, [testnet.node(home), testnet.node(requester)])
  await stage.checkHistory(t)
})

it(`${TITLE} a node at home that only meets 0.1.0 says that it has no relay, and not that UDP is blocked`, async (t) => {
  const main = await unpackRelease(t, '0.1.0')
  const stage = await Stage.up({
    providers: 1,
    requesters: 0,
    homes: { nat: 'easy', meetingPoints: 1 },
    main: (_, role) => (role === 'meeting-point' ? main : undefined),
    env: (index, role) => (role === 'meeting-point' ? announced(index) : {})
  })
  t.teardown(() => stage.down())
  const home = stage.testnet.node(0)
  const told = await stage.event(home, ({ event }) => event === 'node:reach', 'the node to know how it is reached')
  t.like(told, {
    kind: 'unreached',
    text: 'behind a router, and no relay found yet: others cannot reach this node'
  })
  t.is((await stage.swarm(home, 'stop')).code, 0)
})

it(`${TITLE} nodes of 0.2.0 run jobs with new ones, over relays too, whoever asks`, async (t) => {
  const main = await unpackRelease(t, '0.2.0')
  const stage = await Stage.up({
    providers: 2,
    requesters: 1,
    homes: { nat: 'mixed', meetingPoints: 1 },
    main: (index) => (index === 1 ? main : undefined)
  })
  t.teardown(() => stage.down())
  const { testnet, requester } = stage
  for (const from of [requester, testnet.node(1)]) {
    await stage.waitForProviders([from])
    const { code, stdout, stderr } = await stage.swarm(
      from,
      ...stage.program(ALL_PAIRS, ['--nodes', '2', '--per-node', '--ray', 'none'])
    )
    t.is(code, 0, stderr)
    t.is([...stdout.matchAll(/heard 1 others/g)].length, 2, stdout)
  }
  await stage.expectNothingLeft(t, [requester])
  await stage.checkHistory(t)
})

/** The release cannot start Ray on demand, so both members start it before the program. */
const unexpectedRay: Check = async (t, { stage, from }) => {
  const job = await stage.swarm(
    from,
    ...stage.program(TASKS_ON_ALL_NODES, ['--nodes', '2', '--per-node'], { ray: true })
  )
  t.is(job.code, 0, job.stderr)
  t.regex(job.stdout, /started before: True\n.*nodes: 2$/ms)
}

/** A provider of the release does not say which of its files are from `$SWARM_OUTPUT`. */
const unsharedFiles: Check = async (t, { stage, from }) => {
  const directoriesAfter = async (folder: string): Promise<unknown> => {
    const program = `import os; os.chdir(${folder}); os.mkdir("parts"); open("parts/" + os.environ["NODE_RANK"], "w")`
    const job = await stage.swarm(from, ...stage.program(program, ['--nodes', '2', '--per-node', '--json']))
    t.is(job.code, 0, job.stderr)
    return JSON.parse(job.stdout).result.unshared?.directories
  }
  t.is(await directoriesAfter('os.environ["SWARM_OUTPUT"]'), undefined)
  if (from.main === undefined) t.deepEqual(await directoriesAfter('"."'), ['parts'])
}

/** A node of the release sends no report, so the list shows its advert. */
const listedByAdvert: Check = async (t, { stage, from, to }) => {
  if (to.main === undefined) return
  const { peer } = JSON.parse((await stage.swarm(to, 'status', '--json')).stdout)
  t.is((await stage.swarm(from, 'own', 'add', peer)).code, 0)
  const isListed = async (): Promise<true | undefined> =>
    /you +online +now +0\.4\.0 +CPU .* outdated$/m.test((await stage.swarm(from, 'machines')).stdout) || undefined
  await until('the node of the release to be listed', isListed, TIMEOUT_MS)
}

/** A provider of the release has no check, so it reports its own changes, and takes no strict job. */
const packageDifferences: Check = async (t, { stage, from, to }) => {
  const dir = stage.folder('import tiny_dep')
  writeFileSync(join(dir, 'requirements.txt'), 'tiny_dep==1.0\ntiny_absent\n')
  const run = ['run', '-y', '--json', '--ray', 'none', ...smallJobAt(to), '-C', dir]
  const { code, stdout, stderr } = await stage.swarm(from, ...run, '--', 'python', 'main.py')
  t.is(code, 0, stderr)
  const changes: string[] = JSON.parse(stdout).result.packageChanges.toSorted()
  t.regex(changes.join('\n'), /^no tiny-absent .*\ntiny-dep 2\.0 instead of tiny.dep==1\.0.*$/)
  if (to.main === undefined) return
  const strict = await stage.swarm(from, ...run, '--strict', '--', 'python', 'main.py')
  t.is(strict.code, 121, strict.stderr)
  t.regex(strict.stderr, /cannot check the packages for --strict/)
}

it(`${TITLE} nodes of 0.3.0 run jobs, maps and pipelines with new ones, whoever asks`, async (t) => {
  await bothWays(t, '0.3.0', [jobMapAndPipeline])
})

it(`${TITLE} nodes of 0.4.0 run jobs, maps and pipelines with new ones, and keep volumes and uploads, whoever asks`, async (t) => {
  await bothWays(t, '0.4.0', [jobMapAndPipeline, volumeAndIncrementalUpload])
})

it(`${TITLE} nodes of 0.5.0 run jobs, maps and pipelines with new ones, and pay by statement and channel, whoever asks`, async (t) => {
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  await bothWays(t, '0.5.0', [jobMapAndPipeline], [paidByStatement], [paidByChannel(anvil)])
})

it(`${TITLE} a job that uses Ray unexpectedly runs on 0.5.0 and a new node together, whoever asks`, async (t) => {
  await bothWays(t, '0.5.0', [unexpectedRay])
})

it(`${TITLE} a node of 0.5.0 appears in the list of machines with its advert`, async (t) => {
  await bothWays(t, '0.5.0', [listedByAdvert])
})

it(`${TITLE} differences from a project are reported between 0.5.0 and new nodes, whoever asks`, async (t) => {
  await bothWays(t, '0.5.0', [packageDifferences])
})

it(`${TITLE} nodes of 0.6.0 run jobs, maps and pipelines with new ones, and upload patches, whoever asks`, async (t) => {
  await bothWays(t, '0.6.0', [volumeAndIncrementalUpload, uploadWasPatch], [jobMapAndPipeline, unsharedFiles])
})

it(`${TITLE} nodes of 0.6.0 and new ones pay by statement and channel, whoever asks`, async (t) => {
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  await bothWays(t, '0.6.0', [paidByStatement], [paidByChannel(anvil)])
})
