/**
 * Tests the host's firewall by sending job-like packets through it, which works whichever tool wrote the rules. Nothing
 * leaves the host: the outbound packet is counted and dropped after the last rule, and the reply is forged.
 */
import { randomBytes } from 'node:crypto'
import { fileURLToPath } from 'node:url'
import { PrivilegedError } from '../error.ts'
import { run, runUnchecked, runIn } from '../host/command.ts'
import { Helper } from '../host/helper.ts'
import { findFreeAddressPair, hardenLink, readForwarding, type Routes } from './egress.ts'
import { publicAddressTest } from './egress-ranges.ts'
import { hostLink, hostRules, INSIDE_LINK, DNS_FORWARDER_PORT } from './egress-rules.ts'

const PROBE_COMMAND: [string, ...string[]] = [
  'python3',
  '-I',
  '-S',
  fileURLToPath(new URL('./probe.py', import.meta.url))
]

/**
 * Addresses reserved for documentation. They are routed like the internet, unless the host has a local network in that
 * range.
 */
const TEST_ADDRESSES = ['203.0.113.254', '198.51.100.254', '192.0.2.254']
/** A route with a shorter prefix covers part of the internet, not a local network. */
const MIN_NETWORK_BITS = 8

/** The probe's end of the link that carries the forged reply, and the MAC address of the host's end. */
const REPLY_LINK = 'answers'
const REPLY_MAC = '02:00:00:00:00:01'

/** Kinds of job traffic: outbound connections, their replies ('answers') and DNS queries ('names'). */
export type Traffic = 'connections' | 'answers' | 'names'

/**
 * Returns the interface of a full-tunnel VPN, if any. Such a VPN diverts internet traffic from the default route, with
 * wide routes such as 128.0.0.0/1 or with policy routing. A job's rules allow neither. The route lookup sends no
 * packets.
 * `wan` lists the interfaces of the default routes, and `own` the destinations of all other routes.
 */
export async function fullTunnelInterface({ wan, own }: Routes): Promise<string | undefined> {
  const networks = own.filter((range) => Number(range.split('/')[1] ?? 32) >= MIN_NETWORK_BITS)
  const server = TEST_ADDRESSES.find(publicAddressTest(networks))
  if (server === undefined) return undefined
  const { code, stdout } = await runUnchecked(['ip', '-j', '-4', 'route', 'get', server])
  const link = code === 0 ? (JSON.parse(stdout) as Array<{ dev?: string }>)[0]?.dev : undefined
  return link !== undefined && wan.includes(link) && publicAddressTest(own)(server) ? undefined : link
}

/** The kinds of a job's traffic that do not get through. */
export async function droppedTraffic({ wan, own }: Routes): Promise<Traffic[]> {
  const server = TEST_ADDRESSES.find(publicAddressTest(own))
  if (server === undefined) return []
  const name = `p${randomBytes(5).toString('hex').slice(1)}`
  const link = hostLink(name)
  const fakeWanLink = `swa${name}`
  const table = `swarm_${name}`
  const helper = new Helper(PROBE_COMMAND)
  try {
    const pid = await requestOrThrow(helper, 'pid')
    const pair = await findFreeAddressPair({ owner: 'probe', name })
    await runIpBatch([
      `link add ${link} type veth peer name ${INSIDE_LINK} netns ${pid}`,
      `link add ${fakeWanLink} address ${REPLY_MAC} type veth peer name ${REPLY_LINK} netns ${pid}`,
      `addr add ${pair.host}/31 dev ${link}`,
      // Without an address, an interface fails even loose reverse-path filtering.
      `addr add ${pair.host}/32 dev ${fakeWanLink}`,
      ...[link, fakeWanLink].flatMap((each) => [`link set ${each} addrgenmode none`, `link set ${each} up`])
    ])
    hardenLink(link)
    hardenLink(fakeWanLink, { rp_filter: 2 })
    const rules = hostRules({ name, table }, { ...pair, wan: [...wan, fakeWanLink], own, canCount: false })
    await run(['nft', '-f', '-'], rules + countAndDropRules(table, pair.job))
    await redirectReplyToWan(fakeWanLink, wan[0] ?? '')
    const insideCommands = [
      ...[INSIDE_LINK, REPLY_LINK].flatMap((each) => [`link set ${each} addrgenmode none`, `link set ${each} up`]),
      `addr add ${pair.job}/31 dev ${INSIDE_LINK}`,
      `route add default via ${pair.host}`
    ]
    await runIn(`/proc/${pid}/ns/net`, ['ip', '-batch', '-'], `${insideCommands.join('\n')}\n`)
    const probeRequest = {
      ...pair,
      server,
      namesPort: DNS_FORWARDER_PORT,
      answerLink: REPLY_LINK,
      answerMac: REPLY_MAC
    }
    const dropped = JSON.parse(await requestOrThrow(helper, JSON.stringify(probeRequest))) as Traffic[]
    const counterOutput = await run(['nft', 'list', 'counter', 'ip', table, 'caught'])
    return counterOutput.includes('packets 0 ') ? ['connections', ...dropped] : dropped
  } finally {
    // The kernel would remove the links with the namespace, but only some time later.
    await runUnchecked(['ip', '-force', '-batch', '-'], `link del ${link}\nlink del ${fakeWanLink}\n`)
    await Promise.all([helper.close(), runUnchecked(['nft', 'delete', 'table', 'ip', table])])
  }
}

/** Removes the tables left by killed probes. Their links disappeared with their processes. */
export async function sweepProbes(ruleset: string): Promise<void> {
  for (const [, name = ''] of ruleset.matchAll(/^table ip swarm_(p[0-9a-f]{9}) /gm)) {
    const { code } = await runUnchecked(['ip', 'link', 'show', hostLink(name)])
    if (code !== 0) await runUnchecked(['nft', 'delete', 'table', 'ip', `swarm_${name}`])
  }
}

function countAndDropRules(table: string, job: string): string {
  return `table ip ${table} {
  counter caught {
  }
  chain catching {
    type filter hook postrouting priority 100000; policy accept;
    ct original ip saddr ${job} ct direction original counter name "caught" drop
  }
}
`
}

/**
 * Redirects the reply to arrive on the default route's interface, which a firewall rule may match by name. If that
 * interface does not forward yet, or the kernel cannot redirect, the reply arrives on `fakeWanLink`.
 */
async function redirectReplyToWan(fakeWanLink: string, wan: string): Promise<void> {
  if (readForwarding(wan) === '0') return
  const filter = `filter add dev ${fakeWanLink} ingress protocol ip u32 match u32 0 0 action mirred ingress redirect dev ${wan}`
  await runUnchecked(['tc', '-batch', '-'], `qdisc add dev ${fakeWanLink} ingress\n${filter}\n`).catch(() => {})
}

async function runIpBatch(lines: readonly string[]): Promise<void> {
  await run(['ip', '-batch', '-'], `${lines.join('\n')}\n`)
}

async function requestOrThrow(helper: Helper, request: string): Promise<string> {
  const response = await helper.ask(request)
  if (response !== undefined) return response
  throw new PrivilegedError('egress-failed', 'the firewall cannot be tested, because python3 could not send packets')
}
