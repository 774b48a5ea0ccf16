/**
 * The sandbox, Ray node and programs of one lease. As in Ray, the job's program is called the driver. The launcher
 * (`ray/launch.py`) starts Ray in the sandbox and reports events through its log. In a sandbox that does not start with
 * the launcher, `plain.py` is the first program instead.
 */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { addStartupFiles } from '../environment/startup-files.ts'
import type { ImageSettings } from '../image/settings.ts'
import { addBytecode } from '../sandbox/bytecode.ts'
import {
  DATA_ENVIRONMENT,
  ELASTIC_ENVIRONMENT,
  ELASTIC_HEAD_ENVIRONMENT,
  HEAD_ENVIRONMENT,
  SandboxPaths,
  NO_WORKER_PRESTART,
  PER_NODE_ENVIRONMENT,
  RUNTIME_PYTHON,
  withoutManagedRayHooks,
  gpuEnvironment,
  launcherEnvironment,
  managedCommand,
  sandboxRootOf,
  sandboxEnvironment,
  sandboxSpec
} from '../sandbox/spec.ts'
import { imageProgram, imageRayEnvironment } from './image-program.ts'
import { type AttachmentOptions, attachmentProgram, imageAttachmentSpec, saverSpec } from './attachment.ts'
import { headArguments, ownClusterEnvironment, type RayNodeOptions, workerArguments } from './ray/arguments.ts'
import { openDashboard } from './ray/dashboard.ts'
import {
  rayInheritableVariables,
  isStartupSafeEnv,
  type Driver,
  type DriverExit,
  type DriverOptions,
  driverSpec,
  followDriver,
  summariseExit,
  threadVariables
} from './driver.ts'
import { RayError, RayErrorCode } from './errors.ts'
import {
  describeEnd,
  gcsOf,
  type LauncherDelays,
  parseLauncherLine,
  plainLine,
  type StartMessage,
  launcherDelaysFor
} from './ray/launcher.ts'
import { RayPort } from './ray/ports.ts'
import { programSource } from './programs.ts'
import { type PackedOutput, packerSpec, type PackOutputOptions, receiveOutput } from './pack-output.ts'
import type { PrepareOptions, RayEvent, RayHost, RayPart, StartOptions, WorkerOptions } from './runtime.ts'
import { shutdownSpec, type StartHelper } from './shutdown.ts'
import { type FileTail, followFile, lastLines } from './tail.ts'

const LAUNCHER = 'ray/launch.py'

/** The default timeout for starting Ray. A start takes 2-5 s on an idle machine. */
export const START_TIMEOUT_MS = 60_000

/** The fields of the start message that differ between a head and a worker. */
type RoleMessage = Omit<StartMessage, 'token' | keyof LauncherDelays>

/** A `RayLease`, or a test double for one. */
export type RayNode = Pick<RayLease, keyof RayLease>

/**
 * The runtime of one lease. A member calls the methods in this order: `prepare` once units are reserved, while the
 * job's network is being set up; `startHead` or `startWorker` after the requester commits the lease, once the network
 * has its addresses; `startDriver` on the lead once all members are ready; `packOutput`; `stop`. They reject with a
 * `RayError` or a `PrivilegedError`.
 */
export class RayLease {
  readonly #host: RayHost
  readonly #key: string
  readonly #onEvent: (event: RayEvent) => void
  /** Settings shared by all of the lease's programs. `prepare` sets them first. */
  #options!: Omit<RayHost, 'lastStartWorked'> & PrepareOptions
  #logFile = ''
  #root = ''
  readonly #started = Promise.withResolvers<void>()
  /** Resolves once programs can start, even though Ray is not up yet. */
  readonly #readyForPrograms = Promise.withResolvers<void>()
  /** Set if Ray starts on demand. */
  #deferredLaunch: (() => Promise<void>) | undefined
  #onDemandStart: Promise<void> | undefined
  readonly #drivers = new Set<Driver>()
  #prepared: Promise<void> | undefined
  #sandbox: SandboxProcess | undefined
  #tail: FileTail | undefined
  #dashboard: Promise<void> | undefined
  #token = ''
  #inheritedEnv: Record<string, string> = {}
  #elasticEnv: Readonly<Record<string, string>> = {}
  #usesJobsOwnRay = false
  #stopped = false
  /** Types of the events that the launcher has reported. */
  readonly #reported = new Set<string>()
  /**
   * Set once Ray, one of its components or the sandbox has exited. Only the first exit is reported, since it causes the
   * others.
   */
  #firstExitReport: Promise<void> | undefined
  /** Set once the sandbox has ended. Resolves when the event `died` has been sent for it. */
  #sandboxEndReported: Promise<void> | undefined

