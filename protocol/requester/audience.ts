/**
 * Determines a job's audience: the providers that may see it, according to rules such as `--only` (README, section
 * 5.3).
 */
import { ALWAYS_ATTESTED, ATTESTED, type Contacts, type Relation } from '../contacts.ts'
import type { AudienceRule } from '../job-spec.ts'
import type { PeerId } from '../messages/messages.ts'
import { ownValue } from '../own-value.ts'

export const NO_CONTACTS: Contacts = Object.freeze({ mine: [], friends: {}, banned: [] })

export function relationOf(contacts: Contacts, peer: PeerId): Relation {
  if (contacts.mine.includes(peer)) return 'mine'
  return friendOf(contacts, peer) === undefined ? 'stranger' : 'friend'
}

/** The name of the friend who owns this machine, or whose join token it has used. */
export function friendOf({ friends, friendsProviders = {} }: Contacts, peer: PeerId): string | undefined {
  return ownValue(friends, peer) ?? ownValue(friendsProviders, peer)
}

/** The user's machines, and those of friends and their join tokens, without banned ones. */
export function contactPeers({ mine, friends, friendsProviders, banned }: Contacts): PeerId[] {
  const peers = new Set([...mine, ...Object.keys({ ...friends, ...friendsProviders })])
  return [...peers].filter((peer) => !banned.includes(peer))
}

/** Whether the default is all that restricts a job. */
export function hasOnlyDefault({ confinedTo }: Contacts, rules: readonly AudienceRule[] = []): boolean {
  return confinedTo === undefined && rules.length > 0 && chosenRules(rules).length === 0
}

/** The rules that the user has chosen, which excludes the default. */
export function chosenRules(rules: readonly AudienceRule[] = []): AudienceRule[] {
  return rules.filter(({ isDefault }) => isDefault !== true)
}

/** Whether a name in a rule stands for the attested machines, which have proved their system image with a TPM quote. */
function meansAttested({ friends }: Contacts, name: string): boolean {
  return name === ALWAYS_ATTESTED || (name === ATTESTED && !Object.values(friends).includes(name))
}

export function needsAttested(contacts: Contacts, rules: readonly AudienceRule[] = []): boolean {
  return rules.some(({ names }) => names.some((name) => meansAttested(contacts, name)))
}

/** Whether the rules demand an attested machine, and this peer is none. */
export function lacksAttestation(contacts: Contacts, rules: readonly AudienceRule[], peer: PeerId): boolean {
  return rules.some((rule) => needsAttested(contacts, [rule]) && !peersOf(contacts, rule).has(peer))
}

/** Every peer of a private network is a member, except that a managed one also has the holders of tickets. */
export function isNetworkMember({ isPrivate, members }: Contacts, peer: PeerId): boolean {
  return isPrivate === true && (members === undefined || Object.hasOwn(members, peer))
}

/** The facts that a plan records about a provider: its relation to this node, and its attested image. */
export function classify(
  contacts: Contacts,
  peer: PeerId
): { relation: Relation; isNetworkMember?: true; attestedImage?: string } {
  const attestedImage = ownValue(contacts.attested ?? {}, peer)
  return {
    relation: relationOf(contacts, peer),
    ...(isNetworkMember(contacts, peer) && { isNetworkMember: true }),
    ...(attestedImage !== undefined && { attestedImage })
  }
}

/**
 * The providers that all rules allow, without banned ones. Undefined if the job may be offered to the whole network.
 * `confinedTo` is set to this peer while the lists of friends and bans may be outdated, and then no other provider is
 * allowed.
 */
export function audienceOf(contacts: Contacts, rules: readonly AudienceRule[] = []): PeerId[] | undefined {
  const lists = rules.map((rule) => peersOf(contacts, rule))
  if (contacts.confinedTo !== undefined) lists.push(new Set([contacts.confinedTo]))
  const [first] = lists
  return (
    first && [...first].filter((peer) => lists.every((list) => list.has(peer)) && !isExcluded(contacts, rules, peer))
  )
}

export function isInAudience(contacts: Contacts, rules: readonly AudienceRule[] | undefined, peer: PeerId): boolean {
  return audienceOf(contacts, rules)?.includes(peer) ?? !isExcluded(contacts, rules ?? [], peer)
}

function isExcluded({ banned, onlyIfNamed }: Contacts, rules: readonly AudienceRule[], peer: PeerId): boolean {
  return banned.includes(peer) || (peer === onlyIfNamed && !rules.some(({ peers }) => peers.includes(peer)))
}

/**
 * Extends a rule to the providers of the pools that it allows. A rule cannot list those providers itself, because they
 * have no lasting identity.
 */
export function withPoolProviders(
  contacts: Contacts,
  rule: AudienceRule,
  providers: ReadonlyArray<{ peer: PeerId; pool?: PeerId }>
): AudienceRule {
  // An attestation quote covers only the machine that produced it.
  if (needsAttested(contacts, [rule])) return rule
  const allowed = peersOf(contacts, rule)
  const poolProviders = providers.filter(
    ({ pool }) => pool !== undefined && allowed.has(pool) && !contacts.banned.includes(pool)
  )
  return poolProviders.length === 0
    ? rule
    : { ...rule, peers: [...rule.peers, ...poolProviders.map(({ peer }) => peer)] }
}

function peersOf(contacts: Contacts, { group, names, peers, isDefault }: AudienceRule): Set<PeerId> {
  const { mine, friends, friendsProviders = {}, members = {}, attested = {} } = contacts
  // The name selects attested machines only if it is the rule's only entry. Otherwise this is a stored rule that names
  // a former friend.
  const hasSingleName = group === undefined && names.length === 1 && peers.length === 0
  if (hasSingleName && meansAttested(contacts, names[0] ?? '')) return new Set(Object.keys(attested))
  const selectedFriends = Object.entries(friends).filter(([, name]) => group === 'friends' || names.includes(name))
  const selectedMembers = Object.entries(members).filter(([, name]) => names.includes(name))
  const selected = [...selectedFriends, ...selectedMembers].map(([peer]) => peer)
  const throughFriends = isDefault === true ? Object.keys(friendsProviders) : []
  return new Set([...(group === undefined ? [] : mine), ...selected, ...throughFriends, ...peers])
}

/** Describes a job's restrictions to the user: `--only friends and dataset patients (only mine)`. Empty if none. */
export function describeAudience({ confinedTo }: Contacts, rules: readonly AudienceRule[] = []): string {
  const unconfirmed = confinedTo === undefined ? [] : ['unconfirmed friends and bans (run `swarm friend confirm`)']
  return [...rules.map(({ label }) => label), ...unconfirmed].join(' and ')
}
