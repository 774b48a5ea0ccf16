/** Nodes of earlier releases in one network with nodes of this version. Their code comes from the repository's history. */
import { createHash } from 'node:crypto'
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import ava, { type ExecutionContext } from 'ava'
import { type Anvil, startAnvil } from '../../node/core/chain/_anvil.ts'
import { addressOf, checksummed, newKey } from '../../node/core/chain/keys.ts'
import { projectFile, writeProject } from '../../node/files/transfer/upload/_projects.ts'
import { createIdentity } from '../../node/network/p2p/identity.ts'
import { forwardPort } from './_forward.ts'
import { TIMEOUT_MS } from './_running.ts'
import { until } from './process.ts'
import { sentBytes } from './_sent-bytes.ts'
import { NEEDS, Stage, test as canRun } from './_stage.ts'
import { TASKS_ON_ALL_NODES } from './_unguessable.ts'
import { makeIndex } from './_wheels.ts'
import type { NodePlan } from './plan.ts'
import { missingCommits as missing, type Release, unpackRelease } from './_releases.ts'

const it = missing.length === 0 ? canRun : ava.skip
const TITLE =
  missing.length === 0
    ? NEEDS
    : `[needs the commits ${missing.join(', ')}: this copy of the repository has no history of them]`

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

/** Every member sends 200 kB to each other one through their tunnel. */
const ALL_PAIRS = `
import os, socket, threading, time
rank, port = int(os.environ['SWARM_NODE_RANK']), int(os.environ['MASTER_PORT'])
addresses = os.environ['SWARM_NODE_IPS'].split(',')
server = socket.create_server((addresses[rank], port))
def send(address):
    while True:
        try: peer = socket.create_connection((address, port), 2); break
        except OSError: time.sleep(0.05)
    with peer: peer.sendall(bytes(200_000))
for address in addresses:
    if address != addresses[rank]: threading.Thread(target=send, args=[address]).start()
for _ in addresses[1:]:
    peer, _ = server.accept()
    got = 0
    while piece := peer.recv(65536): got += len(piece)
    assert got == 200_000, got
print('heard', len(addresses) - 1, 'others', flush=True)
`

const TWO_STEPS = `
steps:
  write:
    command: bash -c "echo from the first step > note.txt"
  read:
    command: bash -c 'cat $SWARM_DATA/first/note.txt'
    data:
      first: job:write
`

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
  const main = unpackRelease(t, '0.1.0')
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
  const main = unpackRelease(t, '0.1.0')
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
  const main = unpackRelease(t, '0.2.0')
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

/** A requester and the provider that it uses. One of them runs a release. */
interface Pair {
  stage: Stage
  from: NodePlan
  to: NodePlan
}
type Check = (t: ExecutionContext, pair: Pair) => Promise<void>

/** Starts a node of the release and a new one, and runs each round of checks with each of them as the requester. */
async function bothWays(t: ExecutionContext, release: Release, ...rounds: Check[][]): Promise<void> {
  const main = unpackRelease(t, release)
  // These files never change, so the node need not copy them before it starts.
  const inPlace = { COPY_OF_SWARM: join(main, '../../../..') }
  const wheels = makeIndex(join(inPlace.COPY_OF_SWARM, 'wheels'), [{ name: 'tiny_dep', version: '2.0', text: '' }])
  const stage = await Stage.up({
    providers: 2,
    requesters: 0,
    main: (index) => (index === 1 ? main : undefined),
    env: (index) => ({
      ...wheels,
      SWARM_ENVIRONMENTS_DIR: join(inPlace.COPY_OF_SWARM, `environments-${index}`),
      SWARM_REGION: `region-${index}`,
      SWARM_PACKAGE_INDEXES: ',',
      ...(index === 1 ? inPlace : {})
    })
  })
  t.teardown(() => stage.down())
  const current = stage.testnet.node(0)
  const released = stage.testnet.node(1)
  for (const checks of rounds) {
    for (const [from, to] of [
      [current, released],
      [released, current]
    ] as const) {
      await stage.waitForProviders([from])
      for (const check of checks) await check(t, { stage, from, to })
    }
  }
  await stage.checkHistory(t)
}

const smallJobAt = ({ index }: NodePlan): string[] => [
  '--region',
  `region-${index}`,
  '--cpus',
  '1',
  '--memory',
  '300MB'
]

const jobMapAndPipeline: Check = async (t, { stage, from, to }) => {
  const both = await stage.swarm(from, ...stage.program(ALL_PAIRS, ['--nodes', '2', '--per-node', '--ray', 'none']))
  t.is(both.code, 0, both.stderr)
  t.is([...both.stdout.matchAll(/heard 1 others/g)].length, 2, both.stdout)

  const dir = stage.folder('import sys; print(int(sys.argv[1]) ** 2)')
  const where = smallJobAt(to)
  const map = await stage.start(from, ['map', ...where, '1..3', '--', 'python', 'main.py', '{}'], dir).ended
  t.like(map, { code: 0, stdout: '1\n4\n9\n' }, map.stderr)

  writeFileSync(join(dir, 'steps.yaml'), TWO_STEPS)
  const steps = await stage.start(from, ['run', '-y', '--ray', 'none', ...where, 'steps.yaml'], dir).ended
  t.is(steps.code, 0, steps.stderr)
  t.regex(readFileSync(join(dir, 'swarm-results', 'steps', 'read', 'log.txt'), 'utf8'), /from the first step/)
}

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

