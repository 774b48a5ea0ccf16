/** A simulated cluster, in which a pool starts provider nodes. */
import { EndCause, type PeerId } from '../messages/messages.ts'
import {
  type ClusterSlot,
  type PoolAction,
  type PoolInput,
  type ProviderReport,
  REPORT_EVERY_MS
} from '../pool/types.ts'
import type { Kernel } from './kernel.ts'
import type { Network } from './network.ts'
import { unfinishedItems, type SimNode } from './node.ts'
import type { ClusterPlan, NodePlan } from './scenario.ts'

export interface ClusterReport {
  starts: number
  /** The maximum number of providers at a time. */
  peak: number
  /** The total time for which providers held their GPUs, summed over all providers. */
  heldMs: number
}

export interface ClusterOptions {
  kernel: Kernel
  network: Network
  spawn: (plan: NodePlan) => SimNode
  remove: (node: SimNode) => void
  fail: (message: string) => void
}

interface Pod extends ClusterSlot {
  requestedAt: number
  scheduledAt?: number
  node?: SimNode
  isDraining?: boolean
  /** The leases that have been reported to the pool. */
  reportedLeases: Set<string>
}

const TICK_MS = 1000

export class SimCluster {
  readonly report: ClusterReport = { starts: 0, peak: 0, heldMs: 0 }
  readonly #pool: SimNode
  readonly #template: NodePlan
  readonly #plan: ClusterPlan
  readonly #options: ClusterOptions
  readonly #pods = new Map<number, Pod>()

