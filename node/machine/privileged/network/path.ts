/**
 * Sends a tunnel's datagrams over paths that the node chooses. WireGuard gets a fixed virtual endpoint for each peer,
 * and nftables rules translate it to the active path. The rules are in the node's own namespace, where the tunnel's UDP
 * socket is. Setting real endpoints would not work: WireGuard roams to the source of the peer's last packet, which
 * undoes a choice within milliseconds.
 *
 * Outgoing packets are translated before connection tracking, and incoming ones after the firewall. So firewalls, NATs
 * and rp_filter see ordinary datagrams of an ordinary socket.
 */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { networkInterfaces } from 'node:os'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import {
  elementsOf,
  setElementsScript,
  type Endpoint,
  FAMILIES,
  type Family,
  familyOf,
  type PeerPath,
  type PathRules,
  deleteTableScript,
  pathTableScript,
  VIRTUAL_PORT
} from './path-rules.ts'
import { KeyedQueue } from '../queues.ts'
import type { TunnelPath } from '../verbs.ts'

/**
 * Prefixes of virtual addresses, in order of preference. A datagram needs a route to its virtual address before the
 * rules see it. The first range of each family is reserved for benchmarks, and a host's default route covers it. A host
 * without a default route still has one to 127.0.0.0/8.
 */
const VIRTUAL_RANGES: Record<Family, string[]> = { 4: ['198.18.', '127.18.'], 6: ['2001:2::'] }

/** Interval for polling this host's addresses. A poll takes 0.1 ms. */
const WATCH_MS = 1_000

/** The paths of one job. */
export interface JobPaths {
  /** Each peer's path, keyed by its public key in hex. */
  peers: ReadonlyMap<string, TunnelPath>
  /** Whether WireGuard datagrams from all other addresses are dropped. */
  isStrict: boolean
}

/**
 * Manages the nftables rules for one job's paths. They match the job's own UDP port, so two jobs can use the same
 * virtual addresses.
 */
export class TunnelPaths {
  readonly #names: Names
  readonly #port: number
  readonly #nft: (script: string) => Promise<void>
  readonly #peerIndexes = new Map<string, number>()
  readonly #queues = new KeyedQueue()
  #rules: PathRules | undefined
  #loaded: JobPaths = { peers: new Map(), isStrict: false }
  /** The addresses of this host for which the paths were loaded. */
  #addresses = ownAddresses()
  #watchTimer: NodeJS.Timeout | undefined

  /** @param nft runs an nft script in the node's own namespace */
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
    await this.#nft(`${deleteTableScript(this.#names)}${pathTableScript(this.#names, rules)}`)
    this.#rules = rules
    this.#watchTimer ??= setInterval(() => this.#reloadIfAddressesChanged(), WATCH_MS).unref()
  }

  /** The virtual endpoint of a peer. It changes only with the path's address family. */
  endpointOf(key: string, { to }: TunnelPath): Endpoint {
    const family = familyOf(to.address)
    const address = this.#virtualAddressOf(key, family)
    if (address !== undefined) return { address, port: VIRTUAL_PORT }
    if (this.#rules === undefined) throw new PrivilegedError('bad-argument', 'openPaths comes before the first path')
    throw new PrivilegedError('path-blocked', `this host has no default route for IPv${family}, which a path needs`)
  }

  /** Replaces all of the job's paths atomically. */
  async apply(paths: JobPaths): Promise<void> {
    if (this.#rules === undefined && paths.peers.size === 0) return
    for (const [key, path] of paths.peers) this.endpointOf(key, path)
    await this.#queues.run('', () => this.#load(paths))
  }

  /** Removes the rules. */
  async close(): Promise<void> {
    this.abandon()
    if (this.#rules === undefined) return
    await this.#queues.run('', () => this.#nft(deleteTableScript(this.#names)))
    this.#rules = undefined
  }

  /** Stops watching addresses, but leaves the rules for the job's teardown to remove. */
  abandon(): void {
    clearInterval(this.#watchTimer)
  }

  async #load(paths: JobPaths): Promise<void> {
    this.#addresses = ownAddresses()
    const ends = [...paths.peers].flatMap(([key, path]) =>
      FAMILIES.map(async (family) => await pathEnd(path, family, this.#virtualAddressOf(key, family)))
    )
    const elements = elementsOf((await Promise.all(ends)).filter((end) => end !== undefined))
    if (paths.isStrict) elements.set('strict', [String(this.#port)])
    await this.#nft(setElementsScript(this.#names, elements))
    this.#loaded = paths
  }

  /** Loads the paths again if the addresses of this host have changed, since the rules contain some of them. */
  #reloadIfAddressesChanged(): void {
    if (ownAddresses() === this.#addresses) return
    void this.#queues.run('', () => this.#load(this.#loaded)).catch(() => {})
  }

  #virtualAddressOf(key: string, family: Family): string | undefined {
    const peerIndex = this.#peerIndexes.get(key) ?? this.#peerIndexes.size + 1
    this.#peerIndexes.set(key, peerIndex)
    const range = this.#rules?.virtual[family]
    return range === undefined ? undefined : virtualAddress(range, peerIndex)
  }
}

/** The virtual address of a job's n-th peer. */
export function virtualAddress(range: string, peerIndex: number): string {
  return range.includes(':') ? `${range}${peerIndex.toString(16)}` : `${range}${peerIndex >> 8}.${peerIndex & 255}`
}

/**
 * A peer's path in one address family. If the active path uses the other family, this is the first candidate: a
 * datagram cannot change its family, and WireGuard replies in the family of the peer's last packet.
 */
async function pathEnd(path: TunnelPath, family: Family, virtual: string | undefined): Promise<PeerPath | undefined> {
  const endpoints = [path.to, ...path.candidates].filter(({ address }) => familyOf(address) === family)
  const [to, ...candidates] = endpoints
  if (to === undefined || virtual === undefined) return undefined
  return { virtual, to, source: await sourceTowards(to), candidates }
}

/** The addresses of this host's active interfaces, joined into one string for comparison. */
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
 * The local source address for a destination, or undefined if there is no route. Looks up the route by connecting a UDP
 * socket, which sends nothing.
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
