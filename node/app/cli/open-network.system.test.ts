/** Nodes that find each other with nothing but the name of their network. */
import test, { type ExecutionContext } from 'ava'
import { makeDht } from '../../network/p2p/public-dht/_dht.ts'
import { makePlace, start, swarm } from './_harness.ts'

function setUp(t: ExecutionContext, more: NodeJS.ProcessEnv) {
  const place = makePlace(t)
  const env = {
    ...place.env,
    SWARM_NETWORK: 'open',
    SWARM_OFFER: 'false',
    // Neither the local network nor anybody outside of this machine takes part.
    SWARM_MDNS: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    ...more
  }
  const at = { cwd: place.workDir, env }
  const run = (...args: string[]) => swarm(args, at)
  t.teardown(async () => void (await run('stop', '--force')))
  const status = async () =>
    JSON.parse((await run('status', '--json')).stdout) as {
      peer: string
      connectedPeers: number
      reach: { text: string }
    }
  return { ...place, at, run, status }
}

test('two nodes of the open network meet through a DHT, and know no other address', async (t) => {
  const dht = await makeDht()
  t.teardown(dht.stop)
  const env = { SWARM_PROFILE: 'testnet', SWARM_DHT_NODES: dht.nodes.join() }
  const nodes = [setUp(t, env), setUp(t, env)]
  for (const { run } of nodes) {
    const { code, stderr } = await run('start', '--detach')
    t.is(code, 0, stderr)
  }
  for (const { status } of nodes) while ((await status()).connectedPeers === 0);
  const [first, second] = nodes
  const { stdout } = (await second?.run('peers', '--json')) ?? { stdout: '' }
  t.true(stdout.includes((await first?.status())?.peer ?? 'nobody'))
})

test('a node that a test starts without naming a DHT asks no stranger, and says why', async (t) => {
  const { at, status } = setUp(t, {})
  const node = start(['start'], at)
  await node.printed('stderr', /running; Ctrl\+C stops it/)
  t.regex((await status()).reach.text, /the public DHT is not used: the data directory .* is temporary/)
  node.kill('SIGINT')
  await node.ended
})
