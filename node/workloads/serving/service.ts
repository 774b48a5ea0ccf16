/** Runs one service: maintains the replicas that its configuration and load require. */
import type { WorkloadFolder, PackedProgram } from '../base/workload-folder.ts'
import type { Workload } from '../base/workloads.ts'
import { SavedState } from '../base/saved-state.ts'
import type { Refusal } from '../base/api-errors.ts'
import { servesModel, viewOf, noReplicaError } from './description.ts'
import type { Limits } from './gateway/backend.ts'
import type { Backends } from './gateway/forward.ts'
import { HeldRequests } from './gateway/held-requests.ts'
import { Prefixes } from './gateway/prefixes.ts'
import { Spare } from './gateway/spare.ts'
import { FairQueue } from './gateway/fair-queue.ts'
import { affordableReplicas } from '../base/replicas/budget.ts'
import type { Replica, ReplicaNode } from '../base/replicas/replica.ts'
import type { ContextLengths } from '../base/replicas/model-list.ts'
import { ReplicaSet } from '../base/replicas/replica-set.ts'
import { Scaler } from './scaling/scaler.ts'
import type { Decision } from './scaling/scaling.ts'
import {
  isScaledToZeroByUser,
  rangeOf,
  type ServiceChange,
  type ServicePlan,
  type ServiceSetup,
  type ServiceView
} from './setup.ts'
import {
  applySetupChange,
  rollBackOrFail,
  knownContextLengths,
  knownModels,
  withObservedState,
  withNewPlan,
  scaleToZeroIfExpired,
  withData
} from './setup-changes.ts'
import { mayBeStricter } from '../base/privacy.ts'
import { costField } from '../../jobs/costs/job-cost.ts'

/** The assumed replica startup time until one has been measured. */
const DEFAULT_START_MS = 120_000

export interface ServiceOptions {
  node: ReplicaNode
  folder: WorkloadFolder<ServiceSetup>
  /** The directory with one subdirectory per replica, for its log and results. */
  results: string
  setup: ServiceSetup
  /** Whether its program has never run. Otherwise, replicas from before a node restart may still be running. */
  isNew: boolean
  /** A monotonic clock, in ms. */
  now: () => number
  onChange: () => void
  /** Called about once a second, so that idle replicas of other services can yield to this one. */
  makeRoom?: (service: Service) => void
}

export class Service implements Backends, Workload {
  readonly prefixes = new Prefixes()
  readonly queue = new FairQueue()
  /** Runs batches on the replicas' spare capacity. */
  readonly spare = new Spare(() => this.limits())
  readonly #options: ServiceOptions
  readonly #state: SavedState<ServiceSetup>
  /** The last version that served requests. It is kept for rollback until the updated version responds. */
  readonly #rollback: WorkloadFolder<ServiceSetup>
  readonly replicas: ReplicaSet
  readonly scaler: Scaler
  readonly #held: HeldRequests
  #startMs = DEFAULT_START_MS
  #isSavingHours = false
  /** The fine-tuned models that exist. Undefined until `keepTuned` is called. */
  #tunedModels: ReadonlySet<string> | undefined
  /** Incremented on each change. It starts at the current time, so that it keeps increasing across node restarts. */
  version = Date.now()

