/**
 * Maps the counterparties of receipts to names, and names back to machines. A name that the owner assigned always takes
 * precedence.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { MEMBER_PREFIX, nameKey } from '../../core/text/only.ts'
import { PEER_ID, SHOWN_ID_CHARS } from '../../core/text/peer-id.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'

/** A user or a machine. Names are unique. */
export interface Party {
  name: string
  peers: PeerId[]
}

export interface KnownNames {
  /** Friend names by peer ID, as in `Contacts`. */
  friends: Readonly<Record<PeerId, string>>
  /** Former friends. */
  removed: readonly Party[]
  /** In a managed network, the `member:NAME` of each machine, which an admin signed. */
  signed?: Readonly<Record<PeerId, string>> | undefined
  /** The self-reported names of a private network's members. */
  claimed: ReadonlyMap<PeerId, string>
  /** A deputy belongs to the party of its user. */
  deputies?: ReadonlyArray<{ peer: PeerId; user: PeerId }>
  self?: PeerId
}

export class Parties {
  readonly #byPeer = new Map<PeerId, Party>()
  /** Keyed by the normalized name, without its `(removed, …)` or `(unverified, …)` suffix. */
  readonly #byName = new Map<string, Party[]>()

  constructor({ friends, removed, signed = {}, claimed, deputies = [], self }: KnownNames) {
    for (const [name, peers] of Map.groupBy(Object.keys(friends), (peer) => friends[peer] ?? ''))
      this.#add(name, { name, peers })
    const friendNames = new Set(this.#byName.keys())

    const former = removed
      .map(({ name, peers }) => ({ name: nameKey(name), peers: peers.filter((peer) => !this.#byPeer.has(peer)) }))
      .filter(({ peers }) => peers.length > 0)
    for (const [name, sameNameParties] of Map.groupBy(former, (party) => party.name))
      for (const { peers } of sameNameParties) {
        const isUnique = sameNameParties.length === 1 && !friendNames.has(name)
        const party = { name: isUnique ? name : withSuffix(name, 'removed', peers[0] ?? ''), peers }
        this.#add(friendNames.has(name) ? party.name : name, party)
      }

    const unnamed = Object.keys(signed).filter((peer) => !this.#byPeer.has(peer))
    for (const [name, peers] of Map.groupBy(unnamed, (peer) => signed[peer] ?? '')) {
      const bareName = name.slice(MEMBER_PREFIX.length)
      const party = { name, peers }
      this.#add(name, party)
      if (!this.#byName.has(bareName)) this.#add(bareName, party)
    }
    const assignedNames = new Set(this.#byName.keys())

    // An unverified name is quoted, so that it is recognizable even if a narrow column cuts off its suffix.
    const users = new Map(deputies.map(({ peer, user }) => [peer, user]))
    for (const [claimant, name] of claimed) {
      // A deputy reports its user's name, and her own machine may never have been here.
      const peer = users.get(claimant) ?? claimant
      const isSuperseded = peer !== claimant && (claimed.has(peer) || peer === self)
      if (!isSuperseded && !this.#byPeer.has(peer) && !assignedNames.has(nameKey(name)))
        this.#add(nameKey(name), { name: withSuffix(`"${name}"`, 'unverified', peer), peers: [peer] })
    }

    const own: Party = { name: 'you', peers: [] }
    for (const [peer, user] of users) {
      if (this.#byPeer.has(peer)) continue
      if (user !== self && !this.#byPeer.has(user)) this.#add(user, { name: user, peers: [user] })
      const party = user === self ? own : this.of(user)
      party.peers.push(peer)
      this.#byPeer.set(peer, party)
    }
  }

  /** The party of a machine. An unnamed machine uses its peer ID as its name. */
  of(peer: PeerId): Party {
    return this.#byPeer.get(peer) ?? { name: peer, peers: [peer] }
  }

  /** Returns `{ knownAs: name }` for a machine, or `{}` if it has no name. */
  knownAs(peer: PeerId): { knownAs?: string } {
    const party = this.#byPeer.get(peer)
    return party === undefined || party.name === peer ? {} : { knownAs: party.name }
  }

  /**
   * Finds a party by name or peer ID.
   * @param who a name, with or without its suffix; or a peer ID or its displayed last characters, for that machine
   * alone
   * @param others additional machines, which may have no name
   * @throws PeopleError with the code `unknown`
   */
  find(who: string, others: readonly PeerId[] = []): Party {
    if (PEER_ID.test(who)) {
      const party = this.of(who)
      return party.peers.length === 1 || party.name === who ? party : { name: who, peers: [who] }
    }
    const named =
      this.#byName.get(nameKey(who)) ?? [...new Set(this.#byPeer.values())].filter(({ name }) => name === who)
    const idEnd = who.replace(/^…/, '')
    const machines = idEnd.length < SHOWN_ID_CHARS ? [] : [...new Set([...this.#byPeer.keys(), ...others])]
    // If a member's name equals the end of another's peer ID, the lookup is ambiguous.
    const matches = [
      ...new Set([...named, ...machines.filter((peer) => peer.endsWith(idEnd)).map((peer) => this.find(peer))])
    ]
    const [party, another] = matches
    if (party === undefined)
      throw new PeopleError(
        PeopleErrorCode.unknown,
        `no friend or member is named ${who}; \`swarm earnings\` lists the names and peer IDs with unpaid receipts`
      )
    if (another === undefined) return party
    const choices = matches.map(({ name, peers }) => (peers.length === 1 ? peers[0] : `'${name}'`))
    throw new PeopleError(PeopleErrorCode.unknown, `${who} is ambiguous; use one of: ${choices.join(', ')}`)
  }

  #add(key: string, party: Party): void {
    for (const peer of party.peers) this.#byPeer.set(peer, party)
    const sameNameParties = this.#byName.get(key) ?? []
    sameNameParties.push(party)
    this.#byName.set(key, sameNameParties)
  }
}

function withSuffix(name: string, label: string, peer: PeerId): string {
  return `${name} (${label}, …${peer.slice(-SHOWN_ID_CHARS)})`
}
