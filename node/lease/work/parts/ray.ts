/** Creates the sandbox of a lease, starts Ray in it, and opens Ray's dashboard on demand. */
import type { Duplex } from 'node:stream'
import { needsOtherRay } from '../../../../protocol/fit/features.ts'
import { isGpu } from '../../../../protocol/fit/units.ts'
import { MAX_PHASE_TIMEOUT_MS } from '../../../../protocol/limits.ts'
import { requireAbility } from '../../../machine/privileged/abilities.ts'
import type { GpuDevice, Privileged } from '../../../machine/privileged/verbs.ts'
import type { RayNode } from '../../runtime/lease.ts'
import { START_TIMEOUT_MS } from '../../runtime/ray-watcher.ts'
import type { PrepareOptions, StartOptions } from '../../runtime/runtime.ts'
import { RayPort } from '../../runtime/ray/ports.ts'
import { limitsOfUnits } from '../../sandbox/limits.ts'
import { HEAD_ADDRESS } from '../../../network/wireguard/mesh.ts'
import type { LeaseContext } from './context.ts'
import type { LeaseNetwork } from './network.ts'
import { hostNames, memberAddresses } from '../names.ts'

/** How long a worker of a job that autoscales may be idle before it is drained. */
const WORKER_IDLE_MS = 180_000

export interface LeaseRayOptions extends Pick<LeaseContext, 'self' | 'name' | 'effect' | 'info' | 'timeStep'> {
  ray: RayNode
  privileged: Privileged
  /** The devices of the units. Fake GPUs claimed for tests have none. */
  devices: ReadonlyMap<string, GpuDevice>
  network: LeaseNetwork
  onEvicted: (error: Error) => void
  /** Starts the deferred Ray cluster on all members. */
  startCluster: () => Promise<void>
}

export interface LeaseRayStart
  extends Pick<StartOptions, 'token' | 'env' | 'image' | 'hasRayPackage' | 'workerAhead' | 'programAhead'> {
  role: 'head' | 'worker'
}

/** The sandbox and the Ray node of one lease. */
export class LeaseRay {
  #options: LeaseRayOptions
  #token = ''
  #starting = false

  constructor(options: LeaseRayOptions) {
    this.#options = options
  }

  /** Whether Ray is starting. If it fails meanwhile, the error of `start` is more specific than the sandbox's exit. */
  get isStarting(): boolean {
    return this.#starting
  }

  /** Whether the job may bring another version of Ray than this provider's. */
  get mayBeOther(): boolean {
    const { effect, info } = this.#options
    return effect.withoutRay !== true && needsOtherRay(info() ?? {})
  }

  /**
   * Whether Ray starts only when the job needs it. All members reach the same decision, since it follows from the
   * job's requirements.
   */
  get isOnDemand(): boolean {
    const { effect, info } = this.#options
    const { defersRay = false, wantsImage = false } = info() ?? {}
    return defersRay && effect.withoutRay !== true && !wantsImage && !this.mayBeOther
  }

  /** Creates the sandbox with the limits of the leased units. A lease with a `slot` shares its unit with other jobs. */
  async prepare(folders: Pick<PrepareOptions, 'workDir' | 'dataDir' | 'logDir'>): Promise<void> {
    const { ray, name, devices, effect, info } = this.#options
    const limits = limitsOfUnits(effect)
    const { slot } = effect
    await ray.prepare({
      ...folders,
      name,
      limits,
      keepsFiles: true,
      gpus: effect.units.flatMap(({ unit }) => devices.get(unit) ?? []),
      gpuCount: effect.units.filter(isGpu).length,
      withoutRay: effect.withoutRay === true,
      isRayInImage: effect.withoutRay !== true && info()?.wantsImage === true,
      mayBeOtherRay: this.mayBeOther,
      // Only the Commit shows whether this member joins a running job.
      mayBeOnDemand: this.isOnDemand || info()?.addsWorkers === true
    })
    if (slot !== undefined) this.#guardMemory(slot.memoryMib, limits.memoryMib)
  }

