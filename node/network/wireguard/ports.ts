/**
 * Chooses the UDP ports of tunnels, either any free ones or from a range such as `51820-51899`, which a router may
 * forward.
 */
import { errorsWith } from '../../../protocol/errors.ts'
import { bindUdp } from '../paths/datagram-port.ts'
import type { PortRange } from '../../core/config/index.ts'
import { PrivilegedError } from '../../machine/privileged/error.ts'

const MAX_TRIES = 5

/** All ports of the range are in use. */
export class MeshPortError extends errorsWith('MeshPortError', 'ERR_MESH_PORTS_TAKEN') {}

/** Resolves with the port if it is free, or with any free one for 0. */
type PortProbe = (port: number) => Promise<number | undefined>

/**
 * Allocates free ports that no other job on this node holds. A port is tested by binding it briefly, so another process
 * can still take it before WireGuard does. `claim` then tries another port.
 */
export class MeshPorts {
  readonly #range: PortRange | undefined
  readonly #taken = new Set<number>()
  readonly #probe: PortProbe
  #next = 0

  constructor(range?: PortRange, probe: PortProbe = tryPort) {
    this.#probe = probe
    this.#range = range
  }

  /** Allocates a free port. Rejects with a `MeshPortError` if the range has none. */
  async take(): Promise<number> {
    return this.#range === undefined ? await this.#anyPort() : await this.#portInRange(this.#range)
  }

  /** Allocates a port for which `bind` succeeds. It tries another one if `bind` rejects with `port-in-use`. */
  async claim(bind: (port: number) => Promise<void>): Promise<number> {
    for (let tries = 1; ; tries++) {
      const port = await this.take()
      try {
        await bind(port)
        return port
      } catch (error) {
        this.release(port)
        if (!(error instanceof PrivilegedError) || error.code !== 'port-in-use' || tries === MAX_TRIES) throw error
      }
    }
  }

  /** Releases a port once its device is gone. */
  release(port: number): void {
    this.#taken.delete(port)
  }

  /** False if a concurrent `take` got the port during its probe. */
  #reserve(port: number): boolean {
    if (this.#taken.has(port)) return false
    this.#taken.add(port)
    return true
  }

  async #anyPort(): Promise<number> {
    for (;;) {
      const port = await this.#probe(0)
      if (port !== undefined && this.#reserve(port)) return port
    }
  }

  async #portInRange({ first, last }: PortRange): Promise<number> {
    const count = last - first + 1
    // Concurrent calls move `#next`, and each must still try every port.
    const start = this.#next
    for (let tried = 0; tried < count; tried++) {
      const port = first + ((start + tried) % count)
      this.#next = (start + tried + 1) % count
      if (!this.#taken.has(port) && (await this.#probe(port)) !== undefined && this.#reserve(port)) return port
    }
    throw new MeshPortError(
      `all ports of ${first}-${last} are in use: widen --mesh-ports, or stop the programs that use them`
    )
  }
}

/** Binds a port on all addresses, as WireGuard does, and releases it again. Undefined if it is in use. */
async function tryPort(port: number): Promise<number | undefined> {
  const socket = await bindUdp(port)
  const bound = socket?.address().port
  socket?.close()
  return bound
}
