import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { generateWireguardKeys } from '../../../network/wireguard/keys.ts'
import { jobName, Member, openDatagrams, ownerName, probeTcp, tempFolder, unavailableReason } from '../_lab.ts'
import { run, runUnchecked, runIn } from '../host/command.ts'
import { leftovers } from '../_leftovers.ts'
import { namesOf, NETNS_FOLDER, TUNNEL_LINK } from '../names.ts'
import type { TunnelPath, TunnelPeer } from '../verbs.ts'
import { until } from '../host/wait.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const PORT = 51820
const PROBE_PORT = 40500

type Address = TunnelPath['to']

/** What many distributions and homes have: only answers come in, and only over the link that leads back. */
const FIREWALL = `table inet firewall {
  chain input {
    type filter hook input priority filter; policy drop;
    ct state established,related accept
    icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
  }
}
`

/** Two hosts behind strict firewalls, with two links between them: 10.67.1.0/24 and 10.67.2.0/24. */
async function twoLinks(hasDefaultRoute: boolean) {
  const hosts = ['a', 'b'].map((letter) => `swt-${process.pid}-path-${letter}`)
  const [a = '', b = ''] = hosts
  const paths = hosts.map((host) => join(NETNS_FOLDER, host))
  for (const host of hosts) await run(['ip', 'netns', 'add', host])
  for (const link of [1, 2]) {
    await run(['ip', '-n', a, 'link', 'add', `eth${link}`, 'type', 'veth', 'peer', 'name', `eth${link}`, 'netns', b])
    for (const [index, host] of hosts.entries()) {
      await run(['ip', '-n', host, 'addr', 'add', `10.67.${link}.${index + 1}/24`, 'dev', `eth${link}`])
      await run(['ip', '-n', host, 'addr', 'add', `fd67:${link}::${index + 1}/64`, 'dev', `eth${link}`, 'nodad'])
      await run(['ip', '-n', host, 'link', 'set', `eth${link}`, 'up'])
    }
  }
  for (const [index, host] of hosts.entries()) {
    await run(['ip', '-n', host, 'link', 'set', 'lo', 'up'])
    if (hasDefaultRoute) {
      await run(['ip', '-n', host, 'route', 'add', 'default', 'dev', 'eth1'])
      await run(['ip', '-n', host, '-6', 'route', 'add', 'default', 'dev', 'eth1'])
    }
    const settings = ['all', 'eth1', 'eth2'].map((link) => `echo 1 > /proc/sys/net/ipv4/conf/${link}/rp_filter`)
    await runIn(paths[index] ?? '', ['sh', '-c', settings.join('; ')])
    await runIn(paths[index] ?? '', ['nft', '-f', '-'], FIREWALL)
  }
  const sent = async (host: number, link: number) => {
    const text = await run(['ip', '-n', hosts[host] ?? '', '-s', '-o', 'link', 'show', `eth${link}`])
    return Number(/TX:.*?\\\s+([0-9]+)/.exec(text)?.[1])
  }
  const remove = async () => {
    for (const host of hosts) await runUnchecked(['ip', 'netns', 'del', host])
  }
  return { paths, sent, remove }
}

/** Answers each datagram. */
const ECHO = `const d = require('node:dgram').createSocket('udp4')
  d.on('message', (m, from) => d.send(m, from.port, from.address)); d.bind(7000, () => process.send('up'))`

/**
 * Sends 100 numbered datagrams a second. It waits if 100 are not answered, so that none is lost in the full buffer of a
 * process that stands still.
 */
const ASKER = `const d = require('node:dgram').createSocket('udp4'); const open = new Set(); let sent = 0, mark = 0, wanted = 0
  setInterval(() => { if (open.size < 100) { open.add(++sent); d.send(String(sent), 7000, process.argv[1], () => {}) } }, 10)
  process.on('message', (count) => { mark = sent; wanted = count })
  d.on('message', (number) => {
    if (!open.delete(Number(number)) || Number(number) <= mark || --wanted !== 0) return
    process.send({ sent: mark, lost: [...open].filter((one) => one <= mark).length })
  })`

