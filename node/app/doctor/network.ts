/** Checks the node's addresses, ports and congestion control. */
import { createSocket } from 'node:dgram'
import { connect, createServer, isIPv6, type Server } from 'node:net'
import { multiaddr } from '@multiformats/multiaddr'
import type { PortRange } from '../../core/config/index.ts'
import { usesWebSocket } from '../../core/text/websocket-address.ts'
import { hasBbr } from '../../machine/privileged/network/congestion.ts'
import { resolveDnsaddr } from '../../network/p2p/names.ts'
import { defineCheck, fail, pass, type Finding, warn } from './check.ts'
import { usesOnlyStreams } from './sandboxes.ts'

/** How long a bootstrap address may take to accept a connection. */
const DIAL_TIMEOUT_MS = 3000

/**
 * How many mesh ports (the ports of the network between a job's providers) are tested. Jobs take them in order, so the
 * first ones matter most.
 */
const TESTED_PORT_COUNT = 4

export const listenPort = defineCheck('listen-port', 'listen address', 'requester', async ({ config, nodeRuns }) => {
  if (nodeRuns) return pass(`${config.listen.join(', ')} (this node is running)`)
  const problems = (await Promise.all(config.listen.map(tryAddress))).flat()
  return problems.length > 0 ? problems : pass(config.listen.join(', '))
})

async function tryAddress(address: string): Promise<Finding[]> {
  const { host, port } = hostAndPort(address)
  const error = await listenOnce(createServer(), host, port)
  if (error === undefined) return []
  const anyPortAddress = address.replace(/\/tcp\/\d+/, '/tcp/0')
  const findListener = process.platform === 'linux' ? `ss -ltnp 'sport = :${port}'` : `lsof -nP -iTCP:${port}`
  if (error === 'EADDRINUSE')
    return fail(
      `${address}: port ${port} is in use by another program`,
      `swarm start --listen ${anyPortAddress}   (or find it: ${findListener})`
    )
  if (error === 'EACCES')
    return fail(
      `${address}: only root may use port ${port}`,
      `swarm start --listen ${address.replace(/\/tcp\/\d+/, '/tcp/4101')}`
    )
  return fail(`${address}: ${error}`, 'specify an address of this machine: swarm start --listen /ip4/0.0.0.0/tcp/4101')
}

async function listenOnce(server: Server, host: string, port: number): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>()
  server.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message))
  // Set ipv6Only as libp2p does. Otherwise an IPv6 address also binds the port for IPv4.
  server.listen({ host, port, exclusive: true, ipv6Only: isIPv6(host) }, () => server.close(() => resolve(undefined)))
  return await promise
}

export const meshPorts = defineCheck('mesh-ports', 'mesh ports', 'provider', async (context) => {
  const { meshPorts } = context.config
  if (await usesOnlyStreams(context)) return pass(`${meshPorts.first}-${meshPorts.last} (TCP, for streams)`)
  const portsInUse = (await Promise.all(firstPorts(meshPorts).map(takenPort))).flatMap((port) => port ?? [])
  const range = `${meshPorts.first}-${meshPorts.last} (UDP)`
  if (portsInUse.length === 0) return pass(range)
  const next = meshPorts.last + 1
  const suggestedRange = `${next}-${Math.min(65_535, next + meshPorts.last - meshPorts.first)}`
  return warn(
    `${range}: ${portsInUse.join(', ')} in use by hosted jobs or another program`,
    `if it is another program: swarm start --mesh-ports ${suggestedRange}`
  )
})

function firstPorts({ first, last }: PortRange): number[] {
  return Array.from({ length: Math.min(TESTED_PORT_COUNT, last - first + 1) }, (_, at) => first + at)
}

/** Returns the port if another program uses it. */
async function takenPort(port: number): Promise<number | undefined> {
  const socket = createSocket('udp4')
  const { promise, resolve } = Promise.withResolvers<number | undefined>()
  socket.on('error', () => resolve(port))
  socket.bind({ port, exclusive: true }, () => resolve(undefined))
  return await promise.finally(() => socket.close())
}

export const congestionControl = defineCheck('congestion-control', 'TCP of jobs', 'provider', async () =>
  congestionFindings(await hasBbr())
)

export function congestionFindings(isBbrAvailable: boolean): Finding[] {
  if (isBbrAvailable) return pass('BBR congestion control')
  return warn(
    'this kernel has no BBR congestion control, so multi-node jobs are much slower on links with packet loss',
    'sudo modprobe tcp_bbr   (on the host, if this is a container), or use a Linux kernel with CONFIG_TCP_CONG_BBR'
  )
}

export const bootstrap = defineCheck('bootstrap', 'bootstrap', 'requester', async ({ config }) => {
  if (config.bootstrap.length === 0)
    return pass(`none set: the node joins through known peers${config.mdns ? ' and mDNS' : ''}`)
  const findings = (await Promise.all(config.bootstrap.map(tryBootstrap))).flat()
  return findings.length > 0 ? findings : pass(`${config.bootstrap.length} responding`)
})

/** Returns no findings if the address accepts a connection. */
async function tryBootstrap(address: string): Promise<Finding[]> {
  if (address.startsWith('/dnsaddr/')) return await tryDnsaddr(address)
  if (usesWebSocket(address)) return await tryWebSocket(address)
  const { host, port } = hostAndPort(address)
  const { promise, resolve } = Promise.withResolvers<string | undefined>()
  const socket = connect({ host, port, timeout: DIAL_TIMEOUT_MS })
  socket.on('connect', () => resolve(undefined))
  socket.on('timeout', () => resolve(`no response within ${DIAL_TIMEOUT_MS / 1000} s`))
  socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message))
  const error = await promise.finally(() => socket.destroy())
  return error === undefined
    ? []
    : warn(
        `${address}: ${error}`,
        'ask its owner whether it is running, and for the address that `swarm start` prints there; this node starts without it'
      )
}

async function tryWebSocket(address: string): Promise<Finding[]> {
  const { openWebSocket } = await import('../../network/p2p/websocket/dial.ts')
  try {
    const socket = await openWebSocket(multiaddr(address), process.env, AbortSignal.timeout(DIAL_TIMEOUT_MS))
    socket.terminate()
    return []
  } catch (error) {
    return warn(`${address}: ${(error as Error).message}`, 'docs/providers/proxies.md describes the settings')
  }
}

/** A `/dnsaddr/` name resolves to a list of nodes, and passes if any of them responds. */
async function tryDnsaddr(address: string): Promise<Finding[]> {
  const listed = await resolveDnsaddr(multiaddr(address)).catch(() => [])
  const findings = await Promise.all(listed.map(async (one) => await tryBootstrap(one.toString())))
  if (findings.some(({ length }) => length === 0)) return []
  const text = listed.length === 0 ? 'the DNS name lists no nodes' : `none of its ${listed.length} nodes responds`
  return warn(`${address}: ${text}`, 'ask its owner; the TXT records are described in docs/providers/networks.md')
}

/** `/ip4/127.0.0.1/tcp/4101/p2p/…` → host and port. */
function hostAndPort(address: string): { host: string; port: number } {
  const [, , host = '', , port = '0'] = address.split('/')
  return { host, port: Number(port) }
}
