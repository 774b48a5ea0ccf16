/**
 * HTTP CONNECT tunnels through HTTPS_PROXY. Node's built-in proxy support tunnels only TLS, and ignores CIDR ranges in
 * NO_PROXY. Error messages never include the variable's value, which may contain a password.
 */
import { once } from 'node:events'
import { type IncomingMessage, request as httpRequest } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { BlockList, isIP, type Socket } from 'node:net'
import { unescape as percentDecoded } from 'node:querystring'
import type { SecureContext } from 'node:tls'
import { ipKind } from '../../ip-kinds.ts'
import { reasonOf, WebSocketError } from '../errors.ts'

export interface Target {
  host: string
  port: number
}

const PROXY_EXAMPLE = 'HTTPS_PROXY=http://USER:PASSWORD@HOST:PORT, with special characters percent-encoded'

export function authorityOf({ host, port }: Target): string {
  return `${isIP(host) === 6 ? `[${host}]` : host}:${port}`
}

/** The proxy for `target`, or undefined if it is dialed directly. @throws WebSocketError */
export function proxyFor(target: Target, env: NodeJS.ProcessEnv): URL | undefined {
  const text = (env['https_proxy'] || env['HTTPS_PROXY'] || '').trim()
  const exceptions = (env['no_proxy'] || env['NO_PROXY'] || '').toLowerCase().match(/[^\s,]+/g) ?? []
  const isLocal = isIP(target.host) === 0 ? target.host === 'localhost' : ipKind(target.host) === 'loopback'
  if (text === '' || isLocal || exceptions.some((entry) => matchesNoProxyEntry(entry, target))) return undefined
  const url = URL.parse(text.includes('://') ? text : `http://${text}`)
  // With an unescaped / or # in the password, the credentials would be parsed as the host.
  if (url === null || !/^https?:$/.test(url.protocol) || url.pathname + url.search + url.hash !== '/')
    throw new WebSocketError(`HTTPS_PROXY is not the URL of an HTTP proxy; use ${PROXY_EXAMPLE}`)
  return url
}

function matchesNoProxyEntry(entry: string, { host, port }: Target): boolean {
  if (entry === '*') return true
  const [, name = entry, entryPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? []
  if (Number(entryPort) !== port) return false
  if (isIP(host) === 0) return `.${host.toLowerCase().replace(/\.$/, '')}`.endsWith(`.${name.replace(/^\*?\./, '')}`)
  const [family, maxPrefixBits] = isIP(host) === 6 ? (['ipv6', 128] as const) : (['ipv4', 32] as const)
  const [, network = '', bits = maxPrefixBits] = /^\[?([^\]/]*)\]?(?:\/(\d+))?$/.exec(name) ?? []
  if (isIP(network) !== isIP(host) || Number(bits) > maxPrefixBits) return false
  const range = new BlockList()
  range.addSubnet(network, Number(bits), family)
  return range.check(host, family)
}

/** Opens a CONNECT tunnel to `target`. The proxy does the DNS lookup. @throws WebSocketError */
export async function tunnel(
  proxy: URL,
  target: Target,
  getSecureContext: () => SecureContext,
  signal: AbortSignal
): Promise<Socket> {
  const path = authorityOf(target)
  const credentials = percentDecoded(`${proxy.username}:${proxy.password}`)
  const hasCredentials = credentials !== ':'
  const headers = {
    host: path,
    ...(hasCredentials && { 'proxy-authorization': `Basic ${Buffer.from(credentials).toString('base64')}` })
  }
  const isTls = proxy.protocol === 'https:'
  // Without a server name, the proxy's certificate would be checked against the Host header.
  const servername = isIP(proxy.hostname.replaceAll(/[[\]]/g, '')) === 0 ? proxy.hostname : ''
  const options = {
    method: 'CONNECT',
    path,
    headers,
    agent: false,
    ...(isTls && { servername, secureContext: getSecureContext() })
  }
  const request = (isTls ? httpsRequest : httpRequest)(proxy.origin, options)
    .on('error', () => {})
    .end()
  const [{ statusCode = 0 }, socket] = (await once(request, 'connect', { signal }).catch((error: unknown) => {
    request.destroy()
    throw new WebSocketError(
      signal.aborted
        ? `the proxy ${proxy.host} did not connect to ${path} in time`
        : `cannot reach the proxy ${proxy.host} (${reasonOf(error)}); check HTTPS_PROXY`
    )
  })) as [IncomingMessage, Socket]
  if (statusCode >= 200 && statusCode < 300) return socket
  socket.destroy()
  throw new WebSocketError(`the proxy ${proxy.host} ${describeRefusal(statusCode, path, hasCredentials)}`)
}

function describeRefusal(status: number, path: string, hasCredentials: boolean): string {
  // tinyproxy answers a wrong password with 401.
  if (status === 407 || status === 401)
    return `${hasCredentials ? 'rejected the user name or password' : 'requires a user name and password'} (HTTP ${status}); start the node with ${PROXY_EXAMPLE}`
  return status === 403
    ? `forbids connections to ${path} (HTTP 403); ask its administrator, or add the host to NO_PROXY if it can be reached directly`
    : `could not connect to ${path} (HTTP ${status})`
}
