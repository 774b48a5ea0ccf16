/** Gives each deputy at most one port of the owner's range. Its record keeps the port across restarts. */
import { hostname, networkInterfaces } from 'node:os'
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { parsePortRange, type PortRange } from '../../core/offering/deputy-ports.ts'
import { Queue } from '../../core/queues.ts'
import type { PortResponse } from '../control.ts'
import type { HostedDeputy } from './hosted-deputy.ts'
import { DeputyPort } from './port.ts'

export interface PortsOptions {
  /** The setting `deputyPorts`, as it is now. */
  setting: () => string
  deputies: ReadonlyMap<PeerId, Pick<HostedDeputy, 'record' | 'setPort'>>
  mayRun: (user: PeerId) => boolean
  connect: (user: PeerId) => Promise<Duplex>
  /** This node's multiaddrs, best first. */
  addrs: () => string[]
}

export class Ports {
  readonly #options: PortsOptions
  readonly #open = new Map<PeerId, DeputyPort>()
  readonly #queue = new Queue()
  #isClosed = false

  constructor(options: PortsOptions) {
    this.#options = options
  }

  /** A deputy that is refused keeps its former port. */
  async take(user: PeerId, port: number): Promise<PortResponse> {
    return await this.#queue.run(async () => {
      const { setting, deputies } = this.#options
      const range = parsePortRange(setting())
      if (range === undefined)
        return {
          refusal: `allows no ports; its owner can run: sudo swarm provider set --deputy-ports ${Math.max(port, 1024)}`
        }
      const allowed = range.first === range.last ? `the port ${range.first}` : `the ports ${range.first}-${range.last}`
      const advice = 'choose another, or ask its owner for more: sudo swarm provider set --deputy-ports FIRST-LAST'
      if (!contains(range, port)) return { refusal: `allows only ${allowed}; ${advice}` }
      if ([...deputies].some(([other, { record }]) => other !== user && record.port === port))
        return { refusal: `has given the port ${port} to another deputy, and allows ${allowed}; ${advice}` }
      try {
        await this.#listen(user, range.address, port)
        return { network: { host: this.#shownAddress(range.address), port } }
      } catch (error) {
        return {
          refusal: `cannot open the port ${port} (${(error as Error).message}), and allows ${allowed}; ${advice}`
        }
      }
    })
  }

  async release(user: PeerId): Promise<void> {
    await this.#queue.run(async () => {
      this.#options.deputies.get(user)?.setPort(undefined)
      this.#stopListening(user)
    })
  }

  /** Follows the setting and the records. A port that another program holds is tried again the next time. */
  async review(): Promise<void> {
    await this.#queue.run(async () => {
      const { setting, deputies, mayRun } = this.#options
      const range = parsePortRange(setting())
      for (const user of new Set([...this.#open.keys(), ...deputies.keys()])) {
        const { port, isRemoved = false } = deputies.get(user)?.record ?? {}
        const isWanted =
          range !== undefined && port !== undefined && contains(range, port) && !isRemoved && mayRun(user)
        if (isWanted) await this.#listen(user, range.address, port).catch(() => {})
        else this.#stopListening(user)
      }
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#queue.run(async () => {
      for (const user of this.#open.keys()) this.#stopListening(user)
    })
  }

  async #listen(user: PeerId, address: string, port: number): Promise<void> {
    const { deputies, connect } = this.#options
    if (this.#isClosed) throw new Error('the node is stopping')
    if (this.#open.get(user)?.address !== address) this.#stopListening(user)
    if (this.#open.get(user)?.port === port) return
    const opened = new DeputyPort(address, port, async () => await connect(user))
    try {
      await opened.listen()
      deputies.get(user)?.setPort(port)
    } catch (error) {
      opened.close()
      throw error
    }
    this.#stopListening(user)
    this.#open.set(user, opened)
  }

  #stopListening(user: PeerId): void {
    this.#open.get(user)?.close()
    this.#open.delete(user)
  }

  /** Not the address of a relay or a router, which forward only the node's own port. */
  #shownAddress(address: string): string {
    if (address !== '0.0.0.0' && address !== '::') return address
    const interfaces = Object.values(networkInterfaces()).flat()
    const own = interfaces.flatMap((each) => (each?.family === 'IPv4' && !each.internal ? each.address : []))
    const announced = this.#options.addrs().map((multiaddr) => multiaddr.split('/')[2] ?? '')
    return announced.find((ip) => own.includes(ip)) ?? hostname()
  }
}

function contains({ first, last }: PortRange, port: number): boolean {
  return port >= first && port <= last
}
