/** Decides whom a name means, for every command that takes a person or a machine. */
import type { Contacts } from '../../../protocol/contacts.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { bareName, nameKey } from '../../core/text/only.ts'
import { PEER_ID, SHOWN_ID_CHARS } from '../../core/text/peer-id.ts'

const MAX_CHOICES = 5

/** What is known about a machine. It may have several entries. */
export interface KnownMachine {
  peer: PeerId
  /** The name that this node's owner gave its person. */
  friend?: string | undefined
  /** The `member:NAME` that an admin signed. */
  member?: string | undefined
  /** A name that it gave itself. Anybody can claim any name. */
  name?: string | undefined
}

/** A friend without a machine, such as an invited one, still has her name. */
export type KnownName = Partial<KnownMachine>

export interface Meaning {
  by: 'id' | 'person' | 'id-end' | 'claim'
  peers: PeerId[]
  /** A person is a friend, a member, or both. */
  friend?: string
  member?: string
}

/** The machines of friends and members. */
export function personsIn({ friends, members = {} }: Pick<Contacts, 'friends' | 'members'>): KnownMachine[] {
  return [
    ...Object.entries(friends).map(([peer, friend]) => ({ peer, friend })),
    ...Object.entries(members).map(([peer, member]) => ({ peer, member }))
  ]
}

/**
 * The first of these that fits decides: a peer ID, a friend, a member, the end of a peer ID, a name that a machine gave
 * itself. So no machine can take a person's name, or make it ambiguous.
 */
export function resolveName(text: string, known: readonly KnownName[]): Meaning | undefined {
  if (text === '') return undefined
  if (PEER_ID.test(text)) return { by: 'id', peers: [text] }
  const key = nameKey(text)
  const person = personNamed(key, known)
  if (person !== undefined) return person
  if (known.some(({ peer }) => peer === text)) return { by: 'id', peers: [text] }
  // Tables show `…ID` or `"NAME" (unverified, …ID)`.
  const shownEnd = /…(\w+)\)?$/.exec(text)?.[1]
  const idEnd = shownEnd ?? text
  const byId = known.filter(({ peer }) => idEnd.length >= SHOWN_ID_CHARS && peer?.endsWith(idEnd))
  if (byId.length > 0) return { by: 'id-end', peers: peersOf(byId) }
  const claimants = known.filter(({ name = '' }) => shownEnd === undefined && nameKey(name) === key)
  return claimants.length === 0 ? undefined : { by: 'claim', peers: peersOf(claimants) }
}

function personNamed(key: string, known: readonly KnownName[]): Meaning | undefined {
  const ofFriend = known.filter(({ friend = '' }) => nameKey(friend) === key)
  const ofMember = known.filter(({ member = '' }) => member === key || bareName(member) === key)
  const friend = ofFriend[0]?.friend
  const member = ofMember[0]?.member
  if (friend === undefined) return member === undefined ? undefined : { by: 'person', member, peers: peersOf(ofMember) }
  const friendPeers = peersOf(ofFriend)
  const isSamePerson = member !== undefined && peersOf(ofMember).some((peer) => friendPeers.includes(peer))
  return isSamePerson
    ? { by: 'person', friend, member, peers: peersOf([...ofFriend, ...ofMember]) }
    : { by: 'person', friend, peers: friendPeers }
}

function peersOf(machines: readonly KnownName[]): PeerId[] {
  return [...new Set(machines.flatMap(({ peer }) => peer ?? []))]
}

/**
 * The candidates that a name means. It is resolved among all known machines, or else a candidate could pose as a
 * person who has none.
 */
export function machinesNamed<Machine extends KnownMachine>(
  text: string,
  candidates: readonly Machine[],
  known: readonly KnownName[] = []
): Machine[] {
  const claims = candidates.map(({ peer, name }) => ({ peer, name }))
  const peers = resolveName(text, [...known, ...claims])?.peers ?? []
  return candidates.filter(({ peer }) => peers.includes(peer))
}

/** For a command that needs one machine. */
export function severalMachinesText(text: string, machines: readonly KnownMachine[]): string {
  const choices = machines.map(({ peer, name, friend, member }) => {
    const about = [name, friend ?? member].filter(Boolean).join(' of ')
    return about === '' ? peer : `${peer} (${about})`
  })
  return `${text} fits several machines; choose one by its peer ID: ${choices.join(', ')}`
}

/**
 * For a command that grants or refuses access, and so acts on no unverified name. Undefined unless this is one.
 * @param step what to do with a peer ID, such as `run: swarm ban`
 */
export function claimAdvice(meaning: Meaning | undefined, step: string): string | undefined {
  if (meaning?.by !== 'claim' && meaning?.by !== 'id-end') return undefined
  const choices = meaning.peers.slice(0, MAX_CHOICES).map((peer) => `${step} ${peer}`)
  return meaning.peers.length === 1
    ? `one machine goes by this name, which is not verified; if you mean it, ${choices.join('')}`
    : `${meaning.peers.length} machines go by this name, which is not verified; ask for the peer ID, then ${choices.join(', or ')}`
}
