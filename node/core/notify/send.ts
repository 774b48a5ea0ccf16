/** Sends one notification to one target. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { promisify } from 'node:util'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Target } from './target.ts'

/** Something that its user wants to know. */
export interface Notification {
  event: 'job-ended' | 'not-offered' | 'alert'
  /** A sentence for people. */
  text: string
  /** Details for programs, such as `job` and `cause`. */
  details: Readonly<Record<string, string | number>>
}

/** A notification that did not arrive. `again`: it may arrive if it is sent once more. */
export class NotifyError extends SwarmError<'ERR_NOTIFY'> {
  readonly again: boolean

  constructor(message: string, again: boolean, options?: ErrorOptions) {
    super('NotifyError', 'ERR_NOTIFY', message, options)
    this.again = again
  }
}

/** @param timeoutMs after which the request or the program is ended. @throws NotifyError */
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

/** Redirects are not followed: a notification goes to the address that the user named, and to no other. */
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
 * The fields that chats show. Mattermost and others show `text`, and Discord shows `content`. Names and reasons come from other
 * people, so they must not call everybody in a channel or lead anywhere.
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

/** `fetch` has the reason in the cause of its error. */
function reasonOf({ message, cause }: Error): string {
  return cause instanceof Error && cause.message !== '' ? cause.message : message
}

/** The text is an argument and a variable, and never a part of a command line. */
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
    const last = stderr.trim().split('\n').at(-1) ?? ''
    const why =
      code === 'ENOENT'
        ? `command not found: ${program}`
        : killed === true
          ? `${program} did not exit within ${timeout / 1000} s`
          : `${program} exited with ${String(code)}${last === '' ? '' : `: ${last.slice(0, 200)}`}`
    throw new NotifyError(why, false, { cause })
  }
}

/** `NOTIFY_TEXT`, `NOTIFY_JOB` and so on. Variables that begin with `SWARM_` would be settings. */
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
  // Desktops read the text as markup.
  const body = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
  return ['notify-send', '--app-name=Swarm', '--', 'Swarm', body]
}

/** A node that runs in the background may not know where the desktop of its user listens. */
function desktopBus(): Record<string, string> {
  const path = `/run/user/${process.getuid?.() ?? 0}/bus`
  if (process.env['DBUS_SESSION_BUS_ADDRESS'] !== undefined || !existsSync(path)) return {}
  return { DBUS_SESSION_BUS_ADDRESS: `unix:path=${path}` }
}
