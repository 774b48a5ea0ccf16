/**
 * Tracks a running provider's GPUs: their health, and which of them may currently be offered. Not used on a machine
 * without GPUs.
 */
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { EndCause, type UnitId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { takesUnits } from '../../../protocol/provider/lease-phases.ts'
import type { Clock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import type { EventLog } from '../../core/events/events.ts'
import type { Resources } from '../../machine/gpu/resources.ts'
import { FaultWatch } from './faults.ts'
import { OwnerWatch, whoRuns } from './owner.ts'
import { isWholeNvidia, type LeaseProbe, leaseWarnings, probeLeases } from './partial-lease.ts'
import { powerProblems } from './power.ts'
import { SmiSampler } from './sampler.ts'
import type { GpuSamples } from './samples.ts'
import type { GpuSandboxes } from './sandbox.ts'
import { testGpu } from './test-gpu.ts'
import { GpuTester } from './tester.ts'
import { WithheldGpus } from './withheld.ts'

export interface GpusOptions {
  config: Config
  clock: Clock
  resources: Resources
  /** This node's name in the cgroups of its jobs, and the units on which jobs run now. */
  jobs: { node: string; leased: () => ReadonlySet<UnitId> }
  /** Dependencies of the GPU health tests. Absent if this machine cannot create sandboxes. */
  tests?: GpuTests
}

interface GpuTests {
  sandboxes: GpuSandboxes
  stateOf: () => PeerState
  events: Pick<EventLog, 'emit' | 'subscribe'>
}

/** Lease end causes that trigger a test of the lease's GPUs, since a faulty GPU may have caused the failure. */
const SUSPICIOUS_END_CAUSES: readonly unknown[] = [EndCause.failed, EndCause.runtimeFailed, EndCause.notStarted]

export class Gpus {
  #options: GpusOptions
  /** As in the setting `--power-limit`. */
  #powerLimit: string
  #onChange = (): void => {}
  #sampler: SmiSampler
  #ownerWatch: OwnerWatch
  #tester: GpuTester | undefined
  /**
   * The GPUs covered by the partial-lease probe, which checks whether NCCL can start in a lease of only some of them.
   * No job gets one until the probe finishes or times out.
   */
  readonly #probedDevices: Resources['devices']
  #probe: LeaseProbe | undefined
  #probing: Promise<void> | undefined
  readonly #closing = new AbortController()
  #unsubscribers: Array<() => void> = []
  readonly withheld = new WithheldGpus(() => this.#onChange())
  /** Reports hardware errors. */
  readonly faults: FaultWatch

  constructor(options: GpusOptions) {
    this.#options = options
    this.#powerLimit = options.config.powerLimit
    this.faults = new FaultWatch(options.resources.devices)
    this.#tester = options.tests && this.#makeTester(options.tests)
    this.#sampler = new SmiSampler({ gpus: options.resources.gpus, clock: options.clock })
    const { clock, resources, jobs, tests } = options
    const devices = tests !== undefined && resources.gpus.length > 1 ? [...resources.devices] : []
    this.#probedDevices = new Map(devices.filter(([, device]) => isWholeNvidia(device)))
    this.#ownerWatch = new OwnerWatch({
      clock,
      withheld: this.withheld,
      samples: this.#sampler,
      units: resources.units,
      leased: jobs.leased,
      whoRuns: (pid) => whoRuns(jobs.node, pid),
      onMemory: () => this.#onChange()
    })
    void this.#checkPowerLimits()
  }

  async #checkPowerLimits(): Promise<void> {
    const { resources, tests } = this.#options
    if (tests === undefined) return
    this.withheld.set('power', await powerProblems(resources, this.#powerLimit, tests.sandboxes.privileged))
  }

  /** Changes the power limit, and withholds exactly the GPUs on which it cannot be set. */
  async limitPower(setting: string): Promise<void> {
    this.#powerLimit = setting
    await this.#checkPowerLimits()
  }

  #makeTester({ sandboxes, stateOf, events }: GpuTests): GpuTester {
    const { resources } = this.#options
    const tester: GpuTester = new GpuTester({
      devices: resources.devices,
      test: async (device, signal) => await testGpu(sandboxes, device, { signal }),
      // The owner's game may use all GPU memory, which would fail the test.
      isIdle: (unit) => isIdle(stateOf(), unit) && !this.#ownerWatch.uses(unit),
      onChange: () => {
        this.withheld.set('test', tester.failed)
        this.#onChange()
      },
      emit: (event) => events.emit(event)
    })
    this.#unsubscribers = [
      this.faults.subscribe(({ units, reason }) => tester.reportFault(units, reason)),
      events.subscribe(({ event, cause, units }) => {
        if (event === 'lease:ended' && SUSPICIOUS_END_CAUSES.includes(cause)) tester.request(units as UnitId[])
      })
    ]
    return tester
  }

  /** Starts testing all GPUs. No job gets a GPU until it has been tested. */
  start(): void {
    this.#tester?.start()
    this.#probing ??= this.#probeLeases()
  }

  async #probeLeases(): Promise<void> {
    const { tests } = this.#options
    if (tests === undefined || this.#probedDevices.size === 0) return
    const { signal } = this.#closing
    const probe = await probeLeases(tests.sandboxes, [...this.#probedDevices.values()], { signal })
    if (signal.aborted) return
    this.#probe = probe
    this.#onChange()
    tests.events.emit({ event: 'gpu:probed', nccl: probe.nccl, reason: probe.last.problem || probe.all.problem })
  }

  get warnings(): string[] {
    return this.#probe === undefined ? [] : leaseWarnings(this.#probe)
  }

  /** Retests the failed GPUs and rechecks the power limits. Resolves when both are done. */
  async retry(): Promise<void> {
    await Promise.all([this.#tester?.retry(), this.#checkPowerLimits()])
  }

  /** Current GPU metrics. */
  get samples(): GpuSamples {
    return this.#sampler
  }

  /**
   * The units that are offered now, and those that are withheld, with the reason. `together` lists GPUs on which NCCL
   * starts only if all are leased together, and `withoutNccl` those on which it cannot start.
   */
  settings(): Pick<ProviderSettings, 'units' | 'withheld' | 'testing' | 'together' | 'withoutNccl'> {
    const units = this.#ownerWatch.offered(this.#options.resources.units)
    const probed = [...this.#probedDevices.keys()]
    const testing = new Set([...(this.#tester?.testing ?? []), ...(this.#probe === undefined ? probed : [])])
    return {
      ...this.withheld.divide(units),
      ...(this.#tester && { testing: [...testing] }),
      ...(this.#probe?.nccl === 'together' && { together: probed }),
      ...(this.#probe?.nccl === 'none' && { withoutNccl: probed })
    }
  }

  /** Sets the callback for changes to `settings`. */
  subscribe(onChange: () => void): void {
    this.#onChange = onChange
  }

  async close(): Promise<void> {
    this.#onChange = () => {}
    for (const unsubscribe of this.#unsubscribers) unsubscribe()
    this.#ownerWatch.close()
    this.#closing.abort()
    await Promise.all([this.#probing, this.#tester?.close(), this.faults.close(), this.#sampler.close()])
  }
}

/** Whether the unit is neither leased nor available to new jobs. */
function isIdle({ provider: { live, table } }: PeerState, id: UnitId): boolean {
  const { units = [], testing = [] } = live.settings ?? {}
  const isOffered = units.some(({ unit }) => unit === id) && !testing.includes(id)
  const isTaken = Object.values(table.leases).some(
    ({ phase, grant }) => takesUnits(phase) && grant.units.some(({ unit }) => unit === id)
  )
  return !isOffered && !isTaken
}
