/**
 * Connects a job to the internet. A veth pair links its namespace to the node's, with addresses from the benchmarking
 * range (198.18.0.0/15), which no real network uses. A per-job nftables table on the host lets packets through to the
 * internet. It filters by destination address only, so DNS names and redirects cannot bypass it. IPv4 only.
 */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { run, runUnchecked, runIn } from '../host/command.ts'
import {
  COUNT_RULES,
  GUARD_TABLE,
  guardRules,
  hostLink,
  hostRules,
  INSIDE_LINK,
  insideLinkCommands,
  insideRules,
  blockUplinkRules,
  type LinkAddresses
} from './egress-rules.ts'
import { PrivilegedError } from '../error.ts'
import { type Names, namesOf } from '../names.ts'

/**
 * The number of address pairs in 198.18.0.0/15, and how many of them are reserved for the virtual endpoints of
 * WireGuard tunnels.
 */
const PAIR_COUNT = 65_536
const VIRTUAL_PAIRS = 256
/**
 * A host with more routes than this is an internet core router, whose routing table does not distinguish local networks
 * from the internet.
 */
const MAX_OWN_ROUTES = 4_096

/** A job's link to the internet. */
export interface EgressLink extends LinkAddresses {
  /** The host's own networks, besides `FORBIDDEN_RANGES`. The DNS forwarder must not return addresses in them. */
  own: string[]
  /** If false, this kernel cannot count open connections, and only the rate of new ones is limited. */
  canCount: boolean
}

/** Bytes that a job has exchanged with the internet, IP headers included. */
export interface EgressUsage {
  sentBytes: number
  receivedBytes: number
}

/** The host's IPv4 routing table. */
export interface Routes {
  /** Interfaces of the default routes. */
  wan: string[]
  /** Destinations of all other routes: the host's own networks. */
  own: string[]
}

/** Throws if this host cannot create a job's link and rules. Changes nothing: the rules are checked but not loaded. */
export async function checkEgress({ wan, own }: Routes): Promise<void> {
  for (const link of wan) writeForwarding(link, readForwarding(link))
  const names = namesOf('probe', '0'.repeat(10), '/')
  await run(
    ['nft', '-c', '-f', '-'],
    hostRules(names, { ...addressPairAt(0), wan, own, canCount: false }) + guardRules(wan)
  )
}

/** Whether this kernel can count open connections (nft_connlimit). Changes nothing. */
export async function canCountConnections(): Promise<boolean> {
  return (await runUnchecked(['nft', '-c', '-f', '-'], COUNT_RULES)).code === 0
}

/**
 * Creates a job's link and its rules. Calls `record` first, so that the link is recorded before it exists. Throws
 * `egress-failed`.
 */
export async function openEgress(names: Names, record: () => Promise<void>): Promise<EgressLink> {
  const [{ wan, own }, canCount] = await Promise.all([readHostRoutes(), canCountConnections()])
  const pair = await findFreeAddressPair(names)
  await record()
  const link = hostLink(names.name)
  const peer = ['peer', 'name', INSIDE_LINK, 'netns', names.namespace] as const
  await run(['ip', 'link', 'add', link, 'type', 'veth', ...peer])
  await run(['nft', '-f', '-'], hostRules(names, { ...pair, wan, own, canCount }))
  const lines = [`link set ${link} addrgenmode none`, `addr add ${pair.host}/31 dev ${link}`, `link set ${link} up`]
  await run(['ip', '-batch', '-'], `${lines.join('\n')}\n`)
  hardenLink(link)
  await startForwarding(wan)
  await runIn(names.namespacePath, ['nft', '-f', '-'], insideRules(pair))
  const insideCommands = [`link set ${INSIDE_LINK} addrgenmode none`, ...insideLinkCommands(pair)]
  await runIn(names.namespacePath, ['ip', '-batch', '-'], `${insideCommands.join('\n')}\n`)
  return { ...pair, own, canCount }
}

/** Blocks further addresses for a job, and cuts the connections that it has to them. */
export async function forbidAddresses(names: Names, addresses: readonly string[]): Promise<void> {
  await run(['nft', '-f', '-'], blockUplinkRules(names, addresses))
}

/**
 * Sets the job's mesh address as the source address of its default route. Ray and Gloo advertise that address, so the
 * other members must be able to reach it. Packets get the link's address as they leave the job (see `insideRules`).
 */
export async function preferMeshAddress(names: Names, link: LinkAddresses, address: string): Promise<void> {
  const route = `route replace default via ${link.host} dev ${INSIDE_LINK} src ${address}\n`
  await runIn(names.namespacePath, ['ip', '-batch', '-'], route)
}

/**
 * Removes the host's end of the link and its rules. The job's end disappears with it. Idempotent, and needs nothing but
 * the names.
 */
export async function closeEgress({ name, table }: Pick<Names, 'name' | 'table'>): Promise<void> {
  await runUnchecked(['ip', 'link', 'del', hostLink(name)])
  await runUnchecked(['nft', 'delete', 'table', 'ip', table])
  await stopForwarding()
}

