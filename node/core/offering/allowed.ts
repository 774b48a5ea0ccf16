/**
 * The `allow` setting, which controls whose jobs may run on a machine: one keyword (`me`, `friends` or `*`), plus peer
 * IDs for individual nodes and `member:NAME` for people. The node's own jobs are always allowed.
 */
import { FRIEND_NAME, isMemberEntry, MEMBER_PREFIX, nameKey } from '../text/only.ts'
import { PEER_ID } from '../text/peer-id.ts'
import { pastedValue } from '../text/pasted.ts'

/** Only the owner, not even friends. */
export const ME = 'me'
/** The default if the list has no keyword. */
export const FRIENDS = 'friends'
/** Everybody in the same network. */
export const EVERYBODY = '*'

/** Describes the accepted values in error messages. */
export const ALLOWED = "me, friends, everyone or '*', member:NAME, or peer IDs like 12D3KooW…, separated by commas"

/** The command to suggest to owners who currently allow only themselves. */
export const LET_FRIENDS_IN = 'swarm provider set --allow friends'

/** Normalizes an entry. Returns undefined if it is invalid. */
export function allowedEntry(pasted: string): string | undefined {
  const input = pastedValue(pasted)
  const key = nameKey(input)
  if (isMemberEntry(key)) return key === MEMBER_PREFIX ? undefined : key
  const normalized = input === 'everyone' ? EVERYBODY : input
  return isKeyword(normalized) || PEER_ID.test(normalized) ? normalized : undefined
}

/** Whether a word of `--allow` can only be a person's name, which a running node must look up. */
export function isPersonName(word: string): boolean {
  return allowedEntry(word) === undefined && FRIEND_NAME.test(word)
}

/** The effective allowlist: the owner's entries plus the node itself. Used at startup and after each change. */
export function withSelf(allow: readonly string[], self: string): string[] {
  return [...new Set(allow.includes(EVERYBODY) ? allow : [self, ...allow])]
}

/** Whether the jobs of friends run here. */
export function servesFriends(allow: readonly string[]): boolean {
  return !allow.includes(ME) || allow.includes(FRIENDS) || allow.includes(EVERYBODY)
}

/**
 * Adds and removes entries. A new keyword replaces the previous one. Adding `me` also removes all previously allowed
 * peer IDs and members.
 */
export function changeAllowed(
  current: readonly string[],
  added: readonly string[],
  removed: readonly string[]
): string[] {
  const isKept = (entry: string): boolean => (isKeyword(entry) ? !added.some(isKeyword) : !added.includes(ME))
  // Removing `friends` leaves only the node itself.
  const narrowed = removed.includes(FRIENDS) ? [ME] : []
  return [...new Set([...current.filter(isKept), ...narrowed, ...added])].filter((entry) => !removed.includes(entry))
}

function isKeyword(entry: string): boolean {
  return entry === ME || entry === FRIENDS || entry === EVERYBODY
}
