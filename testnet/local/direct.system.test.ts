/** Direct connections for bulk data, between homes behind real routers. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import type { Sent } from '../../node/network/p2p/direct/_peer.ts'
import { unavailableReason } from '../../node/machine/privileged/_lab.ts'
import { createHomes } from './homes.ts'
import { inNamespace } from './process.ts'
import type { Nat } from './router.ts'

const why = await unavailableReason()
const it = why === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root and nftables${why === '' ? '' : `: ${why}`}]`
const PROGRAM = fileURLToPath(new URL('../../node/network/p2p/direct/_peer.ts', import.meta.url))

/** Sends 20 MB from one home to another and back. Lines have 50 Mbit/s. */
async function sendBetween(t: ExecutionContext, nats: Nat[]): Promise<Sent> {
  const network = await createHomes({ homes: nats, publicNodes: 1, rateMbits: 50 })
  // This also ends the programs.
  t.teardown(() => network.remove())
  const start = async (namespace: string, ...args: string[]): Promise<unknown> => {
    const [file = 'nsenter', ...rest] = inNamespace(namespace, [process.execPath, PROGRAM, ...args])
    const child: ChildProcess = spawn(file, rest, { stdio: ['ignore', 'pipe', 'inherit'] })
    const [line] = (await once(child.stdout as Readable, 'data', { signal: AbortSignal.timeout(120_000) })) as [Buffer]
    return JSON.parse(line.toString())
  }
  const [server, a, b] = [...network.publicNodes, ...network.homes].map(({ namespace }) => namespace) as [
    string,
    string,
    string
  ]
  const relay = (await start(server, 'relay', `/ip4/${network.publicNodes[0]?.address}/tcp/4101`)) as string
  const peer = (await start(b, 'wait', relay)) as string
  return (await start(a, 'send', relay, peer, '20')) as Sent
}

it(`${NEEDS} two homes with ordinary routers exchange data directly`, async (t) => {
  const { punchedMs, sentMs, isIntact } = await sendBetween(t, ['easy', 'easy'])
  t.log(`connected in ${punchedMs?.toFixed(0)} ms, 20 MB there and back in ${(sentMs / 1000).toFixed(1)} s`)
  t.not(punchedMs, undefined)
  t.true(isIntact)
})

it(`${NEEDS} two homes with hard routers exchange data over the relay`, async (t) => {
  const { punchedMs, isIntact } = await sendBetween(t, ['hard', 'hard'])
  t.is(punchedMs, undefined)
  t.true(isIntact)
})
