/**
 * Gets a member ready for its job's program: starts Ray unless that happens on demand, and lets the program start
 * before Ray is up where that is safe. `parts` holds the lease's components, and the mesh is the job's private network.
 */
import type { Effect } from '../../../protocol/effects.ts'
import { installsInProgram } from '../sandbox/index-variables.ts'
import { PROJECT_VARIABLE } from '../sandbox/start-dir.ts'
import { preparingCause } from './parts/environment.ts'
import type { LeaseWorkOptions } from './parts/parts.ts'
import type { ConnectedParts } from './wiring.ts'
import { withProgress } from './parts/reports.ts'

const PRESTARTED = 'torchrun'

export interface LeaseStartOptions {
  lease: Pick<LeaseWorkOptions, 'info' | 'effect' | 'ray' | 'self'>
  parts: ConnectedParts
  /** Variables for every process of the job. */
  jobIdEnv: Record<string, string>
}

/** The steps that the start waits for. */
export interface LeaseSteps {
  folders: Promise<void>
  /** The sandbox, with the member's mesh. */
  sandbox: Promise<void>
  /** Resolves once the member has joined the mesh. */
  joined: Promise<void>
  /** The job's working directory, inside the sandbox. */
  work: Promise<void>
}

export class LeaseStart {
  readonly #options: LeaseStartOptions
  /** Resolved by `allowEarlyStart`. */
  readonly #earlyStartAllowed = Promise.withResolvers<void>()
  #isAheadOfRay = false

  constructor(options: LeaseStartOptions) {
    this.#options = options
  }

  /** Whether the program may start before Ray is up. */
  get isAheadOfRay(): boolean {
    return this.#isAheadOfRay
  }

  /** Allows the program to start before Ray is up, provided that it waits for Ray itself. */
  allowEarlyStart(): void {
    this.#earlyStartAllowed.resolve()
  }

