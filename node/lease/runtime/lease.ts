/**
 * The sandbox, Ray node and programs of one lease. As in Ray, the job's program is called the driver. The launcher
 * (`ray/launch.py`) starts Ray in the sandbox and reports events through its log. In a sandbox that does not start with
 * the launcher, `plain.py` is the first program instead.
 */
import { join } from 'node:path'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { addStartupFiles } from '../environment/startup-files.ts'
import type { ImageSettings } from '../image/settings.ts'
import { addBytecode } from '../sandbox/bytecode.ts'
import {
  RUNTIME_PYTHON,
  SandboxPaths,
  sandboxRootOf,
  HEAD_ENVIRONMENT,
  ELASTIC_HEAD_ENVIRONMENT
} from '../sandbox/spec.ts'
import { type AttachmentOptions, attachmentProgram, imageAttachmentSpec, saverSpec } from './attachment.ts'
import { headArguments, type RayNodeOptions, workerArguments } from './ray/arguments.ts'
import { openDashboard } from './ray/dashboard.ts'
import { omitUndefined } from '../../core/given.ts'
import { type Driver, type DriverOptions, followDriver, MARK_VARIABLE } from './driver.ts'
import { withInputFile } from './input.ts'
import { RayError, RayErrorCode } from './errors.ts'
import { gcsOf, plainLine } from './ray/launcher.ts'
import { RayPort } from './ray/ports.ts'
import { RayWatcher } from './ray-watcher.ts'
import { ProcessSpecs, type RoleMessage } from './process-specs.ts'
import { type PackedOutput, packerSpec, type PackOutputOptions, receiveOutput } from './pack-output.ts'
import type { PrepareOptions, RayEvent, RayHost, StartOptions, WorkerOptions } from './runtime.ts'
import { shutdownSpec, type StartHelper } from './shutdown.ts'
import { type FileTail, followFile } from './tail.ts'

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
  readonly #watcher: RayWatcher
  /** Settings shared by all of the lease's programs. `prepare` sets them first. */
  #options!: Omit<RayHost, 'lastStartWorked'> & PrepareOptions
  #specs!: ProcessSpecs
  #logFile = ''
  #root = ''
  #isOnDemand = false
  /** Set if Ray starts only with `demand`. */
  #deferredLaunch: (() => Promise<void>) | undefined
  #onDemandStart: Promise<void> | undefined
  readonly #drivers = new Set<Driver>()
  #prepared: Promise<void> | undefined
  #sandbox: SandboxProcess | undefined
  #tail: FileTail | undefined
  #dashboard: Promise<void> | undefined
  #token = ''
  #stopped = false

  /** @param key names the lease in messages */
  constructor(host: RayHost, key: string, onEvent: (event: RayEvent) => void) {
    this.#host = host
    this.#key = key
    this.#watcher = new RayWatcher(onEvent, () => this.#logFile)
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
    this.#logFile = join(prepareOptions.logDir, 'ray.log')
    this.#specs = new ProcessSpecs({ ...this.#options, logFile: this.#logFile }, this.#root)
    this.#prepared ??= this.#createSandbox()
    await this.#prepared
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
      autoscaler: start.autoscaler,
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
   * Starts Ray if `onDemand` or `joinsLater` deferred it, and resolves once it is up. The start timeout counts from this call.
   * Idempotent.
   */
  async demand(): Promise<void> {
    await (this.#onDemandStart ??= this.#deferredLaunch?.() ?? this.#watcher.started.promise)
  }

  /** Starts the job's program. Resolves once it is running. */
  async startDriver(options: DriverOptions): Promise<Driver> {
    // A prestarted (`held`) program needs stdin for `begin`, and `_held.py` then replaces it with /dev/null.
    const withoutInput = options.held === true ? {} : ({ stdin: 'ignore' } as const)
    const input = options.input === undefined ? withoutInput : ({ stdin: 'pipe' } as const)
    const own = { ...options.own, ...omitUndefined({ [MARK_VARIABLE]: options.backgroundMark }) }
    const running = await this.#exec(() => {
      const spec = { ...this.#programSpec({ ...options, own }), ...input }
      return options.input === 'file' ? { ...spec, argv: withInputFile(spec.argv, this.#root) } : spec
    })
    running.stdin.on('error', () => {})
    const startHelper: StartHelper = (request) =>
      this.#exec(() => shutdownSpec(request, options.stderrFile ?? options.logFile, this.#root))
    const driver = followDriver(running, options, this.#options.limits.memoryMib, startHelper)
    this.#drivers.add(driver)
    void driver.exited.then(() => this.#drivers.delete(driver))
    // Killing the sandbox kills the program too. Report the sandbox's exit first, since it is the cause.
    const exited = driver.exited.then(async (exit) => {
      await this.#watcher.sandboxEndReported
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
        ...attachmentProgram(program, { python: this.#root + RUNTIME_PYTHON }, this.#root, options.env)
      })
      return image === undefined ? spec : imageAttachmentSpec(image, program, environment, spec.env)
    })
  }

  /** Starts the program that saves what the job writes. Its standard output is a pipe. */
  async startSaver(hasShared: boolean): Promise<SandboxProcess> {
    return await this.#exec(() => saverSpec(this.#root + RUNTIME_PYTHON, this.#logFile, this.#root, hasShared))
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
    await this.#watcher.started.promise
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
    this.#watcher.stop(this.#stoppedError())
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
    const { privileged, environment, limits } = this.#options
    // If the venv is read-only, jobs still find their packages through PYTHONPATH.
    await Promise.all([
      addStartupFiles(environment, SandboxPaths.swarm).catch(() => {}),
      addBytecode(environment.python)
    ])
    this.#sandbox = await privileged.createSandbox(this.#specs.sandbox())
    this.#sandbox.stdin.on('error', () => {})
    void this.#sandbox.exited.then((exit) => this.#watcher.onSandboxEnd(exit, limits.memoryMib))
    this.#tail = await followFile(this.#logFile, (line) => this.#watcher.onLine(line, limits.memoryMib))
  }

  async #start(start: StartOptions, message: RoleMessage): Promise<void> {
    // These are set before anything else, because a prestarted (`held`) program can be started before Ray.
    this.#token = start.token
    this.#specs.configure(start)
    this.#isOnDemand = start.onDemand === true
    if (!this.#isOnDemand && start.joinsLater !== true) return await this.#launch(start, message)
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
    using _ = this.#watcher.startTimer(start, 'the sandbox')
    // `started` rejects if the sandbox ends.
    await Promise.race([this.#watcher.readyForPrograms.promise, this.#watcher.started.promise])
  }

  async #launch(start: StartOptions, message: RoleMessage): Promise<void> {
    const sandbox = await this.#runningSandbox()
    if (this.#specs.usesJobsOwnRay && start.image === undefined)
      this.#specs.usesJobsOwnRay = (await start.hasRayPackage) === true
    const launcher =
      this.#specs.usesRay && !this.#specs.launchesWithSandbox ? await this.#launchLate(start.image) : sandbox
    launcher.stdin.end(this.#specs.startLine(start, message))
    using _ = this.#watcher.startTimer(start, 'Ray')
    try {
      await this.#watcher.started.promise
      if (this.#specs.usesManagedRay) this.#host.lastStartWorked = true
    } catch (error) {
      // A lease that was stopped does not count as a failed Ray start.
      const isStopped = (error as RayError).code === RayErrorCode.notPrepared
      if (this.#specs.usesManagedRay && !isStopped) this.#host.lastStartWorked = false
      throw error
    }
  }

  /** Starts a program in the sandbox once the sandbox is running. */
  async #exec(specOf: (options: PrepareOptions & Pick<RayHost, 'environment'>) => ExecSpec): Promise<SandboxProcess> {
    await this.#runningSandbox()
    const { privileged, name } = this.#options
    return await privileged.exec(name, specOf(this.#options))
  }

  #programSpec(options: DriverOptions): ExecSpec {
    return this.#specs.program(options, this.#isOnDemand)
  }

  /**
   * Starts the launcher on demand, or once the job's image or packages are ready. Uses their Ray if they include one.
   */
  async #launchLate(image: ImageSettings | undefined): Promise<SandboxProcess> {
    const launcher = await this.#exec(() => this.#specs.launcher(image))
    launcher.stdin.on('error', () => {})
    const reason = `the Ray launcher in the ${image === undefined ? "job's environment" : 'image'} exited`
    void launcher.exited.then(async () => await this.#watcher.onComponentExit('ray', RayErrorCode.died, reason))
    return launcher
  }

  #nodeOptions(start: StartOptions, nodeIp: string): RayNodeOptions {
    const { limits, gpuCount: gpus } = this.#options
    return { nodeIp, limits, gpus, provider: start.provider, labels: start.labels, root: this.#root }
  }

  /** Waits until the sandbox runs. Throws `notPrepared` if the lease was stopped. */
  async #runningSandbox(): Promise<SandboxProcess> {
    await this.#prepared
    if (this.#stopped || this.#sandbox === undefined) throw this.#stoppedError()
    return this.#sandbox
  }

  #stoppedError(): RayError {
    const reason = `lease ${this.#key} has no sandbox: it was not prepared, or was stopped`
    return new RayError(RayErrorCode.notPrepared, reason)
  }
}
