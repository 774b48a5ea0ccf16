/**
 * The syntax of `--only`, which restricts the providers that may run a job. Its value is called a rule. Jobs, the
 * `only` setting and datasets can each have one.
 */
import { ATTESTED } from '../../../protocol/contacts.ts'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { commaList } from './comma-list.ts'
import { PEER_ID } from './peer-id.ts'

export const ANYONE = 'anyone'

/**
 * What a workload stores in place of the setting, if the default kept strangers out at its start. It is wider than
 * `friends` by the machines of their join tokens. No user can write it, since a name has no space.
 */
export const KEPT_DEFAULT = 'the default'
/** The same in a private network. It restricts nothing there, but keeps strangers out if the node leaves. */
export const KEPT_MEMBERS = 'the members'

/**
 * Where jobs go while the user has chosen no rule. Whoever joins a private network has chosen its members, and joining
 * the open one says that it includes strangers. Other networks admit anybody who is nearby or knows an address.
 */
export function defaultOnly(network: string, isPrivate: boolean): string {
  return isPrivate || network === OPEN_NETWORK ? ANYONE : 'friends'
}

/** A friend's name, in any script. A member's has the same form. */
export const FRIEND_NAME = /^[\p{L}\p{N}][\p{L}\p{M}\p{N}._-]{0,31}$/u

/**
 * Stored rules, `--allow` lists and bans name a member of a managed network as `member:NAME`, and a friend by her name
 * alone, which has no colon. Users may leave the prefix out, and the node adds it.
 */
export const MEMBER_PREFIX = 'member:'

/** Keeps a typed name from meaning a member. The node takes it off again. */
export const FRIEND_PREFIX = 'friend:'

/** The NAME of `member:NAME` or `member:NAME@NETWORK`. */
export function bareName(entry: string): string {
  return isMemberEntry(entry) ? entry.slice(MEMBER_PREFIX.length).replace(/@.*/, '') : entry
}

/** @param entry normalized by `nameKey` */
export function isMemberEntry(entry: string): boolean {
  return entry.startsWith(MEMBER_PREFIX)
}

/** These keywords take precedence over a friend with the same name. */
export const ONLY_KEYWORDS: readonly string[] = ['mine', 'friends', ANYONE]

/** Describes the accepted values in error messages. */
export const ONLY = 'mine, friends, attested, anyone, or names of friends and members and peer IDs, separated by commas'

/** Comma-separated entries. The node checks that each one is a keyword, a friend, a member or a peer ID. */
export const ONLY_PATTERN = /^[^\s,]{1,128}( *, *[^\s,]{1,128}){0,999}$/

/**
 * Whether `limit` allows everyone that `rule` allows. The comparison is symbolic, so the result still holds when the
 * friend list changes.
 */
export function isWithin(rule: string, limit: string): boolean {
  const allowed = wordsOf(limit)
  if (allowed.join() === ANYONE) return true
  const allowsFriends = allowed.includes('friends') || limit === KEPT_DEFAULT
  const isFriend = (word: string): boolean =>
    word !== ANYONE && word !== KEPT_DEFAULT && !PEER_ID.test(word) && !isMemberEntry(word)
  return wordsOf(rule).every((word) => allowed.includes(word) || (allowsFriends && isFriend(word)))
}

/** Returns the stricter rule, or undefined if neither includes the other. */
export function stricterOf(first: string, second: string): string | undefined {
  if (isWithin(first, second)) return first
  return isWithin(second, first) ? second : undefined
}

/**
 * `isWithin` takes every name for a friend's. So where a typed rule is within `limit` only because that allows friends,
 * its names must not come to mean members.
 */
export function keptWithin(rule: string, limit: string): string {
  const allowed = wordsOf(limit)
  if (allowed.join() === ANYONE) return rule
  const isName = (word: string): boolean =>
    !PEER_ID.test(word) && !/[:@]/.test(word) && ![...ONLY_KEYWORDS, ATTESTED, ...allowed].includes(nameKey(word))
  const words = commaList(rule)
  return words.some(isName) ? words.map((word) => (isName(word) ? FRIEND_PREFIX + word : word)).join(',') : rule
}

/** Undoes `keptWithin`. */
export function withoutFriendPrefix(word: string): string {
  return word.startsWith(FRIEND_PREFIX) ? word.slice(FRIEND_PREFIX.length) : word
}

function wordsOf(rule: string): string[] {
  return commaList(rule || ANYONE).map((word) => (PEER_ID.test(word) ? word : nameKey(withoutFriendPrefix(word))))
}

/** Normalizes a name, so that matching ignores case and Unicode form. */
export function nameKey(name: string): string {
  return name.normalize().toLowerCase()
}

/** Those whom `anyone` allows besides the user and friends. */
export function othersText(isPrivateNetwork: boolean): string {
  return isPrivateNetwork ? 'other members of your network' : 'strangers'
}
