/** The replicas of one service: starts those that are missing, and replaces those of an earlier program one by one. */
import { readdir, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { EndCause, type JobId } from '../../../../protocol/messages/messages.ts'
import type { WorkloadFolder } from '../workload-folder.ts'
import { isChangedData } from '../../../files/data/errors.ts'
import { isStopping } from '../errors.ts'
import { jobEnd } from '../../../jobs/job-end.ts'
import { type Cost, evadesBudget, priceLimit, spent } from './budget.ts'
import { Replica, type ReplicaEnd, type ReplicaOptions, type ReplicaNode } from './replica.ts'
import type { ReplicaSetSetup } from './plan.ts'
import { mayBeStricter } from '../privacy.ts'
import { detailOf, isRuledOut } from './replica-end.ts'
import { ReplicaState } from './state.ts'
import { vacantStages } from './split.ts'
import type { Stage } from '../../../../protocol/fit/split.ts'
import { limitCurrency } from '../../../jobs/fields/limit-unit.ts'
import { paidUnits } from '../../../jobs/prices/units.ts'

/** How long a job searches by itself while all providers are busy. */
const WAIT_MS = 5 * 60_000
/** After so many replicas in a row that never answered, the program is taken to be wrong. */
const MAX_FAILURES = 3
/** Pause before the next replica after one has failed. It doubles up to the second value. */
const PAUSE_MS = 1_000
const MAX_PAUSE_MS = 60_000
/** If no provider takes a changed program for this long after the earlier one has ended for it, that one comes back. */
const PLACE_MS = 120_000
/** Ends of programs that ran. */
const HAS_LOG: readonly EndCause[] = [EndCause.failed, EndCause.outOfMemory, EndCause.succeeded]
/** Logs and results of so many ended replicas are kept. */
const KEPT_RESULTS = 20

export interface ReplicaSetOptions extends Pick<ReplicaOptions, 'beforeStop'> {
  node: ReplicaNode
  folder: Pick<WorkloadFolder<ReplicaSetSetup>, 'env' | 'archive' | 'workload'>
  /** Folder with a folder for the log and the results of each replica: GENERATION-TIME, the time when it was submitted. */
  results: string
  setup: () => ReplicaSetSetup
  /** How many replicas there should be. */
  wanted: () => number
  /** Whether replicas without GPUs share machines even if their job does not say so. */
  isPacked?: boolean
  /** Monotonic, ms. */
  now: () => number
  onChange: () => void
  /** The program is wrong, so no more replicas of it are started. Never rejects. */
  giveUp: (failure: string) => Promise<void>
}

export class ReplicaSet {
  readonly #options: ReplicaSetOptions
  readonly #left = new AbortController()
  readonly #replicas = new Map<string, Replica>()
  /** Replicas in a row that ended early: of all causes, and by their program's fault before they answered. */
  #ends = 0
  #failures = 0
  /** Whether providers have taken replicas before. Then they are worth waiting for, even if rules allow only a few. */
  #wasPlaced = false
  /** Why the last replica ended that was not asked to. */
  #trouble = ''
  #failedJob: JobId | undefined
  #starting: Promise<void> | undefined
  #lacksRoom = false
  /** Whether a replica of the earlier program has ended for a changed one, and no new one has answered since. */
  #isPaused = false
  /** Since when the changed program has had that room. Undefined if it is not paused for one, or the earlier one comes back. */
  #roomSince: number | undefined
  /** While the service is given up, or goes back to its earlier program. */
  #isGivingUp = false
  /** When the last replica was submitted. It never goes back, even if the clock does. */
  #submittedAt = 0

  constructor(options: ReplicaSetOptions) {
    this.#options = options
  }

  get all(): Replica[] {
    return [...this.#replicas.values()]
  }

  /** Those that take requests. Replicas of an earlier program do too, until new ones are ready. */
  get ready(): Replica[] {
    return this.all.filter((replica) => isReady(replica) && !this.#isTooOpen(replica))
  }

  /** Whether it was started under a wider `--only`, or without `--forget`. It must not see another request. */
  #isTooOpen(replica: Replica): boolean {
    return mayBeStricter(this.#options.setup().job, replica.job)
  }

  get trouble(): string {
    return this.#trouble
  }

  /** The last replica whose program failed. */
  get failedJob(): JobId | undefined {
    return this.#failedJob
  }

  /** Whether a changed program waits because all providers that fit are busy, and the earlier one still answers. */
  get lacksRoom(): boolean {
    return this.#lacksRoom
  }

  /** Whether nothing answers for a while because the program is being changed. */
  get isPaused(): boolean {
    return this.#isPaused && this.ready.length === 0
  }

  get costs(): Cost[] {
    const currency = limitCurrency(this.#options.setup().job.needs)
    return this.all.map((replica) => replica.costIn(currency))
  }

  /** Finds the replicas that an earlier life of this node has left. */
  resume(): void {
    this.#wasPlaced = true
    const { node, results, setup } = this.#options
    for (const { job, output, phase } of node.jobs()) {
      if (dirname(output) !== results || phase === 'ended') continue
      const [generation = 0, submittedAt = 0] = basename(output).split('-').map(Number)
      this.#submittedAt = Math.max(this.#submittedAt, submittedAt)
      // An earlier service had the same name, and its last jobs are still ending.
      if (submittedAt < setup().openedAt) void node.stop(job).catch(() => {})
      else this.#follow(job, generation, { isResumed: true, mostMicro: Infinity })
    }
  }

  /** Forgets what went wrong, because the user has changed something. */
  forgive(): void {
    this.#trouble = ''
    this.#ends = 0
    this.#failures = 0
    this.#wasPlaced = false
  }

  /** No longer looks after the replicas. Their jobs go on. */
  async leave(): Promise<void> {
    this.#left.abort()
    await this.#starting
  }

  /** Ends all replicas, and resolves when their jobs are asked to end. */
  async end(): Promise<void> {
    await this.leave()
    const { node } = this.#options
    await Promise.all(this.all.map(async ({ id }) => await node.stop(id).catch(() => {})))
  }

  /** Starts a replica if one is missing, and lets those go that are too many. */
  keepUp(): void {
    const { setup, wanted: count } = this.#options
    const { generation, failure, replicas, job, budgetMicroPerHour } = setup()
    if (this.#left.signal.aborted || this.#isGivingUp || failure !== undefined) return
    for (const replica of this.all)
      if (this.#isTooOpen(replica) || evadesBudget(setup(), replica.billing)) void replica.leave()
    const wanted = count()
    const staying = busyFirst(this.all.filter(({ state }) => state !== ReplicaState.leaving))
    const isOld = (replica: Replica): boolean => replica.generation !== generation || replica.isExpiring
    const old = staying.filter(isOld)
    const fresh = staying.filter((replica) => !isOld(replica) && !replica.isMissing)
    // Old ones answer until new ones take over. Those that never did may hold the only GPU that a new one can get.
    const needed = wanted - fresh.filter(isReady).length
    if (this.#makeRoom(old, fresh)) return
    const replaced = old.filter((replica, at) => at >= needed || replica.isUnproven)
    // A number that follows demand changes often, so requests that take long are left alone.
    const surplus = fresh.slice(wanted).filter(({ load }) => typeof replicas === 'number' || load.underWay === 0)
    for (const replica of [...surplus, ...replaced]) void replica.leave()
    // A changed program replaces one replica at a time. So a fault in it costs no service, and few GPUs are needed at once.
    const mustWait = old.length > 0 && !fresh.every(isReady)
    if (fresh.length >= wanted || mustWait || this.#starting !== undefined) return
    const limit = priceLimit(budgetMicroPerHour, this.costs, job.needs)
    if (limit !== undefined) this.#starting = this.#startOne(limit)
    // The budget has no room for a new one beside all old ones.
    else if (staying.length === this.#replicas.size && spent(this.costs) < Infinity) void old.at(-1)?.leave()
  }

  /**
   * Ends a replica of the earlier program if there is no room for one of the changed program beside it, and the user allows the
   * pause. The waiting replica goes too: by now it asks busy providers only once a minute.
   * @returns whether the next replica has to wait for that
   */
  #makeRoom(old: readonly Replica[], fresh: readonly Replica[]): boolean {
    const { setup, now, onChange } = this.#options
    const { generation, mayPause = false } = setup()
    const answering = old.filter((replica) => replica.generation !== generation && isReady(replica))
    const coming = fresh.filter((replica) => !isReady(replica))
    const isEnding = this.all.some(({ state }) => state === ReplicaState.leaving)
    const before = this.#lacksRoom
    const isOver = answering.length === 0 || coming.some(({ isPlaced }) => isPlaced)
    this.#lacksRoom = !isOver && (before || coming.some(({ isCrowdedOut }) => isCrowdedOut))
    if (this.#lacksRoom !== before) onChange()
    if (!isEnding && coming.length === 0 && fresh.length > 0) this.#isPaused = false
    const last = answering.at(-1)
    if (this.#lacksRoom && mayPause && last !== undefined) {
      this.#lacksRoom = false
      this.#isPaused = true
      this.#roomSince = now()
      for (const replica of [...coming, last]) void replica.leave()
      return true
    }
    if (!this.#isPaused) return false
    if (isEnding || coming.some(({ isPlaced }) => isPlaced)) this.#roomSince &&= now()
    else if (this.#roomSince !== undefined && now() - this.#roomSince > PLACE_MS)
      void this.#giveUp('no provider has accepted it since the previous replica was stopped to make room')
    return isEnding
  }

  async #startOne(maxPriceMicroPerGpuHour: number): Promise<void> {
    const { signal } = this.#left
    try {
      if (this.#ends > 0) await delay(Math.min(MAX_PAUSE_MS, PAUSE_MS * 2 ** (this.#ends - 1)), undefined, { signal })
      const { node, folder, results, setup, isPacked = false } = this.#options
      const plan = setup()
      const { name, job, generation, port, openedAt } = plan
      const env = { ...(await folder.env()) }
      // A map's worker takes PORT for itself, and hands the user's value on to the pieces.
      if (env['PORT'] !== undefined) env['SWARM_GIVEN_PORT'] = env['PORT']
      env['PORT'] = String(port)
      signal.throwIfAborted()
      this.#submittedAt = Math.max(this.#submittedAt + 1, openedAt, Date.now())
      const submitted = await node.submit({
        ...job,
        needs: {
          ...job.needs,
          maxPriceMicroPerGpuHour,
          ...(isPacked && job.needs.gpus === undefined ? { packed: true } : {})
        },
        ...(job.split && { earlierStages: this.#vacantStages() }),
        origin: { ...job.origin, isReplica: true },
        name,
        env,
        source: { archive: folder.archive },
        output: join(results, `${generation}-${this.#submittedAt}`),
        waitMs: WAIT_MS
      })
      const mostMicro = maxPriceMicroPerGpuHour * paidUnits(job.needs)
      this.#follow(submitted.job, generation, { isResumed: false, mostMicro, plan })
      await this.#removeOldResults()
    } catch (error) {
      if (isStopping(error)) this.#left.abort()
      if (!signal.aborted) await this.#onRefusal(error as Error)
    }
    this.#starting = undefined
    if (!signal.aborted) this.#options.onChange()
  }

  #vacantStages(): Stage[] | undefined {
    const { node, results } = this.#options
    const jobs = node.jobs().filter(({ output }) => dirname(output) === results)
    const staying = this.all.flatMap(({ id, state, isMissing }) =>
      state === ReplicaState.leaving || isMissing ? [] : id
    )
    return vacantStages(jobs, staying)
  }

  async #removeOldResults(): Promise<void> {
    const { node, results } = this.#options
    const inUse = new Set(node.jobs().flatMap(({ output, phase }) => (phase === 'ended' ? [] : basename(output))))
    const ended = (await readdir(results).catch(() => [])).filter((folder) => !inUse.has(folder))
    const timeOf = (folder: string): number => Number(folder.split('-')[1])
    const old = ended.toSorted((a, b) => timeOf(b) - timeOf(a)).slice(KEPT_RESULTS)
    for (const folder of old) await rm(join(results, folder), { recursive: true, force: true }).catch(() => {})
  }

  #follow(
    job: string,
    generation: number,
    known: Pick<ReplicaOptions, 'isResumed' | 'mostMicro'> & { plan?: ReplicaSetSetup }
  ): void {
    const { node, folder, now, setup, onChange, beforeStop } = this.#options
    const plans = [setup(), ...(setup().earlier ?? [])]
    const plan = plans.find((one) => one.generation === generation) ?? setup()
    node.costs.add(job, [folder.workload, ...(plan.job.origin?.partOf ?? [])])
    const replica = new Replica({ node, job, generation, plan, now, onChange, beforeStop, ...known })
    this.#replicas.set(job, replica)
    void replica
      .run(this.#left.signal)
      .catch((error: unknown): ReplicaEnd => {
        // The node ends before its services are closed.
        if (isStopping(error)) this.#left.abort()
        return { outcome: undefined, reason: (error as Error).message }
      })
      .then(async (end) => {
        if (this.#left.signal.aborted) return
        this.#replicas.delete(job)
        await this.#onEnded(replica, end)
        onChange()
      })
  }

  async #onEnded(replica: Replica, end: ReplicaEnd): Promise<void> {
    const { outcome, reason } = end
    if (replica.state === ReplicaState.leaving && reason === '') return
    // A new rule of a dataset stops many replicas at once, which says nothing about their program.
    if (outcome?.cause === EndCause.stopped && reason === '') {
      this.#trouble = detailOf(end, replica.job)
      this.#ends ||= 1
      return
    }
    this.#wasPlaced ||= replica.hasAnswered || this.#options.setup().hasAnswered === true
    const hasLog = reason !== '' || (outcome !== undefined && HAS_LOG.includes(outcome.cause))
    const detail = `${detailOf(end, replica.job)}${hasLog ? ` (\`swarm job logs ${replica.id}\` shows its full output)` : ''}`
    this.#trouble = detail
    const isProgramsFault = reason !== '' || outcome === undefined || !['lost', 'unplaced'].includes(jobEnd(outcome))
    if (isProgramsFault) this.#failedJob = replica.id
    if (replica.hasAnswered) {
      this.#failures = 0
      // One that answers and soon ends, again and again, gets longer and longer pauses.
      this.#ends = isProgramsFault && !replica.isProven ? this.#ends + 1 : 0
    } else if (isProgramsFault) await this.#onFailure(detail)
    else {
      this.#ends += 1
      const isTaken = this.all.some((other) => other.isPlaced && other.generation === replica.generation)
      if (isRuledOut(end) && !this.#wasPlaced && !isTaken && this.#ends >= MAX_FAILURES)
        await this.#giveUp(
          `no allowed provider accepts it: ${detail}. Check that one is online and fits, then run the command again`
        )
    }
  }

  /** A pinned dataset that has changed is not the program's fault, and would stop the next replica too. */
  async #onRefusal(error: Error): Promise<void> {
    if (!isChangedData(error)) return await this.#onFailure(error.message)
    this.#trouble = error.message
    this.#ends += 1
    await this.#giveUp(error.message)
  }

  async #onFailure(detail: string): Promise<void> {
    this.#trouble = detail
    this.#ends += 1
    this.#failures += 1
    // Requests wait, and the earlier program is known to run.
    if (this.isPaused && this.#roomSince !== undefined)
      return await this.#giveUp(`it exited before becoming ready: ${detail}`)
    if (this.#failures < MAX_FAILURES) return
    await this.#giveUp(`${MAX_FAILURES} replicas in a row exited before becoming ready; the last one: ${detail}`)
  }

  async #giveUp(failure: string): Promise<void> {
    this.#isGivingUp = true
    this.#roomSince = undefined
    await this.#options.giveUp(failure)
    this.#isGivingUp = false
  }
}

/** Ready ones first, and of these the ones with the most requests: the last ones are missed least. */
function busyFirst(replicas: readonly Replica[]): Replica[] {
  return replicas.toSorted((a, b) => Number(isReady(b)) - Number(isReady(a)) || b.load.underWay - a.load.underWay)
}

function isReady({ state }: Replica): boolean {
  return state === ReplicaState.ready
}
