/** The syntax of `--only`, which the job field, the setting and the rules of datasets share. */
import { commaList } from './comma-list.ts'
import { PEER_ID } from './peer-id.ts'

export const ANYONE = 'anyone'

/** These words never mean a friend with the same name. */
export const ONLY_KEYWORDS: readonly string[] = ['mine', 'friends', ANYONE]

export const ONLY = "mine, friends, anyone, or friends' names and peer IDs separated by commas"

/** Words separated by commas. The node checks that each word means somebody. */
export const ONLY_PATTERN = /^[^\s,]{1,128}( *, *[^\s,]{1,128}){0,999}$/

/** Whether `limit` allows all that `rule` does. It compares words, so the result still holds when friends change. */
export function isWithin(rule: string, limit: string): boolean {
  const allowed = wordsOf(limit)
  const isFriend = (word: string): boolean => word !== ANYONE && !PEER_ID.test(word)
  if (allowed.join() === ANYONE) return true
  return wordsOf(rule).every((word) => allowed.includes(word) || (allowed.includes('friends') && isFriend(word)))
}

/** Undefined if each rule allows somebody whom the other excludes. */
export function stricterOf(one: string, other: string): string | undefined {
  if (isWithin(one, other)) return one
  return isWithin(other, one) ? other : undefined
}

function wordsOf(rule: string): string[] {
  return commaList(rule || ANYONE).map((word) => (PEER_ID.test(word) ? word : nameKey(word)))
}

/** Names match whatever their case and Unicode form. */
export function nameKey(name: string): string {
  return name.normalize().toLowerCase()
}