/** Sends echo requests over the tunnel until the test ends. */
async function traffic(t: ExecutionContext, from: string, to: string, address: string) {
  const start = (path: string, script: string): ChildProcess => {
    const child = spawn('nsenter', [`--net=${path}`, process.execPath, '-e', script, address], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc']
    })
    t.teardown(() => child.kill('SIGKILL'))
    return child
  }
  await once(start(to, ECHO), 'message')
  const asker = start(from, ASKER)
  /**
   * Waits until `count` requests are answered that were sent after this call. Resolves with how many were sent before it,
   * and how many of those got lost.
   */
  return async (count: number): Promise<{ sent: number; lost: number }> => {
    asker.send(count)
    const [result] = await once(asker, 'message', { signal: AbortSignal.timeout(60_000) })
    return result as { sent: number; lost: number }
  }
}

/** A member of a job whose node runs in a namespace, with an open probe port. */
async function memberIn(namespacePath: string, index: number) {
  const folder = tempFolder()
  const owner = ownerName('pq'[index])
  const name = jobName()
  const member = new Member({ owner, stateDir: folder.path, namespacePath })
  const names = namesOf(owner, name, folder.path)
  const probes = await openDatagrams(namespacePath, PROBE_PORT)
  const { publicKey, privateKey } = generateWireguardKeys()
  const cidr = `100.64.0.${index + 1}`
  await member.call('createNetwork', { name, privateKey, listenPort: PORT })
  await member.call('assignAddresses', name, [`${cidr}/16`])
  await member.call('openPaths', name, PROBE_PORT)
  return {
    namespacePath: names.namespacePath,
    probes,
    peer: { publicKey, allowedIps: [`${cidr}/32`] },
    call: (verb: string, ...args: unknown[]) => member.call(verb, name, ...args),
    setPeer: (peer: TunnelPeer) => member.call('setPeers', name, [peer]),
    switchPath: ({ publicKey: key }: TunnelPeer, to: Address, ...candidates: Address[]) =>
      member.call('switchPath', name, key, { to, candidates }),
    /** The endpoint that the device has for its peer. */
    endpoint: async () => {
      const link = existsSync(names.uapi) ? names.link : TUNNEL_LINK
      return (await runIn(names.namespacePath, ['wg', 'show', link, 'endpoints'])).trim().split('\t')[1]
    },
    /** Ends the job and its node, and returns what they have left. */
    end: async () => {
      probes.end()
      await member.call('destroy', name)
      const tables = await runIn(namespacePath, ['nft', 'list', 'tables'])
      await member.end('SIGTERM')
      folder.remove()
      return [...(tables.match(/swarm.*/g) ?? []), ...(await leftovers({ names: [name] }))]
    }
  }
}

/** Two members, one on each host. Probes have passed over both links, so the firewalls let answers in. */
async function twoMembers(t: ExecutionContext, hasDefaultRoute = true) {
  const links = await twoLinks(hasDefaultRoute)
  const [a, b] = await Promise.all([memberIn(links.paths[0] ?? '', 0), memberIn(links.paths[1] ?? '', 1)])
  let left: Promise<string[]> | undefined
  const remove = async () => {
    const lines = await Promise.all([a.end(), b.end()])
    await links.remove()
    return lines.flat()
  }
  const end = async () => await (left ??= remove())
  t.teardown(end)
  /** The address of a host on a link. The third one is the second link over IPv6. */
  const over = (host: number, link: number): Address => ({
    address: link === 3 ? `fd67:2::${host + 1}` : `10.67.${link}.${host + 1}`,
    port: PORT
  })
  for (const link of [1, 2, 3]) {
    const meet = () => {
      a.probes.send(100, over(1, link))
      b.probes.send(100, over(0, link))
      return [a, b].every(({ probes }, host) => probes.got.includes(`100 ${over(1 - host, link).address} ${PORT}`))
    }
    t.true(await until(meet, 30_000, 50), `probes arrive over link ${link}, from the tunnel's port`)
  }
  return { links, a, b, over, end }
}

