/**
 * SSDP discovery of the gateway's device descriptions. Any host on the LAN can answer, so only the gateway's replies
 * are accepted. The search is also sent by unicast, because a stateful host firewall drops replies to multicast.
 */
import { createSocket } from 'node:dgram'
import { on } from 'node:events'

export const SEARCH_PORT = 1900
const SEARCH_ADDRESS = '239.255.255.250'
const SEARCH_AGAIN_MS = 500
/** How long to wait after the first reply. A router with several devices answers for each within a second. */
const OTHERS_MS = 1200
const DEVICES = [
  'urn:schemas-upnp-org:device:InternetGatewayDevice:1',
  'urn:schemas-upnp-org:device:InternetGatewayDevice:2'
]

/** Yields each description URL once. Ends `OTHERS_MS` after the first one, or when the signal aborts. */
export async function* descriptions(
  gateway: string,
  ownAddress: string,
  port: number,
  signal: AbortSignal
): AsyncGenerator<URL> {
  const socket = createSocket('udp4')
  const others = new AbortController()
  const ask = (): void => {
    for (const device of DEVICES) {
      const text = `M-SEARCH * HTTP/1.1\r\nHOST: ${SEARCH_ADDRESS}:${port}\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ${device}\r\n\r\n`
      for (const to of [gateway, SEARCH_ADDRESS]) socket.send(text, port, to, () => {})
    }
  }
  const known = new Set<string>()
  let again: NodeJS.Timeout | undefined
  let end: NodeJS.Timeout | undefined
  try {
    const answers = on(socket, 'message', { signal: AbortSignal.any([signal, others.signal]) })
    socket.bind({ address: ownAddress }, () => {
      socket.setMulticastInterface(ownAddress)
      ask()
      again = setInterval(ask, SEARCH_AGAIN_MS)
    })
    for await (const [answer, from] of answers as AsyncIterable<[Buffer, { address: string }]>) {
      const location = /^location:\s*(\S+)/im.exec(answer.toString('latin1'))?.[1] ?? ''
      if (from.address !== gateway || known.has(location) || !URL.canParse(location)) continue
      const url = new URL(location)
      if (url.protocol !== 'http:' || url.hostname !== gateway) continue
      known.add(location)
      end ??= setTimeout(() => others.abort(), OTHERS_MS)
      yield url
    }
  } catch (error) {
    if (!signal.aborted && !others.signal.aborted) throw error
  } finally {
    clearInterval(again)
    clearTimeout(end)
    socket.close()
  }
}
