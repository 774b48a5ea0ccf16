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
const FRIEND_PREFIX = 'friend:'

/** Before a `member:NAME` that the user has also typed as NAME. The node checks that both mean the same person. */
export const SAME_PREFIX = 'same:'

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

/** Whether a word of a typed rule is a name alone, which may mean a friend, a member, or both. */
export function isBareName(word: string): boolean {
  return FRIEND_NAME.test(word) && ![...ONLY_KEYWORDS, ATTESTED].includes(nameKey(word))
}

/** Writes a stored rule so that it keeps its meaning if it is typed. */
export function asTyped(stored: string): string {
  return commaList(stored)
    .map((word) => (isBareName(word) ? FRIEND_PREFIX + word : word))
    .join()
}

/**
 * Compares two typed rules, whose names only the node can look up. Returns `rule` with its names marked so that they
 * cannot come to mean more than `limit` allows, or undefined if it allows others.
 */
export function keptWithin(rule: string, limit: string): string | undefined {
  if (wordsOf(limit).join() === ANYONE) return rule
  const allowed = commaList(limit).map(keyOf)
  const keep = (word: string): string | undefined => {
    const key = keyOf(word)
    if (allowed.includes(key)) return word
    const name = bareName(key)
    const namesake = isBareName(name) ? allowed.find((each) => bareName(each) === name) : undefined
    if (namesake === name) return SAME_PREFIX + key
    if (namesake !== undefined && key === name) return SAME_PREFIX + namesake
    return isWithin(word, limit) ? asTyped(word) : undefined
  }
  const words = commaList(rule || ANYONE)
  const kept = words.map(keep)
  if (kept.includes(undefined)) return undefined
  return kept.join() === words.join() ? rule : kept.join()
}

/** Takes off what `keptWithin` has added. */
export function unmarked(word: string): string {
  const prefix = [FRIEND_PREFIX, SAME_PREFIX].find((each) => word.startsWith(each))
  return word.slice(prefix?.length)
}

function keyOf(word: string): string {
  return PEER_ID.test(word) ? word : nameKey(word)
}

function wordsOf(rule: string): string[] {
  return commaList(rule || ANYONE).map((word) => keyOf(unmarked(word)))
}

/** Normalizes a name, so that matching ignores case and Unicode form. */
export function nameKey(name: string): string {
  return name.normalize().toLowerCase()
}

/** Those whom `anyone` allows besides the user and friends. */
export function othersText(isPrivateNetwork: boolean): string {
  return isPrivateNetwork ? 'other members of your network' : 'strangers'
}
