/**
 * The resources that providers offer. Nodes with the same class and region share one template, from which each node's
 * settings are derived.
 */
import { advertKeys, lookupKeys, subscriptionTopics } from '../../../protocol/advert/keys.ts'
import { advertMismatch } from '../../../protocol/fit/advert.ts'
import { udpNotes, type UdpReport } from '../../../protocol/fit/udp.ts'
import { needsProblem } from '../../../protocol/provider/bidding/offer.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { Requirements, ResourceAdvert, UdpReach, UnitOffer } from '../../../protocol/messages/messages.ts'
import { REGIONS } from '../net/latency.ts'
import { RESERVATIONS } from '../net/relays.ts'
import { UDP_REACHES } from '../net/routes.ts'
import type { World } from '../part.ts'
import type { NodeClass } from '../scenario/scenario.ts'
import { MAX_TERM_MS } from '../workload/jobs.ts'
import { SWARM_VERSION } from './version.ts'

/** The template shared by the providers of one class and region. */
export interface ProviderKind {
  settings: ProviderSettings
  advert: ResourceAdvert
  keys: readonly string[]
  topics: readonly string[]
}

const VERSIONS = { swarm: SWARM_VERSION, ray: '2.60.0', python: '3.11.2', arch: 'x64' }
const CPUS_PER_UNIT = 8
const MEMORY_PER_UNIT_MIB = 65_536

type OfferWorld = Pick<World, 'scenario' | 'classOf' | 'region' | 'udp' | 'hasRouters'>

/** The offers of all nodes. A class without GPUs offers nothing. */
export class Offers {
  #world: OfferWorld
  #kinds = new Map<number, ProviderKind>()
  /** The number of relays that each provider can use. */
  #relayCount: number
  /** Nodes that have stopped offering their GPUs. */
  #withdrawn = new Set<number>()

  constructor(world: OfferWorld) {
    this.#world = world
    this.#relayCount = Math.min(RESERVATIONS, world.udp.filter((udp) => udp === 0).length)
  }

  /** Stops a node from offering its GPUs. */
  withdraw(node: number): void {
    this.#withdrawn.add(node)
  }

  /** Undoes `withdraw`, for when a new identity replaces the node. */
  restore(node: number): void {
    this.#withdrawn.delete(node)
  }

  /** A node's provider template, or undefined if it offers nothing. */
  kindOf(node: number): ProviderKind | undefined {
    if (this.#withdrawn.has(node)) return undefined
    const { classOf, region, scenario, udp, hasRouters } = this.#world
    const index = classOf[node] as number
    const cacheKey = (index * UDP_REACHES.length + (udp[node] as number)) * 65_536 + (region[node] as number)
    const cached = this.#kinds.get(cacheKey)
    if (cached !== undefined) return cached
    const nodeClass = scenario.population[index]
    if (nodeClass?.gpu === undefined) return undefined
    // In a network without NAT, providers do not report UDP reachability.
    const reach = hasRouters ? { udp: UDP_REACHES[udp[node] as number] as UdpReach, relays: this.#relayCount } : {}
    const regionName = REGIONS[region[node] as number] ?? `region-${region[node]}`
    const kind = createProviderKind(nodeClass, regionName, reach)
    this.#kinds.set(cacheKey, kind)
    return kind
  }

  keysOf(node: number): readonly string[] {
    return this.kindOf(node)?.keys ?? []
  }

  /** A node's provider settings. A node without GPUs gets `offering: false`. */
  settingsOf(node: number, self: string): ProviderSettings {
    // In a network with NAT (`hasRouters`), use public addresses: private ones from different home networks would look
    // like a single LAN.
    const firstOctet = this.#world.hasRouters ? 45 : 10
    const addrs = [`/ip4/${firstOctet}.${(node >> 16) & 255}.${(node >> 8) & 255}.${node & 255}/tcp/4001/p2p/${self}`]
    const kind = this.kindOf(node)
    if (kind === undefined) return { ...NOT_OFFERING, name: self, addrs }
    const units = kind.settings.units.map((unit, at) => ({ ...unit, unit: `GPU-${node}-${at}` }))
    return { ...kind.settings, units, name: self, addrs, maxOrphanMs: 0 }
  }

  lookupKeys(needs: Requirements): string[] {
    return lookupKeys(needs)
  }

  /** Returns a predicate for whether a node's advert satisfies the requirements. */
  fits(needs: Requirements): (node: number) => boolean {
    return this.#memoizeByKind(({ advert }) => advertMismatch(needs, advert) === undefined)
  }

  /** Returns a predicate for whether an idle provider would bid on an offer received by gossip. */
  wouldBid(needs: Requirements): (node: number) => boolean {
    return this.#memoizeByKind(({ settings }) => needsProblem(settings, needs) === undefined)
  }

  /** Builds a node predicate that runs `test` only once per provider kind. It is false for nodes that offer nothing. */
  #memoizeByKind(test: (kind: ProviderKind) => boolean): (node: number) => boolean {
    const results = new Map<ProviderKind, boolean>()
    return (node) => {
      const kind = this.kindOf(node)
      if (kind === undefined) return false
      const cached = results.get(kind)
      if (cached !== undefined) return cached
      const passes = test(kind)
      results.set(kind, passes)
      return passes
    }
  }
}

const NOT_OFFERING: ProviderSettings = {
  offering: false,
  units: [],
  region: '',
  name: '',
  priceMicroPerGpuHour: 0,
  allow: ['*'],
  maxTermMs: MAX_TERM_MS,
  maxArchiveBytes: 1_000_000_000,
  diskMib: 100_000,
  versions: VERSIONS,
  addrs: [],
  runtimeMissing: '',
  notes: {}
}

function createProviderKind({ gpu }: NodeClass, region: string, reach: UdpReport): ProviderKind {
  const { model = '', vramMib = 0, units: count = 0, microPerGpuHour = 0 } = gpu ?? {}
  const units: UnitOffer[] = Array.from({ length: count }, (_, at) => ({
    unit: `GPU-${at}`,
    model: model.toLowerCase(),
    vramMib,
    memoryGb: Math.round(vramMib / 1024),
    claimed: false,
    cpus: CPUS_PER_UNIT,
    memoryMib: MEMORY_PER_UNIT_MIB
  }))
  const settings = {
    ...NOT_OFFERING,
    ...reach,
    offering: true,
    units,
    region,
    priceMicroPerGpuHour: microPerGpuHour
  }
  const { diskMib, versions } = settings
  const description = { name: '', region, units, diskMib, priceMicroPerGpuHour: microPerGpuHour, versions }
  const advert: ResourceAdvert = {
    type: 'resourceAdvert',
    seq: 1,
    ...description,
    freeUnits: count,
    addrs: [],
    ttlMs: 600_000,
    notes: udpNotes(reach)
  }
  return { settings, advert, keys: advertKeys(advert), topics: subscriptionTopics(advert) }
}
