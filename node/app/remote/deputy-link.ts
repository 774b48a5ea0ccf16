/** Connects to the user's deputy, through her own node and the deputy's host. */
import type { Duplex } from 'node:stream'
import { DeputyError, DeputyErrorCode } from '../../deputies/errors.ts'
import { plain } from '../format/text.ts'
import { upgrade } from '../http/attach-client.ts'
import { DEPUTY_SESSION_PATH } from '../schema/attach.ts'
import { HostLink } from './host-link.ts'
import { GREETING, type Greeting } from './wire.ts'

/** The deputy's node is running by then, but may still look for providers. */
const GREETING_TIMEOUT_MS = 60_000
const MAX_GREETING_CHARS = 4096

/**
 * @param socket of this machine's node
 * @throws NodeAnswerError or DeputyError if the host refuses, or cannot be reached
 */
export async function openDeputyLink(socket: string, hostName: string, dialTimeoutMs?: number): Promise<HostLink> {
  const host = plain(hostName)
  const { socket: connection } = await upgrade(socket, DEPUTY_SESSION_PATH, dialTimeoutMs)
  connection.on('error', () => {})
  const deadline = setTimeout(() => connection.destroy(), GREETING_TIMEOUT_MS)
  try {
    const { version, root } = await readGreeting(connection)
    // A sandbox's hostname says nothing about the machine.
    const link = new HostLink(host, { version, root }, connection, () => connection.destroy())
    link.isDeputy = true
    return link
  } catch (cause) {
    connection.destroy()
    throw new DeputyError(DeputyErrorCode.unreachable, `your deputy on ${host} does not respond`, { cause })
  } finally {
    clearTimeout(deadline)
  }
}

async function readGreeting(connection: Duplex): Promise<Greeting> {
  let text = ''
  for await (const chunk of connection.iterator({ destroyOnReturn: false })) {
    text += String(chunk)
    if (text.includes('\n') || text.length > MAX_GREETING_CHARS) break
  }
  if (!text.startsWith(GREETING)) throw new Error('it sent no greeting')
  return JSON.parse(text.slice(GREETING.length)) as Greeting
}
