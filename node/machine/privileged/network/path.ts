/**
 * Sends a tunnel's datagrams over paths that the node chooses. WireGuard gets a fixed virtual endpoint for each peer, and
 * rules of nftables translate it to the path in use. They are in the node's own namespace, where the tunnel's UDP socket
 * is. Setting real endpoints would not work: WireGuard follows the address from which the peer's last packet came, which
 * undoes a choice within milliseconds.
 *
 * What leaves is translated before connection tracking, and what arrives after the firewall. So firewalls, routers and
 * rp_filter see ordinary datagrams of an ordinary socket.
 */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { networkInterfaces } from 'node:os'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import {
  elementsOf,
  elementsText,
  type Endpoint,
  FAMILIES,
  type Family,
  familyOf,
  type PathEnd,
  type PathRules,
  removalText,
  tableText,
  VIRTUAL_PORT
} from './path-rules.ts'
import { KeyedQueue } from '../queues.ts'
import type { TunnelPath } from '../verbs.ts'

/**
 * Ranges of virtual addresses, the best one first. A datagram needs a route to its virtual address before the rules see
 * it. The first range of each family is meant for benchmarks, and a host's default route covers it. A host without one
 * always has a route to 127.0.0.0/8.
 */
const VIRTUAL_RANGES: Record<Family, string[]> = { 4: ['198.18.', '127.18.'], 6: ['2001:2::'] }

/** How often the addresses of this host are looked at, ms. It takes 0.1 ms. */
const WATCH_MS = 1_000

/** The paths of one job. */
export interface JobPaths {
  /** By the hex form of the peers' keys. */
  peers: ReadonlyMap<string, TunnelPath>
  /** Whether datagrams of WireGuard from all other addresses are dropped. */
  isStrict: boolean
}

/** The paths of one job. The rules match the job's own UDP port, so two jobs can use the same virtual addresses. */
export class Paths {
  readonly #names: Names
  readonly #port: number
  readonly #nft: (script: string) => Promise<void>
  readonly #numbers = new Map<string, number>()
  readonly #queues = new KeyedQueue()
  #rules: PathRules | undefined
  #loaded: JobPaths = { peers: new Map(), isStrict: false }
  /** The addresses of this host for which the paths were loaded. */
  #addresses = ownAddresses()
  #watch: NodeJS.Timeout | undefined

  /** @param nft runs a script of nft in the node's own namespace */
  constructor(names: Names, listenPort: number, nft: (script: string) => Promise<void>) {
    this.#names = names
    this.#port = listenPort
    this.#nft = nft
  }

  /** Loads the job's rules, which have no paths yet. Idempotent. */
  async open(probePort: number): Promise<void> {
    if (this.#rules?.probePort === probePort) return
    const ranges = FAMILIES.map(async (family) => await routedRange(family))
    const [ipv4, ipv6] = await Promise.all(ranges)
    const rules = { port: this.#port, probePort, virtual: { 4: ipv4, 6: ipv6 } }
    await this.#nft(`${removalText(this.#names)}${tableText(this.#names, rules)}`)
    this.#rules = rules
    this.#watch ??= setInterval(() => this.#followAddresses(), WATCH_MS).unref()
  }

  /** The virtual endpoint of a peer. It depends on the family of the path alone. */
  endpointOf(key: string, { to }: TunnelPath): Endpoint {
    const family = familyOf(to.address)
    const address = this.#virtual(key, family)
    if (address !== undefined) return { address, port: VIRTUAL_PORT }
    if (this.#rules === undefined) throw new PrivilegedError('bad-argument', 'openPaths comes before the first path')
    throw new PrivilegedError('path-blocked', `this host has no default route for IPv${family}, which a path needs`)
  }

  /** Replaces all paths of the job in one step. */
  async apply(paths: JobPaths): Promise<void> {
    if (this.#rules === undefined && paths.peers.size === 0) return
    for (const [key, path] of paths.peers) this.endpointOf(key, path)
    await this.#queues.run('', () => this.#load(paths))
  }

  /** Removes the rules. */
  async close(): Promise<void> {
    this.abandon()
    if (this.#rules === undefined) return
    await this.#queues.run('', () => this.#nft(removalText(this.#names)))
    this.#rules = undefined
  }

  /** Leaves the rules to whoever removes the job. */
  abandon(): void {
    clearInterval(this.#watch)
  }

  async #load(paths: JobPaths): Promise<void> {
    this.#addresses = ownAddresses()
    const ends = [...paths.peers].flatMap(([key, path]) =>
      FAMILIES.map(async (family) => await pathEnd(path, family, this.#virtual(key, family)))
    )
    const elements = elementsOf((await Promise.all(ends)).filter((end) => end !== undefined))
    if (paths.isStrict) elements.set('strict', [String(this.#port)])
    await this.#nft(elementsText(this.#names, elements))
    this.#loaded = paths
  }

  /** Loads the paths again if the addresses of this host have changed, since the rules contain some of them. */
  #followAddresses(): void {
    if (ownAddresses() === this.#addresses) return
    void this.#queues.run('', () => this.#load(this.#loaded)).catch(() => {})
  }

  #virtual(key: string, family: Family): string | undefined {
    const number = this.#numbers.get(key) ?? this.#numbers.size + 1
    this.#numbers.set(key, number)
    const range = this.#rules?.virtual[family]
    return range === undefined ? undefined : virtualAddress(range, number)
  }
}

/** The virtual address of a job's n-th peer. */
export function virtualAddress(range: string, number: number): string {
  return range.includes(':') ? `${range}${number.toString(16)}` : `${range}${number >> 8}.${number & 255}`
}

/**
 * The path of a peer in one family. In the other family than that of the path it leads to the first candidate: WireGuard
 * follows the peer there as long as its packets come that way, since a datagram cannot change its family.
 */
async function pathEnd(path: TunnelPath, family: Family, virtual: string | undefined): Promise<PathEnd | undefined> {
  const all = [path.to, ...path.candidates].filter(({ address }) => familyOf(address) === family)
  const [to, ...candidates] = all
  if (to === undefined || virtual === undefined) return undefined
  return { virtual, to, source: await sourceTowards(to), candidates }
}

/** The addresses of all links of this host that are up, as one text. */
function ownAddresses(): string {
  return Object.values(networkInterfaces())
    .flatMap((infos) => infos?.map(({ address }) => address) ?? [])
    .join()
}

/** The first range of virtual addresses to which this host has a route. */
async function routedRange(family: Family): Promise<string | undefined> {
  for (const range of VIRTUAL_RANGES[family]) {
    if ((await sourceTowards({ address: virtualAddress(range, 1), port: VIRTUAL_PORT })) !== undefined) return range
  }
  return undefined
}

/**
 * The address from which this host sends to another one, or undefined if it has no route. The routing table is asked by
 * connecting a UDP socket, which sends nothing.
 */
export async function sourceTowards({ address, port }: Endpoint): Promise<string | undefined> {
  await using socket = createSocket(`udp${familyOf(address)}`)
  try {
    socket.connect(port, address)
    await once(socket, 'connect')
    return socket.address().address
  } catch {
    return undefined
  }
}