  /** @param key names the lease in messages */
  constructor(host: RayHost, key: string, onEvent: (event: RayEvent) => void) {
    this.#host = host
    this.#key = key
    this.#onEvent = onEvent
    this.#started.promise.catch(() => {})
  }

  /**
   * Creates the sandbox, which starts importing Ray. Needs the job's network namespace. Resolves once the sandbox is
   * running, after tens of ms.
   */
  async prepare(prepareOptions: PrepareOptions): Promise<void> {
    if (this.#stopped) throw this.#stoppedError()
    const { privileged, environment } = this.#host
    this.#options = { ...prepareOptions, privileged, environment }
    this.#root = sandboxRootOf(this.#options)
    this.#usesJobsOwnRay = prepareOptions.mayBeOtherRay === true
    this.#logFile = join(prepareOptions.logDir, 'ray.log')
    this.#prepared ??= this.#createSandbox()
    await this.#prepared
  }

  get #usesRay(): boolean {
    return this.#options.withoutRay !== true
  }

  /**
   * Whether the job is known to use the Ray of the managed environment (the provider's own venv), rather than one from
   * its image or packages.
   */
  get #usesManagedRay(): boolean {
    return this.#usesRay && this.#options.isRayInImage !== true && this.#options.mayBeOtherRay !== true
  }

  /** Whether the launcher starts with the sandbox, as its first program. */
  get #launchesWithSandbox(): boolean {
    return this.#usesManagedRay && this.#options.mayBeOnDemand !== true
  }

  /** Whether Ray's last start on this host succeeded. */
  lastStartWorked(): boolean {
    return this.#host.lastStartWorked
  }

  /** Starts the Ray head. Resolves once it is up, after about 2.5 s. The `listening` event fires much earlier. */
  async startHead(start: StartOptions): Promise<void> {
    const gcs = gcsOf(start.headAddress)
    await this.#start(start, {
      args: headArguments(this.#nodeOptions(start, start.headAddress)),
      env: { ...HEAD_ENVIRONMENT, ...(start.elastic === true ? ELASTIC_HEAD_ENVIRONMENT : {}) },
      announce: gcs,
      dashboardPort: RayPort.dashboardOnDemand
    })
  }

  /**
   * Starts a Ray worker node. Resolves once it is up. It can be called before the head listens, and then waits for the
   * head.
   */
  async startWorker(start: WorkerOptions): Promise<void> {
    const args = workerArguments(start.headAddress, this.#nodeOptions(start, start.nodeIp))
    await this.#start(start, { args, waitFor: gcsOf(start.headAddress) })
  }

  /**
   * Starts Ray if `onDemand` deferred it, and resolves once it is up. The start timeout counts from this call.
   * Idempotent.
   */
  async demand(): Promise<void> {
    await (this.#onDemandStart ??= this.#deferredLaunch?.() ?? this.#started.promise)
  }

  /** Starts the job's program. Resolves once it is running. */
  async startDriver(options: DriverOptions): Promise<Driver> {
    // Jobs have no stdin. A prestarted (`held`) program needs the pipe for `begin`, and `_held.py` then replaces it
    // with /dev/null.
    const input = options.held === true ? {} : ({ stdin: 'ignore' } as const)
    const running = await this.#exec(() => ({ ...this.#programSpec(options), ...input }))
    running.stdin.on('error', () => {})
    const startHelper: StartHelper = (pids) => this.#exec(() => shutdownSpec(pids, options.logFile, this.#root))
    const driver = followDriver(running, options, this.#options.limits.memoryMib, startHelper)
    this.#drivers.add(driver)
    void driver.exited.then(() => this.#drivers.delete(driver))
    // Killing the sandbox kills the program too. Report the sandbox's exit first, since it is the cause.
    const exited = driver.exited.then(async (exit) => {
      await this.#sandboxEndReported
      return exit
    })
    return { ...driver, exited }
  }

  /** Starts a shell or SSH helper for the job's requester. Resolves once it is running. Its stdout is a pipe. */
  async startAttachment(options: AttachmentOptions): Promise<SandboxProcess> {
    const { image, program, ...programOptions } = options
    return await this.#exec(({ environment }) => {
      const spec = this.#programSpec({
        ...programOptions,
        image,
        ...attachmentProgram(program, { python: this.#root + RUNTIME_PYTHON }, this.#root)
      })
      return image === undefined ? spec : imageAttachmentSpec(image, program, environment, spec.env)
    })
  }

  /** Starts the program that saves what the job writes. Its standard output is a pipe. */
  async startSaver(): Promise<SandboxProcess> {
    return await this.#exec(() => saverSpec(this.#root + RUNTIME_PYTHON, this.#logFile, this.#root))
  }

  /**
   * Packs this member's `$SWARM_OUTPUT` and the changes in its working directory into a new host file. This also works
   * after the program has failed.
   */
  async packOutput(options: PackOutputOptions): Promise<PackedOutput> {
    const packer = await this.#exec(() => packerSpec(this.#root + RUNTIME_PYTHON, options, this.#root))
    return await receiveOutput(packer, options)
  }

  /** Opens Ray's dashboard on a head. The first call starts it, which takes about 2 s. Later calls share it. */
  async openDashboard(): Promise<void> {
    await this.#runningSandbox()
    await this.#started.promise
    const { privileged, name } = this.#options
    this.#dashboard ??= openDashboard({ privileged, name, token: this.#token })
    this.#dashboard.catch(() => {
      this.#dashboard = undefined
    })
    await this.#dashboard
  }

  /**
   * Stops the program (SIGTERM, then SIGKILL after 1.5 s), and removes all of the job's resources, including its
   * network. Idempotent.
   * @param destroys false if the caller removes the job's resources itself
   */
  async stop({ destroys = true } = {}): Promise<void> {
    this.#stopped = true
    this.#started.reject(this.#stoppedError())
    if (this.#prepared === undefined) return
    await this.#prepared.catch(() => {})
    await Promise.all([...this.#drivers].map((driver) => driver.stop()))
    if (destroys) await this.#options.privileged.destroy(this.#options.name)
    await this.#tail?.close()
  }

  /** Kills all processes of the sandbox at once. The network stays, so that their peers see the connections close. */
  async kill(): Promise<void> {
    this.#sandbox?.kill('SIGKILL')
    await this.#sandbox?.exited
  }

  async #createSandbox(): Promise<void> {
    const { privileged, environment } = this.#options
    // If the venv is read-only, jobs still find their packages through PYTHONPATH.
    await Promise.all([
      addStartupFiles(environment, SandboxPaths.swarm).catch(() => {}),
      addBytecode(environment.python)
    ])
    const isBare = !this.#launchesWithSandbox
    const source = programSource(isBare ? 'plain.py' : LAUNCHER)
    const spec = sandboxSpec({ ...this.#options, logFile: this.#logFile, source, isBare }, this.#root)
    this.#sandbox = await privileged.createSandbox(spec)
    this.#sandbox.stdin.on('error', () => {})
    void this.#sandbox.exited.then((exit) => this.#onSandboxEnd(exit))
    this.#tail = await followFile(this.#logFile, (line) => this.#onLine(line))
  }

  async #start(start: StartOptions, message: RoleMessage): Promise<void> {
    // These are set before anything else, because a prestarted (`held`) program can be started before Ray.
    this.#token = start.token
    this.#inheritedEnv = rayInheritableVariables(start.env ?? {})
    this.#elasticEnv = start.elastic === true ? ELASTIC_ENVIRONMENT : {}
    if (start.onDemand !== true) return await this.#launch(start, message)
    const standingBy = this.#standBy(start, message)
    this.#deferredLaunch = async () => {
      await standingBy
      // `plain.py` may be listening on the port of Ray's GCS, to detect a client. Closing its stdin frees that port.
      this.#sandbox?.stdin.end()
      await this.#launch(start, message)
    }
    await standingBy
  }

  async #standBy(start: StartOptions, { announce }: RoleMessage): Promise<void> {
    const sandbox = await this.#runningSandbox()
    // Let a client's connection start Ray only if the job has no workers. A client that does not wait for the workers
    // would see an incomplete cluster.
    const listen = start.isAlone === true ? announce : undefined
    sandbox.stdin.write(plainLine(start.token, ['open'], listen))
    using _ = this.#startTimer(start, 'the sandbox')
    // `#started` rejects if the sandbox ends.
    await Promise.race([this.#readyForPrograms.promise, this.#started.promise])
  }

  #startTimer({ timeoutMs = START_TIMEOUT_MS }: StartOptions, subject: string): AwakeTimer {
    const reason = `${subject} did not start within ${timeoutMs / 1000} s`
    return new AwakeTimer(() => void this.#fail(RayErrorCode.startTimeout, reason), timeoutMs)
  }

  async #launch(start: StartOptions, message: RoleMessage): Promise<void> {
    const sandbox = await this.#runningSandbox()
    if (this.#usesJobsOwnRay && start.image === undefined) this.#usesJobsOwnRay = (await start.hasRayPackage) === true
    const env = {
      ...this.#inheritedEnv,
      ...this.#envForRayVersion(this.#elasticEnv),
      ...message.env,
      ...(start.importsDataAhead === true ? this.#envForRayVersion(DATA_ENVIRONMENT) : {}),
      ...(start.workerAhead === false ? NO_WORKER_PRESTART : {}),
      ...(start.perNode === true ? PER_NODE_ENVIRONMENT : {})
    }
    const launcher = this.#usesRay && !this.#launchesWithSandbox ? await this.#launchLate(start.image) : sandbox
    // Variables that Ray's processes do not inherit reach workers through a runtime environment, which needs Ray's
    // runtime-env agent. Without such variables, the agent's start can be deferred.
    const defersEnvAgent = this.#usesManagedRay && isStartupSafeEnv(start.env ?? {})
    const { token, leadFiles } = start
    const line = `${JSON.stringify({ ...message, token, leadFiles, env, defersEnvAgent, ...launcherDelaysFor(start) })}\n`
    launcher.stdin.end(this.#usesRay ? line : lineWithoutRay(start, message))
    using _ = this.#startTimer(start, 'Ray')
    try {
      await this.#started.promise
      if (this.#usesManagedRay) this.#host.lastStartWorked = true
    } catch (error) {
      // A lease that was stopped does not count as a failed Ray start.
      const isStopped = (error as RayError).code === RayErrorCode.notPrepared
      if (this.#usesManagedRay && !isStopped) this.#host.lastStartWorked = false
      throw error
    }
  }

  /** Starts a program in the sandbox once the sandbox is running. */
  async #exec(specOf: (options: PrepareOptions & Pick<RayHost, 'environment'>) => ExecSpec): Promise<SandboxProcess> {
    await this.#runningSandbox()
    const { privileged, name } = this.#options
    return await privileged.exec(name, specOf(this.#options))
  }

  #programSpec(driverOptions: DriverOptions): ExecSpec {
    const { image, argv, own } = driverOptions
    const { cpus, slot } = this.#options.limits
    const options = {
      ...driverOptions,
      own: { ...threadVariables(argv, slot?.threads ?? cpus, image?.variables), ...own }
    }
    if (image === undefined) {
      const ownClusterEnv = this.#usesRay ? {} : ownClusterEnvironment(this.#options.limits)
      const base = { ...this.#environment(), ...this.#envForRayVersion(this.#elasticEnv), ...ownClusterEnv }
      const cluster = { withoutCluster: !this.#usesRay, demandsRay: this.#deferredLaunch !== undefined }
      return driverSpec({ ...options, ...cluster }, base, this.#inheritedEnv, this.#root)
    }
    const imageSpec = imageProgram(image, options, { hasGpus: this.#options.gpuCount > 0 })
    // Without a cluster, the program may start its own Ray.
    if (!this.#usesRay) return imageSpec
    return {
      ...imageSpec,
      env: { ...imageSpec.env, ...driverSpec(options, this.#imageEnvironment(image), this.#inheritedEnv).env }
    }
  }

  /**
   * Starts the launcher on demand, or once the job's image or packages are ready. Uses their Ray if they include one.
   */
  async #launchLate(image: ImageSettings | undefined): Promise<SandboxProcess> {
    const source = programSource(LAUNCHER)
    const isManaged = image === undefined && !this.#usesJobsOwnRay
    const launcher = await this.#exec(({ limits }) => ({
      argv: isManaged ? managedCommand(source, this.#root) : ['python3', '-I', '-c', source],
      env: { ...launcherEnvironment(limits), ...(image ? this.#imageEnvironment(image) : this.#environment()) },
      ...(image === undefined ? { cwd: this.#root + SandboxPaths.ray } : { cwd: '/', inImage: true }),
      stdout: this.#logFile
    }))
    launcher.stdin.on('error', () => {})
    const reason = `the Ray launcher in the ${image === undefined ? "job's environment" : 'image'} exited`
    void launcher.exited.then(async () => await this.#onComponentExit('ray', RayErrorCode.died, reason))
    return launcher
  }

  #imageEnvironment(image: ImageSettings): Record<string, string> {
    return imageRayEnvironment(image, this.#environment(), this.#options.gpuCount > 0)
  }

  #nodeOptions(start: StartOptions, nodeIp: string): RayNodeOptions {
    const { limits, gpuCount: gpus } = this.#options
    return { nodeIp, limits, gpus, provider: start.provider, labels: start.labels, root: this.#root }
  }

  #environment(): Record<string, string> {
    const { environment, gpus, gpuCount } = this.#options
    const common = this.#envForRayVersion(sandboxEnvironment(environment, this.#root))
    return { ...common, ...gpuEnvironment(gpus, gpuCount, this.#root) }
  }

  #envForRayVersion(env: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    return this.#usesRay && !this.#usesJobsOwnRay ? env : withoutManagedRayHooks(env)
  }

  /** Waits until the sandbox runs. Throws `notPrepared` if the lease was stopped. */
  async #runningSandbox(): Promise<SandboxProcess> {
    await this.#prepared
    if (this.#stopped || this.#sandbox === undefined) throw this.#stoppedError()
    return this.#sandbox
  }

  #onLine(line: string): void {
    const event = parseLauncherLine(line)
    const { memoryMib } = this.#options.limits
    // Handle each event type only once, because the job may find a way to write to this file too.
    if (this.#stopped || this.#reported.has(event.type)) return
    this.#reported.add(event.type)
    // Report a dead component immediately: `ray start` itself would keep looking for the dead raylet for a minute.
    if (event.type === 'log') return
    if (event.type === 'died') void this.#onComponentExit(event.process, RayErrorCode.died, `${event.process} ended`)
    else if (event.type === 'ended')
      void this.#onComponentExit('ray', RayErrorCode.died, describeEnd(event.code, memoryMib))
    else this.#onEvent(event)
    if (event.type === 'open') this.#readyForPrograms.resolve()
    if (event.type === 'started') this.#started.resolve()
  }

  #onSandboxEnd(exit: Pick<DriverExit, 'code' | 'signal' | 'oomKilled'>): void {
    const code = exit.oomKilled ? RayErrorCode.outOfMemory : RayErrorCode.died
    const reason = summariseExit({ ...exit, logLimitHit: false }, this.#options.limits.memoryMib, 0)
    this.#sandboxEndReported = this.#onComponentExit('sandbox', code, reason)
  }

  async #onComponentExit(part: RayPart, code: RayErrorCode, reason: string): Promise<void> {
    this.#firstExitReport ??= this.#reportExit(part, code, reason)
    await this.#firstExitReport
  }

  async #reportExit(part: RayPart, code: RayErrorCode, reason: string): Promise<void> {
    await this.#fail(code, `the Ray node exited: ${reason}`)
    if (!this.#stopped) this.#onEvent({ type: 'died', part, reason })
  }

  /** Rejects the pending Ray start, with the last lines of its log in the error. */
  async #fail(code: RayErrorCode, reason: string): Promise<void> {
    this.#started.reject(new RayError(code, [reason, ...(await lastLines(this.#logFile))].join('\n')))
  }

  #stoppedError(): RayError {
    const reason = `lease ${this.#key} has no sandbox: it was not prepared, or was stopped`
    return new RayError(RayErrorCode.notPrepared, reason)
  }
}

/** Builds the input line that makes `plain.py` report the events that the Ray launcher would. */
function lineWithoutRay(start: StartOptions, { announce }: RoleMessage): string {
  // Hash the token, since the job API's keys derive from it. A cluster that the program starts only needs a token that
  // all members share.
  const token = hash('sha256', `swarm/own-cluster/v1|${start.token}`)
  return plainLine(token, announce === undefined ? ['started'] : ['listening', 'started'])
}
