import test from 'ava'
import { type Datagrams, Member, openDatagrams, ownerName, tempFolder, Underlay, unavailableReason } from '../_lab.ts'
import { runIn } from '../host/command.ts'
import { RELAY_BIND } from './relay.ts'
import type { RelayPair } from '../verbs.ts'
import { until } from '../host/wait.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

/** Ports of the relay, one for each member. */
const PORT_A = 51900
const PORT_B = 51901
const MEMBER_PORT = 40000
const PLENTY = 100_000_000

/** A host that forwards nothing and lets nothing in but answers. */
const FIREWALL = `table inet firewall {
  chain input {
    type filter hook input priority filter; policy drop;
    udp dport ${PORT_A} accept
  }
  chain forward {
    type filter hook forward priority filter; policy drop;
  }
}
`

real(`${NEEDS} datagrams of two members pass a relay both ways, and those of strangers do not`, async (t) => {
  const hosts = await Underlay.create(4)
  const folder = tempFolder()
  const owner = ownerName('y')
  const start = () => new Member({ owner, stateDir: folder.path, namespacePath: hosts.path(0) })
  let relay = start()
  const sockets: Datagrams[] = []
  t.teardown(async () => {
    for (const socket of sockets) socket.end()
    await relay.end()
    await hosts.remove()
    folder.remove()
  })
  await runIn(hosts.path(0), ['sh', '-c', 'echo 0 > /proc/sys/net/ipv4/ip_forward'])
  await runIn(hosts.path(0), ['nft', '-f', '-'], FIREWALL)
  for (const [host, port] of [PORT_A, MEMBER_PORT, MEMBER_PORT, MEMBER_PORT].entries())
    sockets.push(await openDatagrams(hosts.path(host), port))
  const [agent, a, b, stranger] = sockets as [Datagrams, Datagrams, Datagrams, Datagrams]
  const at = (port: number) => ({ address: hosts.address(0), port })
  const [fromA, fromB] = [PORT_B, PORT_A].map((port) => `${hosts.address(0)} ${port}`)
  const pair: RelayPair = {
    id: 'ab',
    sides: [
      { port: PORT_A, peer: { address: hosts.address(1), port: MEMBER_PORT } },
      { port: PORT_B, peer: { address: hosts.address(2), port: MEMBER_PORT } }
    ],
    bytesPerSecond: PLENTY,
    ttlMs: 3_600_000
  }

  await relay.call('relay', pair, PLENTY)
  const passes = async (length: number) => {
    const isThere = () => {
      a.send(length, at(PORT_A))
      b.send(length, at(PORT_B))
      return b.got.includes(`${length} ${fromA}`) && a.got.includes(`${length} ${fromB}`)
    }
    return await until(isThere, 30_000, 50)
  }
  t.true(await passes(1000), 'both ways')
  t.true(await passes(1472), 'of any length')
  t.deepEqual(agent.got, [], 'they never reach the relay itself')

  a.send(200, at(PORT_A), RELAY_BIND)
  t.true(await until(() => agent.got.includes(`200 ${hosts.address(1)} ${MEMBER_PORT}`), 30_000), 'binds do')
  stranger.send(300, at(PORT_A))
  stranger.send(300, at(PORT_B))
  t.true(await until(() => agent.got.includes(`300 ${hosts.address(3)} ${MEMBER_PORT}`), 30_000))
  t.true(await passes(1001))
  t.false([...a.got, ...b.got].some((line) => line.startsWith('300') || line.startsWith('200')))

  agent.got.length = 0
  const floodedAt = performance.now()
  for (let sent = 0; sent < 6000; sent++) stranger.send(400, at(PORT_A))
  t.true(await passes(1006), 'a flood of others does not stop them')
  const flood = agent.got.filter((line) => line.startsWith('400')).length
  const floodSeconds = (performance.now() - floodedAt) / 1000
  t.true(flood < 1100 * (1 + floodSeconds), `${flood} of 6000 datagrams reach the relay in ${floodSeconds} s`)

  const used = async () => (await relay.call('relayedBytes')) as number
  const before = await used()
  t.true(before > 5000)
  await relay.call('relay', { ...pair, bytesPerSecond: 200_000 }, PLENTY)
  t.true((await used()) >= before, 'a changed pair keeps its counter')
  b.got.length = 0
  const startedAt = performance.now()
  for (let sent = 0; sent < 2000; sent++) a.send(1002, at(PORT_A))
  t.true(await passes(1004))
  const seconds = (performance.now() - startedAt) / 1000
  const bytes = b.got.filter((line) => line.startsWith('1002')).length * 1030
  t.true(bytes < 210_000 * (1 + seconds), `${bytes} bytes in ${seconds} s pass a cap of 200,000 bytes a second`)

  await relay.end()
  t.true(await passes(1005), 'a relay outlives its node')
  relay = start()
  await relay.call('sweep', [])
  t.is(await runIn(hosts.path(0), ['nft', 'list', 'tables']), 'table inet firewall\n', 'until the next one sweeps')
  await relay.call('relay', pair, PLENTY)
  t.true(await passes(1007))
  await relay.call('relay', { ...pair, ttlMs: 1000 }, PLENTY)
  // From then on members are strangers, whose datagrams reach the relay itself.
  const isOver = () => {
    a.send(201, at(PORT_A))
    return agent.got.includes(`201 ${hosts.address(1)} ${MEMBER_PORT}`)
  }
  t.true(await until(isOver, 30_000, 50), 'or until it has expired')
  const inAll = await used()
  await relay.call('closeRelay', 'ab')
  t.true(inAll > 0)
  t.is(await used(), inAll, 'what has ended still counts')
  t.is(await runIn(hosts.path(0), ['nft', 'list', 'tables']), 'table inet firewall\n')
  const itself = { ...pair, sides: [{ ...pair.sides[0], peer: at(MEMBER_PORT) }, pair.sides[1]] }
  await t.throwsAsync(relay.call('relay', itself, PLENTY), { message: /this host itself/ })
  await t.throwsAsync(relay.call('relay', { ...pair, id: 'a; b' }, PLENTY), { message: /lower-case/ })
})
