/**
 * Dials TCP through the relay on a cluster's login node. To its peers, this node appears to be behind NAT with UDP
 * blocked.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { createSecureContext } from 'node:tls'
import type { AbortOptions, Transport } from '@libp2p/interface'
import { AbstractMultiaddrConnection, type AbstractMultiaddrConnectionInit, type SendResult } from '@libp2p/utils'
import { GATEWAY_URL, loginRelayIn } from '../../../core/login-relay-url.ts'
import { addressKind, hostOf } from '../addresses.ts'
import type { TransportFactory } from '../swarm-libp2p.ts'
import { proxyFor, type Target, tunnel } from '../websocket/proxy.ts'
import { coalesceWrites } from './packed-tcp.ts'

/**
 * How long a private address is dialed directly before using the relay. Hosts inside the cluster respond at once, and
 * others never do.
 */
const DIRECT_MS = 1500

export function withLoginRelay(create: TransportFactory, env: NodeJS.ProcessEnv): TransportFactory {
  return (components) => {
    const transport: Transport = create(components)
    const dialDirect = transport.dial.bind(transport)
    const log = components.logger.forComponent('swarm:tunnel')
    transport.dial = async (remoteAddr, options) => {
      const target = hostOf(remoteAddr)
      const url = loginRelayIn(env)
      const isGateway = url?.href === GATEWAY_URL
      const relay = isGateway ? url : target && url && proxyFor(target, env)
      if (target === undefined || relay === undefined) return await dialDirect(remoteAddr, options)
      const directSocket =
        !isGateway && addressKind(remoteAddr) === 'private' ? await tryDirectConnect(target) : undefined
      const socket = directSocket ?? (await tunnel(relay, target, createSecureContext, options.signal))
      const connection = new SocketConnection(socket, { remoteAddr, direction: 'outbound', log })
      return await options.upgrader.upgradeOutbound(coalesceWrites(connection), options).catch((error: Error) => {
        connection.abort(error)
        throw error
      })
    }
    return transport
  }
}

async function tryDirectConnect({ host, port }: Target): Promise<Socket | undefined> {
  const socket = connect({ host, port })
  return await once(socket, 'connect', { signal: AbortSignal.timeout(DIRECT_MS) }).then(
    () => socket,
    () => void socket.destroy()
  )
}

/** Needed because `@libp2p/tcp` cannot adopt an open socket. */
class SocketConnection extends AbstractMultiaddrConnection {
  readonly socket: Socket

  constructor(socket: Socket, init: AbstractMultiaddrConnectionInit) {
    super(init)
    this.socket = socket.setNoDelay()
    socket.on('data', (data: Buffer) => {
      try {
        this.onData(data)
      } catch (error) {
        this.abort(error as Error)
      }
    })
    socket.on('drain', () => this.safeDispatchEvent('drain'))
    socket.on('error', (error) => this.abort(error))
    socket.once('close', () => this.onTransportClosed())
  }

  sendData(data: Parameters<AbstractMultiaddrConnection['sendData']>[0]): SendResult {
    return { sentBytes: data.byteLength, canSendMore: this.socket.write(data.subarray()) }
  }

  async sendClose({ signal }: AbortOptions = {}): Promise<void> {
    if (this.socket.destroyed) return
    this.socket.destroySoon()
    await once(this.socket, 'close', { signal }).finally(() => this.socket.destroy())
  }

  sendReset(): void {
    this.socket.destroy()
  }

  sendPause(): void {
    this.socket.pause()
  }

  sendResume(): void {
    this.socket.resume()
  }
}
