/**
 * Whose jobs may run on a machine, as its owner says it: one word for all, and peer ids for single machines. The node's own
 * jobs always may.
 */
import { PEER_ID } from '../text/peer-id.ts'
import { pastedValue } from '../text/pasted.ts'

/** Nobody else, not even friends. */
export const ME = 'me'
/** The usual case, also without any word. */
export const FRIENDS = 'friends'
/** Everybody in the same network. */
export const EVERYBODY = '*'

export const ALLOWED = "me, friends, everyone or '*', or peer IDs like 12D3KooW…, separated by commas"

/** Typed by owners who serve only themselves so far. */
export const LET_FRIENDS_IN = 'swarm provider set --allow friends'

/** The form in which an entry is kept, or undefined if it is none. */
export function allowedEntry(pasted: string): string | undefined {
  const typed = pastedValue(pasted)
  const word = typed === 'everyone' ? EVERYBODY : typed
  return isWord(word) || PEER_ID.test(word) ? word : undefined
}

/** The list that a node goes by, at its start and after each change: the owner's entries and the node itself. */
export function withSelf(allow: readonly string[], self: string): string[] {
  return [...new Set(allow.includes(EVERYBODY) ? allow : [self, ...allow])]
}

/** Whether the jobs of friends run here. */
export function servesFriends(allow: readonly string[]): boolean {
  return !allow.includes(ME) || allow.includes(FRIENDS) || allow.includes(EVERYBODY)
}

/**
 * Adds and removes entries. A word replaces the one before it. Who says `me` means it: single machines that were let in
 * earlier go too.
 */
export function changeAllowed(before: readonly string[], more: readonly string[], less: readonly string[]): string[] {
  const stays = (entry: string): boolean => (isWord(entry) ? !more.some(isWord) : !more.includes(ME))
  // Without friends, only the node itself is left.
  const narrowed = less.includes(FRIENDS) ? [ME] : []
  return [...new Set([...before.filter(stays), ...narrowed, ...more])].filter((entry) => !less.includes(entry))
}

function isWord(entry: string): boolean {
  return entry === ME || entry === FRIENDS || entry === EVERYBODY
}
