/**
 * Runs one lease: sets up its network, sandbox, working directory, mesh (the tunnels to the other members) and Ray,
 * runs the program, and collects its output. The provider's state machine drives it through effects.
 */
import { join } from 'node:path'
import { removePackingRecord } from './interrupted.ts'
import { hasAbility } from '../../machine/privileged/abilities.ts'
import { endCauseOfDataError } from './parts/data.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import type { Effect, LeaseKey } from '../../../protocol/effects.ts'
import { type Blob, EndCause, type PeerId } from '../../../protocol/messages/messages.ts'
import { SHORT_GRACE_MS } from '../runtime/driver.ts'
import type { RayEvent } from '../runtime/runtime.ts'
import { lastLines } from '../runtime/tail.ts'
import { type DiskWatch, watchDisks } from './disk-watch.ts'
import { preparingCause } from './parts/environment.ts'
import type { LeaseWorkOptions } from './parts/parts.ts'
import { type ConnectedParts, connectLeaseParts } from './wiring.ts'
import { LeaseStart } from './lease-start.ts'

/**
 * How long the sandbox and the download of the working directory wait for the mesh. Importing Ray and unpacking each
 * take a core for a second or more, while the mesh takes 50 ms and releasing a spare provider 20 ms. With three members
 * on two cores, this brings the tunnels up 100 ms earlier and does not delay Ray.
 */
const MESH_FIRST_MS = 250

type StartWork = Extract<Effect, { type: 'startWork' }>
type StartProgram = Extract<Effect, { type: 'startProgram' }>
/** The state machine effects that a lease handles between its preparation and its stop. */
export type LeaseEffect =
  | Extract<Effect, { type: 'joinMesh' | 'joinCluster' | 'changeMembers' | 'openTunnel' | 'closeTunnel' }>
  | StartWork
  | StartProgram

/** The grace period in which stopped programs save their work. */
interface GracePeriod {
  graceMs: number
  /** Whether to wait for the lead, whose program may need this member while it saves. */
  afterLead: boolean
  /** A member to wait for, because it needs this one until it has saved. */
  afterMember?: PeerId | undefined
  /** Whether another attempt may resume from the saved work. */
  goesOn: boolean
}

/**
 * The work of one lease. `stop` can be called at any time and ends whatever is under way. A failure is reported once,
 * as `workFailed`. After `stop`, no exit or failure is reported, and the last report is `stopped`.
 */
export class LeaseWork {
  readonly lease: LeaseKey
  readonly epoch: number
  readonly #options: LeaseWorkOptions
  /** The lease's components. */
  readonly parts: ConnectedParts
  readonly #start: LeaseStart
  #sandbox: Promise<void> = Promise.resolve()
  /** Resolves once the lease's folders exist. */
  #folders: Promise<void> = Promise.resolve()
  /** Resolves once the files of the working directory are on this host. */
  #archive: Promise<void> = Promise.resolve()
  /** Resolves once the working directory is mounted in the sandbox. */
  #workDirMounted: Promise<void> = Promise.resolve()
  #meshJoined: Promise<void> = Promise.resolve()
  #disk: Promise<DiskWatch> | undefined
  #stopping = new AbortController()
  /** Aborted when the grace period ends. */
  #graceOver = new AbortController()
  /** Aborted when no program of the lease runs any more. */
  #ended = new AbortController()
  #stopped: Promise<void> | undefined
  #isKilled = false
  #unpaidTimer: NodeJS.Timeout | undefined
  #maxFlushMs = Infinity
  /** Set in every process of the job, to correlate its output with this run. */
  readonly #jobIdEnv: { SWARM_JOB: string; SWARM_TRACE: string }
  readonly #dataBegun = Promise.withResolvers<void>()

  constructor(options: LeaseWorkOptions) {
    this.#options = options
    const { lease, epoch, job, trace } = options.effect
    this.lease = lease
    this.epoch = epoch
    this.#jobIdEnv = { SWARM_JOB: job, SWARM_TRACE: trace }
    this.parts = connectLeaseParts(options, {
      signal: this.#stopping.signal,
      over: this.#graceOver.signal,
      ended: this.#ended.signal,
      sandbox: async () => await this.#sandbox,
      work: async () => await this.#workDirMounted,
      isAheadOfRay: () => this.#start.isAheadOfRay,
      jobIdEnv: this.#jobIdEnv
    })
    this.#start = new LeaseStart({ lease: options, parts: this.parts, jobIdEnv: this.#jobIdEnv })
  }

