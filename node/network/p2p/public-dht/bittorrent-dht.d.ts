/** The part of `bittorrent-dht` that is used here. The package has no types of its own. */
declare module 'bittorrent-dht' {
  import type { Socket } from 'node:dgram'
  import type { EventEmitter } from 'node:events'

  export interface DhtEntry {
    host: string
    port: number
  }

  /** Checks an Ed25519 signature. */
  export type VerifySignature = (signature: Uint8Array, message: Uint8Array, publicKey: Uint8Array) => boolean

  export interface DhtOptions {
    /**
     * `HOST:PORT` entries, or false for none. Required here, because the package would default to its own public hosts.
     */
    bootstrap: readonly string[] | false
    socket?: Socket
    /** The query timeout in ms. */
    timeout?: number
    verify?: VerifySignature
    /** Limit on the peer entries that it stores, across all keys. */
    maxPeers?: number
  }

  /** A signed value as it is stored. `sig` is the signature over `seq`, `salt` and `v`. */
  export interface MutableValue {
    k: Buffer
    salt: Buffer
    seq: number
    v: Buffer
    sig: Buffer
  }

  /** `holders` counts the DHT nodes that stored or returned data. */
  type Done = (error: (Error & { code?: number }) | null, holders: number) => void

  export default class DHT extends EventEmitter<{
    peer: [entry: DhtEntry, key: Buffer, holder: { host?: string; address?: string; port: number } | null]
    /** A node was added to the routing table. */
    node: []
    listening: []
    error: [error: Error]
    warning: [error: Error]
  }> {
    constructor(options: DhtOptions)
    readonly nodes: { toArray: () => DhtEntry[] }
    listen(port: number, address?: string, done?: () => void): void
    address(): { address: string; port: number }
    addNode(node: DhtEntry): void
    lookup(key: Uint8Array, done: Done): void
    announce(key: Uint8Array, port: number, done: Done): void
    put(value: MutableValue, done: (error: Error | null, key: Buffer, holders: number) => void): void
    get(
      key: Uint8Array,
      options: { salt: string; cache: false },
      done: (error: Error | null, value: Partial<MutableValue> | null) => void
    ): void
    destroy(done?: () => void): void
  }
}
