/** The command lines and environment variables of a lease's processes. They depend on whose Ray the job uses. */
import { hash } from 'node:crypto'
import type { ExecSpec, SandboxSpec } from '../../machine/privileged/verbs.ts'
import type { ImageSettings } from '../image/settings.ts'
import { outageVariables } from '../sandbox/outage-variables.ts'
import { homeDir } from '../sandbox/start-dir.ts'
import {
  ADDS_WORKERS_ENVIRONMENT,
  DATA_ENVIRONMENT,
  ELASTIC_ENVIRONMENT,
  SandboxPaths,
  NO_WORKER_PRESTART,
  PER_NODE_ENVIRONMENT,
  withoutManagedRayHooks,
  gpuEnvironment,
  launcherEnvironment,
  managedCommand,
  sandboxEnvironment,
  sandboxSpec
} from '../sandbox/spec.ts'
import { imageProgram, imageRayEnvironment } from './image-program.ts'
import { type DriverOptions, driverSpec, isStartupSafeEnv, rayInheritableVariables, threadVariables } from './driver.ts'
import { programSource } from './programs.ts'
import { ownClusterEnvironment } from './ray/arguments.ts'
import { type LauncherDelays, launcherDelaysFor, plainLine, type StartMessage } from './ray/launcher.ts'
import type { PrepareOptions, RayHost, StartOptions } from './runtime.ts'

const LAUNCHER = 'ray/launch.py'

/** The fields of the start message that differ between a head and a worker. */
export type RoleMessage = Omit<StartMessage, 'token' | keyof LauncherDelays>

type SpecOptions = Omit<RayHost, 'lastStartWorked'> & PrepareOptions & { logFile: string }

export class ProcessSpecs {
  readonly #options: SpecOptions
  readonly #root: string
  #inheritedEnv: Record<string, string> = {}
  #elasticEnv: Readonly<Record<string, string>> = {}
  /** Keeps Ray waiting for members that are silent or have not joined yet. */
  #timeoutEnv: Readonly<Record<string, string>> = {}
  /** Assumed if the job may bring its own Ray, until its packages are known. */
  usesJobsOwnRay: boolean

  constructor(options: SpecOptions, root: string) {
    this.#options = options
    this.#root = root
    this.usesJobsOwnRay = options.mayBeOtherRay === true
  }

  get usesRay(): boolean {
    return this.#options.withoutRay !== true
  }

  /**
   * Whether the job is known to use the Ray of the managed environment (the provider's own venv), rather than one from
   * its image or packages.
   */
  get usesManagedRay(): boolean {
    return this.usesRay && this.#options.isRayInImage !== true && this.#options.mayBeOtherRay !== true
  }

  /** Whether the launcher starts with the sandbox, as its first program. */
  get launchesWithSandbox(): boolean {
    return this.usesManagedRay && this.#options.mayBeOnDemand !== true
  }

  configure(start: StartOptions): void {
    this.#inheritedEnv = rayInheritableVariables(start.env ?? {})
    this.#elasticEnv = start.elastic === true ? ELASTIC_ENVIRONMENT : {}
    this.#timeoutEnv = {
      ...(start.ridesOutOutages === true ? outageVariables(this.#inheritedEnv) : {}),
      ...(start.addsWorkers === true ? ADDS_WORKERS_ENVIRONMENT : {})
    }
  }

  sandbox(): SandboxSpec {
    const isBare = !this.launchesWithSandbox
    const source = programSource(isBare ? 'plain.py' : LAUNCHER)
    return sandboxSpec({ ...this.#options, source, isBare }, this.#root)
  }

  launcher(image: ImageSettings | undefined): ExecSpec {
    const source = programSource(LAUNCHER)
    const isManaged = image === undefined && !this.usesJobsOwnRay
    return {
      argv: isManaged ? managedCommand(source, this.#root) : ['python3', '-I', '-c', source],
      env: {
        ...launcherEnvironment(this.#options.limits),
        ...(image ? this.#imageEnvironment(image) : this.#environment())
      },
      ...(image === undefined ? { cwd: this.#root + SandboxPaths.ray } : { cwd: '/', inImage: true }),
      stdout: this.#options.logFile
    }
  }

  /** The input that makes the launcher start Ray. */
  startLine(start: StartOptions, message: RoleMessage): string {
    if (!this.usesRay) return lineWithoutRay(start, message)
    const env = {
      ...this.#inheritedEnv,
      ...this.#envForRayVersion(this.#elasticEnv),
      ...message.env,
      ...this.#timeoutEnv,
      ...(start.importsDataAhead === true ? this.#envForRayVersion(DATA_ENVIRONMENT) : {}),
      ...(start.workerAhead === false ? NO_WORKER_PRESTART : {}),
      ...(start.perNode === true ? PER_NODE_ENVIRONMENT : {})
    }
    // Variables that Ray's processes do not inherit reach workers through a runtime environment, which needs Ray's
    // runtime-env agent. Without such variables, the agent's start can be deferred.
    const defersEnvAgent = this.usesManagedRay && isStartupSafeEnv(start.env ?? {})
    const { token, leadFiles } = start
    return `${JSON.stringify({ ...message, token, leadFiles, env, defersEnvAgent, ...launcherDelaysFor(start) })}\n`
  }

  program(driverOptions: DriverOptions, demandsRay: boolean): ExecSpec {
    const { image, argv, own } = driverOptions
    const { cpus, slot } = this.#options.limits
    const options = {
      ...driverOptions,
      own: { ...threadVariables(argv, slot?.threads ?? cpus, image?.variables), ...own }
    }
    if (image === undefined) {
      const ownClusterEnv = this.usesRay ? {} : ownClusterEnvironment(this.#options.limits)
      const base = {
        ...this.#environment(homeDir(options.env)),
        ...this.#envForRayVersion(this.#elasticEnv),
        ...ownClusterEnv
      }
      const cluster = { withoutCluster: !this.usesRay, demandsRay }
      return driverSpec({ ...options, ...cluster }, base, this.#inheritedEnv, this.#root)
    }
    const imageSpec = imageProgram(image, options, { hasGpus: this.#options.gpuCount > 0 })
    // Without a cluster, the program may start its own Ray.
    if (!this.usesRay) return imageSpec
    return {
      ...imageSpec,
      env: { ...imageSpec.env, ...driverSpec(options, this.#imageEnvironment(image), this.#inheritedEnv).env }
    }
  }

  #imageEnvironment(image: ImageSettings): Record<string, string> {
    return imageRayEnvironment(image, this.#environment(), this.#options.gpuCount > 0)
  }

  #environment(home?: string): Record<string, string> {
    const { environment, gpus, gpuCount } = this.#options
    const common = this.#envForRayVersion(sandboxEnvironment(environment, this.#root, home))
    return { ...common, ...this.#timeoutEnv, ...gpuEnvironment(gpus, gpuCount, this.#root) }
  }

  #envForRayVersion(env: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    return this.usesRay && !this.usesJobsOwnRay ? env : withoutManagedRayHooks(env)
  }
}

/** Builds the input line that makes `plain.py` report the events that the Ray launcher would. */
function lineWithoutRay(start: StartOptions, { announce }: RoleMessage): string {
  // Hash the token, since the job API's keys derive from it. A cluster that the program starts only needs a token that
  // all members share.
  const token = hash('sha256', `swarm/own-cluster/v1|${start.token}`)
  return plainLine(token, announce === undefined ? ['started'] : ['listening', 'started'])
}
