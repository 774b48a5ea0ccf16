/**
 * Passes the datagrams of tunnels on between two addresses, in the kernel. They are rewritten as they arrive, before
 * routing and the firewall, and sent on at once. So this host forwards nothing else, `net.ipv4.ip_forward` can stay off,
 * and connection tracking has no part in it.
 */
import { findTool, run, runAny } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import type { HostShell } from './host-shell.ts'
import type { RelayPair, RelaySide } from '../verbs.ts'
import { Queue } from '../queues.ts'

/**
 * First bytes of datagrams that are for the relay itself and are not passed on: `SWR` and a version. With them a member
 * shows from where its datagrams come (`node/network/relay/wire.ts`).
 */
export const RELAY_BIND = 0x53575201

/** Datagrams of others that reach the relay's own sockets. A flood would keep the node busy, and members bind seldom. */
const MAX_OTHERS_PER_SECOND = 1_000

/** How this host sends to an address. */
interface Hop {
  device: string
  /** The router on the way, or the address itself. */
  next: string
  /** The address of this host from which it sends. */
  source: string
}

/** A pair as the rules have it. */
interface Relay {
  pair: RelayPair
  /** The way to the peer of each side. */
  hops: [Hop, Hop]
  /** When it ends by itself, in monotonic ms. */
  endsAt: number
}

/** The name of the table with all relays of a node. */
export function relayTable(owner: string): string {
  return `swarm_relay_${owner}`
}

/** The relays of one node. Every change replaces their table, and changes that come at the same time share one. */
export class Relays {
  readonly #table: string
  readonly #shell: HostShell
  readonly #relays = new Map<string, Relay>()
  #totalBytesPerSecond = 0
  #hasTable = false
  /** What pairs have exchanged that have ended. */
  #pastBytes = 0
  #loading = new Queue()
  #pending: Promise<void> | undefined

  constructor(owner: string, shell: HostShell) {
    this.#table = relayTable(owner)
    this.#shell = shell
  }

  async open(pair: RelayPair, totalBytesPerSecond: number): Promise<void> {
    const [first, second] = pair.sides
    const hops: [Hop, Hop] = [await hopTo(first.peer.address), await hopTo(second.peer.address)]
    const before = this.#relays.get(pair.id)
    this.#relays.set(pair.id, { pair: structuredClone(pair), hops, endsAt: performance.now() + pair.ttlMs })
    this.#totalBytesPerSecond = totalBytesPerSecond
    try {
      await this.#load()
    } catch (error) {
      // Otherwise it would keep all later changes from being loaded, too.
      if (before === undefined) this.#relays.delete(pair.id)
      else this.#relays.set(pair.id, before)
      throw error
    }
  }

  async close(id: string): Promise<void> {
    if (this.#relays.delete(id)) await this.#load()
  }

  /** Bytes that all pairs have exchanged so far. */
  async bytes(): Promise<number> {
    await this.#loading.idle()
    return (await this.#counted()).reduce((sum, { bytes }) => sum + bytes, this.#pastBytes)
  }

  async #counted(): Promise<Array<{ id: string; bytes: number }>> {
    if (!this.#hasTable) return []
    const { stdout } = await runAny(['nft', 'list', 'counters', 'table', 'netdev', this.#table])
    const counters = [...stdout.matchAll(/counter count_([0-9a-z]+) \{\s*packets [0-9]+ bytes ([0-9]+)/g)]
    return counters.map(([, id = '', bytes]) => ({ id, bytes: Number(bytes) }))
  }

  /** Removes what an earlier process of this node has left. */
  async sweep(): Promise<void> {
    if (this.#relays.size > 0 || findTool('nft') === undefined) return
    await runAny(['nft', 'delete', 'table', 'netdev', this.#table])
  }

  #load(): Promise<void> {
    this.#pending ??= this.#loading.run(async () => {
      this.#pending = undefined
      const used = new Map((await this.#counted()).map(({ id, bytes }) => [id, bytes]))
      const now = performance.now()
      for (const [id, { endsAt }] of this.#relays) if (endsAt <= now) this.#relays.delete(id)
      const relays = [...this.#relays.values()]
      const table = relays.length === 0 ? '' : tableText(this.#table, relays, this.#totalBytesPerSecond, used, now)
      await this.#shell.nft(`table netdev ${this.#table}\ndelete table netdev ${this.#table}\n${table}`)
      this.#hasTable = relays.length > 0
      const isOver = ([id]: [string, number]): boolean => !relays.some(({ pair }) => pair.id === id)
      for (const [, bytes] of [...used].filter(isOver)) this.#pastBytes += bytes
    })
    return this.#pending
  }
}

/** The table of all relays. The counters begin with what was counted before. */
function tableText(
  table: string,
  relays: readonly Relay[],
  totalBytesPerSecond: number,
  used: ReadonlyMap<string, number>,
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
    packets 0 bytes ${used.get(id) ?? 0}
  }
  chain cap_${id} {
    ${capText(bytesPerSecond)}
    jump cap
    counter name "count_${id}"
  }
  chain from_${id}_0 {
    jump cap_${id}
    ${onwardText(second, hops[1])}
  }
  chain from_${id}_1 {
    jump cap_${id}
    ${onwardText(first, hops[0])}
  }
`
  })
  const arriving = devices.map(
    (device, index) => `  chain arriving_${index} {
    type filter hook ingress device "${device}" priority 0; policy accept;
    @th,64,32 != ${RELAY_BIND} ip saddr . udp sport . udp dport vmap @sides
    udp dport { ${ports.join(', ')} } limit rate over ${MAX_OTHERS_PER_SECOND}/second drop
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
    ${capText(totalBytesPerSecond)}
  }
${chains.join('')}${arriving.join('')}}
`
}

/** After a pause, nftables lets the bytes of one second pass at once. */
function capText(bytesPerSecond: number): string {
  return `limit rate over ${Math.ceil(bytesPerSecond)} bytes/second drop`
}

/** Sends a datagram on to the peer of a side, from that side's port. */
function onwardText({ port, peer }: RelaySide, { device, next, source }: Hop): string {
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
  // What comes in from outside with an address of this host as its source is dropped by Linux.
  if (route.dev === 'lo') throw new PrivilegedError('path-blocked', `${address} is this host itself`)
  return { device: route.dev, next: route.gateway ?? address, source: route.prefsrc }
}
