/** One replica of a service, or one worker of a map: an ordinary job whose program serves HTTP on a port. */
import type { IncomingMessage } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { type JobId, type Outcome, RefusalCode } from '../../../../protocol/messages/messages.ts'
import { type JobFunnel, JobPhase, type JobView } from '../../../jobs/job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import type { PinningNode } from '../../../jobs/snapshot.ts'
import { type Billing, type Cost, hourlyCost } from './budget.ts'
import {
  type ReplicaRequest,
  checkAttested,
  Connections,
  isProviderUnreachableError,
  isConnectionBrokenError,
  isConnectionLimitError,
  isAttachRefusedError,
  UnattestedError
} from './connections.ts'
import { type ContextLengths, type LlamaCpp, modelsIn } from './model-list.ts'
import { Load } from './load.ts'
import { isPlaced, ReplicaProgress } from './replica-progress.ts'
import type { ReplicaPlan, ReplicaView } from './plan.ts'
import { isPoolStarting } from '../../../core/text/waiting-for-busy.ts'
import { ReplicaState } from './state.ts'
import { splitView } from './split.ts'
import { knownJob } from '../program-job.ts'
import type { Currency } from '../../../../protocol/messages/payment.ts'

/** The part of a node that replicas use. */
export type ReplicaNode = Pick<
  SwarmNode,
  'submit' | 'jobs' | 'job' | 'wait' | 'stop' | 'openPort' | 'unattestedMembers' | 'noteEvent' | 'costs'
> &
  Pick<PinningNode, 'data'>

/** The default health check path. A program without this path counts as ready too, as long as it responds. */
const DEFAULT_HEALTH = '/health'
const CHECK_TIMEOUT_MS = 10_000
const LOADING_CHECK_MS = 250
const READY_CHECK_MS = 5_000
/** How long a once ready program may be unresponsive before its replica is replaced. */
const MAX_UNRESPONSIVE_MS = 120_000
/** How long a draining or unresponsive replica may take to finish its in-flight requests. */
const MAX_DRAIN_MS = 600_000
/** Verdicts expire while this node is off or asleep. Afterwards, a machine has this long to send a new quote. */
const RENEWAL_GRACE_MS = 180_000
const STABLE_AFTER_MS = 600_000
/**
 * A replacement is started at most this long before a provider's scheduled hours end. Providers accept jobs until an
 * hour before the end.
 */
const MAX_REPLACEMENT_LEAD_MS = 30 * 60_000
/** How long providers must be busy before it counts. They can be busy briefly while other jobs negotiate with them. */
const BUSY_GRACE_MS = 3_000
/** The longest delay of Node's timers, 25 days. */
const MAX_DELAY_MS = 2_147_483_647

export interface ReplicaOptions {
  node: ReplicaNode
  job: JobId
  generation: number
  /** Whether it was submitted before this node last started. */
  isResumed: boolean
  /** Its maximum hourly cost, in millionths of the limit's currency. Used until its providers are known. */
  mostMicro: number
  plan: Omit<ReplicaPlan, 'generation'>
  /** A monotonic clock, in ms. */
  now: () => number
  /** Called when its state, providers or models change. */
  onChange: () => void
  /** Awaited before a healthy replica's job is stopped. Never rejects. */
  beforeStop?: ((job: JobId) => Promise<void>) | undefined
}

/** How a replica ended. */
export interface ReplicaEnd {
  outcome: Outcome | undefined
  /** Why this node stopped it, or ''. */
  reason: string
  /** How many providers it found, and why they refused it. Absent if the job could not be tracked to its end. */
  funnel?: JobFunnel
  restrictedBy?: string[] | undefined
  members?: JobView['members']
}

export class Replica {
  readonly load: Load
  readonly generation: number
  /** The names of its models, if it implements OpenAI's API. */
  models: string[] = []
  contextLengths: ContextLengths = {}
  llamaCpp: LlamaCpp | undefined
  /** Its providers' prices, once it runs. */
  billing: readonly Billing[] | undefined
  /** The reason for its stop, if one of its providers is no longer attested. */
  unattested: string | undefined
  readonly #options: ReplicaOptions
  readonly #connections: Connections
  /** Aborted when its job has ended, or this node stops tracking it. */
  readonly #ended = new AbortController()
  #state: ReplicaState = ReplicaState.placing
  readonly #progress: ReplicaProgress
  /** The time since which all matching providers have been busy. Undefined if some are free, or have accepted it. */
  #busySince: number | undefined
  #isPlaced = false
  #providers: string[] = []
  readonly #submittedAt: number
  /** Whether its lease term is nearly over. */
  #isTermEnding = false
  /** Whether one of its providers has announced that it will soon stop running jobs. */
  #isProviderLeaving = false
  #othersWaiting: number | undefined
  #responseCount = 0
  /** When its program first passed a health check. */
  #firstReadyAt: number | undefined
  #stopReason = ''
  #unattestedSince: number | undefined
  /** The result of the last health check, and whether its provider was unreachable. */
  #healthText = ''
  #isProviderUnreachable = false
  /** Interrupts the delay between two health checks. */
  #wake = new AbortController()