  /**
   * Called when units are reserved for the job. Creates the network first, and then the directories, working directory
   * and sandbox.
   */
  prepare(): void {
    const network = this.#makeNetwork()
    this.#folders = this.parts.network
      .connected(MESH_FIRST_MS)
      .then(() => this.#stopping.signal.throwIfAborted())
      .then(async () => await this.parts.files.make())
      .then(async () => await this.parts.data?.make())
    const ready = Promise.all([network, this.#folders])
    const python = this.parts.python().then(() => {})
    // `notStarted` lets the requester retry, which it does if the job can run with another Python.
    this.parts.reports.watch(python, EndCause.notStarted)
    const launched = Promise.all([ready, python]).then(async () => {
      await this.parts.reports.timeStep('launcher', async () => await this.#makeSandbox())
    })
    this.#sandbox = Promise.all([launched, ready.then(async () => await this.limitPower())]).then(() => {})
    this.#archive = this.#folders.then(async () => await this.#fetchWork())
    this.#workDirMounted = Promise.all([launched, this.#archive]).then(async () => await this.#attachWork())
    this.parts.reports.watch(network, EndCause.preparing)
    this.parts.reports.watch(this.#sandbox, EndCause.preparing)
    this.parts.reports.watch(this.#workDirMounted, EndCause.preparing)
  }

  handle(effect: LeaseEffect): void {
    if (this.#stopping.signal.aborted) return
    switch (effect.type) {
      case 'joinMesh':
        this.#meshJoined = this.parts.network.join(effect)
        void this.#folders.then(() => this.#fetchExtras()).catch(() => {})
        return this.parts.reports.watch(this.#meshJoined, EndCause.preparing)
      case 'changeMembers':
        return this.parts.reports.watch(this.#changeMembers(effect), EndCause.runtimeFailed)
      case 'openTunnel':
        return void this.#openTunnel(effect).catch((error: Error) => this.parts.network.failed(effect.peer.peer, error))
      case 'closeTunnel':
        this.parts.jobApi.lost(effect.peer)
        this.parts.setup.lost(effect.peer)
        this.parts.scaling.lost(effect.peer)
        this.parts.shared.lost(effect.peer)
        this.parts.saving.barrier?.remove(effect.peer)
        this.parts.program.lost(effect.peer)
        return this.parts.reports.watch(this.parts.network.close(effect.peer), EndCause.runtimeFailed)
      case 'startWork':
        return this.parts.reports.watch(this.#startRay(effect), EndCause.runtimeFailed)
      case 'joinCluster':
        return this.parts.reports.watch(this.#start.joinCluster(), EndCause.runtimeFailed)
      case 'startProgram':
        return this.parts.reports.watch(this.#startProgram(effect), EndCause.runtimeFailed)
    }
  }

  async #changeMembers(effect: Extract<Effect, { type: 'changeMembers' }>): Promise<void> {
    const { network, jobApi, program, ray } = this.parts
    const added = network.change(effect)
    jobApi.moveStorage(effect.head)
    if (this.#options.info()?.addsWorkers !== true) return await program.followMembers()
    for (const member of added) jobApi.added(member)
    for (const { peer } of added) this.parts.saving.barrier?.add(peer)
    await this.#sandbox
    await ray.nameHosts()
  }

  /** Starts to fetch what the job needs besides its working directory: datasets and packages. */
  #fetchExtras(): void {
    if (this.#stopping.signal.aborted) return
    const info = this.#options.info()
    this.parts.data?.begin(info?.data ?? [], info)
    this.#dataBegun.resolve()
    const { image, environment, reports } = this.parts
    for (const work of [image.settings(), image.packages(), environment.begin()])
      work.catch((error: Error) => reports.fail(preparingCause(error), error))
  }

  async #makeNetwork(): Promise<void> {
    const prepared = await this.parts.network.make()
    this.parts.reports.send({ type: 'prepared', ...prepared })
    await this.parts.egress.open()
  }

  /** Downloads the working directory. Later bids use the rate of the download. */
  async #fetchWork(): Promise<void> {
    const bytesPerSecond = await this.parts.reports.timeStep('archive', () =>
      this.parts.files.fetchWork(this.#stopping.signal)
    )
    if (bytesPerSecond === undefined) return
    this.parts.reports.send({ type: 'archiveFetched', bytesPerSecond })
  }

  /** Mounts the working directory in the sandbox. Call it only once all files are unpacked. */
  async #attachWork(): Promise<void> {
    if (this.parts.files.hasPlacedData) await this.#placeData()
    this.#stopping.signal.throwIfAborted()
    const { privileged, name } = this.#options
    await this.parts.reports.timeStep('folder', async () => await privileged.attachWork(name))
  }

  async #placeData(): Promise<void> {
    const { data, files, program, reports } = this.parts
    await unlessAborted(this.#dataBegun.promise, this.#stopping.signal)
    const { placed } = await program.fields()
    await data
      ?.place(placed, files.workDir, (line) => reports.send({ type: 'preparing', line }))
      .catch((error: Error) => {
        reports.fail(endCauseOfDataError(error), error)
        throw error
      })
  }

  /** Call it before a program can use the GPUs. The previous limits are restored when the lease ends. */
  async limitPower(): Promise<void> {
    const { powerLimits, effect, privileged, name } = this.#options
    // Sandbox levels that cannot set power limits stop offering the GPU instead, and let its current jobs finish.
    if (hasAbility(privileged, 'power')) await privileged.limitPower(name, powerLimits?.(effect.units) ?? [])
  }

  async #makeSandbox(): Promise<void> {
    this.#stopping.signal.throwIfAborted()
    const { workDir, logDir } = this.parts.files
    const onFull = (error: Error): void => {
      if (!this.#stopping.signal.aborted) return this.parts.reports.fail(EndCause.runtimeFailed, error)
      this.parts.reports.emit('work:disk-full', { reason: error.message })
      this.#endGrace()
    }
    const volumesMib = async (): Promise<number> => await this.parts.volumes.grownMib()
    const makeRoom = async (): Promise<void> => {
      await this.#options.saved?.stores.makeRoom()
      await this.parts.volumes.makeRoom()
    }
    this.#disk = watchDisks({ ...this.#options, logDir, volumesMib, makeRoom, onFull, signal: this.#ended.signal })
    await this.parts.ray.prepare({ workDir, logDir, dataDir: this.parts.data?.folder })
  }

  async #openTunnel(effect: Extract<Effect, { type: 'openTunnel' }>): Promise<void> {
    const { peer } = effect.peer
    await this.parts.network.open(effect)
    this.parts.reports.send({ type: 'tunnelOpen', peer })
  }

  async #startRay(effect: StartWork): Promise<void> {
    const steps = {
      folders: this.#folders,
      sandbox: this.#sandbox,
      joined: this.#meshJoined,
      work: this.#workDirMounted
    }
    await this.#start.start(effect, steps)
  }

  async #startProgram(effect: StartProgram): Promise<void> {
    const { project, setup, check } = this.parts
    await project.report()
    await (setup.isWanted ? check.announce() : check.report())
    this.parts.environment.compileBytecode()
    const outcome = await this.parts.group.during(
      async () => await this.parts.program.run(effect, async (logFile) => await setup.run(logFile))
    )
    await this.parts.saving.programEnded(outcome, this.parts.program.hasHandledStop)
    this.parts.jobApi.flush()
    if (outcome.cause === EndCause.succeeded) await this.parts.shared.check()
    const gpuFault = outcome.cause === EndCause.succeeded ? undefined : await this.parts.gpus.whyFailed()
    if (gpuFault !== undefined) return this.parts.reports.gpuFailed(gpuFault)
    const diskFullError = outcome.cause === EndCause.failed ? await (await this.#disk)?.look() : undefined
    if (diskFullError === undefined) return this.parts.reports.send({ type: 'programExited', outcome })
    this.parts.reports.fail(EndCause.runtimeFailed, new Error([diskFullError.message, ...outcome.lastLines].join('\n')))
  }

  onRay(event: RayEvent): void {
    if (event.type === 'open') this.#start.allowEarlyStart()
    if (event.type === 'wanted' && this.parts.ray.isOnDemand)
      this.parts.reports.watch(this.parts.rayDemand.startCluster(), EndCause.runtimeFailed)
    if (event.type === 'listening') this.parts.reports.send({ type: 'headListening' })
    if (event.type === 'died' && !this.parts.ray.isStarting)
      this.parts.reports.watch(this.#onRayExit(event), EndCause.runtimeFailed)
  }

  async #onRayExit({ part, reason }: Extract<RayEvent, { type: 'died' }>): Promise<void> {
    const mayBeDrained = part !== 'sandbox' && this.#options.info()?.range !== undefined
    if (mayBeDrained && (await this.parts.scaling.wasDrained())) return
    this.parts.reports.fail(EndCause.runtimeFailed, new Error(reason))
  }

  /**
   * Stops the lease. Resolves, and reports `stopped`, once nothing of it is left on this host.
   * @param keepResults whether to keep the output and log
   * @param grace the grace period; absent if nothing is worth saving
   */
  stop(keepResults: boolean, grace?: GracePeriod): Promise<void> {
    // A second stop that keeps no results means that the node is shutting down, which cuts the grace period short.
    if (this.#stopped !== undefined && !keepResults) this.#endGrace()
    this.#stopped ??= this.#stop(keepResults, grace).catch((error: unknown) => {
      this.#stopped = undefined
      this.parts.reports.emit('work:stop-failed', { reason: (error as Error).message })
      throw error
    })
    return this.#stopped
  }

  /** Makes `stop` kill the whole sandbox first. */
  skipSigterm(): void {
    this.#isKilled = true
  }

  /** Limits the remaining grace period of a current or future stop to this time. */
  limitGrace(withinMs: number): void {
    this.#endGraceAfter(withinMs)
  }

  /** Like `limitGrace`, for a paid lease. Replaces the previous such deadline, since each payment moves it. */
  setUnpaidDeadline(withinMs: number): void {
    clearTimeout(this.#unpaidTimer)
    this.#unpaidTimer = this.#endGraceAfter(withinMs)
  }

  #endGraceAfter(withinMs: number): NodeJS.Timeout {
    // The job's files are saved once before SIGTERM. That must leave most of the grace period to the program.
    this.#maxFlushMs = Math.min(this.#maxFlushMs, withinMs / 3)
    return setTimeout(() => this.#endGrace(), withinMs).unref()
  }

  #endGrace(): void {
    this.#graceOver.abort()
    void this.parts.program.stop(0)
  }

  /** Resolves when another member has saved its work, after which it closes its job API, or when the signal aborts. */
  async #memberEnded(peer: PeerId | undefined, signal: AbortSignal): Promise<void> {
    const member = this.parts.network.members.find((each) => each.peer === peer)
    if (member !== undefined && peer !== this.#options.self) await this.parts.jobApi.closedAt(member.address, signal)
  }

  async #stop(keepResults: boolean, grace: GracePeriod | undefined): Promise<void> {
    const { ray, privileged, name } = this.#options
    this.#stopping.abort()
    if (this.#isKilled) await ray.kill()
    this.parts.paths.end()
    const usageRecorded = this.parts.usage.end()
    if (this.parts.ray.isStarting && !this.#start.isAheadOfRay)
      this.parts.reports.emit('work:unready', { lastLines: await lastLines(this.parts.files.rayLog) })
    const outOfMemory = await this.parts.results.outOfMemory()
    if (grace?.goesOn === true)
      await this.parts.saving.flush(Math.min(grace.graceMs, this.#maxFlushMs), this.#graceOver.signal)
    const graceOver = AbortSignal.any([this.#graceOver.signal, AbortSignal.timeout(grace?.graceMs ?? 0)])
    this.parts.data?.endWaits(grace?.graceMs ?? SHORT_GRACE_MS)
    const graceMs = this.#graceOver.signal.aborted ? 0 : (grace?.graceMs ?? SHORT_GRACE_MS)
    this.parts.shared.closeAfter(graceOver)
    await this.parts.program.stop(graceMs, this.parts.saving.isSignaled)
    await this.parts.setup.stopped()
    if (grace?.afterLead === true) await this.#memberEnded(this.#options.info()?.driver, graceOver)
    // Other ranks may still be saving into this member's shared directories.
    if (grace?.goesOn === true && this.parts.shared.isOpen) await this.parts.program.ranksEnded(graceOver)
    // A program that had to be killed may have left half a file.
    if (grace?.goesOn === true && !graceOver.aborted) await this.parts.saving.finish(graceOver)
    else await this.parts.saving.end()
    // Other ranks may still be saving, with the lead's Ray, storage and log.
    if (grace !== undefined) await this.parts.program.ranksEnded(graceOver)
    await this.#memberEnded(grace?.afterMember, graceOver)
    if (this.#unpaidTimer !== undefined) this.parts.reports.graceOver()
    this.#ended.abort()
    // Abort the downloads: no program needs them now, and they would block the steps below.
    this.parts.data?.abort()
    await this.parts.jobApi.close()
    if (grace !== undefined) await this.parts.shared.released()
    await this.parts.shared.close()
    const output = keepResults ? await this.parts.results.keepOutput() : undefined
    await usageRecorded
    await this.parts.egress.close()
    await Promise.all([ray.stop({ destroys: false }), this.parts.network.stop()])
    await this.#sandbox.catch(() => {})
    removePackingRecord(join(this.#options.dir, name))
    await privileged.destroy(name)
    await this.parts.environment.release()
    await this.parts.image.release()
    this.parts.network.release()
    const [log] = await Promise.all([this.#closeFiles(keepResults), this.parts.volumes.release()])
    const { lost } = this.parts.results
    const { observed } = this.parts.group
    const { hasGroup, isConfined, reached } = observed
    this.parts.reports.stopped({
      output,
      log,
      ...(outOfMemory && { outOfMemory }),
      ...(lost && { lost }),
      ...((hasGroup || isConfined || reached.length > 0) && { observed })
    })
  }

  /** Removes the lease's files. With `keepResults`, it first keeps the program's log, which it returns. */
  async #closeFiles(keepResults: boolean): Promise<Blob | undefined> {
    await this.parts.program.complete()
    const log = keepResults && this.parts.program.hasWholeLog ? await this.parts.results.keepLog() : undefined
    await this.#archive.catch(() => {})
    await this.parts.data?.stop()
    await this.parts.files.remove()
    return log
  }
}
