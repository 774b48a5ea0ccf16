/** Injects the soak test's faults and recovers from them. A fault throws if the node misbehaves. */
import { cpSync, globSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { runSwarm } from '../examples/runner/command.ts'
import { logTail } from '../local/node-process.ts'
import type { NodePlan } from '../local/plan.ts'
import { until } from '../local/process.ts'
import type { Testnet } from '../local/testnet.ts'
import type { Clone } from './clone.ts'
import type { SmallDisk } from './disk.ts'
import { scaleTimeout } from './patience.ts'
import type { FaultKind, PlannedFault } from './plan.ts'

/** A stopping node waits up to a minute for peers to fetch results that only it holds. */
const STOP_TIMEOUT_MS = 90_000
/** Allows for a job to be queued behind others. */
const JOB_TIMEOUT_MS = 120_000
const DISK_FULL_MS = 3_000

export interface FaultDependencies {
  testnet: Testnet
  /**
   * The provider that runs from `clone`, a private copy of Swarm's source. `copy` is the path of an older copy of its
   * data directory.
   */
  cloned: NodePlan
  clone: Clone
  copy: string
  /** The provider whose data directory is on `disk`, a small tmpfs. */
  small: NodePlan
  disk: SmallDisk
  /** Whether a job has started on a provider after `at` and succeeded. */
  hasRunOn: (node: NodePlan, at: number) => boolean
  signal: AbortSignal
}

export class SoakFaults {
  #deps: FaultDependencies
  #faultedNodes = new Set<number>()

  constructor(deps: FaultDependencies) {
    this.#deps = deps
  }

  /** Whether a node is currently affected by a fault. */
  isFaulted({ index }: NodePlan): boolean {
    return this.#faultedNodes.has(index)
  }

  /** The node that a fault hits. */
  victimOf({ kind, node }: PlannedFault): NodePlan {
    const { testnet, cloned, small } = this.#deps
    if (kind === 'full-disk') return small
    return kind === 'kill' || kind === 'stop' ? testnet.node(node) : cloned
  }

  /** Injects a fault, then restarts the node. Rejects if the node misbehaved. */
  async inject(fault: PlannedFault): Promise<void> {
    const node = this.victimOf(fault)
    const actions: Record<FaultKind, (node: NodePlan) => Promise<void>> = {
      kill: async () => await this.#deps.testnet.kill(node),
      stop: async () => await this.#stop(node),
      pull: async () => await this.#pull(node),
      'full-disk': async () => await this.#fillDisk(node),
      'copied-folder': async () => await this.#restoreCopy(node)
    }
    if (fault.kind !== 'pull') this.#faultedNodes.add(node.index)
    try {
      await actions[fault.kind](node)
    } finally {
      this.#faultedNodes.add(node.index)
      await this.#restart(node)
      this.#faultedNodes.delete(node.index)
    }
  }

  async #restart(node: NodePlan): Promise<void> {
    const { testnet, signal } = this.#deps
    if (signal.aborted) return
    if (testnet.running(node)) await testnet.kill(node)
    await testnet.start(node)
  }

  async #stop(node: NodePlan): Promise<void> {
    const { testnet, signal } = this.#deps
    const startMs = performance.now()
    const timeoutMs = scaleTimeout(STOP_TIMEOUT_MS)
    const args = ['stop', '--force']
    const { code, stderr } = await runSwarm({
      node,
      args,
      cwd: '/',
      env: {},
      timeoutMs,
      signal,
      onLine: () => {}
    })
    const remainingMs = timeoutMs - (performance.now() - startMs)
    await until(
      `${node.name} to end after swarm stop (${code}: ${stderr.trim()})`,
      () => !testnet.running(node),
      remainingMs
    )
  }

  /** Simulates `git pull` under a running node. The node must still complete a job and stop cleanly. */
  async #pull(node: NodePlan): Promise<void> {
    const { testnet, clone, hasRunOn, signal } = this.#deps
    clone.change()
    const changedAt = Date.now()
    try {
      // Any job counts. A job pinned to this node would keep waiting as long as other jobs get the node first.
      await until(
        `a job to begin and end on ${node.name} after its code was changed`,
        () => {
          if (!testnet.running(node)) throw new Error(`the node ended:\n${logTail(node, 12)}`)
          return hasRunOn(node, changedAt) || signal.aborted
        },
        scaleTimeout(JOB_TIMEOUT_MS)
      )
      this.#faultedNodes.add(node.index)
      await this.#stop(node)
    } finally {
      clone.restore()
    }
  }

  /**
   * Fills the disk briefly. A node that could not write its journal exits by itself; otherwise it keeps running without
   * data loss.
   */
  async #fillDisk(node: NodePlan): Promise<void> {
    const { disk, signal, testnet } = this.#deps
    disk.fill()
    try {
      await sleep(DISK_FULL_MS, undefined, { signal })
    } finally {
      disk.free()
    }
    if (testnet.running(node)) await this.#stop(node)
  }

  /**
   * Replaces the data directory with the older copy. The current directory is renamed, so the invariant checker can
   * still read its event log.
   */
  async #restoreCopy(node: NodePlan): Promise<void> {
    const { testnet, copy } = this.#deps
    await this.#stop(node)
    renameSync(node.dataDir, `${node.dataDir}.${testnet.dataDirsOf(node).length - 1}`)
    cpSync(copy, node.dataDir, { recursive: true })
    for (const log of globSync('events.ndjson*', { cwd: node.dataDir })) rmSync(join(node.dataDir, log))
  }
}
