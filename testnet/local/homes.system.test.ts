/** What gets through the routers of homes, and who removes them. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import test, { type ExecutionContext } from 'ava'
import { unavailableReason } from '../../node/machine/privileged/_lab.ts'
import { UdpHost } from './_udp.ts'
import type { HomesOptions } from './homes-plan.ts'
import { createHomes } from './homes.ts'
import { until } from './process.ts'
import type { Nat } from './router.ts'

const why = await unavailableReason()
const it = why === '' ? test : test.skip
const NEEDS = `[needs root and nftables${why === '' ? '' : `: ${why}`}]`

/** Makes a network with a UDP socket at each place, and returns its homes and public nodes with these. */
async function lab(t: ExecutionContext, nats: Nat[], publicNodes: number, more: Partial<HomesOptions> = {}) {
  const network = await createHomes({ homes: nats, publicNodes, ...more })
  t.teardown(() => network.remove())
  const homes = await Promise.all(
    network.homes.map(async (home) => ({ home, udp: await UdpHost.open(home.namespace) }))
  )
  const nodes = await Promise.all(
    network.publicNodes.map(async ({ address, namespace }) => ({ address, udp: await UdpHost.open(namespace) }))
  )
  return { network, homes, nodes }
}

it(`${NEEDS} an easy router keeps the port for all destinations, a hard one does not, and a blocked one lets no UDP out`, async (t) => {
  const { homes, nodes } = await lab(t, ['easy', 'hard', 'blocked'], 2)
  const [easy, hard, blocked] = homes.map(({ udp }) => udp) as [UdpHost, UdpHost, UdpHost]
  const seen = async (host: UdpHost): Promise<string[]> => {
    const addresses: string[] = []
    for (const { address } of nodes) {
      await host.send(address, 'where?')
      addresses.push((await host.next()).text)
    }
    return addresses
  }
  t.deepEqual(await seen(easy), ['45.0.0.1:5000', '45.0.0.1:5000'])
  const [one = '', other] = await seen(hard)
  t.regex(one, /^45\.1\.0\.1:/)
  t.not(one, other)

  const [first] = nodes as [(typeof nodes)[0]]
  await blocked.send(first.address, 'lost')
  await easy.send(first.address, 'after')
  await first.udp.next('after')
  t.false(first.udp.received.some(({ text }) => text === 'lost'))
})

it(`${NEEDS} two homes with the same private address reach each other once both have sent, also with a new public address`, async (t) => {
  const { network, homes, nodes } = await lab(t, ['easy', 'easy'], 1)
  const [a, b] = homes as [(typeof homes)[0], (typeof homes)[0]]
  t.is(a.home.address, b.home.address)
  const punch = async (): Promise<void> => {
    await a.udp.send(b.home.line.address, 'dropped by the router of b')
    await b.udp.send(a.home.line.address, 'from b')
    t.deepEqual(await a.udp.next('from b'), { text: 'from b', from: `${b.home.line.address}:5000` })
    await a.udp.send(b.home.line.address, 'from a')
    t.deepEqual(await b.udp.next('from a'), { text: 'from a', from: `${a.home.line.address}:5000` })
  }
  await punch()
  t.is(await network.changeAddress(a.home), '45.0.0.2')
  await punch()
  await network.setDirect(a.home, b.home, false)
  await b.udp.send(a.home.line.address, 'cut')
  for (const { address, udp } of nodes) {
    await b.udp.send(address, 'after')
    await udp.next('after')
  }
  await network.setDirect(a.home, b.home, true)
  await b.udp.send(a.home.line.address, 'open')
  t.is((await a.udp.next()).text, 'open')
  await network.setPower(b.home, false)
  await network.setPower(b.home, true)
  await punch()
})

it(`${NEEDS} packets between two lines take as long as was asked for`, async (t) => {
  const { homes, nodes } = await lab(t, ['easy'], 1, { delayMs: () => 40 })
  const home = homes[0]!
  const node = nodes[0]!
  // The first exchange also has to find the other one's hardware address.
  for (const text of ['where?', 'where?']) {
    const startedAt = performance.now()
    await home.udp.send(node.address, text)
    t.is((await home.udp.next()).text, '45.0.0.1:5000')
    t.true(performance.now() - startedAt >= 80)
  }
})

it(`${NEEDS} a network is removed after the process that made it was killed`, async (t) => {
  const module = new URL('homes.ts', import.meta.url).href
  const script = `const { createHomes } = await import(${JSON.stringify(module)})
    const { homes } = await createHomes({ homes: ['easy'], publicNodes: 1 })
    // Otherwise the process might end by itself before it is killed.
    setInterval(() => {}, 1_000)
    process.send(homes[0].namespace)`
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
  const [namespace] = (await once(child, 'message')) as [string]
  const mark = namespace.replace(/n\d+$/, '')
  const left = (): number => readdirSync('/run/netns').filter((name) => name.startsWith(mark)).length
  t.is(left(), 4)
  child.kill('SIGKILL')
  await t.notThrowsAsync(until('the namespaces to go', () => left() === 0 || undefined))
})
