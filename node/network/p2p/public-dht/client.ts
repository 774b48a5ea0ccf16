/** A client of BitTorrent's DHT that lives for one question. Only this file loads the library. */
import { verify } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import { addAbortListener } from 'node:events'
import { isIPv4 } from 'node:net'
import DHT, { type DhtOptions } from 'bittorrent-dht'
import { settleWithin } from '../../../core/waiting.ts'
import { publicKeyOf } from '../identity.ts'
import type { Outside } from '../outside.ts'
import { asReadOnly, guarded, searchingUntil } from './socket.ts'

/** How long the names of the routers may take to resolve, once one router is known. */
const NAMES_MS = 1000
/** In timeouts of a query, since each silent node on the way costs one: how long a search may go on, and a client may live. */
const SEARCH_TIMEOUTS = 15
const LIFE_TIMEOUTS = 25
/** A router names only three nodes to an address that has asked before, and all three may be gone. */
const MAX_ATTEMPTS = 4

/** What a client needs of this machine. */
export interface DhtHost {
  openSocket: () => Socket
  /** The IPv4 addresses of a name. The library would take others too, which its socket cannot reach. */
  resolve: (name: string) => Promise<string[]>
  /** How long a node may take to answer. Default: 2 s. */
  queryMs?: number
}

const THIS_HOST: DhtHost = {
  openSocket: () => createSocket('udp4'),
  resolve: async (name) => (await lookup(name, { family: 4, all: true })).map(({ address }) => address)
}

/** Checks the signature of a value that others store. */
export function verifySignature(signature: Uint8Array, message: Uint8Array, publicKey: Uint8Array): boolean {
  try {
    return verify(null, message, publicKeyOf(publicKey), signature)
  } catch {
    return false
  }
}

/**
 * Does `work` with a client. After 30 s no further nodes are searched, and the work ends with what it has found. Resolves with
 * undefined if `signal` ends it, or if it is not done after 50 s.
 * @param work is repeated with a new client if it has no result and only routers have answered
 */
export async function withClient<T>(
  outside: Outside,
  signal: AbortSignal,
  work: (client: DHT) => Promise<T>,
  host: DhtHost = THIS_HOST
): Promise<T | undefined> {
  const { queryMs = 2000 } = host
  const searchEnd = performance.now() + SEARCH_TIMEOUTS * queryMs
  const isSearchOver = (): boolean => performance.now() >= searchEnd
  const ended = Promise.withResolvers<undefined>()
  const end = (): void => ended.resolve(undefined)
  const life = setTimeout(end, LIFE_TIMEOUTS * queryMs).unref()
  using cleanup = new DisposableStack()
  cleanup.defer(() => clearTimeout(life))
  cleanup.use(addAbortListener(signal, end))
  let bootstrap = (await Promise.race([resolveNames(outside, host), ended.promise])) ?? []
  let result: T | undefined
  for (let attempt = 0; attempt < MAX_ATTEMPTS && bootstrap.length > 0 && !signal.aborted; attempt++) {
    const socket = searchingUntil(asReadOnly(guarded(host.openSocket(), outside.mayReach)), isSearchOver)
    const client = newClient({ bootstrap, socket, timeout: queryMs })
    client.on('error', end)
    try {
      result = await Promise.race([listen(client).then(async () => await work(client)), ended.promise])
    } finally {
      await new Promise<void>((resolve) => client.destroy(resolve))
    }
    const answered = client.nodes.toArray().map((node) => `${node.host}:${node.port}`)
    if (Boolean(result) || isSearchOver() || answered.some((node) => !bootstrap.includes(node))) break
    // The library asks no further nodes while it knows fewer than it has routers, so silent routers are left out.
    bootstrap = [...new Set(answered)]
  }
  return result
}

/**
 * Makes a client that begins with its first question. By default it would first look for its own place among all nodes, which only
 * those need who stay.
 */
export function newClient(options: DhtOptions): DHT {
  const settings = { verify: verifySignature, ...options }
  const client = new DHT(settings)
  // The library reads this after its constructor has ended.
  settings.bootstrap = false
  return client
}

/** A socket without a port would call its own `send` again later, with other arguments. */
export async function listen(client: DHT, address?: string): Promise<void> {
  await new Promise<void>((resolve) => client.listen(0, address, resolve))
}

const hostOf = (node: string): string => node.slice(0, node.lastIndexOf(':'))

/** While the outside is closed, names are left out: asking for them would reach a name server. */
async function resolveNames({ dhtNodes, closed }: Outside, host: DhtHost): Promise<string[]> {
  const found = dhtNodes.filter((node) => isIPv4(hostOf(node)))
  const named = closed === undefined ? dhtNodes.filter((node) => !found.includes(node)) : []
  const first = Promise.withResolvers<void>()
  if (found.length > 0) first.resolve()
  const resolving = Promise.allSettled(
    named.map(async (node) => {
      const name = hostOf(node)
      for (const address of await host.resolve(name)) found.push(`${address}${node.slice(name.length)}`)
      first.resolve()
    })
  )
  await Promise.race([first.promise, resolving])
  await settleWithin(NAMES_MS, resolving)
  return [...new Set(found)]
}
