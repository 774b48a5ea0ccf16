/** Notification targets: the desktop, a user's program, or a webhook. Each is written as one string. */
import { join, resolve } from 'node:path'
import { homeFolder } from '../disk/user-folders.ts'

export type Target =
  /** Nobody is told, whatever the setting says. */
  | { type: 'none' }
  | { type: 'desktop' }
  /** `authorization` comes from a user and password in the address, which a request cannot have there. */
  | { type: 'webhook'; url: string; authorization?: string }
  | { type: 'command'; words: string[] }

/** What `parseTarget` accepts, for messages. */
export const TARGETS = 'desktop, a webhook URL like https://ntfy.sh/my-topic, a program with its arguments, or none'

/** Splits at spaces, except within quotes. No shell is involved. Undefined if a quote is not closed. */
function wordsOf(text: string): string[] | undefined {
  const quoted = /'([^']*)'|"([^"]*)"/g
  if (/['"]/.test(text.replaceAll(quoted, ''))) return undefined
  const found = text.match(/(?:[^\s'"]+|'[^']*'|"[^"]*")+/g) ?? []
  return found.map((word) => word.replaceAll(quoted, (_, one?: string, two?: string) => one ?? two ?? ''))
}

/** Splits a list of targets at its commas, except within quotes. An open quote stays, so that its target is refused. */
export function splitTargets(text: string): string[] {
  const found = text.match(/(?:[^,'"]|'[^']*'|"[^"]*"|['"])+/g) ?? []
  return found.map((target) => target.trim()).filter((target) => target !== '')
}

/** Undefined if the text is none of `TARGETS`. */
export function parseTarget(text: string): Target | undefined {
  if (text === 'desktop' || text === 'none') return { type: text }
  if (/^[a-z][a-z0-9+.-]*:\/\//i.test(text)) return webhook(text)
  const words = wordsOf(text)
  return words === undefined || words.length === 0 || words[0] === '' ? undefined : { type: 'command', words }
}

function webhook(text: string): Target | undefined {
  const url = URL.parse(text)
  if (url === null || !/^https?:$/.test(url.protocol)) return undefined
  const { username, password } = url
  url.username = ''
  url.password = ''
  let user: string
  try {
    user = decodeURIComponent(`${username}:${password}`)
  } catch {
    // A percent sign that encodes nothing.
    return undefined
  }
  const authorization = user === ':' ? {} : { authorization: `Basic ${Buffer.from(user).toString('base64')}` }
  return { type: 'webhook', url: url.href, ...authorization }
}

/**
 * The same target, for a node that runs in another folder: a program that is named by a path gets the absolute one.
 * Undefined if the text is not accepted.
 * @param folder what such a path is relative to
 */
export function absoluteTarget(text: string, folder = '.'): string | undefined {
  const target = parseTarget(text.trim())
  if (target?.type !== 'command') return target === undefined ? undefined : text.trim()
  const [program = '', ...args] = target.words
  if (!program.includes('/')) return text.trim()
  const path = program.startsWith('~/') ? join(homeFolder(), program.slice(2)) : resolve(folder, program)
  return [path, ...args].map((word) => (/^[^\s'",]+$/.test(word) ? word : quoted(word))).join(' ')
}

function quoted(word: string): string {
  // A word can have both quotes, if it was written in several parts.
  return (word === '' ? [''] : (word.match(/[^']+|'+/g) ?? []))
    .map((part) => (part.startsWith("'") ? `"${part}"` : `'${part}'`))
    .join('')
}

/** A short name for logs. Addresses of webhooks often hold a secret, so only their host is named. */
export function targetName(text: string): string {
  const target = parseTarget(text)
  if (target?.type === 'webhook') return new URL(target.url).host
  return target?.type === 'command' ? (target.words[0] ?? '') : 'desktop'
}
