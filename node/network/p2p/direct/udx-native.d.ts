/** The part of `udx-native` that is used here. The package has no types of its own. */
declare module 'udx-native' {
  import type { EventEmitter } from 'node:events'

  export interface UdxAddress {
    host: string
    family: 4 | 6
    port: number
  }

  /** Datagrams that belong to no stream are emitted as `message` events. */
  export interface UdxSocket extends EventEmitter<{ message: [bytes: Buffer, from: UdxAddress] }> {
    readonly streams: ReadonlySet<UdxStream>
    bind(port: number, host?: string): void
    address(): UdxAddress | null
    /** Sends without reporting the outcome. A `ttl` of 0 means the system default. */
    trySend(bytes: Uint8Array, port: number, host: string, ttl?: number): void
    /** Resolves when all streams have ended. */
    close(): Promise<void>
  }

  /** A reliable stream over a socket. */
  export interface UdxStream
    extends EventEmitter<{ data: [bytes: Buffer]; end: []; drain: []; close: []; error: [error: Error] }> {
    readonly destroyed: boolean
    readonly packetsReceived: number
    /** Bytes that were sent and are not acknowledged. */
    readonly inflight: number
    connect(socket: UdxSocket, remoteId: number, port: number, host: string): void
    setKeepalive(ms: number): void
    write(bytes: Uint8Array): boolean
    end(): void
    destroy(error?: Error): void
  }

  export interface UdxStreamOptions {
    /** Called with the first packet of a stream that is not connected. `true` drops the packet. */
    firewall?: (socket: UdxSocket, port: number, host: string) => boolean
  }

  export default class Udx {
    createSocket(): UdxSocket
    createStream(id: number, options?: UdxStreamOptions): UdxStream
  }
}
