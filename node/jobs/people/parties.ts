/**
 * Maps the counterparties of receipts to names, and names back to machines. A name that the owner assigned always takes
 * precedence.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { bareName, nameKey } from '../../core/text/only.ts'
import { SHOWN_ID_CHARS } from '../../core/text/peer-id.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'
import { type KnownMachine, resolveName } from './names.ts'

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
  readonly #known: KnownMachine[] = []

  constructor({ friends, removed, signed = {}, claimed, deputies = [], self }: KnownNames) {
    for (const [name, peers] of Map.groupBy(Object.keys(friends), (peer) => friends[peer] ?? ''))
      this.#add({ name, peers }, { friend: name })
    const friendNames = new Set(Object.values(friends))

    const former = removed
      .map(({ name, peers }) => ({ name: nameKey(name), peers: peers.filter((peer) => !this.#byPeer.has(peer)) }))
      .filter(({ peers }) => peers.length > 0)
    for (const [name, sameNameParties] of Map.groupBy(former, (party) => party.name))
      for (const { peers } of sameNameParties) {
        const isUnique = sameNameParties.length === 1 && !friendNames.has(name)
        const party = { name: isUnique ? name : withSuffix(name, 'removed', peers[0] ?? ''), peers }
        this.#add(party, friendNames.has(name) ? {} : { friend: name })
      }

    const unnamed = Object.keys(signed).filter((peer) => !this.#byPeer.has(peer))
    for (const [name, peers] of Map.groupBy(unnamed, (peer) => signed[peer] ?? ''))
      this.#add({ name, peers }, { member: name })
    const assignedNames = new Set(this.#known.map(({ friend, member = '' }) => friend ?? bareName(member)))

    // An unverified name is quoted, so that it is recognizable even if a narrow column cuts off its suffix.
    const users = new Map(deputies.map(({ peer, user }) => [peer, user]))
    for (const [claimant, name] of claimed) {
      // A deputy reports its user's name, and her own machine may never have been here.
      const peer = users.get(claimant) ?? claimant
      const isSuperseded = peer !== claimant && (claimed.has(peer) || peer === self)
      if (!isSuperseded && !this.#byPeer.has(peer) && !assignedNames.has(nameKey(name)))
        this.#add({ name: withSuffix(`"${name}"`, 'unverified', peer), peers: [peer] }, { name })
    }

    const own: Party = { name: 'you', peers: [] }
    for (const [peer, user] of users) {
      if (this.#byPeer.has(peer)) continue
      if (user !== self && !this.#byPeer.has(user)) this.#add({ name: user, peers: [user] })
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
    const shown = [...this.#byPeer.values()].find(({ name }) => name === who && /^you$| \(/.test(name))
    if (shown !== undefined) return shown
    const machines = [...this.#byPeer.keys(), ...others].map((peer) => ({ peer }))
    const { by, peers = [] } = resolveName(who, [...this.#known, ...machines]) ?? {}
    const isMachine = by === 'id' || by === 'id-end'
    const matches = [...new Set(peers.map((peer) => (isMachine ? this.#alone(peer) : this.of(peer))))]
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

  #alone(peer: PeerId): Party {
    const party = this.of(peer)
    return party.peers.length === 1 || party.name === peer ? party : { name: peer, peers: [peer] }
  }

  #add(party: Party, names: Omit<KnownMachine, 'peer'> = {}): void {
    for (const peer of party.peers) {
      this.#byPeer.set(peer, party)
      this.#known.push({ peer, ...names })
    }
  }
}

function withSuffix(name: string, label: string, peer: PeerId): string {
  return `${name} (${label}, …${peer.slice(-SHOWN_ID_CHARS)})`
}
