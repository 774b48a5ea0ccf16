/** Connects a job's requester to programs that listen inside the lease, on loopback or at the member's mesh address. */
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { LeaseContext } from './context.ts'

/** How long to wait for a program to listen. Shorter than the client's idle timeout. */
const LISTEN_TIMEOUT_MS = 10_000
const INITIAL_BACKOFF_MS = 50
const MAX_BACKOFF_MS = 500

export interface LeasePortsOptions extends Pick<LeaseContext, 'name' | 'ended' | 'emit'> {
  privileged: Pick<Privileged, 'connect'>
  /** This member's address in the mesh, once there is one. */
  meshAddress: () => string | undefined
  /** Default: `LISTEN_TIMEOUT_MS` */
  withinMs?: number
}

/** The connections into one lease. They end with its network. */
export class LeasePorts {
  #options: LeasePortsOptions
  #loggedPorts = new Set<number>()

  constructor(options: LeasePortsOptions) {
    this.#options = options
  }

  /**
   * Connects to a port in the lease, retrying with backoff. Throws `gone` if nothing listens there in time.
   * @param caller aborts when the connection is no longer needed
   */
  async connect(port: number, caller: AbortSignal): Promise<Socket> {
    const { emit, ended, withinMs = LISTEN_TIMEOUT_MS } = this.#options
    const signal = AbortSignal.any([caller, ended])
    const endAt = performance.now() + withinMs
    for (let backoffMs = INITIAL_BACKOFF_MS; ; backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)) {
      const socket = await this.#tryConnect(port, signal)
      if (socket !== undefined) {
        // Log only the first connection to each port, since a browser opens many.
        if (!this.#loggedPorts.has(port)) emit('port:opened', { port })
        this.#loggedPorts.add(port)
        return socket
      }
      if (performance.now() + backoffMs > endAt)
        throw new TransferError(TransferErrorCode.gone, `no program is listening on port ${port}`)
      await delay(backoffMs, undefined, { signal })
    }
  }

  /** A program may listen on IPv4 loopback, the mesh address or IPv6 loopback. */
  async #tryConnect(port: number, signal: AbortSignal): Promise<Socket | undefined> {
    const { privileged, name, meshAddress } = this.#options
    for (const host of ['127.0.0.1', meshAddress(), '::1']) {
      signal.throwIfAborted()
      if (host === undefined) continue
      const socket = await privileged.connect(name, port, host).catch(() => undefined)
      if (socket === undefined) continue
      if (!signal.aborted) return socket
      socket.destroy()
    }
    return undefined
  }
}
