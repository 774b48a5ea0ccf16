/**
 * Maps the state machines' timers to kernel events. A state machine identifies a timer by a string key, while a kernel
 * event carries only numbers.
 */
import type { LeaseKey } from '../../../protocol/effects.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { timerKey } from '../../../protocol/provider/transition.ts'
import type { Kernel } from '../kernel.ts'

/** The lease that a timer belongs to, with its key parsed into job and attempt. */
export interface TimedLease {
  lease: LeaseKey
  job: JobId
  attempt: number
}

/** A timer that is armed or currently firing. */
interface TimerEntry {
  key: string
  /** For a heartbeat timer, the lease whose heartbeats it triggers. Undefined for all other timers. */
  beats: TimedLease | undefined
  handle: number
  armed: boolean
}

/** The prefix of heartbeat timer keys. The lease key follows it. */
const HEARTBEAT_KEY_PREFIX = timerKey('beat', '')

/** The timers of all nodes. Each node keeps its own map from timer keys to indices in this table. */
export class TimerTable {
  #kernel: Kernel
  #kind: number
  #entries: TimerEntry[] = []
  #free: number[] = []

  /** @param kind the kernel event kind for timers */
  constructor(kernel: Kernel, kind: number) {
    this.#kernel = kernel
    this.#kind = kind
  }

  /** Sets a node's timer. A timer that is already set is rescheduled. */
  set(nodeTimers: Map<string, number>, node: number, key: string, afterMs: number): void {
    const existingIndex = nodeTimers.get(key)
    const index = existingIndex ?? this.#allocate(key)
    const timer = this.#entries[index] as TimerEntry
    if (existingIndex === undefined) nodeTimers.set(key, index)
    else if (timer.armed) this.#kernel.cancel(timer.handle)
    timer.armed = true
    timer.handle = this.#kernel.after(Math.max(0, Math.ceil(afterMs)), this.#kind, node, index)
  }

  /** Re-arms a timer that is currently firing. */
  rearm(node: number, index: number, afterMs: number): void {
    const timer = this.#entries[index] as TimerEntry
    timer.armed = true
    timer.handle = this.#kernel.after(afterMs, this.#kind, node, index)
  }

  clear(nodeTimers: Map<string, number>, key: string): void {
    const index = nodeTimers.get(key)
    if (index === undefined) return
    nodeTimers.delete(key)
    this.#release(index)
  }

  clearAll(nodeTimers: Map<string, number>): void {
    for (const index of nodeTimers.values()) this.#release(index)
    nodeTimers.clear()
  }

  /** Returns a test for whether a timer has been neither cleared nor set again since this call. */
  watch(index: number): () => boolean {
    const timer = this.#entries[index] as TimerEntry
    const { handle } = timer
    return () => timer.armed && timer.handle === handle
  }

  /** Marks a timer as fired. Call `settle` after the node has handled it. */
  fire(index: number): Pick<TimerEntry, 'key' | 'beats'> {
    const timer = this.#entries[index] as TimerEntry
    timer.armed = false
    return timer
  }

  /** Removes a timer that has fired, unless the node has set it again. */
  settle(nodeTimers: Map<string, number>, index: number): void {
    const timer = this.#entries[index] as TimerEntry
    if (timer.armed || nodeTimers.get(timer.key) !== index) return
    nodeTimers.delete(timer.key)
    this.#free.push(index)
  }

  #allocate(key: string): number {
    const index = this.#free.pop() ?? this.#entries.length
    this.#entries[index] = { key, beats: parseHeartbeatKey(key), handle: 0, armed: false }
    return index
  }

  #release(index: number): void {
    const timer = this.#entries[index] as TimerEntry
    if (timer.armed) this.#kernel.cancel(timer.handle)
    timer.armed = false
    this.#free.push(index)
  }
}

/**
 * Parses the lease from a heartbeat timer's key. These timers are re-armed in place, so each key is parsed only once.
 */
function parseHeartbeatKey(key: string): TimedLease | undefined {
  if (!key.startsWith(HEARTBEAT_KEY_PREFIX)) return undefined
  const lease = key.slice(HEARTBEAT_KEY_PREFIX.length)
  const slash = lease.lastIndexOf('/')
  return { lease, job: lease.slice(0, slash), attempt: Number(lease.slice(slash + 1)) }
}