real(
  `${NEEDS} a path can be switched on one side or on both while traffic flows, behind strict firewalls`,
  async (t) => {
    const { links, a, b, over, end } = await twoMembers(t)
    const pathToB = { to: over(1, 1), candidates: [over(1, 2)] }
    await b.setPeer({ ...a.peer, path: { to: over(0, 1), candidates: [over(0, 2)] } })
    await a.setPeer({ ...b.peer, path: pathToB, handshake: 1 })
    const answers = await traffic(t, a.namespacePath, b.namespacePath, '100.64.0.2')
    /** Bytes that a host sends over a link while 20 requests are sent and answered. */
    const use = async (host: number, link: number) => {
      const before = await links.sent(host, link)
      await answers(20)
      return (await links.sent(host, link)) - before
    }
    t.true((await use(0, 1)) > 1000, 'link 1 at first')
    await a.switchPath(b.peer, over(1, 2), over(1, 1))
    t.true((await use(0, 2)) > 1000, 'one side switched: a sends over link 2')
    t.true((await use(1, 1)) > 1000, 'b keeps to link 1, which a accepts')
    await b.switchPath(a.peer, over(0, 2), over(0, 1))
    t.true((await use(1, 2)) > 1000, 'both sides switched')
    t.true((await use(0, 1)) < 1000 && (await use(1, 1)) < 1000, 'nothing uses link 1')
    await a.switchPath(b.peer, over(1, 1), over(1, 2))
    t.true((await use(0, 1)) > 1000, 'and back')

    const meetOver = async (link: number, used: number, endpoint: string) => {
      await a.switchPath(b.peer, over(1, link), over(1, 1), over(1, 2), over(1, 3))
      await b.switchPath(a.peer, over(0, link), over(0, 1), over(0, 2), over(0, 3))
      // What was under way can lead a device back to the old endpoint, and its node then sets the new one again.
      const isMet = async () =>
        (await use(0, used)) > 1000 &&
        (await use(1, used)) > 1000 &&
        (await a.endpoint()) === endpoint &&
        (await b.endpoint()) === endpoint
      t.true(await until(isMet, 60_000), endpoint)
    }
    await meetOver(3, 2, '[2001:2::1]:40001')
    await meetOver(1, 1, '198.18.0.1:40001')

    await a.setPeer({ ...b.peer, allowedIps: [...b.peer.allowedIps, '100.64.255.1/32'], path: pathToB, handshake: 1 })
    await answers(20)
    const { sent, lost } = await answers(20)
    t.log(`${lost} of ${sent} echoes lost over seven switches`)
    t.true(sent > 100 && lost <= 7, `${lost} of ${sent}`)
    for (const side of [a, b]) t.is(await side.endpoint(), '198.18.0.1:40001', 'the device knows one endpoint')
    t.true(
      b.probes.got.every((line) => line.startsWith('100 ')),
      'only probes arrive at the probe port'
    )

    await b.switchPath(a.peer, over(0, 1))
    await a.switchPath(b.peer, over(1, 2), over(1, 1))
    t.is(await probeTcp(a.namespacePath, '100.64.0.2', 9, 1), 'silent', 'b does not list link 2')
    t.is(await b.endpoint(), '198.18.0.1:40001', 'and its device does not follow')
    const stranger = { publicKey: new Uint8Array(32), allowedIps: [] }
    await t.throwsAsync(a.switchPath(stranger, over(1, 1)), { message: /no peer/ })
    t.deepEqual(await end(), [])
  }
)

real(`${NEEDS} probes up to the MTU of the link arrive, and larger ones do not come in fragments`, async (t) => {
  const { a, b, over } = await twoMembers(t)
  for (const length of [1473, 2000, 1472]) a.probes.send(length, over(1, 1))
  t.true(await until(() => b.probes.got.includes(`1472 ${over(0, 1).address} ${PORT}`), 30_000))
  t.false(b.probes.got.some((line) => /^(1473|2000) /.test(line)))
  await a.call('setMtu', 1420)
  t.regex(await runIn(a.namespacePath, ['ip', 'link', 'show', TUNNEL_LINK]), /mtu 1420/)
})

real(`${NEEDS} hosts without a default route have paths, too`, async (t) => {
  const { a, b, over } = await twoMembers(t, false)
  await b.setPeer({ ...a.peer, path: { to: over(0, 2), candidates: [] } })
  await a.setPeer({ ...b.peer, path: { to: over(1, 2), candidates: [] }, handshake: 1 })
  t.is(await probeTcp(a.namespacePath, '100.64.0.2'), 'refused')
  t.is(await b.endpoint(), '127.18.0.1:40001')
})
