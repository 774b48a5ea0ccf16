/** Opens a WebSocket, directly or through a proxy. */
import { once } from 'node:events'
import { connect, isIP } from 'node:net'
import { connect as connectTls, createSecureContext, type SecureContext, TLSSocket } from 'node:tls'
import type { Multiaddr } from '@multiformats/multiaddr'
import { WebSocket } from 'ws'
import { trustedCertificates } from '../../../core/trusted-certificates.ts'
import { hasTls, hostOf } from '../addresses.ts'
import { reasonOf, WebSocketError } from '../errors.ts'
import { SOCKET_OPTIONS } from './connection.ts'
import { authorityOf, proxyFor, tunnel } from './proxy.ts'

/** A cache of TLS contexts, because parsing all CA certificates is too slow to repeat for each dial. */
const contexts = new WeakMap<NodeJS.ProcessEnv, SecureContext>()

function secureContextFor(env: NodeJS.ProcessEnv): SecureContext {
  const context = contexts.get(env) ?? createSecureContext(trustedCertificates(env))
  contexts.set(env, context)
  return context
}

/** The signal aborts only the handshake, not the open socket. @throws WebSocketError */
export async function openWebSocket(
  address: Multiaddr,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal
): Promise<WebSocket> {
  const { host = '', port = 0 } = hostOf(address) ?? {}
  const authority = authorityOf({ host, port })
  const url = URL.parse(`${hasTls(address) ? 'wss' : 'ws'}://${authority}`)
  // The host name is untrusted, and ends up in HTTP requests.
  if (url === null || !/^[\w.:-]+$/.test(host)) throw new WebSocketError('its host name is not valid')
  const secureContext = hasTls(address) ? secureContextFor(env) : undefined
  const proxy = proxyFor({ host, port }, env)
  const tcpSocket =
    proxy === undefined
      ? connect({ host, port })
      : await tunnel(proxy, { host, port }, () => secureContextFor(env), signal)
  tcpSocket.setNoDelay().on('error', () => {})
  const socket =
    secureContext === undefined
      ? tcpSocket
      : connectTls({ socket: tcpSocket, host, secureContext, ...(isIP(host) === 0 && { servername: host }) })
  const webSocket = new WebSocket(url, { ...SOCKET_OPTIONS, createConnection: () => socket }).on('error', () => {})
  try {
    await once(webSocket, 'open', { signal })
    return webSocket
  } catch (cause) {
    webSocket.terminate()
    tcpSocket.destroy()
    const reason = signal.aborted ? 'no response in time' : reasonOf(cause)
    throw new WebSocketError(
      socket instanceof TLSSocket && socket.authorizationError
        ? `the certificate of ${authority} is not trusted (${reason.split(';', 1)[0]}); for a private CA, start the node with SSL_CERT_FILE=ca.pem`
        : `cannot open a WebSocket to ${authority}: ${reason}`,
      { cause }
    )
  }
}
