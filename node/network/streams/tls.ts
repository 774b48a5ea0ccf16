/**
 * Direct streams between members. Each is a TLS 1.3 connection with a pre-shared key that is unique to the pair and
 * attempt.
 */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { connect, createSecureContext, createServer, type SecureContext, type TLSSocket } from 'node:tls'
import type { Endpoint, PeerId } from '../../../protocol/messages/messages.ts'
import { OUTAGE_TIMEOUT_MS } from '../../core/outage.ts'
import { StreamError } from './framed.ts'

const OPTIONS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const
const HANDSHAKE_MS = 10_000
/** TCP keepalives preserve NAT mappings and, after `OUTAGE_TIMEOUT_MS`, detect dead hosts. */
const KEEPALIVE_MS = 25_000
/** Limit on pending handshakes per source address. */
const MAX_HANDSHAKES = 1024

export interface StreamKey {
  /** The PSK identity, which is not secret. */
  identity: string
  psk: Buffer
}

/** The key for the streams that `from` opens to `to`. Each direction has its own, so that none can be reflected. */
export function streamKey(secret: Uint8Array, from: PeerId, to: PeerId): StreamKey {
  const derive = (purpose: string): Buffer =>
    createHmac('sha256', secret).update(`swarm/streams/v1|${purpose}|${from}|${to}`).digest()
  return { identity: derive('identity').toString('hex'), psk: derive('key') }
}

/**
 * Handles the inbound streams that are authenticated with `key`. The carrier is the TLS socket or libp2p stream that
 * transports one of them.
 */
export interface Acceptor {
  key: StreamKey
  accept: (carrier: Duplex) => void
}

/** Shared, because creating a context costs more than a handshake. */
let secureContext: SecureContext | undefined

export async function dialTls({ address, port }: Endpoint, key: StreamKey, signal: AbortSignal): Promise<TLSSocket> {
  secureContext ??= createSecureContext({ ...OPTIONS, ca: [] })
  const socket = connect({ secureContext, host: address, port, pskCallback: () => key })
  try {
    await once(configureSocket(socket), 'secureConnect', {
      signal: AbortSignal.any([signal, AbortSignal.timeout(HANDSHAKE_MS)])
    })
    // TLS 1.3 reports a PSK handshake as a resumed session. Reject a server that used a certificate instead.
    if (!socket.isSessionReused()) throw new StreamError('the other side does not have the key')
    return socket
  } catch (error) {
    socket.destroy()
    throw error
  }
}

/** Listens until the signal aborts. Rejects if the port is in use. */
export async function listenTls(
  listenOptions: { host: string | undefined; port: number; signal: AbortSignal },
  findAcceptor: (identity: string) => Acceptor | undefined
): Promise<AddressInfo> {
  const identities = new WeakMap<TLSSocket, string>()
  const handshakes = new Map<string | undefined, Map<number | undefined, Socket>>()
  const pskCallback = (socket: TLSSocket, identity: string): Buffer | null => {
    identities.set(socket, identity)
    return findAcceptor(identity)?.key.psk ?? null
  }
  const server = createServer({ ...OPTIONS, handshakeTimeout: HANDSHAKE_MS, pskCallback }, (socket) => {
    handshakes.get(socket.remoteAddress)?.delete(socket.remotePort)
    const acceptor = findAcceptor(identities.get(socket) ?? '')
    if (acceptor === undefined) socket.destroy()
    else acceptor.accept(configureSocket(socket))
  })
  server.on('connection', (socket: Socket) => {
    const { remoteAddress, remotePort } = socket
    const pending = handshakes.get(remoteAddress) ?? new Map<number | undefined, Socket>()
    if (pending.size >= MAX_HANDSHAKES) return void socket.destroy()
    handshakes.set(remoteAddress, pending.set(remotePort, socket))
    socket.setNoDelay(true).once('close', () => {
      pending.delete(remotePort)
      if (handshakes.get(remoteAddress)?.size === 0) handshakes.delete(remoteAddress)
    })
  })
  server.on('tlsClientError', (_, socket) => socket.destroy()).on('error', () => {})
  await once(server.listen({ ...listenOptions, backlog: MAX_HANDSHAKES }), 'listening', {
    signal: listenOptions.signal
  })
  return server.address() as AddressInfo
}

function configureSocket(socket: TLSSocket): TLSSocket {
  socket.allowHalfOpen = true
  socket.on('error', () => {})
  return socket.setNoDelay(true).setKeepAlive(true, KEEPALIVE_MS, KEEPALIVE_MS, OUTAGE_TIMEOUT_MS / KEEPALIVE_MS)
}
