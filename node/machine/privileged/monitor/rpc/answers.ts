/**
 * Sends responses from the monitor to the confined Swarm node over the Node.js IPC channel, used in that direction
 * only. It is the only way to pass sockets, but its reader trusts the child: it buffers lines of any length, throws on
 * bad JSON, obeys `NODE_` messages and accepts descriptors. So the reader is stopped here. Node.js has no public API
 * for that; all code that relies on its internals is in this file.
 */
import type { ChildProcess } from 'node:child_process'
import { readSync } from 'node:fs'
import { type Server, Socket } from 'node:net'
import type { Readable, Writable } from 'node:stream'
import { type MonitorResponse, pack, type SentSocket } from './wire.ts'

interface Handle {
  fd: number
  readStop(): void
  close(): void
  onconnection?: (status: number, client?: Handle) => void
}

const DISCARD_BUFFER = Buffer.alloc(4096)

export class ResponseChannel {
  readonly #child: ChildProcess
  readonly #channel: Handle
  #lastHandleId = 0

  /** @param child spawned in this iteration of the event loop, so that nothing has been read from it */
  constructor(child: ChildProcess) {
    const key = Object.getOwnPropertySymbols(child).find(({ description }) => description === 'kChannelHandle')
    if (key === undefined) {
      child.kill('SIGKILL')
      throw new Error(`the monitor does not work with Node.js ${process.version}; use Node.js 24`)
    }
    this.#child = child
    this.#channel = Reflect.get(child, key) as Handle
    this.#channel.readStop()
  }

  /** Resolves once the response has been written to the kernel, or the node is gone. */
  send(response: MonitorResponse, handle?: Handle): Promise<void> {
    return new Promise((resolve) => {
      if (!this.#child.connected) return resolve()
      this.#child.send(pack(response) as object, handle as Socket | undefined, () => resolve())
      // Node.js holds further messages back until the child has acknowledged a descriptor, so fake that
      // acknowledgement.
      if (Reflect.get(this.#child, '_handleQueue')) this.#child.emit('internalMessage', { cmd: 'NODE_HANDLE_ACK' })
    })
  }

  /** Transfers a socket to the node. The caller destroys the stream object, which no longer has a handle. */
  moveSocket(stream: Readable | Writable): SentSocket {
    if (!(stream instanceof Socket)) return { handle: undefined, head: Buffer.alloc(0) }
    const head = stream.readableLength > 0 ? (stream.read(stream.readableLength) as Buffer) : Buffer.alloc(0)
    return { handle: this.#move(stream), head }
  }

  moveServer(server: Server): number | undefined {
    const id = this.#move(server)
    server.close()
    return id
  }

  close(): void {
    if (this.#child.connected) this.#child.disconnect()
  }

  #move(owner: Socket | Server): number | undefined {
    const handle = Reflect.get(owner, '_handle') as Handle | null
    if (handle === null) return undefined
    // Detach the handle, so that nothing closes it while it waits to be sent.
    Reflect.set(owner, '_handle', null)
    handle.readStop()
    handle.onconnection = (_, client) => client?.close()
    const id = ++this.#lastHandleId
    void this.send({ type: 'handle', id }, handle).then(() => handle.close())
    this.#discardInput()
    return id
  }

  /**
   * Drains the node's real acknowledgements, which would otherwise pile up. A plain read also drops any descriptors
   * sent with them.
   */
  #discardInput(): void {
    try {
      if (this.#child.connected) readSync(this.#channel.fd, DISCARD_BUFFER)
    } catch {
      // Nothing has arrived.
    }
  }
}
