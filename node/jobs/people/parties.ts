/** Who is on the other side of a receipt, and whom a name means. A name that the owner has given always wins. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { nameKey } from '../../core/text/only.ts'
import { PEER_ID } from '../../core/text/peer-id.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'

/** A person or a machine. No two have the same name. */
export interface Party {
  name: string
  peers: PeerId[]
}

export interface KnownNames {
  /** By machine, as in `Contacts`. */
  friends: Readonly<Record<PeerId, string>>
  removed: readonly Party[]
  /** What members of a private network call themselves. */
  claimed: ReadonlyMap<PeerId, string>
}

const SHOWN_ID_CHARS = 8

export class Parties {
  readonly #byPeer = new Map<PeerId, Party>()
  /** By the key of the name without its mark. */
  readonly #byName = new Map<string, Party[]>()

  constructor({ friends, removed, claimed }: KnownNames) {
    for (const [name, peers] of Map.groupBy(Object.keys(friends), (peer) => friends[peer] ?? ''))
      this.#add(name, { name, peers })
    const ofFriends = new Set(this.#byName.keys())

    const former = removed
      .map(({ name, peers }) => ({ name: nameKey(name), peers: peers.filter((peer) => !this.#byPeer.has(peer)) }))
      .filter(({ peers }) => peers.length > 0)
    for (const [name, namesakes] of Map.groupBy(former, (party) => party.name))
      for (const { peers } of namesakes) {
        const isUnique = namesakes.length === 1 && !ofFriends.has(name)
        const party = { name: isUnique ? name : marked(name, 'removed', peers[0] ?? ''), peers }
        this.#add(ofFriends.has(name) ? party.name : name, party)
      }
    const given = new Set(this.#byName.keys())

    // The quotes come first, so that they remain when a narrow column cuts off the rest.
    for (const [peer, name] of claimed)
      if (!this.#byPeer.has(peer) && !given.has(nameKey(name)))
        this.#add(nameKey(name), { name: marked(`"${name}"`, 'unverified', peer), peers: [peer] })
  }

  /** A machine without a name is called by its peer ID. */
  of(peer: PeerId): Party {
    return this.#byPeer.get(peer) ?? { name: peer, peers: [peer] }
  }

  /** The name as a field that is absent if there is none. */
  knownAs(peer: PeerId): { knownAs?: string } {
    const party = this.#byPeer.get(peer)
    return party === undefined ? {} : { knownAs: party.name }
  }

  /**
   * @param who a name, with or without its mark, or a peer ID or its shown end for that machine alone
   * @param others machines that may have no name
   * @throws PeopleError unknown
   */
  find(who: string, others: readonly PeerId[] = []): Party {
    if (PEER_ID.test(who)) {
      const party = this.of(who)
      return party.peers.length === 1 ? party : { name: who, peers: [who] }
    }
    const named =
      this.#byName.get(nameKey(who)) ?? [...new Set(this.#byPeer.values())].filter(({ name }) => name === who)
    const idEnd = who.replace(/^…/, '')
    const machines = idEnd.length < SHOWN_ID_CHARS ? [] : [...new Set([...this.#byPeer.keys(), ...others])]
    // A member that calls itself like the end of another's ID makes it ambiguous.
    const found = [
      ...new Set([...named, ...machines.filter((peer) => peer.endsWith(idEnd)).map((peer) => this.find(peer))])
    ]
    const [party, another] = found
    if (party === undefined)
      throw new PeopleError(
        PeopleErrorCode.unknown,
        `no friend or member is named ${who}; \`swarm earnings\` lists the names and peer IDs with unpaid receipts`
      )
    if (another === undefined) return party
    const choices = found.map(({ name, peers }) => (peers.length === 1 ? peers[0] : `'${name}'`))
    throw new PeopleError(PeopleErrorCode.unknown, `${who} is ambiguous; use one of: ${choices.join(', ')}`)
  }

  #add(key: string, party: Party): void {
    for (const peer of party.peers) this.#byPeer.set(peer, party)
    const namesakes = this.#byName.get(key) ?? []
    namesakes.push(party)
    this.#byName.set(key, namesakes)
  }
}

function marked(name: string, mark: string, peer: PeerId): string {
  return `${name} (${mark}, …${peer.slice(-SHOWN_ID_CHARS)})`
}
