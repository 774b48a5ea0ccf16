/** Sends one notification to one target. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { promisify } from 'node:util'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Target } from './target.ts'

export interface Notification {
  event: 'job-ended' | 'not-offered' | 'alert'
  /** A human-readable message. */
  text: string
  /** Machine-readable details, such as `job` and `cause`. */
  details: Readonly<Record<string, string | number>>
}

/** A failed delivery. `again` is true if a retry may succeed. */
export class NotifyError extends SwarmError<'ERR_NOTIFY'> {
  readonly again: boolean

  constructor(message: string, again: boolean, options?: ErrorOptions) {
    super('NotifyError', 'ERR_NOTIFY', message, options)
    this.again = again
  }
}

/**
 * @param timeoutMs the timeout of the request or the program
 * @throws NotifyError
 */
export async function send(
  target: Exclude<Target, { type: 'none' }>,
  notification: Notification,
  timeoutMs: number
): Promise<void> {
  switch (target.type) {
    case 'webhook':
      return await post(target, notification, timeoutMs)
    case 'command':
      return await runProgram([...target.words, notification.text], variablesOf(notification), timeoutMs)
    case 'desktop':
      return await runProgram(desktopCommand(notification.text), desktopBus(), timeoutMs)
  }
}

/** Redirects are not followed, so a notification goes only to the URL that the user configured. */
async function post(
  { url, authorization }: Extract<Target, { type: 'webhook' }>,
  { event, text, details }: Notification,
  timeoutMs: number
): Promise<void> {
  const signal = AbortSignal.timeout(timeoutMs)
  const headers = { 'content-type': 'application/json', ...(authorization === undefined ? {} : { authorization }) }
  const body = JSON.stringify({ event, ...details, ...asPlainText(new URL(url).hostname, text) })
  let response: Response
  try {
    response = await fetch(url, { method: 'POST', redirect: 'manual', headers, body, signal })
  } catch (cause) {
    const why = signal.aborted ? `no response within ${timeoutMs / 1000} s` : reasonOf(cause as Error)
    throw new NotifyError(why, true, { cause })
  }
  await response.body?.cancel().catch(() => {})
  const { status } = response
  if (status >= 200 && status < 300) return
  if (status >= 300 && status < 400)
    throw new NotifyError(`the webhook returned a redirect (${status}); use the URL that it redirects to`, false)
  throw new NotifyError(`the webhook returned HTTP ${status}`, status >= 500 || status === 408 || status === 429)
}

/**
 * The payload fields that chat services display: `text` for Mattermost and others, and `content` for Discord. Names and
 * reasons are untrusted, so mentions and links are neutralized.
 */
export function asPlainText(host: string, text: string): Record<string, unknown> {
  if (host === 'hooks.slack.com') {
    const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
    return { text: escaped, blocks: [{ type: 'section', text: { type: 'plain_text', text, emoji: false } }] }
  }
  const isDiscord = /(?:^|\.)discord(?:app)?\.com$/.test(host)
  const content = isDiscord ? text.replaceAll(/[\\*_~`|<>[\]()#:@-]/g, String.raw`\$&`) : text
  return { text, content, allowed_mentions: { parse: [] } }
}

/** `fetch` puts the real reason in its error's `cause`. */
function reasonOf({ message, cause }: Error): string {
  return cause instanceof Error && cause.message !== '' ? cause.message : message
}

/** Runs without a shell, so the text is passed only as an argument and a variable, and is never interpreted. */
async function runProgram([program = '', ...args]: string[], env: Record<string, string>, timeout: number) {
  try {
    await promisify(execFile)(program, args, {
      env: { ...process.env, ...env },
      timeout,
      killSignal: 'SIGKILL',
      maxBuffer: 1 << 20
    })
  } catch (cause) {
    const { code, killed, stderr = '' } = cause as { code?: unknown; killed?: boolean; stderr?: string }
    const lastErrorLine = stderr.trim().split('\n').at(-1) ?? ''
    const why =
      code === 'ENOENT'
        ? `command not found: ${program}`
        : killed === true
          ? `${program} did not exit within ${timeout / 1000} s`
          : `${program} exited with ${String(code)}${lastErrorLine === '' ? '' : `: ${lastErrorLine.slice(0, 200)}`}`
    throw new NotifyError(why, false, { cause })
  }
}

/** `NOTIFY_TEXT`, `NOTIFY_JOB` and so on. The `SWARM_` prefix is reserved for settings. */
function variablesOf({ event, text, details }: Notification): Record<string, string> {
  const name = (key: string): string => `NOTIFY_${key.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`
  const all = Object.entries({ event, text, ...details })
  return Object.fromEntries(all.map(([key, value]) => [name(key), String(value).replaceAll('\0', '')]))
}

function desktopCommand(text: string): string[] {
  if (process.platform === 'darwin') {
    const script = ['on run argv', 'display notification (item 1 of argv) with title "Swarm"', 'end run']
    return ['osascript', ...script.flatMap((line) => ['-e', line]), text]
  }
  // Escape the text, because notification daemons parse it as markup.
  const body = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
  return ['notify-send', '--app-name=Swarm', '--', 'Swarm', body]
}

/**
 * Falls back to the user's default D-Bus session socket, whose address a background node may not have in its
 * environment.
 */
function desktopBus(): Record<string, string> {
  const path = `/run/user/${process.getuid?.() ?? 0}/bus`
  if (process.env['DBUS_SESSION_BUS_ADDRESS'] !== undefined || !existsSync(path)) return {}
  return { DBUS_SESSION_BUS_ADDRESS: `unix:path=${path}` }
}
