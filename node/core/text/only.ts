/** The syntax of `--only`, which the job field, the setting and the rules of datasets share. */

export const ANYONE = 'anyone'

/** These words never mean a friend with the same name. */
export const ONLY_KEYWORDS: readonly string[] = ['mine', 'friends', ANYONE]

export const ONLY = "mine, friends, anyone, or friends' names and peer IDs separated by commas"

/** Words separated by commas. The node checks that each word means somebody. */
export const ONLY_PATTERN = /^[^\s,]{1,128}( *, *[^\s,]{1,128}){0,999}$/
