/**
 * SSDP discovery of the gateway's device descriptions. Any host on the LAN can answer, so only the gateway's replies
 * are accepted. The search is also sent by unicast, because a stateful host firewall drops replies to multicast.
 */
import { createSocket } from 'node:dgram'
import { on } from 'node:events'

export const SEARCH_PORT = 1900
const SEARCH_ADDRESS = '239.255.255.250'
const SEARCH_INTERVAL_MS = 500
/** How long to wait after the first reply. A router with several devices sends all their replies within a second. */
const REPLY_WINDOW_MS = 1200
const DEVICES = [
  'urn:schemas-upnp-org:device:InternetGatewayDevice:1',
  'urn:schemas-upnp-org:device:InternetGatewayDevice:2'
]

/** Yields each description URL once. Ends `REPLY_WINDOW_MS` after the first one, or when the signal aborts. */
export async function* discoverDescriptions(
  gateway: string,
  ownAddress: string,
  port: number,
  signal: AbortSignal
): AsyncGenerator<URL> {
  const socket = createSocket('udp4')
  const replyWindow = new AbortController()
  const sendSearch = (): void => {
    for (const device of DEVICES) {
      const text = `M-SEARCH * HTTP/1.1\r\nHOST: ${SEARCH_ADDRESS}:${port}\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ${device}\r\n\r\n`
      for (const to of [gateway, SEARCH_ADDRESS]) socket.send(text, port, to, () => {})
    }
  }
  const seenLocations = new Set<string>()
  let resendTimer: NodeJS.Timeout | undefined
  let windowTimer: NodeJS.Timeout | undefined
  try {
    const replies = on(socket, 'message', { signal: AbortSignal.any([signal, replyWindow.signal]) })
    socket.bind({ address: ownAddress }, () => {
      socket.setMulticastInterface(ownAddress)
      sendSearch()
      resendTimer = setInterval(sendSearch, SEARCH_INTERVAL_MS)
    })
    for await (const [reply, from] of replies as AsyncIterable<[Buffer, { address: string }]>) {
      const location = /^location:\s*(\S+)/im.exec(reply.toString('latin1'))?.[1] ?? ''
      if (from.address !== gateway || seenLocations.has(location) || !URL.canParse(location)) continue
      const url = new URL(location)
      if (url.protocol !== 'http:' || url.hostname !== gateway) continue
      seenLocations.add(location)
      windowTimer ??= setTimeout(() => replyWindow.abort(), REPLY_WINDOW_MS)
      yield url
    }
  } catch (error) {
    if (!signal.aborted && !replyWindow.signal.aborted) throw error
  } finally {
    clearInterval(resendTimer)
    clearTimeout(windowTimer)
    socket.close()
  }
}
