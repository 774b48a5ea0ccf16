/**
 * A client for WireGuard's cross-platform userspace API (UAPI), over the unix socket of wireguard-go. A request is
 * plain text, uses its own connection and is applied as a whole. Keys go over this socket and nowhere else. See
 * https://www.wireguard.com/xplatform/.
 */
import { connect } from 'node:net'
import { text as textOf } from 'node:stream/consumers'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { PrivilegedError } from '../error.ts'
import type { PeerStats } from '../verbs.ts'

/** The errno for a listen port that is in use. */
const EADDRINUSE = 98

/** The lines of a request, without the `set=1` before them and the empty line after them. */
export type UapiLines = string[]

/** Applies settings to a device. Rejects with `port-in-use` or `device-failed`. */
export async function uapiSet(path: string, lines: UapiLines): Promise<void> {
  const response = await exchange(path, `set=1\n${lines.join('\n')}\n\n`)
  const errno = Number(/^errno=(-?[0-9]+)$/m.exec(response)?.[1] ?? Number.NaN)
  if (errno === 0) return
  if (Math.abs(errno) === EADDRINUSE) {
    throw new PrivilegedError('port-in-use', "the tunnel's UDP port is in use: choose another range with --mesh-ports")
  }
  throw new PrivilegedError('device-failed', `the WireGuard device refused its settings (errno ${errno})`)
}

/** Reads the counters of all peers of a device. */
export async function uapiStats(path: string): Promise<PeerStats[]> {
  return parseStats(await exchange(path, 'get=1\n\n'))
}

/** Whether a daemon responds on the socket. */
export async function isUapiResponding(path: string): Promise<boolean> {
  try {
    return (await exchange(path, 'get=1\n\n')).includes('errno=0')
  } catch {
    return false
  }
}

/** Parses the response to `get=1`. */
export function parseStats(text: string): PeerStats[] {
  const parts = text.split(/^public_key=/m).slice(1)
  return parts.map((part) => {
    const counter = (name: string): number => Number(new RegExp(`^${name}=(\\d+)$`, 'm').exec(part)?.[1] ?? 0)
    return {
      publicKey: Uint8Array.from(Buffer.from(part.slice(0, 64), 'hex')),
      rxBytes: counter('rx_bytes'),
      txBytes: counter('tx_bytes'),
      lastHandshakeUnixSeconds: counter('last_handshake_time_sec')
    }
  })
}

/** Sends one request and half-closes the socket, so the daemon closes the connection after its response. */
async function exchange(path: string, request: string): Promise<string> {
  const socket = connect(path)
  using _ = new AwakeTimer(() => socket.destroy(), HELPER_TIMEOUT_MS)
  try {
    const response = await textOf(socket.end(request))
    if (/(^|\n)errno=-?[0-9]+\n\n$/.test(response)) return response
    throw new Error('its answer is cut off')
  } catch (cause) {
    throw new PrivilegedError('device-failed', `the WireGuard device does not answer on ${path}`, cause)
  }
}
