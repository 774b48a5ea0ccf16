/** Sums the use of this machine's GPUs for a member who asks, and decides whose use she may see. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { Clock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import { type HeldGpus, heldInHistory, heldInTable } from '../hosted/held-gpus.ts'
import type { HostedJobs } from '../hosted/hosted-jobs.ts'
import type { Attribution } from '../hosted/schema.ts'
import type { ManagedNetwork } from '../members/managed-network.ts'
import { personOf } from '../members/membership.ts'
import type { Guests } from '../projects/guests.ts'
import type { OwnTokens } from '../tokens/own-tokens.ts'
import { type UsageAnswer, MAX_TOKEN_MACHINES, type Period, type PersonUsage } from './schema.ts'

export const USAGE_KEY = 'network-usage'

export interface UsageReporterOptions {
  self: PeerId
  config: Pick<Config, 'network' | 'shareStatus'>
  managed: Pick<ManagedNetwork, 'id' | 'roll'>
  guests: Pick<Guests, 'projectOf'>
  hosted: Pick<HostedJobs, 'slices'>
  ownTokens: Pick<OwnTokens, 'machines' | 'departedIn'>
  isBanned: (peer: PeerId) => boolean
  isOwnOrFriend: (peer: PeerId) => boolean
  name: () => string
  stateOf: () => PeerState
  clock: Clock
}

export class UsageReporter {
  readonly #options: UsageReporterOptions

  constructor(options: UsageReporterOptions) {
    this.#options = options
  }

  isAuthorized(peer: PeerId): boolean {
    const { managed, isBanned } = this.#options
    return managed.roll?.members.has(peer) === true && !isBanned(peer)
  }

  /**
   * Whose use a requester's jobs are now. It is stored with each lease, because this node forgets a project's runners,
   * and a machine can pass to another person.
   */
  readonly attribute = (requester: PeerId): Attribution => {
    const { managed, config } = this.#options
    const { id, roll } = managed
    if (id === undefined || roll === undefined) return { network: config.network }
    return { network: id, member: personOf(roll, this.#actsFor(requester)) }
  }

  async reportFor(peer: PeerId, period: Period): Promise<UsageAnswer> {
    const { self, config, managed, ownTokens, isOwnOrFriend, name } = this.#options
    const asker = managed.roll?.members.get(peer)
    const hasEverybody = asker?.isAdmin === true && (config.shareStatus || peer === self)
    const people = await this.#sumByPerson(period)
    const maySeeTokens = hasEverybody || isOwnOrFriend(peer)
    const tokenMachines = maySeeTokens ? ownTokens.machines.slice(0, MAX_TOKEN_MACHINES) : []
    return {
      name: name(),
      hasEverybody,
      people: people.filter(({ person }) => hasEverybody || person === asker?.name),
      tokenMachines: tokenMachines.map((machine) => ({ peer: machine.peer, name: machine.name })),
      departedTokenMachines: maySeeTokens ? ownTokens.departedIn(period) : 0
    }
  }

  async #sumByPerson({ fromAt, toAt }: Period): Promise<PersonUsage[]> {
    const { hosted, stateOf, clock } = this.#options
    const sums = new Map<string, PersonUsage>()
    const add = (held: HeldGpus): void => {
      const gpuMs = held.gpus * Math.round(Math.min(held.untilAt, toAt) - Math.max(held.sinceAt, fromAt))
      const person = gpuMs > 0 ? this.#personOf(held) : undefined
      if (person === undefined) return
      const sum = sums.get(person) ?? { person, gpuMs: 0, runningGpuMs: 0 }
      sum.gpuMs += gpuMs
      if (held.isRunning) sum.runningGpuMs += gpuMs
      sums.set(person, sum)
    }
    // A lease can end while the history is read. It counts once, from wherever it is found.
    const unrecorded = new Map(heldInTable(stateOf().provider, clock.monoMs()).map((held) => [held.id, held]))
    // The history is ordered by end, and a job that ended after the period may have begun in it.
    for await (const slice of hosted.slices(fromAt, Number.MAX_SAFE_INTEGER))
      for (const held of slice.map(heldInHistory)) {
        unrecorded.delete(held.id)
        add(held)
      }
    for (const held of unrecorded.values()) add({ ...held, ...this.attribute(held.requester) })
    return [...sums.values()]
  }

  /** Undefined for a lease from another network. One from before the network was managed counts if it is a member's. */
  #personOf({ requester, network, member }: HeldGpus): string | undefined {
    const { config, managed } = this.#options
    const { id, roll } = managed
    if (network === id) return member
    if (roll === undefined || (network !== undefined && network !== config.network)) return undefined
    const peer = this.#actsFor(requester)
    return roll.admits.has(peer) ? personOf(roll, peer) : undefined
  }

  /** The member's machine behind a deputy or a project's runner. */
  #actsFor(requester: PeerId): PeerId {
    const { managed, guests } = this.#options
    // A member's machine is hers, also if it has shown somebody's project key.
    if (managed.roll?.members.has(requester) === true) return requester
    return guests.projectOf(requester)?.owner ?? requester
  }
}
