/** Timers of machines in the kernel. A machine identifies a timer by text, and an event of the kernel by a number. */
import type { LeaseKey } from '../../../protocol/effects.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { timerKey } from '../../../protocol/provider/transition.ts'
import type { Kernel } from '../kernel.ts'

/** The lease that a timer is for, in parts. */
export interface TimedLease {
  lease: LeaseKey
  job: JobId
  attempt: number
}

/** A timer that is set or is just firing. */
interface Row {
  key: string
  /** Whose heartbeats are due when it fires. Undefined for all other timers. */
  beats: TimedLease | undefined
  handle: number
  armed: boolean
}

/** The keys of timers for heartbeats begin with this; the lease follows. */
const HEARTBEAT = timerKey('beat', '')

/** Timers of all nodes. Each node keeps a map from its timers' keys to their numbers. */
export class TimerTable {
  #kernel: Kernel
  #kind: number
  #rows: Row[] = []
  #free: number[] = []

  /** @param kind number of their events in the kernel */
  constructor(kernel: Kernel, kind: number) {
    this.#kernel = kernel
    this.#kind = kind
  }

  /** Sets a timer of a node; one that is already set moves to the new time. */
  set(own: Map<string, number>, node: number, key: string, afterMs: number): void {
    const known = own.get(key)
    const place = known ?? this.#open(key)
    const row = this.#rows[place] as Row
    if (known === undefined) own.set(key, place)
    else if (row.armed) this.#kernel.cancel(row.handle)
    row.armed = true
    row.handle = this.#kernel.after(Math.max(0, Math.ceil(afterMs)), this.#kind, node, place)
  }

  /** Sets a timer that is just firing again. */
  again(node: number, place: number, afterMs: number): void {
    const row = this.#rows[place] as Row
    row.armed = true
    row.handle = this.#kernel.after(afterMs, this.#kind, node, place)
  }

  clear(own: Map<string, number>, key: string): void {
    const place = own.get(key)
    if (place === undefined) return
    own.delete(key)
    this.#close(place)
  }

  clearAll(own: Map<string, number>): void {
    for (const place of own.values()) this.#close(place)
    own.clear()
  }

  /** A timer fires. Call `settle` after the node has handled it. */
  fire(place: number): Pick<Row, 'key' | 'beats'> {
    const row = this.#rows[place] as Row
    row.armed = false
    return row
  }

  /** Removes a timer that has fired, unless the node has set it again. */
  settle(own: Map<string, number>, place: number): void {
    const row = this.#rows[place] as Row
    if (row.armed || own.get(row.key) !== place) return
    own.delete(row.key)
    this.#free.push(place)
  }

  #open(key: string): number {
    const place = this.#free.pop() ?? this.#rows.length
    this.#rows[place] = { key, beats: beatsOf(key), handle: 0, armed: false }
    return place
  }

  #close(place: number): void {
    const row = this.#rows[place] as Row
    if (row.armed) this.#kernel.cancel(row.handle)
    row.armed = false
    this.#free.push(place)
  }
}

/** A heartbeat's timer is set again each time, so its key is read only once. */
function beatsOf(key: string): TimedLease | undefined {
  if (!key.startsWith(HEARTBEAT)) return undefined
  const lease = key.slice(HEARTBEAT.length)
  const slash = lease.lastIndexOf('/')
  return { lease, job: lease.slice(0, slash), attempt: Number(lease.slice(slash + 1)) }
}
