/** What a node of an earlier release and a node of this version must be able to do for each other. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import type { Anvil } from '../../node/core/chain/_anvil.ts'
import { addressOf, checksummed, newKey } from '../../node/core/chain/keys.ts'
import { projectFile, writeProject } from '../../node/files/transfer/upload/_projects.ts'
import { forwardPort } from './_forward.ts'
import { missingCommits as missing, type Release, unpackRelease } from './_releases.ts'
import { TIMEOUT_MS } from './_running.ts'
import { sentBytes } from './sent-bytes.ts'
import { NEEDS, Stage, test as canRun } from './_stage.ts'
import { makeIndex } from './_wheels.ts'
import type { NodePlan } from './plan.ts'
import { until } from './process.ts'

export const it = missing.length === 0 ? canRun : ava.skip
export const TITLE =
  missing.length === 0
    ? NEEDS
    : `[needs the commits ${missing.join(', ')}: this copy of the repository has no history of them]`

/** Every member sends 200 kB to each other one through their tunnel. */
export const ALL_PAIRS = `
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

/** A requester and the provider that it uses. One of them runs a release. */
interface Pair {
  stage: Stage
  from: NodePlan
  to: NodePlan
}
export type Check = (t: ExecutionContext, pair: Pair) => Promise<void>

/** Starts a node of the release and a new one, and runs each round of checks with each of them as the requester. */
export async function bothWays(t: ExecutionContext, release: Release, ...rounds: Check[][]): Promise<void> {
  const main = await unpackRelease(t, release)
  const dir = join(main, '../../../..')
  const wheels = makeIndex(join(dir, 'wheels'), [{ name: 'tiny_dep', version: '2.0', text: '' }])
  const stage = await Stage.up({
    providers: 2,
    requesters: 0,
    main: (index) => (index === 1 ? main : undefined),
    env: (index) => ({
      ...wheels,
      SWARM_ENVIRONMENTS_DIR: join(dir, `environments-${index}`),
      SWARM_REGION: `region-${index}`,
      SWARM_PACKAGE_INDEXES: ','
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

export const smallJobAt = ({ index }: NodePlan): string[] => [
  '--region',
  `region-${index}`,
  '--cpus',
  '1',
  '--memory',
  '300MB'
]

export const jobMapAndPipeline: Check = async (t, { stage, from, to }) => {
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

/** The second job finds what the first left in its volume, and only the file that was edited between them is uploaded. */
export const volumeAndIncrementalUpload: Check = async (t, { stage, from, to }) => {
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
export const uploadWasPatch: Check = async (t, { to }) => {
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

export const paidByStatement: Check = async (t, pair) => {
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

export function paidByChannel(anvil: Anvil): Check {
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
