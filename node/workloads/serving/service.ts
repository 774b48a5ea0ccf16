/** Runs one service: keeps up the replicas that its setup and its requests need. */
import { join } from 'node:path'
import { WorkloadFolder, type PackedProgram } from '../base/workload-folder.ts'
import type { Workload } from '../base/workloads.ts'
import { SavedState } from '../base/saved-state.ts'
import type { Refusal } from '../base/api-errors.ts'
import { isGivenTo, viewOf, whyNone } from './description.ts'
import type { Limits } from './gateway/backend.ts'
import type { Backends } from './gateway/forward.ts'
import { HeldRequests } from './gateway/held-requests.ts'
import { Prefixes } from './gateway/prefixes.ts'
import { Spare } from './gateway/spare.ts'
import { FairQueue } from './gateway/fair-queue.ts'
import { affordable } from '../base/replicas/budget.ts'
import type { Replica, ReplicaNode } from '../base/replicas/replica.ts'
import { ReplicaSet } from '../base/replicas/replica-set.ts'
import { Scaler } from './scaling/scaler.ts'
import type { Decision } from './scaling/scaling.ts'
import {
  isResting,
  rangeOf,
  type ServiceChange,
  type ServicePlan,
  type ServiceSetup,
  type ServiceView
} from './setup.ts'
import { changed, givenUp, knownModels, observed, replaced, restingAfterEnd, withData } from './setup-changes.ts'
import { mayBeStricter } from '../base/privacy.ts'
import { costField } from '../../jobs/costs/job-cost.ts'

/** How long replicas take to start, as long as none has. */
const UNKNOWN_START_MS = 120_000

export interface ServiceOptions {
  node: ReplicaNode
  folder: WorkloadFolder<ServiceSetup>
  /** Folder with a folder for the log and the results of each replica. */
  results: string
  setup: ServiceSetup
  /** Whether its program has never run. Else replicas of an earlier life of this node may still run. */
  isNew: boolean
  /** Monotonic, ms. */
  now: () => number
  onChange: () => void
}

export class Service implements Backends, Workload {
  readonly prefixes = new Prefixes()
  readonly queue = new FairQueue()
  readonly spare = new Spare(() => this.limits())
  readonly #options: ServiceOptions
  readonly #state: SavedState<ServiceSetup>
  /** The last program that has answered. It is kept until a changed one answers, and takes its place again if that does not run. */
  readonly #earlier: WorkloadFolder<ServiceSetup>
  readonly replicas: ReplicaSet
  readonly scaler: Scaler
  readonly #held: HeldRequests
  #startMs = UNKNOWN_START_MS
  /** The fine-tuned models that there are. Undefined until somebody has said it. */
  #tuned: ReadonlySet<string> | undefined
  /** Grows with each change. It begins with the time, so that it also grows when the node is restarted. */
  version = Date.now()

