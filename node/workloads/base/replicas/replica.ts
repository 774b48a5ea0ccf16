/** One replica of a service or worker of a map: an ordinary job whose program answers HTTP at a port. */
import type { IncomingMessage } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { type JobId, type Outcome, RefusalCode } from '../../../../protocol/messages/messages.ts'
import { type JobFunnel, JobPhase, type JobView } from '../../../jobs/job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { type Billing, type Cost, hourlyCost } from './budget.ts'
import { type Asked, Connections, isAway, isCut, isFull, isShut } from './connections.ts'
import { modelsIn } from './model-list.ts'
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
  'submit' | 'jobs' | 'job' | 'wait' | 'stop' | 'openPort' | 'noteEvent' | 'costs'
>

/** Programs that answer but have no such path are ready too. */
const DEFAULT_HEALTH = '/health'
const CHECK_TIMEOUT_MS = 10_000
const LOADING_CHECK_MS = 250
const READY_CHECK_MS = 5_000
/** How long a program that was ready may be silent before its replica is replaced. */
const MAX_SILENT_MS = 120_000
/** How long a replica that leaves or is silent may work on requests that it has. */
const MAX_WORKING_MS = 600_000
const PROVEN_MS = 600_000
/** Another replica is started at most so long before the hours of a provider end. Providers take jobs until an hour before. */
const MAX_EARLY_MS = 30 * 60_000
/** Providers can be busy for a moment, because other jobs ask them too. */
const BUSY_MS = 3_000
/** The longest delay of Node's timers, 25 days. */
const MAX_DELAY_MS = 2_147_483_647

export interface ReplicaOptions {
  node: ReplicaNode
  job: JobId
  generation: number
  /** Whether it was submitted before this node last started. */
  isResumed: boolean
  /** The most that it may cost in an hour, in millionths of its limit's unit, as long as its providers are not known. */
  mostMicro: number
  plan: Omit<ReplicaPlan, 'generation'>
  /** Monotonic, ms. */
  now: () => number
  /** Its state, its providers or its models have changed. */
  onChange: () => void
  /** Awaited before the job of a replica is stopped that has no fault. Never rejects. */
  beforeStop?: ((job: JobId) => Promise<void>) | undefined
}

/** How a replica ended. */
export interface ReplicaEnd {
  outcome: Outcome | undefined
  /** Why this node stopped it, or ''. */
  reason: string
  /** How many providers it found, and why they did not take it. Absent if it could not be followed to its end. */
  funnel?: JobFunnel
  restrictedBy?: string[] | undefined
  members?: JobView['members']
}

export class Replica {
  readonly load: Load
  readonly generation: number
  /** Names of its models, if it speaks OpenAI's API. */
  models: string[] = []
  /** Its providers' prices, once it runs. */
  billing: readonly Billing[] | undefined
  readonly #options: ReplicaOptions
  readonly #connections: Connections
  /** Aborted when its job has ended, or this node no longer follows it. */
  readonly #over = new AbortController()
  #state: ReplicaState = ReplicaState.placing
  readonly #progress: ReplicaProgress
  /** Since when all providers that fit are busy. Undefined if some are not, or have taken it. */
  #busySince: number | undefined
  #isPlaced = false
  #providers: string[] = []
  readonly #submittedAt: number
  /** The longest time that its provider gives it is nearly over. */
  #isExpiring = false
  /** The owner of a provider wants its jobs to end. */
  #isUnwelcome = false
  #answered = 0
  /** When its program first answered its health check. */
  #answeredAt: number | undefined
  #reason = ''
  /** What the last health check found, and whether its provider could not be reached. */
  #healthText = ''
  #isAway = false
  /** Wakes the wait between two health checks. */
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

  /** Whether its program has ever answered its health check. */
  get hasAnswered(): boolean {
    return this.#answeredAt !== undefined
  }

  /** Whether its program has answered for so long that it does not end again and again. */
  get isProven(): boolean {
    return this.#answeredAt !== undefined && this.#options.now() - this.#answeredAt > PROVEN_MS
  }

