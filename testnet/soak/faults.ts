/** Carries out the faults of a soak, and puts everything right again. Each says what went wrong by throwing. */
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
import { patient } from './patience.ts'
import type { FaultKind, PlannedFault } from './plan.ts'

/** A stopping node waits up to a minute for others to fetch what only it has. */
const STOP_MS = 90_000
/** A job may have to wait for others first. */
const JOB_MS = 120_000
const FULL_MS = 3_000

export interface FaultParts {
  testnet: Testnet
  /** The provider that runs from `clone`, and of whose data folder there is an older copy. */
  cloned: NodePlan
  clone: Clone
  copy: string
  /** The provider whose data folder is on `disk`. */
  small: NodePlan
  disk: SmallDisk
  /** Whether a job has begun on a provider after `at`, and has ended well. */
  hasRunOn: (node: NodePlan, at: number) => boolean
  signal: AbortSignal
}

export class SoakFaults {
  #parts: FaultParts
  #out = new Set<number>()

  constructor(parts: FaultParts) {
    this.#parts = parts
  }

  /** Whether a fault holds a node now. */
  isOut({ index }: NodePlan): boolean {
    return this.#out.has(index)
  }

  /** The node that a fault hits. */
  victimOf({ kind, node }: PlannedFault): NodePlan {
    const { testnet, cloned, small } = this.#parts
    if (kind === 'full-disk') return small
    return kind === 'kill' || kind === 'stop' ? testnet.node(node) : cloned
  }

  /** Does a fault and starts the node again. Rejects if the node did not do as it should. */
  async do(fault: PlannedFault): Promise<void> {
    const node = this.victimOf(fault)
    const actions: Record<FaultKind, (node: NodePlan) => Promise<void>> = {
      kill: async () => await this.#parts.testnet.kill(node),
      stop: async () => await this.#stop(node),
      pull: async () => await this.#pull(node),
      'full-disk': async () => await this.#fillDisk(node),
      'copied-folder': async () => await this.#restoreCopy(node)
    }
    if (fault.kind !== 'pull') this.#out.add(node.index)
    try {
      await actions[fault.kind](node)
    } finally {
      this.#out.add(node.index)
      await this.#startAgain(node)
      this.#out.delete(node.index)
    }
  }

  async #startAgain(node: NodePlan): Promise<void> {
    const { testnet, signal } = this.#parts
    if (signal.aborted) return
    if (testnet.running(node)) await testnet.kill(node)
    await testnet.start(node)
  }

  async #stop(node: NodePlan): Promise<void> {
    const { testnet, signal } = this.#parts
    const startMs = performance.now()
    const timeoutMs = patient(STOP_MS)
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
    const leftMs = timeoutMs - (performance.now() - startMs)
    await until(
      `${node.name} to end after swarm stop (${code}: ${stderr.trim()})`,
      () => !testnet.running(node),
      leftMs
    )
  }

  async #pull(node: NodePlan): Promise<void> {
    const { testnet, clone, hasRunOn, signal } = this.#parts
    clone.change()
    const changedAt = Date.now()
    try {
      // Any job will do. One that may run on this node alone would wait for as long as others are faster.
      await until(
        `a job to begin and end on ${node.name} after its code was changed`,
        () => {
          if (!testnet.running(node)) throw new Error(`the node ended:\n${logTail(node, 12)}`)
          return hasRunOn(node, changedAt) || signal.aborted
        },
        patient(JOB_MS)
      )
      this.#out.add(node.index)
      await this.#stop(node)
    } finally {
      clone.restore()
    }
  }

  /** A node whose journal had no room has ended by itself. Any other one goes on, and has lost nothing. */
  async #fillDisk(node: NodePlan): Promise<void> {
    const { disk, signal, testnet } = this.#parts
    disk.fill()
    try {
      await sleep(FULL_MS, undefined, { signal })
    } finally {
      disk.free()
    }
    if (testnet.running(node)) await this.#stop(node)
  }

  /** Puts the older copy of the data folder in the place of the current one, whose event log stays for the checker. */
  async #restoreCopy(node: NodePlan): Promise<void> {
    const { testnet, copy } = this.#parts
    await this.#stop(node)
    renameSync(node.dataDir, `${node.dataDir}.${testnet.dataDirsOf(node).length - 1}`)
    cpSync(copy, node.dataDir, { recursive: true })
    for (const log of globSync('events.ndjson*', { cwd: node.dataDir })) rmSync(join(node.dataDir, log))
  }
}
