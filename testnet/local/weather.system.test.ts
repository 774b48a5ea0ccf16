/**
 * One job goes on while the network around its members changes. No router here lets UDP out, so everything between homes
 * goes over two public nodes.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { COUNTING } from './_programs.ts'
import { signalProgram } from './_processes.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import type { NodePlan } from './plan.ts'
import { until } from './process.ts'

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 31, homes: { nat: 'blocked' } })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

const COUNTING_WITH_FILE = `${COUNTING}
import os
open(os.path.join(os.environ['SWARM_OUTPUT'], 'count.txt'), 'w').write(str(count))
`
/** libp2p alone notices after up to 40 s that a connection is dead, and half a minute at least. */
const SOON_MS = 25_000

/** Addresses at which a node is connected to another one. */
async function connections(node: NodePlan, other: NodePlan): Promise<string[]> {
  const { peers } = await responseJson(stage.testnet.client(node).peers.$get())
  return peers.flatMap(({ peer, connected, addrs }) => (peer === stage.peerOf(other) && connected ? addrs : []))
}

/** The public node that the connection between two homes goes through. */
async function relayBetween(node: NodePlan, other: NodePlan): Promise<NodePlan> {
  const [address = ''] = await connections(node, other)
  return stage.byPeer(/p2p\/(\w+)\/p2p-circuit/.exec(address)?.[1])
}

it(`${NEEDS} a log goes on within seconds after new addresses, a lost relay and sleep, and nothing is missing`, async (t) => {
  const { requester, testnet } = stage
  const run = stage.start(requester, stage.program(COUNTING_WITH_FILE))
  await run.waitFor('stdout', /line 1\n/)
  const job = await run.job()
  const { lead, program } = await stage.waitForProgram(requester, job)

  /** Waits for lines that the program printed two seconds after the change. */
  const goesOnAfter = async (what: string, change: () => Promise<unknown>): Promise<void> => {
    await change()
    const changedAt = performance.now()
    const last = Number([...run.stdout.matchAll(/line (\d+)\n/g)].at(-1)?.[1])
    await run.waitFor('stdout', new RegExp(`line ${last + 100}\\n`))
    const tookMs = performance.now() - changedAt
    t.log(`${what}: ${(tookMs / 1000).toFixed(1)} s`)
    t.true(tookMs < SOON_MS, `${what}: ${tookMs} ms`)
  }
  await goesOnAfter('new address of the provider', () => testnet.changeAddress(lead))
  await goesOnAfter('new address of the requester', () => testnet.changeAddress(requester))
  const relay = await relayBetween(requester, lead)
  await goesOnAfter('lost relay', () => testnet.setConnected(relay, false))
  await testnet.setConnected(relay, true)
  await testnet.hang(requester)
  await until(
    'the provider to miss the requester',
    async () => (await connections(lead, requester)).length === 0 || undefined,
    60_000
  )
  await goesOnAfter('sleep of the requester', async () => testnet.signal(requester, 'SIGCONT'))

  signalProgram(program)
  const { code, stderr } = await run.ended
  t.is(code, 0, stderr)
  const { output } = await stage.view(requester, job)
  const count = Number(readFileSync(join(output, lead.name, 'count.txt'), 'utf8'))
  const lines = Array.from({ length: count }, (_, i) => `line ${i}\n`).join('')
  t.is(readFileSync(join(output, 'log.txt'), 'utf8'), `${lines}last ${count}\n`)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