  /** Whether its program has certainly not answered yet. */
  get isUnproven(): boolean {
    return !this.hasAnswered && (!this.#options.isResumed || this.#state === ReplicaState.waiting)
  }

  /** Whether a provider has taken it. */
  get isPlaced(): boolean {
    return this.#isPlaced
  }

  /** Whether it waits because all providers that fit are busy. */
  get isCrowdedOut(): boolean {
    return this.#busySince !== undefined && this.#options.now() - this.#busySince >= BUSY_MS
  }

  /**
   * Whether its provider cannot be reached, so that another one should answer meanwhile. The job itself counts as lost much
   * later.
   */
  get isMissing(): boolean {
    return this.#state === ReplicaState.silent && this.#isAway
  }

  /** Whether another one should take its place, because its provider will not keep it for long. */
  get isExpiring(): boolean {
    return this.#isExpiring || this.#isUnwelcome
  }

  costIn(currency: Currency | undefined): Cost {
    if (this.billing === undefined) return { mostMicro: this.#options.mostMicro, isSettled: false }
    return { mostMicro: hourlyCost(this.billing, currency), isSettled: true }
  }

  /** How long it took to answer. Undefined before that, and if nobody measured it. */
  get startMs(): number | undefined {
    return this.#options.isResumed || this.#answeredAt === undefined ? undefined : this.#answeredAt - this.#submittedAt
  }

  get view(): ReplicaView {
    const { underWay: outstanding, meanDelayMs } = this.load
    return {
      job: this.id,
      state: this.#state,
      generation: this.generation,
      providers: this.#providers,
      ...(this.#providers.length > 1 && splitView(this.job, knownJob(this.#options.node, this.id))),
      ...this.#progress.view,
      outstanding,
      answered: this.#answered,
      ...(meanDelayMs === undefined ? {} : { firstByteMs: Math.round(meanDelayMs) })
    }
  }

  /** Follows the job to its end. Rejects if `signal` aborts first, and then the job goes on. */
  async run(signal: AbortSignal): Promise<ReplicaEnd> {
    const { node } = this.#options
    void this.#followStart()
    try {
      const running = await node.wait(this.id, { until: 'running', signal })
      if (running.phase === JobPhase.running) this.#onRunning(running)
      const { outcome, funnel, restrictedBy, members } = await node.wait(this.id, { signal })
      return { outcome, reason: this.#reason, funnel, restrictedBy, members }
    } finally {
      this.#over.abort()
      this.#connections.close()
    }
  }

  async ask(asked: Asked): Promise<IncomingMessage> {
    const answer = await this.#connections.ask(asked)
    this.#answered += 1
    return answer
  }

  async isThere(): Promise<boolean> {
    return !this.#over.signal.aborted && (await this.#connections.isThere())
  }

  /**
   * Its health check is made at once. It gets no requests until then, unless its program only closed the connection of one
   * request: many do that for a request with which they cannot cope, and answer all others.
   */
  failed(error: unknown): void {
    if (this.#state !== ReplicaState.ready) return
    if (!isCut(error)) this.#become(ReplicaState.silent)
    this.#wake.abort()
  }

  /** Sends it no new requests, and stops its job once it has answered those that it has. */
  async leave(reason = ''): Promise<void> {
    if (this.#state === ReplicaState.leaving) return
    this.#reason = reason
    this.#become(ReplicaState.leaving)
    const until = this.#options.now() + MAX_WORKING_MS
    while (this.load.underWay > 0 && this.#options.now() < until && !this.#over.signal.aborted)
      await delay(LOADING_CHECK_MS)
    if (reason === '' && this.#options.beforeStop !== undefined) await this.#options.beforeStop(this.id)
    // Fails if the job ends by itself at this moment.
    if (!this.#over.signal.aborted) await this.#options.node.stop(this.id).catch(() => {})
  }

  #become(state: ReplicaState): void {
    const isNew = this.#state !== state && this.#state !== ReplicaState.leaving
    if (isNew) this.#state = state
    const { node, job, onChange } = this.#options
    if (this.#progress.note(this.#state, node.job(job), () => node.jobs()) || isNew) onChange()
  }

  #onRunning({ members, startedAt = Date.now() }: JobView): void {
    this.#isPlaced = true
    this.#busySince = undefined
    this.#providers = members.map(({ name }) => name)
    this.billing = members
    this.#become(ReplicaState.loading)
    this.#options.onChange()
    // `#check` never rejects, and the loop ends with the job.
    void this.#watch()
    void this.#expire(startedAt)
  }

  /** Until its program runs, finds out whether its job waits for a provider, or what that prepares. */
  async #followStart(): Promise<void> {
    const { node, job, now } = this.#options
    const isSearching = (): boolean => this.#state === ReplicaState.placing || this.#state === ReplicaState.waiting
    while (isSearching() && !this.#over.signal.aborted) {
      const view = node.job(job)
      this.#isPlaced = isPlaced(view)
      this.#providers = this.#isPlaced ? view.members.map(({ name }) => name) : []
      const isBusy =
        view.phase === JobPhase.waiting && view.funnel.refusals.some(({ code }) => code === RefusalCode.busy)
      if (this.#isPlaced || isPoolStarting(view.waiting)) this.#busySince = undefined
      else if (isBusy) this.#busySince ??= now()
      this.#become(view.phase === JobPhase.waiting ? ReplicaState.waiting : ReplicaState.placing)
      await delay(LOADING_CHECK_MS)
    }
  }

  async #expire(startedAt: number): Promise<void> {
    const { loadMs, job } = this.#options.plan
    const { termMs } = job.needs
    const expiresAt = startedAt + termMs - Math.min(loadMs, termMs / 4)
    const { signal } = this.#over
    try {
      for (let leftMs = expiresAt - Date.now(); leftMs > 0; leftMs = expiresAt - Date.now())
        await delay(Math.min(leftMs, MAX_DELAY_MS), undefined, { signal, ref: false })
      this.#isExpiring = true
      this.#options.onChange()
    } catch {
      // Its job has ended before.
    }
  }

  async #watch(): Promise<void> {
    const { now, plan } = this.#options
    for (let silentMs = 0, checkedAt = now(); !this.#over.signal.aborted; ) {
      this.#lookForLeave()
      const isAnswering = await this.#check()
      // A round takes longer only if this process stood still, which is not the replica's fault.
      silentMs = isAnswering ? 0 : silentMs + Math.min(now() - checkedAt, CHECK_TIMEOUT_MS + READY_CHECK_MS)
      checkedAt = now()
      if (isAnswering) {
        // Some programs answer before they have loaded their models. Those that never name any are soon left alone.
        if (this.models.length === 0 && !this.isProven) await this.#learnModels()
        this.#answeredAt ??= checkedAt
        this.#become(ReplicaState.ready)
      } else if (this.hasAnswered) this.#become(ReplicaState.silent)
      // Some programs do one thing at a time, and are silent while they work.
      const maxSilentMs = this.load.underWay > 0 ? MAX_WORKING_MS : MAX_SILENT_MS
      if (silentMs > (this.hasAnswered ? maxSilentMs : plan.loadMs))
        return void this.leave(`${this.#healthText} for ${Math.round(silentMs / 1000)} s`)
      this.#wake = new AbortController()
      const signal = AbortSignal.any([this.#wake.signal, this.#over.signal])
      const pauseMs = this.#state === ReplicaState.ready ? READY_CHECK_MS : LOADING_CHECK_MS
      await delay(pauseMs, undefined, { signal }).catch(() => {})
    }
  }

  /** Asks the node whether the owner of a provider has said that its jobs are to end. */
  #lookForLeave(): void {
    const { node, job, plan, onChange } = this.#options
    const { members } = node.job(job)
    const earlyMs = Math.min(plan.loadMs, MAX_EARLY_MS)
    const isUnwelcome = members.some(({ leavesAt }) => leavesAt !== undefined && leavesAt - Date.now() < earlyMs)
    if (isUnwelcome === this.#isUnwelcome) return
    this.#isUnwelcome = isUnwelcome
    onChange()
  }

  async #check(): Promise<boolean> {
    const { health, port } = this.#options.plan
    const path = health ?? DEFAULT_HEALTH
    const status = await this.#get(path)
      .then((answer) => {
        answer.resume()
        this.#isAway = false
        this.#healthText = `${path} returned HTTP ${answer.statusCode} on port ${port}`
        return answer.statusCode ?? 500
      })
      .catch((error: unknown) => {
        this.#healthText = `port ${port} did not respond`
        this.#isAway = isAway(error)
        if (isShut(error)) void this.leave((error as Error).message)
        // A program with so many connections is busy, and not silent.
        return this.hasAnswered && isFull(error) ? 200 : 500
      })
    return health === undefined ? status < 500 : status >= 200 && status < 300
  }

  async #learnModels(): Promise<void> {
    try {
      const models = await modelsIn(await this.#get('/v1/models'))
      if (models.length === 0) return
      this.models = models
      this.#options.onChange()
    } catch {
      // The program speaks another language.
    }
  }

  async #get(path: string): Promise<IncomingMessage> {
    const signal = AbortSignal.any([this.#over.signal, AbortSignal.timeout(CHECK_TIMEOUT_MS)])
    const headers = { host: 'localhost', accept: 'application/json' }
    return await this.#connections.ask({ method: 'GET', path, headers, body: Buffer.alloc(0), signal })
  }
}