  constructor(options: ReplicaOptions) {
    this.#options = options
    this.generation = options.generation
    this.load = new Load(options.now)
    this.#submittedAt = options.now()
    this.#progress = new ReplicaProgress(options.plan)
    this.#connections = Connections.toReplica(options.node, options.job, options.plan)
  }

  get id(): JobId {
    return this.#options.job
  }

  get job(): ReplicaPlan['job'] {
    return this.#options.plan.job
  }

  get state(): ReplicaState {
    return this.#state
  }

  /** Whether its program has ever passed a health check. */
  get hasBeenReady(): boolean {
    return this.#firstReadyAt !== undefined
  }

  /** Whether it became ready long enough ago to rule out a crash loop. */
  get isStable(): boolean {
    return this.#firstReadyAt !== undefined && this.#options.now() - this.#firstReadyAt > STABLE_AFTER_MS
  }

  /**
   * Whether its program is known to have never been ready. A replica that was resumed after a node restart may have
   * been.
   */
  get wasNeverReady(): boolean {
    return !this.hasBeenReady && (!this.#options.isResumed || this.#state === ReplicaState.waiting)
  }

  /** Whether a provider has accepted it. */
  get isPlaced(): boolean {
    return this.#isPlaced
  }

  /** Whether it is waiting because all matching providers are busy. */
  get isWaitingForCapacity(): boolean {
    return this.#busySince !== undefined && this.#options.now() - this.#busySince >= BUSY_GRACE_MS
  }

  /**
   * Whether its provider is unreachable, so that another replica should take over meanwhile. The job itself is declared
   * lost much later.
   */
  get isUnreachable(): boolean {
    return this.#state === ReplicaState.silent && this.#isProviderUnreachable
  }

  get isTermEnding(): boolean {
    return this.#isTermEnding
  }

  /** Whether it should be replaced, because its provider will not run it much longer. */
  get isExpiring(): boolean {
    return this.#isTermEnding || this.#isProviderLeaving
  }

  costIn(currency: Currency | undefined): Cost {
    if (this.billing === undefined) return { mostMicro: this.#options.mostMicro, isSettled: false }
    return { mostMicro: hourlyCost(this.billing, currency), isSettled: true }
  }

  /** Its startup time. Undefined until it is ready, and for a resumed replica. */
  get startMs(): number | undefined {
    return this.#options.isResumed || this.#firstReadyAt === undefined
      ? undefined
      : this.#firstReadyAt - this.#submittedAt
  }

  get view(): ReplicaView {
    const { inFlightCount: outstanding, meanDelayMs } = this.load
    return {
      job: this.id,
      state: this.#state,
      generation: this.generation,
      providers: this.#providers,
      ...(this.#providers.length > 1 && splitView(this.job, knownJob(this.#options.node, this.id))),
      ...this.#progress.view,
      ...(this.#unattestedSince !== undefined && { doing: 'waiting for its machine to be attested again' }),
      ...(this.unattested !== undefined && { doing: `stopping, because ${this.unattested}` }),
      ...(this.#othersWaiting !== undefined && { othersWaiting: this.#othersWaiting }),
      outstanding,
      answered: this.#responseCount,
      ...(meanDelayMs === undefined ? {} : { firstByteMs: Math.round(meanDelayMs) })
    }
  }

  /** Tracks the job until it ends. Rejects if `signal` aborts first, in which case the job keeps running. */
  async run(signal: AbortSignal): Promise<ReplicaEnd> {
    const { node } = this.#options
    void this.#trackPlacement()
    try {
      const running = await node.wait(this.id, { until: 'running', signal })
      if (running.phase === JobPhase.running) this.#onRunning(running)
      const { outcome, funnel, restrictedBy, members } = await node.wait(this.id, { signal })
      return { outcome, reason: this.#stopReason, funnel, restrictedBy, members }
    } finally {
      this.#ended.abort()
      this.#connections.close()
    }
  }

  /** Sends a request, and resolves once the response headers arrive. */
  async ask(replicaRequest: ReplicaRequest): Promise<IncomingMessage> {
    const response = await this.#send(replicaRequest)
    this.#responseCount += 1
    return response
  }

  /** Whether its job is still running and its server accepts connections. */
  async isThere(): Promise<boolean> {
    return !this.#ended.signal.aborted && (await this.#connections.isThere())
  }

  /**
   * Handles a failed request by running a health check immediately. Until then the replica gets no requests, unless its
   * program only closed that request's connection: many servers do that for a request that they cannot handle, and
   * still serve all others.
   */
  onRequestFailed(error: unknown): void {
    if (this.#state !== ReplicaState.ready) return
    if (!isConnectionBrokenError(error)) this.#setState(ReplicaState.silent)
    this.#wake.abort()
  }

  /** Drains the replica: sends it no new requests, and stops its job once those in flight have finished. */
  async leave(reason = ''): Promise<void> {
    if (this.#state === ReplicaState.leaving) return
    this.#stopReason = reason
    this.#setState(ReplicaState.leaving)
    const until = this.#options.now() + MAX_DRAIN_MS
    while (this.load.inFlightCount > 0 && this.#options.now() < until && !this.#ended.signal.aborted)
      await delay(LOADING_CHECK_MS)
    if (reason === '' && this.#options.beforeStop !== undefined) await this.#options.beforeStop(this.id)
    // This fails if the job ends on its own at the same moment.
    if (!this.#ended.signal.aborted) await this.#options.node.stop(this.id).catch(() => {})
  }

  /** Health checks pass here too, so an idle replica also stops when its provider is no longer attested. */
  async #send(replicaRequest: ReplicaRequest): Promise<IncomingMessage> {
    try {
      checkAttested(this.#options.node, this.id)
      this.#unattestedSince = undefined
      return await this.#connections.ask(replicaRequest)
    } catch (error) {
      if (error instanceof UnattestedError && this.unattested === undefined) this.#onUnattested(error)
      throw error
    }
  }

  #onUnattested({ isRevoked, message }: UnattestedError): void {
    const nowMs = this.#options.now()
    this.#unattestedSince ??= nowMs
    if (!isRevoked && nowMs - this.#unattestedSince < RENEWAL_GRACE_MS) return
    this.unattested = message
    this.#connections.close()
    void this.leave(message)
  }

  #setState(state: ReplicaState): void {
    const isNew = this.#state !== state && this.#state !== ReplicaState.leaving
    if (isNew) this.#state = state
    const { node, job, onChange } = this.#options
    if (this.#progress.note(this.#state, node.job(job), () => node.jobs()) || isNew) onChange()
  }

  #onRunning({ members, startedAt = Date.now(), maxTimeMs }: JobView): void {
    this.#isPlaced = true
    this.#busySince = undefined
    this.#providers = members.map(({ name }) => name)
    this.billing = members
    this.#setState(ReplicaState.loading)
    this.#options.onChange()
    // `#checkHealth` never rejects, and the loop ends with the job.
    void this.#runHealthChecks()
    void this.#scheduleExpiry(startedAt, maxTimeMs ?? this.#options.plan.job.needs.termMs)
  }

  /** Until the program runs, polls whether the job is waiting for a provider, and the progress of its preparation. */
  async #trackPlacement(): Promise<void> {
    const { node, job, now } = this.#options
    const isSearching = (): boolean => this.#state === ReplicaState.placing || this.#state === ReplicaState.waiting
    while (isSearching() && !this.#ended.signal.aborted) {
      const view = node.job(job)
      this.#isPlaced = isPlaced(view)
      this.#providers = this.#isPlaced ? view.members.map(({ name }) => name) : []
      const isBusy =
        view.phase === JobPhase.waiting && view.funnel.refusals.some(({ code }) => code === RefusalCode.busy)
      if (this.#isPlaced || isPoolStarting(view.waiting)) this.#busySince = undefined
      else if (isBusy) this.#busySince ??= now()
      this.#setState(view.phase === JobPhase.waiting ? ReplicaState.waiting : ReplicaState.placing)
      await delay(LOADING_CHECK_MS)
    }
  }

  async #scheduleExpiry(startedAt: number, termMs: number): Promise<void> {
    const { loadMs } = this.#options.plan
    const expiresAt = startedAt + termMs - Math.min(loadMs, termMs / 4)
    const { signal } = this.#ended
    try {
      for (let remainingMs = expiresAt - Date.now(); remainingMs > 0; remainingMs = expiresAt - Date.now())
        await delay(Math.min(remainingMs, MAX_DELAY_MS), undefined, { signal, ref: false })
      this.#isTermEnding = true
      this.#options.onChange()
    } catch {
      // The job ended first.
    }
  }

  async #runHealthChecks(): Promise<void> {
    const { now, plan } = this.#options
    for (let unresponsiveMs = 0, checkedAt = now(); !this.#ended.signal.aborted; ) {
      this.#checkProviders()
      const isHealthy = await this.#checkHealth()
      // An iteration takes longer than this only if this process stalled, which is not the replica's fault.
      unresponsiveMs = isHealthy ? 0 : unresponsiveMs + Math.min(now() - checkedAt, CHECK_TIMEOUT_MS + READY_CHECK_MS)
      if (this.#unattestedSince !== undefined) unresponsiveMs = 0
      checkedAt = now()
      if (isHealthy) {
        // Some programs respond before they have loaded their models, so retry, but only until the replica is stable.
        if (this.models.length === 0 && !this.isStable) await this.#fetchModels()
        this.#firstReadyAt ??= checkedAt
        this.#setState(ReplicaState.ready)
      } else if (this.hasBeenReady) this.#setState(ReplicaState.silent)
      // Some programs handle one request at a time, and do not respond to health checks while they work.
      const maxUnresponsiveMs = this.load.inFlightCount > 0 ? MAX_DRAIN_MS : MAX_UNRESPONSIVE_MS
      if (unresponsiveMs > (this.hasBeenReady ? maxUnresponsiveMs : plan.loadMs))
        return void this.leave(`${this.#healthText} for ${Math.round(unresponsiveMs / 1000)} s`)
      this.#wake = new AbortController()
      const signal = AbortSignal.any([this.#wake.signal, this.#ended.signal])
      const pauseMs = this.#state === ReplicaState.ready ? READY_CHECK_MS : LOADING_CHECK_MS
      await delay(pauseMs, undefined, { signal }).catch(() => {})
    }
  }

  /** Checks whether a provider has announced that it will soon stop running jobs, or that others wait. */
  #checkProviders(): void {
    const { node, job, plan, onChange } = this.#options
    const { members, othersWaiting } = node.job(job)
    const leadMs = Math.min(plan.loadMs, MAX_REPLACEMENT_LEAD_MS)
    const isProviderLeaving = members.some(({ leavesAt }) => leavesAt !== undefined && leavesAt - Date.now() < leadMs)
    if (isProviderLeaving === this.#isProviderLeaving && othersWaiting === this.#othersWaiting) return
    this.#othersWaiting = othersWaiting
    this.#isProviderLeaving = isProviderLeaving
    onChange()
  }

  async #checkHealth(): Promise<boolean> {
    const { health, port } = this.#options.plan
    const path = health ?? DEFAULT_HEALTH
    const status = await this.#get(path)
      .then((response) => {
        response.resume()
        this.#isProviderUnreachable = false
        this.#healthText = `${path} returned HTTP ${response.statusCode} on port ${port}`
        return response.statusCode ?? 500
      })
      .catch((error: unknown) => {
        this.#healthText = `port ${port} did not respond`
        this.#isProviderUnreachable = isProviderUnreachableError(error)
        if (isAttachRefusedError(error)) void this.leave((error as Error).message)
        // A program at its connection limit is busy, not unresponsive.
        return this.hasBeenReady && isConnectionLimitError(error) ? 200 : 500
      })
    return health === undefined ? status < 500 : status >= 200 && status < 300
  }

  async #fetchModels(): Promise<void> {
    try {
      const { models, contextLengths, llamaCpp } = await modelsIn(await this.#get('/v1/models'))
      if (models.length === 0) return
      this.models = models
      this.contextLengths = contextLengths
      this.llamaCpp = llamaCpp
      this.#options.onChange()
    } catch {
      // The program does not implement OpenAI's API.
    }
  }

  async #get(path: string): Promise<IncomingMessage> {
    const signal = AbortSignal.any([this.#ended.signal, AbortSignal.timeout(CHECK_TIMEOUT_MS)])
    const headers = { host: 'localhost', accept: 'application/json' }
    return await this.#send({ method: 'GET', path, headers, body: Buffer.alloc(0), signal })
  }
}
