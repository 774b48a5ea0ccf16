/**
 * Finds out what the host's firewall does to a job by sending a job's packets through it, whichever program wrote the rules.
 * Nothing leaves the host: the packet for the internet is counted and dropped behind the last rule, and the answer is made up.
 */
import { randomBytes } from 'node:crypto'
import { fileURLToPath } from 'node:url'
import { PrivilegedError } from '../error.ts'
import { run, runAny, runIn } from '../host/command.ts'
import { Helper } from '../host/helper.ts'
import { freePair, harden, readForwarding, type Routes } from './egress.ts'
import { publicAddressTest } from './egress-ranges.ts'
import { hostLink, hostRules, INSIDE_LINK, NAMES_PORT } from './egress-rules.ts'

const PROGRAM: [string, ...string[]] = ['python3', '-I', '-S', fileURLToPath(new URL('./probe.py', import.meta.url))]

/** Addresses for documentation. They are routed like the internet, unless the host has a network of its own there. */
const SERVERS = ['203.0.113.254', '198.51.100.254', '192.0.2.254']
/** A route with a shorter prefix is for a part of the internet, and not for a network of the host. */
const MIN_NETWORK_BITS = 8

/** The probe's end of the link over which the answer comes, and the address of the host's end. */
const ANSWER_LINK = 'answers'
const ANSWER_MAC = '02:00:00:00:00:01'

/** What a job sends and receives. */
export type Traffic = 'connections' | 'answers' | 'names'

/**
 * The interface of a full-tunnel VPN, which takes the internet's traffic from the default route by wide routes such as
 * 128.0.0.0/1, or by policy routing. A job's rules allow neither. Asking the kernel for a route sends nothing.
 */
export async function fullTunnel({ wan, own }: Routes): Promise<string | undefined> {
  const networks = own.filter((range) => Number(range.split('/')[1] ?? 32) >= MIN_NETWORK_BITS)
  const server = SERVERS.find(publicAddressTest(networks))
  if (server === undefined) return undefined
  const { code, stdout } = await runAny(['ip', '-j', '-4', 'route', 'get', server])
  const link = code === 0 ? (JSON.parse(stdout) as Array<{ dev?: string }>)[0]?.dev : undefined
  return link !== undefined && wan.includes(link) && publicAddressTest(own)(server) ? undefined : link
}

/** The kinds of a job's traffic that do not get through. */
export async function droppedTraffic({ wan, own }: Routes): Promise<Traffic[]> {
  const server = SERVERS.find(publicAddressTest(own))
  if (server === undefined) return []
  const name = `p${randomBytes(5).toString('hex').slice(1)}`
  const link = hostLink(name)
  const standIn = `swa${name}`
  const table = `swarm_${name}`
  const helper = new Helper(PROGRAM)
  try {
    const pid = await answerOf(helper, 'pid')
    const pair = await freePair({ owner: 'probe', name })
    await batch([
      `link add ${link} type veth peer name ${INSIDE_LINK} netns ${pid}`,
      `link add ${standIn} address ${ANSWER_MAC} type veth peer name ${ANSWER_LINK} netns ${pid}`,
      `addr add ${pair.host}/31 dev ${link}`,
      // Without an address, an interface fails even the loose check of a packet's source.
      `addr add ${pair.host}/32 dev ${standIn}`,
      ...[link, standIn].flatMap((each) => [`link set ${each} addrgenmode none`, `link set ${each} up`])
    ])
    harden(link)
    harden(standIn, { rp_filter: 2 })
    const rules = hostRules({ name, table }, { ...pair, wan: [...wan, standIn], own, canCount: false })
    await run(['nft', '-f', '-'], rules + catchingRules(table, pair.job))
    await answerThrough(standIn, wan[0] ?? '')
    const inside = [
      ...[INSIDE_LINK, ANSWER_LINK].flatMap((each) => [`link set ${each} addrgenmode none`, `link set ${each} up`]),
      `addr add ${pair.job}/31 dev ${INSIDE_LINK}`,
      `route add default via ${pair.host}`
    ]
    await runIn(`/proc/${pid}/ns/net`, ['ip', '-batch', '-'], `${inside.join('\n')}\n`)
    const plan = { ...pair, server, namesPort: NAMES_PORT, answerLink: ANSWER_LINK, answerMac: ANSWER_MAC }
    const dropped = JSON.parse(await answerOf(helper, JSON.stringify(plan))) as Traffic[]
    const caught = await run(['nft', 'list', 'counter', 'ip', table, 'caught'])
    return caught.includes('packets 0 ') ? ['connections', ...dropped] : dropped
  } finally {
    // The kernel would remove the links with the namespace, but only some time later.
    await runAny(['ip', '-force', '-batch', '-'], `link del ${link}\nlink del ${standIn}\n`)
    await Promise.all([helper.close(), runAny(['nft', 'delete', 'table', 'ip', table])])
  }
}

/** Removes the tables that killed probes have left. Their links went with their processes. */
export async function sweepProbes(ruleset: string): Promise<void> {
  for (const [, name = ''] of ruleset.matchAll(/^table ip swarm_(p[0-9a-f]{9}) /gm)) {
    const { code } = await runAny(['ip', 'link', 'show', hostLink(name)])
    if (code !== 0) await runAny(['nft', 'delete', 'table', 'ip', `swarm_${name}`])
  }
}

function catchingRules(table: string, job: string): string {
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
 * Makes the answer arrive on the interface of the default route, which a rule may name. If that interface does not forward
 * yet, or the kernel cannot redirect, the answer arrives on the stand-in.
 */
async function answerThrough(standIn: string, wan: string): Promise<void> {
  if (readForwarding(wan) === '0') return
  const filter = `filter add dev ${standIn} ingress protocol ip u32 match u32 0 0 action mirred ingress redirect dev ${wan}`
  await runAny(['tc', '-batch', '-'], `qdisc add dev ${standIn} ingress\n${filter}\n`).catch(() => {})
}

async function batch(lines: readonly string[]): Promise<void> {
  await run(['ip', '-batch', '-'], `${lines.join('\n')}\n`)
}

async function answerOf(helper: Helper, request: string): Promise<string> {
  const answer = await helper.ask(request)
  if (answer !== undefined) return answer
  throw new PrivilegedError('egress-failed', 'the firewall cannot be tested, because python3 could not send packets')
}
