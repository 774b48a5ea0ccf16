/** Writes the mandate of this user's deputy, and reports when the deputy needs a new one. */
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Config } from '../../core/config/index.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { PeopleNode } from '../people/people-node.ts'
import type { Machine, People } from '../people/people.ts'
import type { DeputyKey } from './deputy-key.ts'
import { MAX_ADDRS } from './grant.ts'
import type { Mandate } from './mandate.ts'

const MAX_BOOTSTRAP_NODES = 64

type Copy = Omit<Mandate, 'key' | 'bootstrap'>

export interface IssuerOptions {
  key: DeputyKey
  config: Pick<Config, 'strict'>
  p2p: Pick<P2p, 'self' | 'addrs' | 'peers'>
  store: Pick<People, 'memberNetworks'>
  people: Pick<PeopleNode, 'view' | 'contacts' | 'marked' | 'only'>
  name: () => string
  shownName: () => string | undefined
}

export class Issuer {
  readonly #options: IssuerOptions
  readonly #listeners = new Set<() => void>()
  /** What the listeners know. Undefined until there is a mandate. */
  #announced: Copy | undefined

  constructor(options: IssuerOptions) {
    this.#options = options
  }

  /** @throws MembersError */
  issue(): Mandate {
    const copy = this.#copy()
    const bootstrap = this.#bootstrapNodes()
    const friends = copy.friends.flatMap(({ machines }) => machines)
    const key = this.#options.key.issue([...bootstrap, ...friends].map(withBestAddrs))
    this.#announced ??= copy
    return { ...copy, key, bootstrap }
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Calls the listeners if the mandate is out of date. Connections come and go, so bootstrap nodes do not count. */
  check(): void {
    if (this.#announced === undefined) return
    const copy = this.#copy()
    if (isDeepStrictEqual(copy, this.#announced)) return
    this.#announced = copy
    for (const listener of this.#listeners) listener()
  }

  #copy(): Copy {
    const { config, p2p, store, people, name } = this.#options
    const { friends, bans } = people.view
    const { members, banned, confinedTo } = people.contacts
    // Revoked join tokens and the dependents of banned users have no entry in her list.
    const unlisted = [...new Set(banned)].filter((peer) => !bans.some(({ peers }) => peers.includes(peer)))
    return {
      friends,
      bans: [...bans, ...unlisted.map((peer) => ({ name: peer, peers: [peer], sinceAt: 0 }))],
      own: [p2p.self, ...people.marked],
      members,
      memberNetworks: store.memberNetworks,
      isUnconfirmed: confinedTo !== undefined,
      only: people.only,
      strict: config.strict,
      name: name(),
      shownName: this.#shownName()
    }
  }

  #shownName(): string | undefined {
    try {
      return this.#options.shownName()
    } catch {
      // An answer that cannot be read is a no.
      return undefined
    }
  }

  /** This node comes last, since it will be offline. An inbound connection's port accepts no connections. */
  #bootstrapNodes(): Machine[] {
    const { p2p, people } = this.#options
    const { banned } = people.contacts
    const isUsable = (peer: PeerId): boolean => !banned.includes(peer)
    const dialed = p2p.peers().filter(({ peer, direction }) => direction === 'outbound' && isUsable(peer))
    const nodes = [...dialed.slice(0, MAX_BOOTSTRAP_NODES), { peer: p2p.self, addrs: p2p.addrs('invitation') }]
    return nodes.map(({ peer, addrs }) => withBestAddrs({ peer, addrs: addrs.map(withoutPeer) }))
  }
}

function withBestAddrs({ peer, addrs }: Machine): Machine {
  return { peer, addrs: addrs.slice(0, MAX_ADDRS) }
}
