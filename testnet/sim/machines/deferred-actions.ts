/**
 * Schedules callbacks in virtual time, for one node or for the whole run. Use it only for rare actions, since each one
 * allocates a closure.
 */
import type { Kernel } from '../kernel.ts'
import type { MachineNode } from './node.ts'
import { Pool } from './pool.ts'

interface DeferredAction {
  node: MachineNode | undefined
  /** The node's incarnation (a counter of its starts) when the action was scheduled. */
  life: number
  act: () => void
}

/** The pending callbacks. */
export class DeferredActions {
  #kernel: Kernel
  #kind: number
  #pool = new Pool<DeferredAction>()

  /** @param kind the kernel event kind for these callbacks */
  constructor(kernel: Kernel, kind: number) {
    this.#kernel = kernel
    this.#kind = kind
  }

  /**
   * Runs `act` after a delay. If a node is given, the callback runs only if the node has not stopped or restarted
   * since, and not while it hangs.
   */
  schedule(afterMs: number, node: MachineNode | undefined, act: () => void): void {
    const poolIndex = this.#pool.put({ node, life: node?.life ?? 0, act })
    this.#kernel.after(Math.max(0, Math.ceil(afterMs)), this.#kind, node?.index ?? 0, poolIndex)
  }

  /** Runs the callback that a kernel event refers to. */
  fire(poolIndex: number): void {
    const { node, life, act } = this.#pool.take(poolIndex)
    if (node === undefined) return act()
    if (node.life === life) node.whenUp(act)
  }
}
