/**
 * Tracks the work (sandbox, Ray and program) under each lease of a simulated node, from its preparation to its stop.
 */
import type { LeaseKey } from '../effects.ts'
import type { Blob, PeerId, UnitId, UnitOffer } from '../messages/messages.ts'

/** The work under one lease. */
export interface Work {
  readonly lease: LeaseKey
  readonly epoch: number
  readonly units: readonly UnitId[]
  /** The members of its mesh, if the simulation needs them. */
  members: PeerId[]
  running: boolean
  programStarted: boolean
  stopping: boolean
}

/** Identifies a lease, as effects and reports do. */
interface LeaseRef {
  lease: LeaseKey
  epoch: number
}

/** The blobs produced when work stops: `output` if Ray ran, and `log` if the program ran. */
export interface Packed {
  output: Blob | undefined
  log: Blob | undefined
}

/** The work of one node. Nothing starts after its stop was requested, and nothing is prepared twice. */
export class WorkTable {
  #self: PeerId
  #pack: (name: string) => Blob
  #works = new Map<string, Work>()

  /** @param pack creates the blob of an output or log with this name */
  constructor(self: PeerId, pack: (name: string) => Blob) {
    this.#self = self
    this.#pack = pack
  }

  /** All work that is not removed yet, the oldest first. */
  get all(): Work[] {
    return [...this.#works.values()]
  }

  /** The work that is not removed yet, as `lease@epoch`. */
  get names(): string[] {
    return [...this.#works.keys()]
  }

  /** Prepares work. False if it is already prepared. */
  prepare({
    lease,
    epoch,
    units,
    slot
  }: LeaseRef & { units: readonly UnitOffer[]; slot?: UnitOffer | undefined }): boolean {
    const name = nameOf({ lease, epoch })
    if (this.#works.has(name)) return false
    const names = slot === undefined ? units.map(({ unit }) => unit) : [slot.unit]
    const idle = { members: [], running: false, programStarted: false, stopping: false }
    this.#works.set(name, { lease, epoch, units: names, ...idle })
    return true
  }

  /** The work of a lease. Undefined before its preparation and after its removal. */
  of(ref: LeaseRef): Work | undefined {
    return this.#works.get(nameOf(ref))
  }

  /** The work of a lease, unless its stop was requested. */
  live(ref: LeaseRef): Work | undefined {
    const work = this.of(ref)
    return work?.stopping === true ? undefined : work
  }

  /** Starts Ray. Undefined if it cannot start. */
  start(ref: LeaseRef): Work | undefined {
    const work = this.live(ref)
    if (work !== undefined) work.running = true
    return work
  }

  /** Starts the program. Undefined if it cannot start. */
  startProgram(ref: LeaseRef): Work | undefined {
    const work = this.live(ref)
    if (work !== undefined) work.programStarted = true
    return work
  }

  /** Requests the stop. With `pack`, also creates the output and log blobs. */
  stop({ lease, epoch, pack }: LeaseRef & { pack: boolean }): Packed {
    const work = this.of({ lease, epoch })
    if (work !== undefined) work.stopping = true
    const name = nameOf({ lease, epoch })
    const output = pack && work?.running === true ? this.#pack(`${name}/${this.#self}`) : undefined
    const log = pack && work?.programStarted === true ? this.#pack(`${name}/log`) : undefined
    return { output, log }
  }

  /** Removes the work of a lease. */
  forget(ref: LeaseRef): void {
    this.#works.delete(nameOf(ref))
  }

  /** Removes all work. */
  clear(): void {
    this.#works.clear()
  }
}

function nameOf({ lease, epoch }: LeaseRef): string {
  return `${lease}@${epoch}`
}
