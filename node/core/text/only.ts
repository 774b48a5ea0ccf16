/**
 * The syntax of `--only`, which restricts the providers that may run a job. Its value is called a rule. Jobs, the
 * `only` setting and datasets can each have one.
 */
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

/** `member:NAME` names a member of a managed network, also in `--allow` and bans. A friend's name has no colon. */
export const MEMBER_PREFIX = 'member:'

/** @param entry normalized by `nameKey` */
export function isMemberEntry(entry: string): boolean {
  return entry.startsWith(MEMBER_PREFIX)
}

/** These keywords take precedence over a friend with the same name. */
export const ONLY_KEYWORDS: readonly string[] = ['mine', 'friends', ANYONE]

/** Describes the accepted values in error messages. */
export const ONLY = "mine, friends, attested, anyone, or friends' names, member:NAME and peer IDs separated by commas"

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

function wordsOf(rule: string): string[] {
  return commaList(rule || ANYONE).map((word) => (PEER_ID.test(word) ? word : nameKey(word)))
}

/** Normalizes a name, so that matching ignores case and Unicode form. */
export function nameKey(name: string): string {
  return name.normalize().toLowerCase()
}

/** Those whom `anyone` allows besides the user and friends. */
export function othersText(isPrivateNetwork: boolean): string {
  return isPrivateNetwork ? 'other members of your network' : 'strangers'
}
