/** Manages one service's replicas: starts missing ones, and performs a rolling update when the program changes. */
import { readdir, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { EndCause, type JobId } from '../../../../protocol/messages/messages.ts'
import type { WorkloadFolder } from '../workload-folder.ts'
import { GrantError } from '../../../core/disk/granted.ts'
import { BucketError } from '../../../files/buckets/errors.ts'
import { ChangedDatasetError, DataError, isChangedData } from '../../../files/data/errors.ts'
import { isStopping } from '../errors.ts'
import { jobEnd } from '../../../jobs/job-end.ts'
import { changedUrls } from '../../../jobs/snapshot.ts'
import { type Cost, evadesBudget, priceLimit, committedCost } from './budget.ts'
import { ExitStreak, MAX_FAILURES } from './exit-streak.ts'
import { Replica, type ReplicaEnd, type ReplicaOptions, type ReplicaNode } from './replica.ts'
import type { ReplicaSetSetup } from './plan.ts'
import { mayBeStricter } from '../privacy.ts'
import { detailOf, isRuledOut } from './replica-end.ts'
import { ReplicaState } from './state.ts'
import { vacantStages } from './split.ts'
import type { Stage } from '../../../../protocol/fit/split.ts'
import { limitCurrency } from '../../../jobs/fields/limit-unit.ts'
import { paidUnits } from '../../../jobs/prices/units.ts'
import { SEARCH_MS } from '../program-job.ts'

/**
 * An update is rolled back if no provider accepts it for this long after an old replica was stopped to free capacity.
 */
const PLACEMENT_TIMEOUT_MS = 120_000
/** The end causes that imply that the program ran, and so has a log. */
const CAUSES_WITH_LOG: readonly EndCause[] = [EndCause.failed, EndCause.outOfMemory, EndCause.succeeded]
/** How many ended replicas keep their logs and results. */
const KEPT_RESULTS = 20

export interface ReplicaSetOptions extends Pick<ReplicaOptions, 'beforeStop'> {
  node: ReplicaNode
  folder: Pick<WorkloadFolder<ReplicaSetSetup>, 'env' | 'archive' | 'workload'>
  /**
   * The directory for the replicas' logs and results. Each replica has a subdirectory GENERATION-TIME, where TIME is
   * its submission time.
   */
  results: string
  /** Returns the service's current configuration and persisted state. */
  setup: () => ReplicaSetSetup
  /** The desired number of replicas. */
  wanted: () => number
  /** Whether replicas without GPUs share machines even if their job does not request it. */
  isPacked?: boolean
  /** A monotonic clock, in ms. */
  now: () => number
  onChange: () => void
  /** Whether running replicas stay, and new ones wait, while a dataset is missing or has changed. */
  waitsForData?: boolean
  /** Called when the program is considered broken, so that no more replicas of it are started. Never rejects. */
  giveUp: (failure: string) => Promise<void>
}

export class ReplicaSet {
  readonly #options: ReplicaSetOptions
  readonly #detached = new AbortController()
  readonly #replicas = new Map<string, Replica>()
  readonly #streak = new ExitStreak()
  /**
   * Whether providers have accepted replicas before. If so, they are worth waiting for, even if restrictions allow only
   * a few.
   */
  #wasPlaced = false
  /** The reason for the most recent unexpected end of a replica. */
  #lastError = ''
  #failedJob: JobId | undefined
  #starting: Promise<void> | undefined
  #hasDownloadFailed = false
  /** The changed dataset that prevented the last start. */
  #changed: { dataset: string; generation: number } | undefined
  #lacksCapacity = false
  /** Whether an old replica was stopped to free capacity for an update, and no new one has become ready since. */
  #isPaused = false
  /** When that capacity was freed. Undefined if none was, or if the update is being rolled back. */
  #capacityFreedAt: number | undefined
  /** True while the service is being marked as failed, or rolled back to its previous program. */
  #isGivingUp = false
  /** True while replicas are being adopted, so that the remaining ones do not count as missing. */
  #isResuming = false
  /** When the last replica was submitted. It never decreases, even if the clock is set back. */
  #submittedAt = 0

  constructor(options: ReplicaSetOptions) {
    this.#options = options
  }

  get all(): Replica[] {
    return [...this.#replicas.values()]
  }

  /** The replicas that accept requests. Those of an earlier generation do too, until new ones are ready. */
  get ready(): Replica[] {
    return this.all.filter((replica) => isReady(replica) && !this.#violatesPrivacy(replica))
  }

  /**
   * Whether a replica was started with a broader `--only` than the current one, or without a now required `--forget`.
   * It must not receive any more requests.
   */
  #violatesPrivacy(replica: Replica): boolean {
    return mayBeStricter(this.#options.setup().job, replica.job)
  }

  /** The reason for the most recent unexpected end of a replica. Empty if there is none. */
  get trouble(): string {
    return this.all.find(({ unattested }) => unattested !== undefined)?.unattested ?? this.#lastError
  }

  /** The dataset that differs from its pin, so that no replica can start. */
  get changedDataset(): string | undefined {
    return this.#changed?.generation === this.#options.setup().generation ? this.#changed.dataset : undefined
  }

  /** The last replica whose program failed. */
  get failedJob(): JobId | undefined {
    return this.#failedJob
  }

  /**
   * Whether an update is waiting because all matching providers are busy, while the old replicas still serve requests.
   */
  get lacksRoom(): boolean {
    return this.#lacksCapacity
  }

  /** Whether the service is temporarily down because of an update. */
  get isPaused(): boolean {
    return this.#isPaused && this.ready.length === 0
  }

  get costs(): Cost[] {
    const currency = limitCurrency(this.#options.setup().job.needs)
    return this.all.map((replica) => replica.costIn(currency))
  }

  /** Adopts the replicas that were started before this node restarted. */
  resume(): void {
    this.#wasPlaced = true
    this.#isResuming = true
    const { node, results, setup } = this.#options
    for (const { job, output, phase, isStopping: isLeaving } of node.jobs()) {
      if (dirname(output) !== results || phase === 'ended') continue
      const [generation = 0, submittedAt = 0] = basename(output).split('-').map(Number)
      this.#submittedAt = Math.max(this.#submittedAt, submittedAt)
      // Its provider may be gone, and the service would wait for a replica that never loads.
      if (isLeaving === true) continue
      // This job belongs to an earlier service with the same name, and is still shutting down.
      if (submittedAt < setup().openedAt) void node.stop(job).catch(() => {})
      else this.#track(job, generation, { isResumed: true, mostMicro: Infinity })
    }
    this.#isResuming = false
  }

  /** Resets the failure history, because the user has changed the configuration. */
  resetFailures(): void {
    this.#lastError = ''
    this.#streak.reset()
    this.#wasPlaced = false
  }

  /** Stops managing the replicas. Their jobs keep running. */
  async leave(): Promise<void> {
    this.#detached.abort()
    await this.#starting
  }

  /** Stops all replicas. Resolves once the stop has been requested for each job. */
  async end(): Promise<void> {
    const { node } = this.#options
    const stop = async ({ id }: Replica): Promise<void> => await node.stop(id).catch(() => {})
    // A submission in progress can take long, and must not delay the others.
    const known = this.all
    await Promise.all([this.leave(), ...known.map(stop)])
    await Promise.all(this.all.filter((replica) => !known.includes(replica)).map(stop))
  }

  /** Starts a replica if one is missing, and drains those that are surplus. */
  keepUp(): void {
    const { setup, wanted: desiredCount } = this.#options
    const { generation, failure, replicas, job, budgetMicroPerHour } = setup()
    if (this.#detached.signal.aborted || this.#isResuming || this.#isGivingUp || failure !== undefined) return
    for (const replica of this.all)
      if (this.#violatesPrivacy(replica) || evadesBudget(setup(), replica.billing)) void replica.leave()
    const wanted = desiredCount()
    const retained = busyFirst(this.all.filter(({ state }) => state !== ReplicaState.leaving))
    const isOld = (replica: Replica): boolean => replica.generation !== generation || replica.isExpiring
    const old = retained.filter(isOld)
    const current = retained.filter((replica) => !isOld(replica) && !replica.isUnreachable)
    this.#streak.observe(current)
    // Old replicas serve until new ones take over. But one that never became ready is dropped now, because it may hold
    // the only GPU that a new one can get.
    const needed = wanted - current.filter(isReady).length
    if (this.#freeCapacity(old, current)) return
    const replaced = old.filter((replica, index) => index >= needed || replica.wasNeverReady)
    // With autoscaling, the desired count changes often, so only idle replicas are removed and long requests are not
    // cut off.
    const surplus = current.slice(wanted).filter(({ load }) => typeof replicas === 'number' || load.inFlightCount === 0)
    for (const replica of [...surplus, ...replaced]) void replica.leave()
    // An update replaces one replica at a time, so that a broken program causes no downtime and few extra GPUs are
    // needed.
    const mustWait = old.length > 0 && !current.every(isReady)
    if (current.length >= wanted || mustWait || this.#starting !== undefined) return
    const limit = priceLimit(budgetMicroPerHour, this.costs, job.needs)
    if (limit !== undefined) this.#starting = this.#startOne(limit)
    // The budget does not cover a new replica in addition to all the old ones.
    else if (retained.length === this.#replicas.size && committedCost(this.costs) < Infinity) void old.at(-1)?.leave()
  }

  /**
   * Stops an old replica if providers lack the capacity to run a new one beside it, and the user allows downtime. The
   * waiting new replica is stopped too, because by now it retries busy providers only once a minute.
   * @returns whether the next replica must wait until they have stopped
   */
  #freeCapacity(old: readonly Replica[], current: readonly Replica[]): boolean {
    const { setup, now, onChange } = this.#options
    const { generation, mayPause = false } = setup()
    const servingOld = old.filter((replica) => replica.generation !== generation && isReady(replica))
    const startingNew = current.filter((replica) => !isReady(replica))
    const isAnyDraining = this.all.some(({ state }) => state === ReplicaState.leaving)
    const lackedCapacity = this.#lacksCapacity
    const isWaitOver = servingOld.length === 0 || startingNew.some(({ isPlaced }) => isPlaced)
    this.#lacksCapacity =
      !isWaitOver && (lackedCapacity || startingNew.some(({ isWaitingForCapacity: isWaiting }) => isWaiting))
    if (this.#lacksCapacity !== lackedCapacity) onChange()
    if (!isAnyDraining && startingNew.length === 0 && current.length > 0) this.#isPaused = false
    const last = servingOld.at(-1)
    if (this.#lacksCapacity && mayPause && last !== undefined) {
      this.#lacksCapacity = false
      this.#isPaused = true
      this.#capacityFreedAt = now()
      for (const replica of [...startingNew, last]) void replica.leave()
      return true
    }
    if (!this.#isPaused) return false
    if (isAnyDraining || startingNew.some(({ isPlaced }) => isPlaced)) this.#capacityFreedAt &&= now()
    else if (this.#capacityFreedAt !== undefined && now() - this.#capacityFreedAt > PLACEMENT_TIMEOUT_MS)
      void this.#giveUp('no provider has accepted it since the previous replica was stopped to make room')
    return isAnyDraining
  }

  async #startOne(maxPriceMicroPerGpuHour: number): Promise<void> {
    const { signal } = this.#detached
    const startedGeneration = this.#options.setup().generation
    try {
      if (this.#streak.backoffMs > 0) await delay(this.#streak.backoffMs, undefined, { signal })
      await this.#refuseChangedUrls()
      const { node, folder, results, setup, isPacked = false } = this.#options
      const plan = setup()
      const { name, job, generation, port, openedAt } = plan
      const env = { ...(await folder.env()) }
      // The workers of a map also run as replicas. A worker uses PORT itself, and passes the user's value on to the
      // pieces.
      if (env['PORT'] !== undefined) env['SWARM_GIVEN_PORT'] = env['PORT']
      env['PORT'] = String(port)
      signal.throwIfAborted()
      this.#submittedAt = Math.max(this.#submittedAt + 1, openedAt, Date.now())
      const submitted = await node.submit({
        ...job,
        needs: {
          ...job.needs,
          maxPriceMicroPerGpuHour,
          ...(job.needs.divisible !== true && { isService: true }),
          ...(isPacked && job.needs.gpus === undefined ? { packed: true } : {})
        },
        ...(job.split && { earlierStages: this.#vacantStages() }),
        origin: { ...job.origin, isReplica: true },
        name,
        env,
        source: { archive: folder.archive },
        output: join(results, `${generation}-${this.#submittedAt}`),
        waitMs: SEARCH_MS
      })
      this.#changed = undefined
      const mostMicro = maxPriceMicroPerGpuHour * paidUnits(job.needs)
      this.#track(submitted.job, generation, { isResumed: false, mostMicro, plan })
      await this.#removeOldResults()
    } catch (error) {
      if (isStopping(error)) this.#detached.abort()
      if (!signal.aborted) await this.#onSubmitError(error as Error, startedGeneration)
    }
    this.#starting = undefined
    if (!signal.aborted) this.#options.onChange()
  }

  /** For a model that is split over providers: an earlier layer assignment whose providers are unused now. */
  #vacantStages(): Stage[] | undefined {
    const { node, results } = this.#options
    const jobs = node.jobs().filter(({ output }) => dirname(output) === results)
    const retained = this.all.flatMap(({ id, state, isUnreachable: isMissing }) =>
      state === ReplicaState.leaving || isMissing ? [] : id
    )
    return vacantStages(jobs, retained)
  }

  async #removeOldResults(): Promise<void> {
    const { node, results } = this.#options
    const inUse = new Set(node.jobs().flatMap(({ output, phase }) => (phase === 'ended' ? [] : basename(output))))
    const ended = (await readdir(results).catch(() => [])).filter((folder) => !inUse.has(folder))
    const timeOf = (folder: string): number => Number(folder.split('-')[1])
    const old = ended.toSorted((a, b) => timeOf(b) - timeOf(a)).slice(KEPT_RESULTS)
    for (const folder of old) await rm(join(results, folder), { recursive: true, force: true }).catch(() => {})
  }

  #track(
    job: string,
    generation: number,
    details: Pick<ReplicaOptions, 'isResumed' | 'mostMicro'> & { plan?: ReplicaSetSetup }
  ): void {
    const { node, folder, now, setup, onChange, beforeStop } = this.#options
    const plans = [setup(), ...(setup().earlier ?? [])]
    const plan = plans.find((one) => one.generation === generation) ?? setup()
    node.costs.add(job, [folder.workload, ...(plan.job.origin?.partOf ?? [])])
    const replica = new Replica({ node, job, generation, plan, now, onChange, beforeStop, ...details })
    this.#replicas.set(job, replica)
    void replica
      .run(this.#detached.signal)
      .catch((error: unknown): ReplicaEnd => {
        // The node shuts down before its services are closed.
        if (isStopping(error)) this.#detached.abort()
        return { outcome: undefined, reason: (error as Error).message }
      })
      .then(async (end) => {
        if (this.#detached.signal.aborted) return
        this.#replicas.delete(job)
        await this.#onEnded(replica, end)
        onChange()
      })
  }

  async #onEnded(replica: Replica, end: ReplicaEnd): Promise<void> {
    const { outcome, reason } = end
    const streak = this.#streak
    if (replica.state === ReplicaState.leaving && reason === '') {
      // With scale to zero, a good replica may never live long enough to count as stable.
      if (replica.hasBeenReady) streak.reset()
      return
    }
    const exit = { others: this.all, wasReady: replica.hasBeenReady }
    // A new dataset restriction or a lost attestation stops many replicas at once. Their program has not failed.
    if (replica.unattested !== undefined || (outcome?.cause === EndCause.stopped && reason === '')) {
      this.#wasPlaced ||= replica.unattested !== undefined
      this.#lastError = detailOf(end, replica.job)
      return streak.add(exit, streak.exits || 1)
    }
    this.#wasPlaced ||= replica.hasBeenReady || this.#options.setup().hasAnswered === true
    const hasLog = reason !== '' || (outcome !== undefined && CAUSES_WITH_LOG.includes(outcome.cause))
    const detail = `${detailOf(end, replica.job)}${hasLog ? ` (\`swarm job logs ${replica.id}\` shows its full output)` : ''}`
    this.#lastError = detail
    const isProgramsFault = reason !== '' || outcome === undefined || !['lost', 'unplaced'].includes(jobEnd(outcome))
    if (isProgramsFault) this.#failedJob = replica.id
    if (outcome?.cause === EndCause.dataFailed && this.#options.waitsForData === true) {
      this.#hasDownloadFailed = true
      if (streak.coversDownload(replica)) return
      streak.add({ ...exit, isDownload: true })
      // Each try takes a lease, which may be billed. That is worth it only while the service is up.
      if (!this.#waitsForData || this.ready.length === 0) await this.#onFailure(detail, 'could not download their data')
    } else if (replica.hasBeenReady) {
      // A crash loop, in which replicas become ready and soon exit, increases the backoff.
      streak.add(exit, isProgramsFault && !replica.isStable ? streak.exits + 1 : 0)
      streak.failures = 0
    } else {
      streak.add(exit)
      if (isProgramsFault) return await this.#onFailure(detail)
      const isAnyPlaced = this.all.some((other) => other.isPlaced && other.generation === replica.generation)
      if (isRuledOut(end) && !this.#wasPlaced && !isAnyPlaced && streak.exits >= MAX_FAILURES)
        await this.#giveUp(
          `no allowed provider accepts it: ${detail}. Check that one is online and fits, then run the command again`
        )
    }
  }

  /** A service that has worked keeps its replicas and tries again, since its files may just be being replaced. */
  get #waitsForData(): boolean {
    return this.#options.waitsForData === true && this.#options.setup().hasAnswered === true
  }

  /**
   * Lists buckets and URLs only after a failed download, because doing so for each replica would delay every start.
   * @throws ChangedDatasetError
   */
  async #refuseChangedUrls(): Promise<void> {
    if (!this.#hasDownloadFailed) return
    const [dataset] = await changedUrls(this.#options.node, this.#options.setup().job)
    if (dataset !== undefined) throw new ChangedDatasetError(dataset, 'it has changed since the submission')
    this.#hasDownloadFailed = false
  }

  /** Handles a failed submission. A dataset that has changed or is missing is not the program's fault. */
  async #onSubmitError(error: Error, generation: number): Promise<void> {
    const mayRetry = this.#waitsForData && [DataError, GrantError, BucketError].some((kind) => error instanceof kind)
    this.#streak.add({ others: this.all })
    if (!mayRetry && !isChangedData(error)) return await this.#onFailure(error.message)
    // An update may have brought the new data meanwhile.
    if (generation !== this.#options.setup().generation) return
    if (error instanceof ChangedDatasetError) this.#changed = { dataset: error.dataset, generation }
    this.#lastError = error.message
    // Without a replica, requests should get the reason at once, instead of waiting for the old files to return.
    if (!mayRetry || (isChangedData(error) && this.#replicas.size === 0)) await this.#giveUp(error.message)
  }

  async #onFailure(detail: string, what = 'exited before becoming ready'): Promise<void> {
    this.#lastError = detail
    this.#streak.failures += 1
    // Roll back immediately: requests are waiting, and the previous program is known to work.
    if (this.isPaused && this.#capacityFreedAt !== undefined)
      return await this.#giveUp(`it exited before becoming ready: ${detail}`)
    if (this.#streak.failures < MAX_FAILURES) return
    await this.#giveUp(`${MAX_FAILURES} replicas in a row ${what}; the last one: ${detail}`)
  }

  async #giveUp(failure: string): Promise<void> {
    this.#isGivingUp = true
    this.#capacityFreedAt = undefined
    await this.#options.giveUp(failure)
    this.#isGivingUp = false
  }
}

/**
 * Sorts busy replicas before idle, loading and queued ones, so that the last ones are the cheapest to remove.
 */
export function busyFirst(replicas: readonly Replica[]): Replica[] {
  return replicas.toSorted(
    (a, b) =>
      Number(isReady(b)) - Number(isReady(a)) ||
      b.load.inFlightCount - a.load.inFlightCount ||
      Number(b.isPlaced) - Number(a.isPlaced)
  )
}

function isReady({ state }: Replica): boolean {
  return state === ReplicaState.ready
}