/** The second job finds what the first left in its volume, and only the file that was edited between them is uploaded. */
const volumeAndIncrementalUpload: Check = async (t, { stage, from, to }) => {
  t.is((await stage.swarm(from, 'own', 'add', stage.peerOf(to))).code, 0)
  const dir = stage.folder('')
  writeProject(dir, 300)
  const edited = projectFile(dir, 1)
  const flags = ['-y', '--quiet', '--ray', 'none', ...smallJobAt(to), '--volume', 'notes:/notes', '-C', dir]
  const script = `cat ${relative(dir, edited)} >> /notes/all; cat /notes/all`
  /** Returns how many bytes the requester has sent. */
  const append = async (line: string, stdout: string): Promise<number> => {
    writeFileSync(edited, line)
    const before = sentBytes(from)
    const job = await stage.swarm(from, 'run', ...flags, '--output', stage.output(), '--', 'sh', '-c', script)
    t.like(job, { code: 0, stdout }, job.stderr)
    return sentBytes(from) - before
  }
  const whole = await append('one\n', 'one\n')
  const changes = await append('two\n', 'one\ntwo\n')
  t.true(changes < whole / 4, `${whole} bytes, then ${changes}`)
}

/** Follows an incremental upload. A patch changes the provider's cached tree, whereas a delta would replace it. */
const uploadWasPatch: Check = async (t, { to }) => {
  const patches = join(to.dataDir, 'upload-cache', 'tree-*', 'patch')
  await t.notThrowsAsync(until('the patch in the upload cache', async () => globSync(patches)[0], TIMEOUT_MS))
}

/** Runs a command that must succeed, and returns its JSON. */
async function jsonOf<T>(t: ExecutionContext, stage: Stage, node: NodePlan, args: string[]): Promise<T> {
  const { code, stdout, stderr } = await stage.swarm(node, ...args, '--json')
  t.is(code, 0, stderr)
  return JSON.parse(stdout) as T
}

/** Runs a job for 0.40 per hour, and returns the amount that both sides have signed. */
async function paidJob(t: ExecutionContext, { stage, from, to }: Pair, currency: string): Promise<number> {
  await jsonOf(t, stage, to, ['provider', 'set', '--price', `0.40${currency}`, '--charge-friends', 'on'])
  await jsonOf(t, stage, from, ['limit', `5${currency}`])
  const run = stage.start(
    from,
    stage.program('import time; time.sleep(1)', ['--yes', '--region', `region-${to.index}`])
  )
  t.is((await run.ended).code, 0, run.stderr)
  const job = await run.job()
  const [receipt] = await stage.waitForReceipts(from, job, 1)
  const amountMicro = Math.floor((400_000 * receipt!.unitMs) / 3_600_000)
  t.true(amountMicro > 0)
  t.like(await stage.waitForReceipts(to, job, 1), [{ amountMicro, payment: { currency } }])
  return amountMicro
}

const paidByStatement: Check = async (t, pair) => {
  const { stage, from, to } = pair
  const { stdout: invitation } = await stage.swarm(to, 'invite', from.name)
  await jsonOf(t, stage, from, ['join', invitation.trim()])
  const amountMicro = await paidJob(t, pair, 'USD')
  const statement = await jsonOf<{ receipts: unknown[] }>(t, stage, to, ['bill', stage.peerOf(from)])
  t.like(statement.receipts.at(-1), { amountMicro })
  const file = join(stage.dir, 'statement.json')
  writeFileSync(file, JSON.stringify(statement))
  t.like(await jsonOf(t, stage, from, ['bill', 'check', file]), { valid: true })
}

function paidByChannel(anvil: Anvil): Check {
  const payouts = new Map<NodePlan, string>()
  return async (t, pair) => {
    const { stage, from, to } = pair
    for (const node of [from, to].filter((each) => !payouts.has(each))) {
      const server = await forwardPort(node.namespace, Number(new URL(anvil.url).port))
      t.teardown(() => void server.close())
      const payout = checksummed(addressOf(newKey()))
      payouts.set(node, payout)
      const setup = ['wallet', 'setup', '--chain', 'local', '--rpc', anvil.url, '--payout', payout]
      const { address } = await jsonOf<{ address: string }>(t, stage, node, setup)
      await anvil.fund(address, 10_000_000)
    }
    const amountMicro = await paidJob(t, pair, 'TEST')
    await jsonOf(t, stage, to, ['wallet', 'claim'])
    t.is(await anvil.tokensOf(payouts.get(to)!), amountMicro)
  }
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
