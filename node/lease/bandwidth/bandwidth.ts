/** Schedules a member's bandwidth probes to the other members, and adds the results to its path reports. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { pause } from '../../core/waiting.ts'
import type { MeshAgent } from '../../files/job-api/mesh-agent.ts'
import { type PairView, usedCandidate } from '../../network/paths/view.ts'
import { measureDownload, PROBE_ROUTE, probeMs } from './probe.ts'

const POLL_MS = 500
/** Bounds a lease's probe traffic, regardless of the number of members and of path changes. */
const MAX_PROBES = 8
const PROBE_TIMEOUT_MS = 20_000
const REUSE_MS = 10 * 60_000

/** A node's recent results, keyed by path. Later leases reuse them. */
export type RecentBandwidths = Map<string, { mbps: number; atMs: number }>

export interface LeaseBandwidthOptions {
  self: PeerId
  network: {
    readonly members: ReadonlyArray<{ peer: PeerId; address: string; rank: number }>
    readonly isAlone?: boolean
    pairs: () => PairView[]
    receivedBytes: (peer: PeerId) => Promise<number>
  }
  agent: Pick<MeshAgent, 'ask'>
  recentBandwidths: RecentBandwidths
  isRunning: () => boolean
  onMeasured: () => void
  emit: (event: string, fields: Record<string, unknown>) => void
  signal: AbortSignal
}

export class LeaseBandwidth {
  readonly #options: LeaseBandwidthOptions
  /** Mbit/s, keyed by path. Undefined where the probe failed. */
  readonly #results = new Map<string, number | undefined>()
  #probeCount = 0

  constructor(options: LeaseBandwidthOptions) {
    this.#options = options
  }

  pairs(): PairView[] {
    return this.#options.network.pairs().map((pair) => {
      const receiveMbps = this.#results.get(pathKey(pair))
      return receiveMbps === undefined ? pair : { ...pair, receiveMbps }
    })
  }

  /**
   * Measures each new path until the lease stops. Waits for the job to start, so that probes do not slow its downloads.
   */
  async run(): Promise<void> {
    const { self, network, isRunning, signal } = this.#options
    while (!network.isAlone && this.#probeCount < MAX_PROBES && !signal.aborted) {
      await pause(POLL_MS, signal).catch(() => {})
      if (!isRunning()) continue
      const { members } = network
      const ownRank = members.findIndex(({ peer }) => peer === self)
      const pairs = new Map(network.pairs().map((pair) => [pair.peer, pair]))
      // Sorting by XOR of the ranks makes two members probe each other at about the same time.
      for (const { peer, address, rank } of members.toSorted((a, b) => (a.rank ^ ownRank) - (b.rank ^ ownRank))) {
        const pair = pairs.get(peer)
        if (pair?.state === 'up' && !signal.aborted) await this.#measurePath(pair, address, ownRank < rank)
      }
    }
  }

  async #measurePath(pair: PairView, address: string, isFirst: boolean): Promise<void> {
    const { recentBandwidths, emit, signal } = this.#options
    const key = pathKey(pair)
    if (this.#results.has(key)) return
    const recent = recentBandwidths.get(key)
    if (recent !== undefined && performance.now() - recent.atMs < REUSE_MS) return this.#report(key, recent.mbps)
    if (this.#probeCount++ >= MAX_PROBES) return
    // The two members probe one after the other, because a download delays the ACKs of one in the opposite direction.
    const slotMs = probeMs(usedCandidate(pair)?.rttMs ?? 0) + POLL_MS
    const bothSlots = pause(2 * slotMs, signal).catch(() => {})
    try {
      if (!isFirst) await pause(slotMs, signal)
      const mbps = await this.#probe(pair, address)
      recentBandwidths.set(key, { mbps, atMs: performance.now() })
      this.#report(key, mbps)
    } catch (error) {
      if (signal.aborted) return
      emit('network:unmeasured', { other: pair.peer, reason: (error as Error).message })
      this.#report(key, undefined)
    }
    await bothSlots
    // Report again to refresh the RTTs, which were first measured while the nodes were busy starting the job.
    if (!signal.aborted) this.#options.onMeasured()
  }

  #report(key: string, mbps: number | undefined): void {
    this.#results.set(key, mbps)
    this.#options.onMeasured()
  }

  async #probe(pair: PairView, address: string): Promise<number> {
    const { agent, network } = this.#options
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(PROBE_TIMEOUT_MS)])
    const response = await agent.ask(address, { method: 'GET', path: PROBE_ROUTE.prefix, signal })
    try {
      if (response.statusCode !== 200) throw new Error(`the member answered with status ${response.statusCode}`)
      const tunnelBytes = async (): Promise<number> => await network.receivedBytes(pair.peer)
      const mbps = await measureDownload(response, usedCandidate(pair)?.rttMs ?? 0, tunnelBytes)
      if (!network.pairs().map(pathKey).includes(pathKey(pair))) throw new Error('the path has changed')
      return mbps
    } finally {
      response.destroy()
    }
  }
}

/** Identifies a path. Omits the port, which differs between jobs. */
function pathKey(pair: PairView): string {
  const used = usedCandidate(pair)
  return `${pair.peer} ${used?.relay ?? used?.address}${pair.streams ?? ''}`
}