  constructor(options: ServiceOptions) {
    const { node, folder, results, now, setup } = options
    this.#options = options
    this.#state = new SavedState(folder, setup, () => this.#onChange())
    this.#earlier = new WorkloadFolder(join(folder.dir, 'earlier'), 'service')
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
      giveUp: async (failure) => await this.#giveUp(failure)
    })
    this.scaler = new Scaler({
      plan: () => this.setup,
      takeRequests: () => this.replicas.all.reduce((sum, { load }) => sum + load.takeMean(), this.queue.length),
      held: () => this.#held.count,
      startMs: () => this.#startMs,
      forBatches: () => this.spare.replicas(this.#startMs),
      affordable: () => affordable(this.setup.budgetMicroPerHour, this.replicas.costs),
      now,
      onDecision: (decision, before) => this.#onDecision(decision, before)
    })
  }

  /** A service that goes on costs money. So it rests after its end, even while that cannot be saved. */
  get setup(): ServiceSetup {
    return restingAfterEnd(this.#state.value, Date.now()) ?? this.#state.value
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
    return knownModels(this.setup, this.ready(), this.#tuned)
  }

  isGiven(model: string): boolean {
    return isGivenTo(this.setup, model)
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

  /** Starts a replica if there may be none, and resolves when it is ready. @returns why the request cannot wait for that */
  async hold(signal: AbortSignal): Promise<Refusal | undefined> {
    const { min, max } = rangeOf(this.setup)
    const mayStart = max > 0 && (min === 0 || this.replicas.isPaused)
    if (!mayStart || this.setup.failure !== undefined || this.ready().length > 0) return this.whyNone()
    const held = this.#held.wait(signal)
    this.scaler.hurry()
    return await held
  }

  whyNone(): Refusal {
    return whyNone(this)
  }

  /** @param origin of the address of services */
  view(origin: string): ServiceView {
    const { node, folder } = this.#options
    return { ...viewOf(this, origin), ...costField(node.costs.of(folder.workload)) }
  }

  /** Has another number of replicas, or may pause for a changed program. Also after the service was given up. */
  async change(change: ServiceChange): Promise<void> {
    await this.#state.change(() => changed(this.setup, change))
    this.#onAsked()
    if (isResting(this.setup)) this.#held.release(this.whyNone())
  }

  /**
   * Replaces the plan, and the program if there is a new one. If that does not run, the program and the plan before take
   * their place again.
   */
  async replace(planAfter: (setup: ServiceSetup) => ServicePlan, program?: PackedProgram): Promise<void> {
    await this.#state.change(async (setup) => {
      if (setup.hasAnswered === true) await this.#earlier.save(setup, await this.#options.folder.program())
      return replaced(setup, planAfter(setup), new Set(this.replicas.all.map(({ generation }) => generation)))
    }, program)
    this.scaler.wantOne()
    this.#onAsked()
  }

  /** Gives the program another data set, in the place of one with the same name. */
  async setData(set: { name: string; path: string }, madeFrom?: string[]): Promise<void> {
    await this.replace((setup) => withData(setup, set, madeFrom))
  }

  /** The variables of its program. */
  async variables(): Promise<Record<string, string>> {
    return await this.#options.folder.env()
  }

  /** Its user has changed something, so it is tried again. */
  #onAsked(): void {
    this.replicas.forgive()
    this.#onChange()
  }

  addModel(job: string, model: string): void {
    const replica = this.replicas.all.find(({ id }) => id === job)
    if (replica === undefined || replica.models.includes(model)) return
    replica.models = [...replica.models, model]
    this.#onChange()
  }

  /** Only these fine-tuned models are still given to new replicas. */
  keepTuned(models: ReadonlySet<string>): void {
    this.#tuned = models
    this.#observe()
  }

  /** Stops all replicas, and resolves when their jobs are asked to end. */
  async end(): Promise<void> {
    await this.leave()
    await this.replicas.end()
  }

  async leave(): Promise<void> {
    this.scaler.close()
    this.spare.close()
    this.#held.release(this.whyNone())
    // Replicas wait for what they have decided to be saved, and a full disk may keep it from that.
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

  #onDecision({ wanted, reason }: Decision, before: number): void {
    if (this.setup !== this.#state.value) this.#onEnd()
    if (wanted === before) return this.replicas.keepUp()
    const { name: service } = this.setup
    this.#options.node.noteEvent({ event: 'service:scaled', service, from: before, to: wanted, reason })
    this.#onChange()
  }

  /** The time of the service is over, and that is not saved yet. */
  #onEnd(): void {
    this.#held.release(this.whyNone())
    if (this.trouble === '') void this.#state.settle((setup) => restingAfterEnd(setup, Date.now()))
  }

  /** Saves what the replicas show. While that is not possible, `SavedState` looks again and again. */
  #observe(): void {
    const look = (setup: ServiceSetup): ServiceSetup | undefined => observed(setup, this.ready(), this.#tuned)
    if (this.#state.trouble === '' && look(this.setup) !== undefined) void this.#settle(look)
  }

  /** Goes back to the program before, whose replicas may still answer, or starts no more replicas if there is none. */
  async #giveUp(failure: string): Promise<void> {
    const { generation, hasAnswered } = this.setup
    const before = hasAnswered === true ? undefined : await this.#earlier.read().catch(() => undefined)
    // A rollback must not undo a stricter `--only` or `--forget`.
    const mayReturn = before !== undefined && !mayBeStricter(this.setup.job, before.job)
    const program = mayReturn ? await this.#earlier.program().catch(() => undefined) : undefined
    await this.#settle((setup) => givenUp(setup, generation, failure, program && before), program)
    if (this.setup.failure === undefined) this.replicas.forgive()
    else this.#held.release(this.whyNone())
  }

  async #settle(decide: (setup: ServiceSetup) => ServiceSetup | undefined, program?: PackedProgram): Promise<void> {
    await this.#state.settle(decide, program)
    await this.#state.settle(async ({ hasAnswered }) => {
      // If its user has changed the program meanwhile, the new one may still need it.
      if (hasAnswered === true) await this.#earlier.remove()
      return undefined
    })
  }
}