  #guardMemory(reservedMib: number, unitMib: number): void {
    const { privileged, name } = this.#options
    const onEvicted = (usedMib: number): void => {
      const used = `it used ${Math.ceil(usedMib)} MiB with ${reservedMib} MiB reserved`
      this.#options.onEvicted(new Error(`out of memory: ${used}, and other jobs needed the rest`))
    }
    requireAbility(privileged, 'eviction').guardMemory(name, { reservedMib, unitMib, onEvicted })
  }

  /**
   * Starts Ray, unless that happens on demand. Resolves when programs can start.
   * @param startParallelSteps starts the steps that run alongside. `start` waits for them too, and rejects with the
   * first failure.
   */
  async start(
    { role, ...callerOptions }: LeaseRayStart,
    startParallelSteps: () => Array<Promise<void>>
  ): Promise<void> {
    const { ray, self, effect, network, info } = this.#options
    this.#token = callerOptions.token
    await this.nameHosts()
    const { index = 0, name = self } = network.own ?? {}
    // A program can read the provider's name from the labels in `ray.nodes()`.
    const labels = { 'swarm/name': name }
    const { isElastic = false, isPerNode = false, startMs = 0, data = [], driver } = info() ?? {}
    // On the lead (`driver`), importing Ray Data in advance would compete for a core with the program's imports. Other
    // members have one to spare.
    const importsDataAhead = data.length > 0 && (driver !== self || network.members.length === 1)
    // The head may still be installing the job's Python or Ray, so wait longer. The attempt's own deadline is extended
    // for that too.
    const mayInstall = effect.python !== undefined || this.mayBeOther
    const headWaitMs = role === 'worker' && mayInstall ? MAX_PHASE_TIMEOUT_MS : 0
    const timeoutMs = Math.max(START_TIMEOUT_MS, startMs, headWaitMs)
    const memberOptions = {
      provider: self,
      labels,
      elastic: isElastic,
      ridesOutOutages: info()?.ridesOutOutages,
      addsWorkers: info()?.addsWorkers,
      perNode: isPerNode,
      importsDataAhead,
      autoscaler: this.#autoscaler(callerOptions.env),
      joinsLater: info()?.addedIndex !== undefined,
      leadFiles: this.#leadFiles(callerOptions.env),
      timeoutMs
    }
    const demand = { onDemand: this.isOnDemand, isAlone: network.isAlone }
    const start = { headAddress: HEAD_ADDRESS, ...memberOptions, ...demand, ...callerOptions }
    const nodeIp = memberAddresses(effect.job, self, index).ipv4
    this.#starting = true
    const starting = role === 'head' ? ray.startHead(start) : ray.startWorker({ ...start, nodeIp })
    // Packages and models may take much longer than Ray. Clear the flag now, so that a Ray crash while they download is
    // reported.
    const started = starting.then(() => {
      this.#starting = false
    })
    await Promise.all([started, ...startParallelSteps()])
  }

  /** Gives the sandbox the host names of the current members. */
  async nameHosts(): Promise<void> {
    const { privileged, name, network, effect } = this.#options
    await privileged.nameHosts(name, hostNames(network.members, effect))
  }

  #autoscaler(env: StartOptions['env']): StartOptions['autoscaler'] {
    const range = this.#options.info()?.range
    const idleMs = 1000 * Number(env?.['SWARM_WORKER_IDLE_S'])
    return range && { ...range, idleMs: Number.isFinite(idleMs) && idleMs > 0 ? idleMs : WORKER_IDLE_MS }
  }

  #leadFiles(env: StartOptions['env']): StartOptions['leadFiles'] {
    const { self, network, info } = this.#options
    const { isPerNode = false, driver } = info() ?? {}
    const lead = network.members.find(({ peer }) => peer === driver)
    const isWanted = !network.isAlone && !isPerNode && env?.['SWARM_LEAD_FILES'] !== '0'
    if (!isWanted || lead === undefined) return undefined
    return { host: lead.address, port: RayPort.leadFiles, isLead: driver === self }
  }

  /** Starts the deferred Ray node on this member. Resolves once it is running. */
  async demand(): Promise<void> {
    const { ray, timeStep } = this.#options
    this.#starting = true
    await timeStep('ray on demand', async () => await ray.demand())
    this.#starting = false
  }

  /** Connects to Ray's dashboard on this member. Every request must include the returned headers. */
  async dashboard(): Promise<{ socket: Duplex; headers: Record<string, string> }> {
    const { ray, privileged, name } = this.#options
    if (this.isOnDemand) await this.#options.startCluster()
    await ray.openDashboard()
    const socket = await privileged.connect(name, RayPort.dashboard)
    return { socket, headers: { authorization: `Bearer ${this.#token}` } }
  }
}
