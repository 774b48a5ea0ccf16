/**
 * Relays tunnel datagrams between two addresses, in the kernel. They are rewritten at ingress, before routing and the
 * firewall, and sent out at once. So this host forwards nothing else, `net.ipv4.ip_forward` can stay off, and
 * connection tracking is not involved.
 */
import { findTool, run, runUnchecked } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import type { HostShell } from './host-shell.ts'
import type { RelayPair, RelaySide } from '../verbs.ts'
import { Queue } from '../queues.ts'

/**
 * Magic prefix of bind datagrams, which are for the relay itself and are not forwarded: `SWR` and a version. A member
 * sends them so that the relay learns its source address (`node/network/relay/wire.ts`).
 */
export const RELAY_BIND = 0x53575201

/**
 * Rate limit for datagrams that are not forwarded, and so reach the relay's own sockets. A flood would keep the node
 * busy, and members rarely send bind datagrams.
 */
const MAX_UNRELAYED_PER_SECOND = 1_000

/** This host's route to an address. */
interface Hop {
  device: string
  /** The next hop: the gateway, or the address itself. */
  next: string
  /** The local source address. */
  source: string
}

/** An active relay pair. */
interface Relay {
  pair: RelayPair
  /** The route to each side's peer. */
  hops: [Hop, Hop]
  /** Expiry time, in monotonic ms. */
  endsAt: number
}

/** The name of the table with all relays of a node. */
export function relayTable(owner: string): string {
  return `swarm_relay_${owner}`
}

/** The relays of one node. Every change replaces their nftables table, and concurrent changes are batched. */
export class Relays {
  readonly #table: string
  readonly #shell: HostShell
  readonly #relays = new Map<string, Relay>()
  #totalBytesPerSecond = 0
  #hasTable = false
  /** Bytes relayed by pairs that have ended. */
  #pastBytes = 0
  #loadQueue = new Queue()
  #pendingLoad: Promise<void> | undefined

  constructor(owner: string, shell: HostShell) {
    this.#table = relayTable(owner)
    this.#shell = shell
  }

  async open(pair: RelayPair, totalBytesPerSecond: number): Promise<void> {
    const [first, second] = pair.sides
    const hops: [Hop, Hop] = [await hopTo(first.peer.address), await hopTo(second.peer.address)]
    const previous = this.#relays.get(pair.id)
    this.#relays.set(pair.id, { pair: structuredClone(pair), hops, endsAt: performance.now() + pair.ttlMs })
    this.#totalBytesPerSecond = totalBytesPerSecond
    try {
      await this.#load()
    } catch (error) {
      // Roll back, or the bad pair would make all later loads fail too.
      if (previous === undefined) this.#relays.delete(pair.id)
      else this.#relays.set(pair.id, previous)
      throw error
    }
  }

