/** Notification targets: the desktop, a user's program, or a webhook. Each is written as one string. */
import { join, resolve } from 'node:path'
import { quote } from 'shlex'
import { homeFolder } from '../disk/user-folders.ts'
import { QUOTED, shellWords } from '../words.ts'

export type Target =
  /** Disables notifications, overriding the setting. */
  | { type: 'none' }
  | { type: 'desktop' }
  /** `authorization` is built from the URL's username and password, because `fetch` rejects URLs with credentials. */
  | { type: 'webhook'; url: string; authorization?: string }
  | { type: 'command'; words: string[] }

/** Describes the accepted formats in error messages. */
export const TARGETS = 'desktop, a webhook URL like https://ntfy.sh/my-topic, a program with its arguments, or none'

const LISTED_TARGET = new RegExp(`(?:${QUOTED.source}|[^,])+`, 'g')

/**
 * Splits a list of targets at commas, except within quotes. An unclosed quote is kept, so that its target is rejected
 * later.
 */
export function splitTargets(text: string): string[] {
  const found = text.match(LISTED_TARGET) ?? []
  return found.map((target) => target.trim()).filter((target) => target !== '')
}

/** Returns undefined if the text is not a valid target. */
export function parseTarget(text: string): Target | undefined {
  if (text === 'desktop' || text === 'none') return { type: text }
  if (/^[a-z][a-z0-9+.-]*:\/\//i.test(text)) return webhook(text)
  const words = shellWords(text)
  return words === undefined || words.length === 0 || words[0] === '' ? undefined : { type: 'command', words }
}

function webhook(text: string): Target | undefined {
  const url = URL.parse(text)
  if (url === null || !/^https?:$/.test(url.protocol)) return undefined
  const { username, password } = url
  url.username = ''
  url.password = ''
  let credentials: string
  try {
    credentials = decodeURIComponent(`${username}:${password}`)
  } catch {
    // Invalid percent-encoding.
    return undefined
  }
  const authorization =
    credentials === ':' ? {} : { authorization: `Basic ${Buffer.from(credentials).toString('base64')}` }
  return { type: 'webhook', url: url.href, ...authorization }
}

/**
 * Makes a program target's path absolute, because the node runs in a different directory. Returns undefined if the
 * target is invalid.
 * @param folder the base directory for a relative path
 */
export function absoluteTarget(text: string, folder = '.'): string | undefined {
  const target = parseTarget(text.trim())
  if (target?.type !== 'command') return target === undefined ? undefined : text.trim()
  const [program = '', ...args] = target.words
  if (!program.includes('/')) return text.trim()
  const path = program.startsWith('~/') ? join(homeFolder(), program.slice(2)) : resolve(folder, program)
  return [path, ...args].map(quoted).join(' ')
}

/** Also quotes commas, which separate targets. */
function quoted(word: string): string {
  return word.includes(',') && quote(word) === word ? `'${word}'` : quote(word)
}

/** A short name for logs. Webhook URLs often contain a secret, so only their host is shown. */
export function targetName(text: string): string {
  const target = parseTarget(text)
  if (target?.type === 'webhook') return new URL(target.url).host
  return target?.type === 'command' ? (target.words[0] ?? '') : 'desktop'
}
