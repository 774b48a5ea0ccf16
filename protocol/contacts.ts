import type { PeerId } from './messages/messages.ts'

/** How this node's owner has classified other peers. It never relies on what a peer claims about itself. */
export interface Contacts {
  /** This peer and its owner's other machines. */
  mine: readonly PeerId[]
  /** The name of the friend who owns each machine. */
  friends: Readonly<Record<PeerId, string>>
  /** The machines and pools of friends' join tokens, each with the friend's name. Only the default rule allows them. */
  friendsProviders?: Readonly<Record<PeerId, string>>
  /** In a managed network, the person of each machine as rules name her: `member:NAME`. */
  members?: Readonly<Record<PeerId, string>>
  /** Peers that get no jobs: those that are banned, and those whose join token was revoked. */
  banned: readonly PeerId[]
  /** Machines that have proved a listed image with a TPM quote, with the image's name. Default: none. */
  attested?: Readonly<Record<PeerId, string>>
  /** Set to this peer while the lists may be outdated. Jobs then go nowhere else. */
  confinedTo?: PeerId
  /** On a deputy, its user's machine, which will be offline. It gets only the jobs whose rules have its peer ID. */
  onlyIfNamed?: PeerId
  /** Set in a private network, where every other peer is a member unless `members` lacks it. */
  isPrivate?: true
}

/**
 * In a job's audience rule (such as `--only`), this name means the attested machines, unless a friend has the same
 * name.
 */
export const ATTESTED = 'attested'
/** Always means the attested machines, since a friend's name cannot begin with `@`. */
export const ALWAYS_ATTESTED = '@attested'

export type Relation = 'mine' | 'friend' | 'stranger'