  constructor(options: ServiceOptions) {
    const { node, folder, results, now, setup } = options
    this.#options = options
    this.#state = new SavedState(folder, setup, () => this.#onChange())
    this.#rollback = folder.rollback
    this.#held = new HeldRequests({ most: () => this.setup.maxRequests, whyNone: () => this.whyNone() })
    this.replicas = new ReplicaSet({
      node,
      folder,
      results,
      now,
      setup: () => this.setup,
      isPacked: true,
      wanted: () => this.scaler.wanted,
      onChange: () => this.#onChange(),
      waitsForData: true,
      giveUp: async (failure) => await this.#giveUp(failure)
    })
    this.scaler = new Scaler({
      plan: () => this.setup,
      takeRequests: () => this.replicas.all.reduce((sum, { load }) => sum + load.takeMean(), this.queue.length),
      held: () => this.#held.count,
      startMs: () => this.#startMs,
      forBatches: () => this.spare.replicas(this.#startMs),
      affordable: () => affordableReplicas(this.setup.budgetMicroPerHour, this.replicas.costs),
      now,
      wallNow: Date.now,
      onUsedHours: (usedHours) => void this.#saveUsedHours(usedHours),
      onDecision: (decision, previousWanted) => this.#onDecision(decision, previousWanted)
    })
  }

  /**
   * After its end time, the service counts as scaled to zero even if that cannot be saved, because a running service
   * costs money.
   */
  get setup(): ServiceSetup {
    return scaleToZeroIfExpired(this.#state.value, Date.now()) ?? this.#state.value
  }

  /** Why changes cannot be saved at the moment. Empty if they can. */
  get trouble(): string {
    return this.#state.trouble
  }

  limits(): Limits {
    const { maxRequests, parallelRequests = maxRequests } = this.setup
    return { maxRequests, parallelRequests }
  }

  get models(): string[] {
    return knownModels(this.setup, this.ready(), this.#tunedModels)
  }

  contextLengths(): ContextLengths {
    return knownContextLengths(this.setup, this.ready())
  }

  /** Whether the user configured this model for the service, as opposed to its server merely claiming the name. */
  isGiven(model: string): boolean {
    return servesModel(this.setup, model)
  }

  start(): void {
    if (!this.#options.isNew) this.replicas.resume()
    this.scaler.start(this.replicas.all.length)
    if (this.#options.isNew) this.scaler.wantOne()
    this.replicas.keepUp()
  }

  ready(): Replica[] {
    return this.replicas.ready
  }

  /** Whether it refuses requests for want of a replica, although the user has not scaled it to zero. */
  get lacksReplicas(): boolean {
    return rangeOf(this.setup).max > 0 && this.ready().length === 0 && !this.#holdsRequests
  }

  get #holdsRequests(): boolean {
    const { min, max } = rangeOf(this.setup)
    return max > 0 && (min === 0 || this.replicas.isPaused) && this.setup.failure === undefined
  }

  /**
   * Starts a replica if the service is scaled to zero or paused, and resolves when one is ready.
   * @returns the error if the request cannot wait for a replica
   */
  async hold(signal: AbortSignal): Promise<Refusal | undefined> {
    if (!this.#holdsRequests || this.ready().length > 0) return this.whyNone()
    const replicaReady = this.#held.wait(signal)
    this.scaler.decideNow()
    return await replicaReady
  }

  /** The error response for a request that no replica can take. */
  whyNone(): Refusal {
    return noReplicaError(this)
  }

  /** @param origin the origin of the services' endpoint */
  view(origin: string): ServiceView {
    const { node, folder } = this.#options
    return { ...viewOf(this, origin), ...costField(node.costs.of(folder.workload)) }
  }

  /** Changes the replica count, or allows downtime for an update. Also retries a failed service. */
  async change(change: ServiceChange): Promise<void> {
    await this.#state.change(() => applySetupChange(this.setup, change))
    this.#onUserChange()
    if (isScaledToZeroByUser(this.setup)) this.#held.release(this.whyNone())
  }

  /**
   * Replaces the plan (the service's configuration), and the program if a new one is given. Both are rolled back if the
   * new version fails to start.
   */
  async replace(nextPlan: (setup: ServiceSetup) => ServicePlan, program?: PackedProgram): Promise<void> {
    await this.#state.change(async (setup) => {
      if (setup.hasAnswered === true) await this.#rollback.save(setup, await this.#options.folder.program())
      return withNewPlan(setup, nextPlan(setup), new Set(this.replicas.all.map(({ generation }) => generation)))
    }, program)
    this.scaler.wantOne()
    this.#onUserChange()
  }

  /**
   * Sets a dataset of the program, replacing any with the same name.
   * @param madeFrom the paths that the dataset was copied from
   */
  async setData(dataset: { name: string; path: string }, madeFrom?: string[]): Promise<void> {
    await this.replace((setup) => withData(setup, dataset, madeFrom))
  }

  /** The program's environment variables. */
  async variables(): Promise<Record<string, string>> {
    return await this.#options.folder.env()
  }

  /** Clears earlier failures after a change by the user, so that replicas are tried again. */
  #onUserChange(): void {
    this.replicas.resetFailures()
    this.#onChange()
  }

  addModel(job: string, model: string): void {
    const replica = this.replicas.all.find(({ id }) => id === job)
    if (replica === undefined || replica.models.includes(model)) return
    replica.models = [...replica.models, model]
    this.#onChange()
  }

  /** Limits the fine-tuned models that new replicas load to this set. */
  keepTuned(models: ReadonlySet<string>): void {
    this.#tunedModels = models
    this.#observe()
  }

  /** Stops all replicas, and resolves once their jobs have been told to stop. */
  async end(): Promise<void> {
    await Promise.all([this.leave(), this.replicas.end()])
  }

  /** Stops managing the service, and leaves its replicas running. */
  async leave(): Promise<void> {
    this.scaler.close()
    this.spare.close()
    this.#held.release(this.whyNone())
    // Close both concurrently: replicas wait for their changes to be saved, which a full disk can block.
    await Promise.all([this.replicas.leave(), this.#state.close()])
  }

  #onChange(): void {
    this.version += 1
    const ready = this.ready()
    if (ready.length > 0) {
      this.#held.release()
      this.#startMs = ready.findLast(({ startMs }) => startMs !== undefined)?.startMs ?? this.#startMs
      this.#observe()
    }
    this.replicas.keepUp()
    this.queue.next()
    this.spare.next()
    this.#options.onChange()
  }

  #onDecision({ wanted, reason }: Decision, previousWanted: number): void {
    if (this.setup !== this.#state.value) this.#onEnd()
    this.#options.makeRoom?.(this)
    if (wanted === previousWanted) return this.replicas.keepUp()
    const { name: service } = this.setup
    this.#options.node.noteEvent({ event: 'service:scaled', service, from: previousWanted, to: wanted, reason })
    this.#onChange()
  }

  async #saveUsedHours(usedHours: number[]): Promise<void> {
    if (this.#isSavingHours) return
    this.#isSavingHours = true
    await this.#state.changeWithRetry((setup) => ({ ...setup, usedHours }))
    this.#isSavingHours = false
  }

  /** Called when the service's end time has passed, but that is not saved yet. */
  #onEnd(): void {
    this.#held.release(this.whyNone())
    if (this.trouble === '') void this.#state.changeWithRetry((setup) => scaleToZeroIfExpired(setup, Date.now()))
  }

  /** Saves the state observed on the replicas. While saving fails, `SavedState` keeps retrying. */
  #observe(): void {
    const applyObservations = (setup: ServiceSetup): ServiceSetup | undefined =>
      withObservedState(setup, this.ready(), this.#tunedModels)
    if (this.#state.trouble === '' && applyObservations(this.setup) !== undefined) void this.#persist(applyObservations)
  }

  /**
   * Rolls back to the previous version, whose replicas may still be serving. If there is none, stops starting replicas.
   */
  async #giveUp(failure: string): Promise<void> {
    const { generation, hasAnswered } = this.setup
    const previousSetup = hasAnswered === true ? undefined : await this.#rollback.read().catch(() => undefined)
    // A rollback must not undo stricter privacy settings (`--only` or `--forget`).
    const canRollBack = previousSetup !== undefined && !mayBeStricter(this.setup.job, previousSetup.job)
    const program = canRollBack ? await this.#rollback.program().catch(() => undefined) : undefined
    await this.#persist((setup) => rollBackOrFail(setup, generation, failure, program && previousSetup), program)
    if (this.setup.failure === undefined) this.replicas.resetFailures()
    else this.#held.release(this.whyNone())
  }

  async #persist(decide: (setup: ServiceSetup) => ServiceSetup | undefined, program?: PackedProgram): Promise<void> {
    await this.#state.changeWithRetry(decide, program)
    await this.#state.changeWithRetry(async ({ hasAnswered }) => {
      // Keep the rollback version if the user has updated the program again in the meantime.
      if (hasAnswered === true) await this.#rollback.remove()
      return undefined
    })
  }
}
