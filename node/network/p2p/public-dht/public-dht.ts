/**
 * Peer discovery through the BitTorrent mainline DHT. Anyone can write to it, so results are only dial candidates; the
 * handshake decides who belongs to the network.
 *
 * Each operation uses its own short-lived client, and the library is loaded on demand. An idle node therefore has no
 * DHT socket.
 */
import { createHash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import type DHT from 'bittorrent-dht'
import type { Outside } from '../outside.ts'
import type { PeerSource } from '../peer-source.ts'
import { Announcer } from './announcer.ts'
import { Candidates, type Entry } from './candidates.ts'
import type { DhtHost } from './client.ts'

/** Gives the faster sources a head start, because this one queries third-party hosts. */
const DELAY_MS = 1000

/** A BEP 44 mutable item. Only the key's owner can change it, but anyone can republish it with its signature. */
export interface SignedValue {
  /** Ed25519, 32 bytes. */
  publicKey: Uint8Array
  /** At most 64 bytes. One key can have several values. */
  salt: string
  /** DHT nodes replace a value only with one that has a higher sequence number. */
  seq: number
  /** At most 996 bytes. */
  value: Uint8Array
  /** Signs the `publicValueBytes` encoding of these fields. */
  signature: Uint8Array
}

export interface PublicDhtView {
  isUsed: boolean
  /** Why discovery fails, as a clause for a status message. */
  problem?: string
}

export type PublicDht = ReturnType<typeof createPublicDht>

export interface PublicDhtOptions {
  /** The network's current rendezvous keys, from `rendezvousKeysOf`. */
  keys: () => Uint8Array[]
  /** A search shows DHT nodes who belongs to a private network, so it waits until all known addresses have failed. */
  isPrivate?: boolean
  /** The policy for contacting third-party hosts, and the DHT's bootstrap nodes. */
  outside: Outside
  /** For tests. */
  host?: DhtHost
}

export function createPublicDht({ keys, isPrivate = false, outside, host }: PublicDhtOptions) {
  const closed = new AbortController()
  const running = new Set<Promise<unknown>>()
  let problem: string | undefined

  /** Runs one operation on a new client, until `work` calls `done`. */
  const runOperation = async <T>(
    work: (client: DHT, done: (result: T) => void) => void,
    signal = closed.signal,
    onNoRoute?: () => void
  ): Promise<T | undefined> => {
    if (outside.dhtNodes.length === 0 || signal.aborted || closed.signal.aborted) return undefined
    const { withClient } = await import('./client.ts')
    const result = (client: DHT): Promise<T> => new Promise((done) => work(client, done))
    const operation = withClient(outside, AbortSignal.any([signal, closed.signal]), result, host, onNoRoute)
    running.add(operation)
    return await operation.finally(() => running.delete(operation))
  }
  const announcer = new Announcer(async (port) => {
    const announce = async (key: Uint8Array): Promise<number> =>
      (await runOperation<number>((client, done) =>
        client.announce(key, port, (error, count) => done(error === null ? count : 0))
      )) ?? 0
    return Math.min(...(await Promise.all(keys().map(announce))))
  })
  const find: PeerSource['find'] = async (found, signal) =>
    void (await Promise.all(keys().map(async (key) => await findUnder(key, found, signal))))
  const findUnder = async (key: Uint8Array, ...[found, signal]: Parameters<PeerSource['find']>): Promise<void> => {
    const candidates = new Candidates(outside.mayReach)
    let hasResponse = false
    let hasFound = false
    let whySilent = 'no response over UDP: a firewall may block it'
    const search = (client: DHT, done: (hasFound: boolean) => void): void => {
      client.on('node', () => (hasResponse = true))
      onPeerResponses(client, (entries) => {
        hasFound = true
        for (const { host, port } of candidates.take(entries, announcer.port))
          found(multiaddr(`/ip4/${host}/tcp/${port}`))
      })
      client.lookup(key, () => done(hasFound))
    }
    await runOperation(search, signal, () => {
      whySilent = 'this machine has no IPv4 route, which the public DHT needs: join with an invitation instead'
    })
    if (!signal.aborted && !closed.signal.aborted) problem = hasResponse ? undefined : whySilent
  }

  return {
    source: { name: 'the public DHT', delayMs: DELAY_MS, isLastResort: isPrivate, find },
    /** Announces this node's public port every 20 min. Undefined stops that. */
    announce: (port: number | undefined) => announcer.set(port),
    /** Stores a value for 2 h. Resolves with the number of DHT nodes that accepted it: 0 if they have a newer one. */
    put: async ({ publicKey, salt, seq, value, signature }: SignedValue): Promise<number> => {
      const stored = {
        k: toBuffer(publicKey),
        salt: Buffer.from(salt),
        seq,
        v: toBuffer(value),
        sig: toBuffer(signature)
      }
      const storedCount = await runOperation<number>((client, done) =>
        client.put(stored, (error, _, count) => done(error === null ? count : 0))
      )
      return storedCount ?? 0
    },
    /** Fetches the value with the highest `seq`. */
    get: async (publicKey: Uint8Array, salt: string): Promise<SignedValue | undefined> => {
      const target = createHash('sha1').update(publicKey).update(salt).digest()
      const found = await runOperation<Parameters<Parameters<DHT['get']>[2]>[1]>((client, done) =>
        client.get(target, { salt, cache: false }, (_, value) => done(value))
      )
      if (found?.v === undefined || found.sig === undefined || found.seq === undefined) return undefined
      return { publicKey, salt, seq: found.seq, value: found.v, signature: found.sig }
    },
    view: (): PublicDhtView => {
      const isUsed = outside.dhtNodes.length > 0
      if (!isUsed) return { isUsed, problem: `the public DHT is not used: ${outside.closed}` }
      return problem === undefined ? { isUsed } : { isUsed, problem }
    },
    close: async (): Promise<void> => {
      closed.abort(new Error('this node is stopping'))
      announcer.stop()
      await Promise.allSettled(running)
    }
  }
}

/** Groups `peer` events by response. The library emits those of one response synchronously. */
function onPeerResponses(client: DHT, handle: (entries: Entry[]) => void): void {
  let entries: Entry[] = []
  client.on('peer', (entry) => {
    if (entries.length === 0) {
      queueMicrotask(() => {
        const batch = entries
        entries = []
        handle(batch)
      })
    }
    entries.push(entry)
  })
}

function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