/** Reads how much a job has sent to the internet and received from it. */
export async function egressUsage({ table }: Names): Promise<EgressUsage> {
  const text = await run(['nft', 'list', 'counters', 'table', 'ip', table])
  const bytes = (counter: string): number =>
    Number(new RegExp(`counter ${counter} \\{[^}]*bytes ([0-9]+)`).exec(text)?.[1] ?? 0)
  return { sentBytes: bytes('sent'), receivedBytes: bytes('received') }
}

/** Reads the host's routes. Throws `egress-failed` if the host has no internet to share. */
export async function readHostRoutes(): Promise<Routes> {
  const rows = JSON.parse(await run(['ip', '-j', '-4', 'route', 'show'])) as Array<{ dst: string; dev?: string }>
  const wan = [...new Set(rows.flatMap(({ dst, dev }) => (dst === 'default' && dev !== undefined ? [dev] : [])))]
  const own = [...new Set(rows.flatMap(({ dst }) => (dst === 'default' ? [] : [dst])))]
  if (wan.length === 0)
    throw new PrivilegedError('egress-failed', 'this host has no default route, so it has no internet to share')
  if (own.length > MAX_OWN_ROUTES)
    throw new PrivilegedError('egress-failed', `this host has ${own.length} routes of its own: too many for a filter`)
  return { wan, own }
}

/** Finds a pair of addresses that is free on this host. It starts at a hash of the job's name. */
export async function findFreeAddressPair({ owner, name }: Pick<Names, 'owner' | 'name'>): Promise<LinkAddresses> {
  const text = await run(['ip', '-j', '-4', 'addr', 'show'])
  const taken = new Set([...text.matchAll(/"local":"([0-9.]+)"/g)].map((match) => match[1]))
  const first = createHash('sha256').update(`swarm/egress/v1|${owner}|${name}`).digest().readUInt16BE(0)
  const count = PAIR_COUNT - VIRTUAL_PAIRS
  for (let step = 0; step < count; step++) {
    const pair = addressPairAt(VIRTUAL_PAIRS + ((first + step) % count))
    if (!taken.has(pair.host) && !taken.has(pair.job)) return pair
  }
  throw new PrivilegedError('egress-failed', 'every address of 198.18.0.0/15 is taken on this host')
}

function addressPairAt(index: number): LinkAddresses {
  const address = (offset: number): string => `198.${18 + (offset >> 16)}.${(offset >> 8) & 255}.${offset & 255}`
  return { host: address(2 * index), job: address(2 * index + 1) }
}

/** Makes the host's end of the link accept only packets from the job's address, and send and accept no redirects. */
export function hardenLink(link: string, changes: Record<string, number> = {}): void {
  const settings = { forwarding: 1, rp_filter: 1, accept_redirects: 0, send_redirects: 0, proxy_arp: 0, ...changes }
  for (const [name, value] of Object.entries(settings))
    writeSysctl(`/proc/sys/net/ipv4/conf/${link}/${name}`, String(value))
}

/**
 * Turns on forwarding for the interfaces of the default routes, since replies from the internet arrive there. Where it
 * was off, it is turned on for jobs only: the guard table, which is loaded first, drops all other forwarded traffic.
 */
async function startForwarding(wan: readonly string[]): Promise<void> {
  const nonForwardingLinks = wan.filter((link) => readForwarding(link) === '0')
  if (nonForwardingLinks.length === 0) return
  await run(['nft', '-f', '-'], guardRules(nonForwardingLinks))
  for (const link of nonForwardingLinks) writeForwarding(link, '1')
}

/** Once the host's last job link is gone, undoes `startForwarding` and removes the guard table. */
async function stopForwarding(): Promise<void> {
  const guard = await runUnchecked(['nft', 'list', 'set', 'ip', GUARD_TABLE, 'forwarded'])
  if (guard.code !== 0) return
  const links = await run(['ip', '-o', 'link', 'show'])
  if (/^[0-9]+: swe[0-9a-f]{10}[@:]/m.test(links)) return
  const elements = /elements = \{([^}]*)\}/.exec(guard.stdout)?.[1] ?? ''
  for (const [, link = ''] of elements.matchAll(/"([^"]+)"/g)) {
    try {
      writeForwarding(link, '0')
    } catch {
      // The interface is gone, and its setting with it.
    }
  }
  await runUnchecked(['nft', 'delete', 'table', 'ip', GUARD_TABLE])
}

export function readForwarding(link: string): string {
  return readFileSync(forwardingFile(link), 'utf8').trim()
}

function writeForwarding(link: string, value: string): void {
  writeSysctl(forwardingFile(link), value)
}

function forwardingFile(link: string): string {
  return `/proc/sys/net/ipv4/conf/${link}/forwarding`
}

function writeSysctl(file: string, value: string): void {
  try {
    writeFileSync(file, value)
  } catch (cause) {
    throw new PrivilegedError(
      'egress-failed',
      `${file} cannot be written (in a container: mount /proc/sys writable)`,
      cause
    )
  }
}
