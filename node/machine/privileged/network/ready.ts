/**
 * A warm pool of job networks, so that a job does not have to wait for one. Like all other networks, they are named
 * after the node that owns them (`swarm-<owner>-w…`), recorded on disk before they are created, and cleaned up after a
 * crash. A network that a job takes is replaced shortly after. If the job never uses it, it returns to the pool,
 * because removing a namespace keeps the kernel busy for 200 ms.
 */
import { randomBytes } from 'node:crypto'
import type { DeviceKind } from './device.ts'
import type { Names } from '../names.ts'
import type { NetShell } from './net-shell.ts'
import { buildNetwork } from './network.ts'
import { isAlive } from '../host/process-table.ts'
import type { JobRecord, Records } from '../record.ts'
import { Queue } from '../queues.ts'

/** A network that no job has taken. */
export interface ReadyNetwork {
  names: Names
  record: JobRecord
  /** The shell that runs in its namespace. */
  shell: NetShell
}

/** Delay before a taken network is replaced, so that the refill does not compete with the job joining its mesh. */
const REFILL_MS = 1_000

/** What the pool needs. */
export interface ReadyOptions {
  owner: string
  records: Records
  deviceKind: () => Promise<DeviceKind>
  namesOf: (name: string) => Names
  remove: (name: string) => Promise<void>
  /** Overrides `REFILL_MS`. */
  refillMs?: number | undefined
}

/** The pool of one node. Empty, and idle, until `keep` is called. */
export class ReadyNetworks {
  readonly #options: ReadyOptions
  readonly #ready: ReadyNetwork[] = []
  #targetSize = 0
  #fillQueue = new Queue()
  #timer: NodeJS.Timeout | undefined

  constructor(options: ReadyOptions) {
    this.#options = options
  }

  /** Sets the pool's size. Resolves once it has exactly that many networks. */
  keep(count: number): Promise<void> {
    this.#targetSize = count
    clearTimeout(this.#timer)
    return this.#fill()
  }

  /** Takes a network, and schedules a refill. Undefined if the pool is empty. */
  take(): ReadyNetwork | undefined {
    const taken = this.#ready.shift()
    if (this.#targetSize > 0) this.refill()
    if (taken === undefined) return undefined
    const { daemon, device } = taken.record
    if (taken.shell.isAlive && (device !== 'wireguard-go' || (daemon !== undefined && isAlive(daemon)))) return taken
    void this.#remove(taken).catch(() => {})
    return this.take()
  }

  /** Whether the pool is below its target size. */
  get isShort(): boolean {
    return this.#ready.length < this.#targetSize
  }

  /** Returns a network to the pool. It must be in the state in which it was taken. */
  giveBack(network: ReadyNetwork): void {
    this.#ready.push(network)
  }

  /** Names of the networks that no job has taken. */
  names(): string[] {
    return this.#ready.map(({ names }) => names.name)
  }

  /** Schedules a refill. After an error, the next `take` or `keep` tries again. */
  refill(): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void this.#fill().catch(() => {}), this.#options.refillMs ?? REFILL_MS)
    this.#timer.unref()
  }

  #fill(): Promise<void> {
    const resize = async (): Promise<void> => {
      while (this.#ready.length < this.#targetSize) this.#ready.push(await this.#create())
      while (this.#ready.length > this.#targetSize) {
        const extra = this.#ready.pop()
        if (extra !== undefined) await this.#remove(extra)
      }
    }
    return this.#fillQueue.run(resize)
  }

  async #remove({ names, shell }: ReadyNetwork): Promise<void> {
    await shell.close()
    await this.#options.remove(names.name)
  }

  async #create(): Promise<ReadyNetwork> {
    const { owner, records, deviceKind, namesOf, remove } = this.#options
    const name = `w${randomBytes(5).toString('hex').slice(1)}`
    const names = namesOf(name)
    const device = await deviceKind()
    let record = await records.write({ owner, name, uid: 0, listenPort: 0, device })
    try {
      const shell = await buildNetwork(device, names, async (daemon) => {
        record = await records.write({ ...record, daemon })
      })
      return { names, record, shell }
    } catch (error) {
      await remove(name).catch(() => {})
      throw error
    }
  }
}