  async close(id: string): Promise<void> {
    if (this.#relays.delete(id)) await this.#load()
  }

  /** Bytes that all pairs have exchanged so far. */
  async bytes(): Promise<number> {
    await this.#loadQueue.idle()
    return (await this.#readCounters()).reduce((sum, { bytes }) => sum + bytes, this.#pastBytes)
  }

  async #readCounters(): Promise<Array<{ id: string; bytes: number }>> {
    if (!this.#hasTable) return []
    const { stdout } = await runUnchecked(['nft', 'list', 'counters', 'table', 'netdev', this.#table])
    const counters = [...stdout.matchAll(/counter count_([0-9a-z]+) \{\s*packets [0-9]+ bytes ([0-9]+)/g)]
    return counters.map(([, id = '', bytes]) => ({ id, bytes: Number(bytes) }))
  }

  /** Removes the table that an earlier process of this node left behind. */
  async sweep(): Promise<void> {
    if (this.#relays.size > 0 || findTool('nft') === undefined) return
    await runUnchecked(['nft', 'delete', 'table', 'netdev', this.#table])
  }

  #load(): Promise<void> {
    this.#pendingLoad ??= this.#loadQueue.run(async () => {
      this.#pendingLoad = undefined
      const bytesById = new Map((await this.#readCounters()).map(({ id, bytes }) => [id, bytes]))
      const now = performance.now()
      for (const [id, { endsAt }] of this.#relays) if (endsAt <= now) this.#relays.delete(id)
      const relays = [...this.#relays.values()]
      const table = relays.length === 0 ? '' : tableText(this.#table, relays, this.#totalBytesPerSecond, bytesById, now)
      await this.#shell.nft(`table netdev ${this.#table}\ndelete table netdev ${this.#table}\n${table}`)
      this.#hasTable = relays.length > 0
      const hasEnded = ([id]: [string, number]): boolean => !relays.some(({ pair }) => pair.id === id)
      for (const [, bytes] of [...bytesById].filter(hasEnded)) this.#pastBytes += bytes
    })
    return this.#pendingLoad
  }
}

/** The script for the table of all relays. Counters start at their previous values. */
function tableText(
  table: string,
  relays: readonly Relay[],
  totalBytesPerSecond: number,
  bytesById: ReadonlyMap<string, number>,
  now: number
): string {
  const devices = [...new Set(relays.flatMap(({ hops }) => hops.map(({ device }) => device)))]
  const ports = [...new Set(relays.flatMap(({ pair }) => pair.sides.map(({ port }) => port)))]
  const elements = relays.flatMap(({ pair: { id, sides }, endsAt }) =>
    sides.map(({ port, peer }, index) => {
      const seconds = Math.max(1, Math.ceil((endsAt - now) / 1000))
      return `${peer.address} . ${peer.port} . ${port} timeout ${seconds}s : goto from_${id}_${index}`
    })
  )
  const chains = relays.map(({ pair: { id, sides, bytesPerSecond }, hops }) => {
    const [first, second] = sides
    return `  counter count_${id} {
    packets 0 bytes ${bytesById.get(id) ?? 0}
  }
  chain cap_${id} {
    ${rateLimitRule(bytesPerSecond)}
    jump cap
    counter name "count_${id}"
  }
  chain from_${id}_0 {
    jump cap_${id}
    ${forwardRule(second, hops[1])}
  }
  chain from_${id}_1 {
    jump cap_${id}
    ${forwardRule(first, hops[0])}
  }
`
  })
  const ingressChains = devices.map(
    (device, index) => `  chain arriving_${index} {
    type filter hook ingress device "${device}" priority 0; policy accept;
    @th,64,32 != ${RELAY_BIND} ip saddr . udp sport . udp dport vmap @sides
    udp dport { ${ports.join(', ')} } limit rate over ${MAX_UNRELAYED_PER_SECOND}/second drop
  }
`
  )
  return `table netdev ${table} {
  map sides {
    type ipv4_addr . inet_service . inet_service : verdict
    flags timeout
    elements = { ${elements.join(', ')} }
  }
  chain cap {
    ${rateLimitRule(totalBytesPerSecond)}
  }
${chains.join('')}${ingressChains.join('')}}
`
}

/** A bandwidth limit rule. After a pause, nftables allows a burst of one second's bytes. */
function rateLimitRule(bytesPerSecond: number): string {
  return `limit rate over ${Math.ceil(bytesPerSecond)} bytes/second drop`
}

/** The rule that forwards a datagram to a side's peer, from that side's port. */
function forwardRule({ port, peer }: RelaySide, { device, next, source }: Hop): string {
  const ports = `udp sport set ${port} udp dport set ${peer.port}`
  return `${ports} ip saddr set ${source} ip daddr set ${peer.address} fwd ip to ${next} device "${device}"`
}

async function hopTo(address: string): Promise<Hop> {
  const [route] = JSON.parse(await run(['ip', '-j', 'route', 'get', address])) as Array<{
    dev?: string
    gateway?: string
    prefsrc?: string
  }>
  if (route?.dev === undefined || route.prefsrc === undefined)
    throw new PrivilegedError('path-blocked', `this host has no route to ${address}`)
  // Linux drops incoming packets whose source is one of this host's own addresses.
  if (route.dev === 'lo') throw new PrivilegedError('path-blocked', `${address} is this host itself`)
  return { device: route.dev, next: route.gateway ?? address, source: route.prefsrc }
}