  /**
   * Starts Ray. The member is ready once the working directory is here too, since every member may import its files.
   */
  async start(effect: Extract<Effect, { type: 'startWork' }>, steps: LeaseSteps): Promise<void> {
    const { parts, jobIdEnv } = this.#options
    const token = Buffer.from(effect.token).toString('hex')
    // Pass the program's variables at Ray's start, because Ray logs any that are passed later. Fetch them only after
    // the folders exist, so that the fetch does not delay the mesh.
    const envFetched = steps.folders.then(async () => await parts.program.fetchEnv())
    await Promise.all([envFetched, steps.sandbox, steps.joined])
    const env = await parts.program.variables()
    await parts.shared.plan()
    const sharesFiles = parts.shared.dirs.length > 0
    this.#isAheadOfRay = !parts.setup.isWanted && !parts.ray.isOnDemand && this.#mayStartBeforeRay()
    let waitsOnlyForRay = false
    const hasRay = Promise.withResolvers<boolean>()
    hasRay.promise.catch(() => {})
    const startParallelSteps = (): Array<Promise<void>> => {
      const jobApi = this.#openJobApi(token)
      const image = parts.image.settings().then(() => {})
      // Wait for the image too: it may replace /work, and checkpoints may be restored into its WORKDIR.
      const work = Promise.all([steps.work, image]).then(async () => await this.#mountLocalPaths())
      parts.sources.openAfter([work, jobApi, parts.image.packages()])
      const files = Promise.all([work, jobApi, parts.environment.ready])
      const inputs = [files.then(() => {}), parts.image.packages(), this.#dataReady()]
      const prepared = files
        .then(async () => await this.#prepare(env, inputs))
        .then(async () => await this.#mountDirectories())
        .then(async () => await parts.mpi.open(env))
      hasRay.resolve(prepared.then(() => parts.environment.hasRay))
      // A setup script runs after the Started message, and must come before these steps and before prestarting.
      const finished = parts.setup.isWanted ? prepared : prepared.then(async () => await this.#finishFiles())
      if (!parts.setup.isWanted) void this.#prestartProgram(sharesFiles ? finished : prepared).catch(() => {})
      const all = [...inputs, finished]
      // If one of them fails, `start` does too.
      if (this.#isAheadOfRay)
        void Promise.all([this.#earlyStartAllowed.promise, ...all]).then(
          () => this.#reportReady(),
          () => {}
        )
      void Promise.allSettled(all).then(() => (waitsOnlyForRay = true))
      return all
    }
    // A prestarted Ray worker would miss packages that a shell script installs before it runs the program. In place
    // or with shared files, its directory would not be mounted yet.
    const workerAhead =
      !sharesFiles &&
      !(PROJECT_VARIABLE in env) &&
      !parts.setup.isWanted &&
      !this.#mayInstallPackages &&
      !parts.environment.mayReplaceRayPackages &&
      !parts.preparation.isWanted(env)
    // Ray's helper processes wait for a driver on their own member, which the other members do not have.
    const programAhead = this.#isAheadOfRay || (parts.ray.isOnDemand && parts.network.members.length === 1)
    const timing = { workerAhead, programAhead, hasRayPackage: hasRay.promise }
    // Without Ray, only the program has to wait for the image.
    const image = this.#options.lease.effect.withoutRay === true ? undefined : await parts.image.settings()
    const cacheVariables = await parts.volumes.rayVariables(env)
    const start = { role: effect.role, token, env: { ...env, ...cacheVariables, ...jobIdEnv }, image, ...timing }
    // Fetching the job's Ray may have used up the start timeout, so progress reports extend it. Ray has its own deadline.
    const reportProgress = (): void => {
      const line = image === undefined ? "starting the job's Ray" : 'starting Ray in the image'
      if (waitsOnlyForRay && (image !== undefined || parts.ray.mayBeOther))
        parts.reports.send({ type: 'preparing', line })
    }
    await parts.reports.timeStep(
      'ray',
      async () => await withProgress(reportProgress, async () => await parts.ray.start(start, startParallelSteps))
    )
    this.#reportReady()
  }

  /** Makes this member a worker of a running job. Its raylet starts last, because it gets tasks at once. */
  async joinCluster(): Promise<void> {
    const { setup, ray, reports } = this.#options.parts
    await setup.runHere()
    await ray.demand()
    reports.send({ type: 'syncReported', reported: { event: 'started' } })
  }

  /** Whether the job's command is a shell, `make` or an installer, which may install packages. */
  get #mayInstallPackages(): boolean {
    const info = this.#options.lease.info()
    return installsInProgram(info) || /(^|\/)((ba|da|z)?sh|make|pip3?|uv)$|\.sh$/.test(info?.command?.[0] ?? '')
  }

  async #prepare(env: Record<string, string>, inputs: Array<Promise<void>>): Promise<void> {
    const { preparation, reports, environment } = this.#options.parts
    const isWanted = preparation.isWanted(env)
    if (isWanted || this.#mayInstallPackages || this.#options.lease.effect.egress === 'internet')
      await environment.makeWritable()
    if (!isWanted) return
    await Promise.all(inputs)
    await preparation.runSteps(env).catch((error: Error) => {
      reports.fail(preparingCause(error), error)
      throw error
    })
  }

  /**
   * Compares the installed packages with those that the project declares. Any difference fails a strict job
   * here, before it is started and billed.
   */
  async #checkPackages(): Promise<void> {
    const { check, reports } = this.#options.parts
    const failure = await check.run()
    if (failure === undefined) return
    reports.fail(preparingCause(failure), failure)
    throw failure
  }

  /** Restores late: an earlier attempt's files are newer than those that the preparation writes. */
  async #finishFiles(): Promise<void> {
    const { saving, shared } = this.#options.parts
    await this.#checkPackages()
    await saving.restore()
    await shared.open()
  }

  async #mountLocalPaths(): Promise<void> {
    const { localPaths, reports } = this.#options.parts
    await localPaths.mount().catch((error: Error) => {
      reports.fail(preparingCause(error), error)
      throw error
    })
  }

  async #mountDirectories(): Promise<void> {
    const { volumes, setup, reports } = this.#options.parts
    await volumes.mountNamed().catch((error: Error) => {
      reports.fail(preparingCause(error), error)
      throw error
    })
    if (!setup.isWanted) await volumes.mountDefault()
  }

  /** Reports that the program can start. Idempotent. */
  #reportReady(): void {
    const { usage, reports, saving, setup, recordPacking } = this.#options.parts
    recordPacking()
    usage.begin()
    if (!setup.isWanted) saving.begin()
    reports.send({ type: 'workReady' })
  }

  /**
   * Whether the program may start while Ray is still starting. A running job cannot move to another provider if Ray
   * then fails, so Ray's last start on this host must have succeeded. Multi-node jobs always wait, because another
   * member may never get ready. So do jobs that bring their Ray, whose program could replace packages that Ray is still
   * importing.
   */
  #mayStartBeforeRay(): boolean {
    const { lease, parts } = this.#options
    const { isPerNode = false, wantsImage = false } = lease.info() ?? {}
    const isAlone = parts.network.isAlone && !isPerNode
    const usesProvidersRay = lease.effect.withoutRay !== true && !wantsImage && !parts.ray.mayBeOther
    return usesProvidersRay && isAlone && lease.ray.lastStartWorked()
  }

  /**
   * Prestarts torchrun, so that its imports run while Ray starts. The imports of other commands may read the working
   * directory, which is not final yet. Waits for `prepared` first, or torchrun would miss the job's packages.
   */
  async #prestartProgram(prepared: Promise<void>): Promise<void> {
    const { lease, parts } = this.#options
    const { command = [], isPerNode = false, driver } = lease.info() ?? {}
    const startsHere = isPerNode || driver === lease.self
    if (command[0] !== PRESTARTED || !startsHere || !(await parts.environment.hasProgram(PRESTARTED))) return
    await prepared
    parts.program.startAhead(command, isPerNode)
  }

  /** Opens this member's job API servers. From then on, datasets are also fetched from the other members. */
  async #openJobApi(token: string): Promise<void> {
    const { lease, parts } = this.#options
    const { members } = parts.network
    if (parts.ray.isOnDemand) {
      parts.jobApi.own.add(parts.rayDemand.route)
      parts.jobApi.mesh.add(parts.rayDemand.meshRoute)
    }
    parts.scaling.open()
    parts.saving.open((await parts.program.fields()).backup)
    await parts.jobApi.open(token, members, parts.saving.isDefault)
    void parts.bandwidth.run()
    const others = members.filter(({ peer }) => peer !== lease.self && !lease.info()?.absent?.includes(peer))
    parts.data?.addMembers(others, () => parts.jobApi.headers)
  }

  /** Waits for the environment and the image first, so that their progress lines take precedence. */
  async #dataReady(): Promise<void> {
    const { environment, image, data, reports } = this.#options.parts
    await Promise.all([environment.ready, image.settings(), image.packages()])
    await data?.ready((line) => reports.send({ type: 'preparing', line }))
  }
}
