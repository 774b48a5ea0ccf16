/**
 * libp2p over WebSockets, for networks that allow only port 443 or a proxy. It is wire-compatible with
 * `@libp2p/websockets`, which cannot dial with a proxy or custom CA, and does not handle socket errors. `ws` is loaded
 * on first use.
 */
import { type Transport, transportSymbol } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { RecentMap } from '../../../core/recent-map.ts'
import { isWebSocket } from '../addresses.ts'
import { reasonOf } from '../errors.ts'
import type { TransportFactory } from '../swarm-libp2p.ts'
import type { CertificateFiles } from './listener.ts'

const MAX_FAILURES = 4

export interface WebSocketOptions extends CertificateFiles {
  /** The environment that proxy and CA variables are read from. Default: empty. */
  env?: NodeJS.ProcessEnv
}

export interface WebSockets {
  transport: TransportFactory
  isProxied: boolean
  /** The most recent failed dials. */
  failures: () => Array<{ address: string; reason: string }>
}

export async function createWebSockets(
  { env = {}, ...files }: WebSocketOptions,
  { listen, announce, maxSockets }: { listen: readonly Multiaddr[]; announce: readonly Multiaddr[]; maxSockets: number }
): Promise<WebSockets> {
  const listenerModule = listen.some(isWebSocket) ? await import('./listener.ts') : undefined
  listenerModule?.checkTlsSettings(files, listen, announce)
  const failures = new RecentMap<string, string>(MAX_FAILURES)
  const transport: TransportFactory = ({ logger }) => {
    const log = logger.forComponent('swarm:websocket')
    const webSocketTransport: Transport = {
      [transportSymbol]: true,
      [Symbol.toStringTag]: 'websocket',
      dialFilter: (addresses) => addresses.filter(isWebSocket),
      listenFilter: (addresses) => addresses.filter(isWebSocket),
      createListener({ upgrader }) {
        if (listenerModule === undefined) throw new Error('this node has no WebSocket address to listen on')
        return new listenerModule.WebSocketListener({ ...files, upgrader, log, maxSockets })
      },
      async dial(remoteAddr, options) {
        const [{ openWebSocket }, { WebSocketConnection }] = await Promise.all([
          import('./dial.ts'),
          import('./connection.ts')
        ])
        const socket = await openWebSocket(remoteAddr, env, options.signal).catch((error: unknown) => {
          failures.set(remoteAddr.toString(), reasonOf(error))
          throw error
        })
        failures.delete(remoteAddr.toString())
        const connection = new WebSocketConnection(socket, { remoteAddr, direction: 'outbound', log })
        return await options.upgrader.upgradeOutbound(connection, options).catch((error: Error) => {
          connection.abort(error)
          throw error
        })
      }
    }
    return webSocketTransport
  }
  return {
    transport,
    isProxied: Boolean(env['https_proxy'] || env['HTTPS_PROXY']),
    failures: () => [...failures].map(([address, reason]) => ({ address, reason }))
  }
}