  constructor(pool: SimNode, template: NodePlan, plan: ClusterPlan, options: ClusterOptions) {
    this.#pool = pool
    this.#template = template
    this.#plan = plan
    this.#options = options
    options.kernel.after(TICK_MS, () => this.#tick())
    for (const atMs of plan.evictionsAtMs ?? []) options.kernel.after(atMs, () => this.#evict())
    if (plan.vanishesAtMs !== undefined) options.kernel.after(plan.vanishesAtMs, () => this.#vanish())
  }

  get isEmpty(): boolean {
    return this.#pods.size === 0
  }

  act(action: PoolAction): void {
    const pod = this.#pods.get(action.slot)
    if (action.type === 'start') return this.#start(action.slot)
    if (pod === undefined) return
    if (action.type === 'drain') return this.#reachesPool(pod) ? this.#drain(pod) : undefined
    if (this.#hasOutage('away')) return
    if (hasWork(pod) && pod.phase !== 'stopping')
      this.#options.fail(`I15 ${this.#pool.self} stops a provider with work`)
    pod.phase = 'stopping'
    this.#drain(pod)
  }

  /** A provider reports at once when its leases change. */
  onChange(peer: PeerId): void {
    for (const pod of this.#pods.values())
      if (pod.node?.self === peer) this.#options.kernel.after(10, () => this.#reportPod(pod))
  }

  #start(slot: number): void {
    const { kernel, fail } = this.#options
    if (this.#hasOutage('away') || this.#hasOutage('quota'))
      return this.#sendToPool({
        type: 'startFailed',
        slot,
        reason: this.#hasOutage('away') ? 'connection refused' : 'exceeded quota'
      })
    if (this.#pods.has(slot)) return
    this.#pods.set(slot, { slot, phase: 'pending', requestedAt: kernel.now, reportedLeases: new Set() })
    this.report.starts++
    this.report.peak = Math.max(this.report.peak, this.#pods.size)
    if (this.#pods.size > (this.#template.settings.pool?.max ?? 0)) fail(`I15 ${this.#pool.self} exceeds its limit`)
  }

  #tick(): void {
    const { kernel } = this.#options
    kernel.after(TICK_MS, () => this.#tick())
    for (const pod of this.#pods.values()) this.#advance(pod)
    // Wait for the pool's pending effects, so that a listing cannot overtake an earlier action.
    if (!this.#pool.settled) return
    if (this.#hasOutage('away')) return this.#sendToPool({ type: 'unavailable', reason: 'connection refused' })
    const pendingReason = this.#hasOutage('full') ? { reason: 'insufficient GPUs' } : {}
    const slots = [...this.#pods.values()].map(({ slot, phase }) => ({
      slot,
      phase,
      ...(phase === 'pending' && pendingReason)
    }))
    this.#sendToPool({ type: 'listed', slots })
  }

  #advance(pod: Pod): void {
    const { kernel, remove } = this.#options
    const { now } = kernel
    if (pod.phase === 'stopping' && !hasWork(pod)) {
      this.report.heldMs += now - (pod.scheduledAt ?? now)
      this.#pods.delete(pod.slot)
      if (pod.node !== undefined) remove(pod.node)
    } else if (pod.scheduledAt === undefined) {
      if (now - pod.requestedAt < this.#plan.queueMs || this.#hasOutage('full')) return
      pod.phase = 'running'
      pod.scheduledAt = now
    } else if (pod.node === undefined) {
      if (now - pod.scheduledAt >= this.#plan.bootMs) this.#boot(pod)
    } else if (now % REPORT_EVERY_MS === 0) this.#reportPod(pod)
  }

  #boot(pod: Pod): void {
    const { cluster: _, settings, ...template } = this.#template
    const { pool: __, ...podSettings } = { ...settings, ...this.#plan.actual }
    const self = `${template.self}-${pod.slot}-${pod.scheduledAt}`
    const units = podSettings.units.map((unit, index) => ({ ...unit, unit: `${self}:${index}` }))
    pod.node = this.#options.spawn({ ...template, self, settings: { ...podSettings, name: self, units } })
    pod.node.start()
    this.#reportPod(pod)
  }

  #evict(): void {
    const pod = [...this.#pods.values()].find(({ phase }) => phase === 'running')
    if (pod === undefined) return
    pod.phase = 'stopping'
    this.#drain(pod)
    pod.node?.input({ type: 'command', command: { type: 'endLeases', cause: EndCause.withdrawn } })
  }

  #vanish(): void {
    for (const { node } of this.#pods.values()) if (node !== undefined) this.#options.remove(node)
    this.#pods.clear()
  }

  #drain(pod: Pod): void {
    const { node } = pod
    const settings = node?.state.provider.live.settings
    if (node === undefined || settings === undefined || pod.isDraining === true) return
    pod.isDraining = true
    node.input({ type: 'command', command: { type: 'setProvider', settings: { ...settings, offering: false } } })
    this.onChange(node.self)
  }

  #reportPod(pod: Pod): void {
    const { node, slot, reportedLeases } = pod
    if (node === undefined || !this.#reachesPool(pod)) return
    const rows = Object.values(node.state.provider.table.leases).filter(
      (row) => row.commit && !reportedLeases.has(row.lease)
    )
    for (const { lease } of rows) reportedLeases.add(lease)
    const leases = rows.map(({ job, attempt, requester }) => ({ job, attempt, requester }))
    this.#sendToPool({ type: 'reported', report: { slot, peer: node.self, phase: phaseOf(pod), leases } })
  }

  #reachesPool({ node }: Pod): boolean {
    return node !== undefined && this.#options.network.reaches(node.self, this.#pool.self)
  }

  #sendToPool(input: PoolInput): void {
    this.#pool.input({ type: 'report', report: { type: 'pool', input } })
  }

  /** Whether the cluster is currently unreachable (`away`), over its quota (`quota`), or out of GPUs (`full`). */
  #hasOutage(outage: 'away' | 'quota' | 'full'): boolean {
    const { now } = this.#options.kernel
    return (
      this.#plan.outages?.some(({ kind, atMs, forMs }) => kind === outage && now >= atMs && now < atMs + forMs) ?? false
    )
  }
}

function hasWork({ node }: Pod): boolean {
  return node !== undefined && (node.world.remains.length > 0 || unfinishedItems(node).length > 0)
}

function phaseOf(pod: Pod): ProviderReport['phase'] {
  if (pod.isDraining === true) return hasWork(pod) ? 'draining' : 'drained'
  return hasWork(pod) ? 'busy' : 'idle'
}
