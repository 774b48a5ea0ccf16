/** A BitTorrent DHT client that lives for one operation. Only this file loads the library. */
import { verify } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import { addAbortListener } from 'node:events'
import { isIPv4 } from 'node:net'
import DHT, { type DhtOptions } from 'bittorrent-dht'
import { settleWithin } from '../../../core/waiting.ts'
import { publicKeyOf } from '../identity.ts'
import type { Outside } from '../outside.ts'
import { asReadOnly, withAddressFilter, withRouteCheck, withSearchDeadline } from './socket.ts'

/** How long to wait for further DNS results once one bootstrap node is resolved. */
const DNS_GRACE_MS = 1000
/**
 * The maximum duration of a search and of a client. Both are multiples of the query timeout, because each dead node on
 * the lookup path costs one timeout.
 */
const SEARCH_TIMEOUTS = 15
const LIFETIME_TIMEOUTS = 25
/** A bootstrap node returns only three nodes to a repeat client, and all three may be dead. */
const MAX_ATTEMPTS = 4

/** The socket and DNS functions, which tests replace. */
export interface DhtHost {
  openSocket: () => Socket
  /** Resolves to IPv4 only. The library would also use IPv6 results, which its socket cannot reach. */
  resolve: (name: string) => Promise<string[]>
  /** The query timeout. Default: 2 s. */
  queryMs?: number
}

const DEFAULT_HOST: DhtHost = {
  openSocket: () => createSocket('udp4'),
  resolve: async (name) => (await lookup(name, { family: 4, all: true })).map(({ address }) => address)
}

/** Verifies the signature of a BEP 44 item. */
export function verifySignature(signature: Uint8Array, message: Uint8Array, publicKey: Uint8Array): boolean {
  try {
    return verify(null, message, publicKeyOf(publicKey), signature)
  } catch {
    return false
  }
}

/**
 * Runs `work` with a new client. After 30 s the search stops, and `work` finishes with what it has found. Resolves with
 * undefined on abort, or after 50 s.
 * @param work is retried with a new client if it has no result and only bootstrap nodes answered
 * @param onNoRoute is called if this machine has no IPv4 route to a DHT node
 */
export async function withClient<T>(
  outside: Outside,
  signal: AbortSignal,
  work: (client: DHT) => Promise<T>,
  host: DhtHost = DEFAULT_HOST,
  onNoRoute: () => void = () => {}
): Promise<T | undefined> {
  const { queryMs = 2000 } = host
  const searchEnd = performance.now() + SEARCH_TIMEOUTS * queryMs
  const isSearchOver = (): boolean => performance.now() >= searchEnd
  const ended = Promise.withResolvers<undefined>()
  const end = (): void => ended.resolve(undefined)
  const lifetimeTimer = setTimeout(end, LIFETIME_TIMEOUTS * queryMs).unref()
  using cleanup = new DisposableStack()
  cleanup.defer(() => clearTimeout(lifetimeTimer))
  cleanup.use(addAbortListener(signal, end))
  let bootstrap = (await Promise.race([resolveNames(outside, host), ended.promise])) ?? []
  let result: T | undefined
  for (let attempt = 0; attempt < MAX_ATTEMPTS && bootstrap.length > 0 && !signal.aborted; attempt++) {
    const opened = withRouteCheck(host.openSocket(), onNoRoute)
    const socket = withSearchDeadline(asReadOnly(withAddressFilter(opened, outside.mayReach)), isSearchOver)
    const client = newClient({ bootstrap, socket, timeout: queryMs })
    client.on('error', end)
    try {
      result = await Promise.race([listen(client).then(async () => await work(client)), ended.promise])
    } finally {
      await new Promise<void>((resolve) => client.destroy(resolve))
    }
    const responders = client.nodes.toArray().map((node) => `${node.host}:${node.port}`)
    if (Boolean(result) || isSearchOver() || responders.some((node) => !bootstrap.includes(node))) break
    // Drop dead bootstrap nodes: the library stops searching while its table is smaller than the bootstrap list.
    bootstrap = [...new Set(responders)]
  }
  return result
}

/** Creates a client that skips the initial self-lookup, which only long-lived DHT nodes need. */
export function newClient(options: DhtOptions): DHT {
  const settings = { verify: verifySignature, ...options }
  const client = new DHT(settings)
  // The library reads this setting again after its constructor has returned.
  settings.bootstrap = false
  return client
}

/** Bind before sending: an unbound socket would later call the patched `send` again, with different arguments. */
export async function listen(client: DHT, address?: string): Promise<void> {
  await new Promise<void>((resolve) => client.listen(0, address, resolve))
}

const hostOf = (node: string): string => node.slice(0, node.lastIndexOf(':'))

/**
 * Resolves the bootstrap nodes to `IP:PORT`. If access to third-party hosts is disabled (`closed`), host names are
 * skipped, because resolving them would contact a DNS server.
 */
async function resolveNames({ dhtNodes, closed }: Outside, host: DhtHost): Promise<string[]> {
  const found = dhtNodes.filter((node) => isIPv4(hostOf(node)))
  const unresolvedNodes = closed === undefined ? dhtNodes.filter((node) => !found.includes(node)) : []
  const firstResolved = Promise.withResolvers<void>()
  if (found.length > 0) firstResolved.resolve()
  const resolving = Promise.allSettled(
    unresolvedNodes.map(async (node) => {
      const name = hostOf(node)
      for (const address of await host.resolve(name)) found.push(`${address}${node.slice(name.length)}`)
      firstResolved.resolve()
    })
  )
  await Promise.race([firstResolved.promise, resolving])
  await settleWithin(DNS_GRACE_MS, resolving)
  return [...new Set(found)]
}
