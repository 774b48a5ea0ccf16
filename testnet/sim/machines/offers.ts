/**
 * What providers offer. Nodes of the same class and region share one description, from which each gets its own
 * settings.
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

/** What the providers of one class and region have in common. */
export interface ProviderKind {
  settings: ProviderSettings
  advert: ResourceAdvert
  keys: readonly string[]
  topics: readonly string[]
}

const VERSIONS = { swarm: '0.1.0', ray: '2.60.0', python: '3.11.2', arch: 'x64' }
const CPUS_PER_UNIT = 8
const MEMORY_PER_UNIT_MIB = 65_536

type OfferWorld = Pick<World, 'scenario' | 'classOf' | 'region' | 'udp' | 'hasRouters'>

/** The offers of all nodes. A class without GPUs offers nothing. */
export class Offers {
  #world: OfferWorld
  #kinds = new Map<number, ProviderKind>()
  /** Relays that each provider can use. */
  #relays: number
  /** Nodes that have stopped offering their GPUs. */
  #withdrawn = new Set<number>()

  constructor(world: OfferWorld) {
    this.#world = world
    this.#relays = Math.min(RESERVATIONS, world.udp.filter((udp) => udp === 0).length)
  }

  /** Makes a node offer nothing. */
  withdraw(node: number): void {
    this.#withdrawn.add(node)
  }

  /** Makes a node offer what its class has again, because another owner has taken its place. */
  restore(node: number): void {
    this.#withdrawn.delete(node)
  }

  /** What a node offers; undefined if nothing. */
  kindOf(node: number): ProviderKind | undefined {
    if (this.#withdrawn.has(node)) return undefined
    const { classOf, region, scenario, udp, hasRouters } = this.#world
    const index = classOf[node] as number
    const number = (index * UDP_REACHES.length + (udp[node] as number)) * 65_536 + (region[node] as number)
    const known = this.#kinds.get(number)
    if (known !== undefined) return known
    const own = scenario.population[index]
    if (own?.gpu === undefined) return undefined
    // In a network without routers nobody says anything about UDP, as before there were any.
    const reach = hasRouters ? { udp: UDP_REACHES[udp[node] as number] as UdpReach, relays: this.#relays } : {}
    const kind = kindOf(own, REGIONS[region[node] as number] ?? `region-${region[node]}`, reach)
    this.#kinds.set(number, kind)
    return kind
  }

  keysOf(node: number): readonly string[] {
    return this.kindOf(node)?.keys ?? []
  }

  /** A node's provider settings. For a node without GPUs they say that it offers nothing. */
  settingsOf(node: number, self: string): ProviderSettings {
    // Private addresses of different homes would look like those of one local network.
    const first = this.#world.hasRouters ? 45 : 10
    const addrs = [`/ip4/${first}.${(node >> 16) & 255}.${(node >> 8) & 255}.${node & 255}/tcp/4001/p2p/${self}`]
    const kind = this.kindOf(node)
    if (kind === undefined) return { ...NOT_OFFERING, name: self, addrs }
    const units = kind.settings.units.map((unit, at) => ({ ...unit, unit: `GPU-${node}-${at}` }))
    return { ...kind.settings, units, name: self, addrs }
  }

  lookupKeys(needs: Requirements): string[] {
    return lookupKeys(needs)
  }

  /** A test whether a node's advert fits the requirements. */
  fits(needs: Requirements): (node: number) => boolean {
    return this.#byKind(({ advert }) => advertMismatch(needs, advert) === undefined)
  }

  /** A test whether an idle provider would answer an offer that came by gossip. */
  wouldBid(needs: Requirements): (node: number) => boolean {
    return this.#byKind(({ settings }) => needsProblem(settings, needs) === undefined)
  }

  /** Runs a test once for each kind of provider. It is false for nodes that offer nothing. */
  #byKind(test: (kind: ProviderKind) => boolean): (node: number) => boolean {
    const results = new Map<ProviderKind, boolean>()
    return (node) => {
      const kind = this.kindOf(node)
      if (kind === undefined) return false
      const known = results.get(kind)
      if (known !== undefined) return known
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

function kindOf({ gpu }: NodeClass, region: string, reach: UdpReport): ProviderKind {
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
  const settings = { ...NOT_OFFERING, ...reach, offering: true, units, region, priceMicroPerGpuHour: microPerGpuHour }
  const { diskMib, versions } = settings
  const described = { name: '', region, units, diskMib, priceMicroPerGpuHour: microPerGpuHour, versions }
  const advert: ResourceAdvert = {
    type: 'resourceAdvert',
    seq: 1,
    ...described,
    freeUnits: count,
    addrs: [],
    ttlMs: 600_000,
    notes: udpNotes(reach)
  }
  return { settings, advert, keys: advertKeys(advert), topics: subscriptionTopics(advert) }
}
