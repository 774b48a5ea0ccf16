/**
 * Finds nodes of this network in BitTorrent's DHT, which millions of machines keep. Everybody can read and write there: what is
 * found is only dialled, and the handshake tells who belongs to the network.
 *
 * Each question has a client of its own that lives for seconds, and its code is only loaded then. So an idle node has neither a
 * socket nor the library.
 */
import { createHash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import type DHT from 'bittorrent-dht'
import type { Outside } from '../outside.ts'
import type { PeerSource } from '../peer-source.ts'
import { Announcer } from './announcer.ts'
import { Candidates, type Entry } from './candidates.ts'
import type { DhtHost } from './client.ts'

/** The other sources are faster, and this one asks machines of strangers. */
const DELAY_MS = 1000

/** A value that only the owner of a key can change (BEP 44). Everybody can store it again, with the signature that it has. */
export interface SignedValue {
  /** Ed25519, 32 bytes. */
  publicKey: Uint8Array
  /** At most 64 bytes. One key can have several values. */
  salt: string
  /** Holders replace a value only by one with a higher number. */
  seq: number
  /** At most 996 bytes. */
  value: Uint8Array
  /** Over `publicValueBytes` of these fields. */
  signature: Uint8Array
}

export interface PublicDhtView {
  /** Whether it is asked at all. */
  isUsed: boolean
  /** Why nobody is found there, for people. It stands in the middle of a sentence. */
  problem?: string
}

export type PublicDht = ReturnType<typeof createPublicDht>

export interface PublicDhtOptions {
  /** `meetingKeyOf` the network. */
  key: Uint8Array
  outside: Outside
  /** For tests. */
  host?: DhtHost
}

export function createPublicDht({ key, outside, host }: PublicDhtOptions) {
  const closed = new AbortController()
  const running = new Set<Promise<unknown>>()
  let isSilent = false

  /** Asks with a client, until `work` calls `done`. */
  const ask = async <T>(
    work: (client: DHT, done: (answer: T) => void) => void,
    signal = closed.signal
  ): Promise<T | undefined> => {
    if (outside.dhtNodes.length === 0 || signal.aborted || closed.signal.aborted) return undefined
    const { withClient } = await import('./client.ts')
    const answer = (client: DHT): Promise<T> => new Promise((done) => work(client, done))
    const asked = withClient(outside, AbortSignal.any([signal, closed.signal]), answer, host)
    running.add(asked)
    return await asked.finally(() => running.delete(asked))
  }
  const announcer = new Announcer(async (port) => {
    const holders = await ask<number>((client, done) =>
      client.announce(key, port, (error, count) => done(error === null ? count : 0))
    )
    return holders ?? 0
  })
  const find: PeerSource['find'] = async (found, signal) => {
    const candidates = new Candidates(outside.mayReach)
    let isAnswered = false
    let hasFound = false
    await ask<boolean>((client, done) => {
      client.on('node', () => (isAnswered = true))
      onAnswers(client, (entries) => {
        hasFound = true
        for (const { host, port } of candidates.take(entries, announcer.port))
          found(multiaddr(`/ip4/${host}/tcp/${port}`))
      })
      client.lookup(key, () => done(hasFound))
    }, signal)
    if (!signal.aborted && !closed.signal.aborted) isSilent = !isAnswered
  }

  return {
    source: { name: 'the public DHT', delayMs: DELAY_MS, find },
    /** Announces the port of a node that others can reach, every 20 min. With undefined no longer. */
    announce: (port: number | undefined) => announcer.set(port),
    /** Stores a value. Resolves with the number of holders, which is 0 if they have a newer one. They forget it after 2 h. */
    put: async ({ publicKey, salt, seq, value, signature }: SignedValue): Promise<number> => {
      const stored = {
        k: toBuffer(publicKey),
        salt: Buffer.from(salt),
        seq,
        v: toBuffer(value),
        sig: toBuffer(signature)
      }
      const holders = await ask<number>((client, done) =>
        client.put(stored, (error, _, count) => done(error === null ? count : 0))
      )
      return holders ?? 0
    },
    /** The value with the highest `seq` that any holder has. */
    get: async (publicKey: Uint8Array, salt: string): Promise<SignedValue | undefined> => {
      const target = createHash('sha1').update(publicKey).update(salt).digest()
      const found = await ask<Parameters<Parameters<DHT['get']>[2]>[1]>((client, done) =>
        client.get(target, { salt, cache: false }, (_, value) => done(value))
      )
      if (found?.v === undefined || found.sig === undefined || found.seq === undefined) return undefined
      return { publicKey, salt, seq: found.seq, value: found.v, signature: found.sig }
    },
    view: (): PublicDhtView => {
      const isUsed = outside.dhtNodes.length > 0
      if (!isUsed) return { isUsed, problem: `the public DHT is not used: ${outside.closed}` }
      return isSilent ? { isUsed, problem: 'no response over UDP: a firewall may block it' } : { isUsed }
    },
    close: async (): Promise<void> => {
      closed.abort(new Error('this node is stopping'))
      announcer.stop()
      await Promise.allSettled(running)
    }
  }
}

/** The library reports entries one by one. Those of one answer come in one go. */
function onAnswers(client: DHT, handle: (entries: Entry[]) => void): void {
  let entries: Entry[] = []
  client.on('peer', (entry) => {
    if (entries.length === 0) {
      queueMicrotask(() => {
        const answer = entries
        entries = []
        handle(answer)
      })
    }
    entries.push(entry)
  })
}

function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
