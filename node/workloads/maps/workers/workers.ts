/** The jobs that run a map's pieces. They are managed as a replica set, like a service's replicas. */
import { join, posix } from 'node:path'
import { EndCause, type JobId, type PeerId } from '../../../../protocol/messages/messages.ts'
import { Yielding } from '../../../../protocol/map/yielding.ts'
import type { Dispatcher } from '../../../../protocol/map/dispatcher.ts'
import type { WorkloadFolder } from '../../base/workload-folder.ts'
import { withSlurm } from '../../../../protocol/fit/features.ts'
import { modelWarnings, packageWarnings } from '../../../jobs/package-changes.ts'
import { markedAsWorker } from '../../../lease/image/map-worker.ts'
import { isDirect } from '../../../network/direct.ts'
import { knownJob } from '../../base/program-job.ts'
import { withoutDefaultVolume } from '../../../lease/volumes/spec.ts'
import { waitingText } from '../../base/waiting-text.ts'
import type { InFlightRequest } from '../../base/replicas/load.ts'
import type { Replica, ReplicaNode } from '../../base/replicas/replica.ts'
import { ReplicaSet } from '../../base/replicas/replica-set.ts'
import type { ReplicaSetSetup } from '../../base/replicas/plan.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { INPUT_LIST, type MapSetup, type WorkerView } from '../setup.ts'
import { type DownloadedResult, WorkerLink, type WorkerLinkOptions } from './worker-link.ts'
import { ReplicaState } from '../../base/replicas/state.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'
import type { Billing } from '../../base/replicas/budget.ts'
import { JobPhase, type JobSubmission, type JobView } from '../../../jobs/job.ts'
import { imposedLimit } from '../../../jobs/running/imposed-limit.ts'

/** The worker's port inside the sandbox. Other programs rarely use it. */
const PORT = 20_070
/** The startup timeout. A worker only has to start Python. */
const STARTUP_TIMEOUT_MS = 120_000
/** How long pieces are held back after a node restart for a worker that has not reported. */
const REPORT_WAIT_MS = 60_000
const CRASHED_JOB_REASON = 'it crashed the worker job that ran it, perhaps because it needs more than --memory'
const WRONG_RESULTS_REASON = 'its results were wrong'
/** The map fails after this many consecutive workers were dropped. */
const MAX_DROPPED_WORKERS = 3

/** The worker's files lie at the root of the upload. */
function workerCommand({ image, repository }: Pick<JobSubmission, 'image' | 'repository'>): string[] {
  const command = ['python3', posix.relative(`/${repository?.subdir ?? ''}`, '/_swarm_map.py')]
  return image === undefined ? command : markedAsWorker(command)
}

/** The properties of a provider that matter for result checks. */
export interface Origin {
  provider: string
  /** Its network prefix, such as an IPv4 /16, or '' if unknown. */
  place: string
  /** The model of its GPUs, or ''. */
  model: string
}

/** The part of a node that maps use. */
export type MapNode = ReplicaNode & Pick<SwarmNode, 'peers' | 'foundWrong' | 'contestedLease' | 'logs' | 'findJob'>

export interface WorkersOptions
  extends Pick<
    WorkerLinkOptions,
    'list' | 'arriving' | 'isWanted' | 'onNoInput' | 'onWarning' | 'onMissing' | 'onLoopProblem'
  > {
  /** Called with a warning when a worker is dropped. Other workers take over its pieces. */
  onDropped: (warning: string) => void
  node: MapNode
  folder: WorkloadFolder<MapSetup>
  /** The directory with one log subdirectory per job. */
  logs: string
  setup: MapSetup
  /** The paths to which the map writes its results. */
  resultPaths: string[]
  dispatcher: Dispatcher
  /** The desired number of workers. */
  wanted: () => number
  /** Resolves once the results are on disk. */
  onAnswers: (from: { job: JobId; provider: string }, answers: DownloadedResult[]) => Promise<void>
  /** Whether this provider was found to return wrong results. */
  isWrong: (provider: string) => boolean
  /** Called when a piece is marked as failed because its worker was lost while running it. */
  onLost: (piece: number, provider: string, reason: string) => void
  onChange: () => void
  /** Fails the whole map. */
  giveUp: (reason: string) => Promise<void>
  /** A monotonic clock, in ms. */
  now: () => number
}

interface ConnectedWorker {
  link: WorkerLink
  replica: Replica
  provider: string
  disconnect: AbortController
  done: number
  hasAnswered: boolean
  /** A dummy in-flight request, which keeps the job from being stopped while it has pieces. */
  inFlight: InFlightRequest | undefined
}

export class Workers {
  readonly #options: WorkersOptions
  readonly #replicas: ReplicaSet
  readonly #yielding: Yielding
  /** Provider names, keyed by peer ID. */
  readonly #names = new Map<PeerId, string>()
  readonly #linked = new Map<JobId, ConnectedWorker>()
  /** Jobs from before a node restart that have not yet reported their pieces and delivered their results. */
  readonly #resumedJobs = new Set<JobId>()
  #resumedAt = 0
  /** All jobs whose workers have run. */
  readonly #started = new Set<JobId>()
  /** The workers that the dispatcher had when pieces were last assigned. */
  #joined = new Set<JobId>()
  /** The number of workers dropped since the last result. */
  #droppedInARow = 0

  constructor(options: WorkersOptions) {
    const { node, folder, logs, wanted, now, onChange, giveUp } = options
    this.#options = options
    const setup = asReplicaSet(options)
    this.#yielding = new Yielding(setup.job.needs.gpus?.count ?? 1)
    this.#replicas = new ReplicaSet({
      node,
      folder,
      results: logs,
      wanted: () =>
        Math.min(wanted(), this.#yielding.mayGrow(now()) ? Infinity : this.#replicas.all.filter(isActive).length),
      now,
      onChange,
      giveUp,
      setup: () => setup,
      beforeStop: async (job) => await this.#linked.get(job)?.link.endLoop()
    })
  }

  /** The reason for the most recent unexpected end of a job. */
  get trouble(): string {
    return this.#replicas.trouble
  }

  /** Why this node cannot store results at the moment, or ''. */
  get storeError(): string {
    return [...this.#linked.values()].find(({ link }) => link.trouble !== '')?.link.trouble ?? ''
  }

  /** The number of workers that have a provider. */
  get placed(): number {
    return this.#replicas.all.filter(({ isPlaced, state }) => isPlaced || state === ReplicaState.ready).length
  }

  /** The prices of all running jobs. */
  get billing(): Billing[] {
    return this.#replicas.all.flatMap(({ billing = [] }) => billing)
  }

  /** Whether a worker is waiting because all providers are busy. */
  get isCrowded(): boolean {
    return this.#replicas.all.some(({ isWaitingForCapacity: isWaiting }) => isWaiting)
  }

  /** What the map waits for while no worker has a provider, or ''. */
  get waitsFor(): string {
    const { node, setup } = this.#options
    if (this.placed > 0) return ''
    const texts = this.#replicas.all.map(({ id }) => waitingText(setup.job, knownJob(node, id), () => node.jobs()))
    return texts.find((text) => text !== '') ?? ''
  }

  get views(): WorkerView[] {
    return this.#replicas.all.map(({ id, view }) => ({
      job: id,
      provider: view.providers[0] ?? '',
      state: view.state,
      done: this.#linked.get(id)?.done ?? 0
    }))
  }

  /** The providers that are running pieces. */
  get origins(): Origin[] {
    const peers = this.#options.node.peers()
    return [...this.#linked].map(([job, { provider }]) => {
      const [member] = this.#options.node.job(job).members
      const addrs = peers.find(({ peer }) => peer === member?.peer)?.addrs ?? []
      return { provider, place: networkPrefixOf(addrs), model: member?.units[0]?.model ?? '' }
    })
  }

  /** Stops the jobs on a provider that returned wrong results. From now on, this node ranks that provider last. */
  dismiss(provider: string): void {
    const { node } = this.#options
    for (const linked of this.#linked.values()) {
      if (linked.provider !== provider) continue
      for (const { peer } of node.job(linked.replica.id).members) node.foundWrong(peer)
      this.#unlink(linked)
      void linked.replica.leave(WRONG_RESULTS_REASON)
    }
  }

  /** Adopts the jobs that were started before this node restarted. */
  resume(): void {
    this.#replicas.resume()
    this.#resumedAt = this.#options.now()
    for (const { id } of this.#replicas.all) this.#resumedJobs.add(id)
  }

  /** Starts and stops jobs as needed, and assigns each its next pieces. */
  reconcile(): void {
    this.#replicas.keepUp()
    const { dispatcher, now } = this.#options
    for (const replica of this.#replicas.ready) if (!this.#linked.has(replica.id)) this.#link(replica)
    for (const linked of this.#linked.values()) {
      if (!this.#replicas.all.includes(linked.replica) || linked.replica.unattested !== undefined) this.#unlink(linked)
      else if (linked.replica.state === ReplicaState.leaving) dispatcher.drain(linked.replica.id)
    }
    for (const { worker, pieces } of dispatcher.cancelFinished()) this.#linked.get(worker)?.link.drop(pieces)
    const paused = this.#awaitsResumedJobs() ? dispatcher.workers : this.#returnWorkers()
    for (const { worker, pieces } of dispatcher.assignPieces(now(), paused))
      this.#linked.get(worker)?.link.assign(pieces)
    for (const linked of this.#linked.values()) this.#updateInFlight(linked)
  }

  /**
   * Ends the programs' loops over `swarm.pieces()`. If a worker is stopped before the map ends, its loop is ended just
   * before its job.
   */
  async endLoops(): Promise<void> {
    await Promise.all([...this.#linked.values()].map(async ({ link }) => await link.endLoop()))
  }

  async warnings(): Promise<string[]> {
    const { node } = this.#options
    return [...(await packageWarnings(node, this.#started)), ...(await modelWarnings(node, this.#started))]
  }

  /** Stops managing the jobs, which keep running. */
  async leave(): Promise<void> {
    for (const { disconnect: disconnectController } of this.#linked.values()) disconnectController.abort()
    await this.#replicas.leave()
  }

  /** Stops all jobs. */
  async end(): Promise<void> {
    await this.leave()
    await this.#replicas.end()
  }

  /** Resolves when the jobs that started have ended and so freed their providers, or after `limitMs`. */
  async ended(limitMs: number): Promise<void> {
    const signal = AbortSignal.timeout(limitMs)
    await Promise.allSettled([...this.#started].map(async (job) => await this.#options.node.wait(job, { signal })))
  }

  /** Until a resumed worker has reported its pieces, others would run them a second time. */
  #awaitsResumedJobs(): boolean {
    const { node, now } = this.#options
    if (this.#resumedJobs.size === 0 || now() - this.#resumedAt > REPORT_WAIT_MS) return false
    return this.#replicas.all.some(({ id }) => this.#resumedJobs.has(id) && node.job(id).phase === JobPhase.running)
  }

  /** Stops workers between pieces for the jobs that wait for them. Returns those that must get no more pieces. */
  #returnWorkers(): JobId[] {
    const { node, dispatcher, now } = this.#options
    const { all } = this.#replicas
    // A new worker gets its first pieces in any case, so that its start was not in vain.
    const joined = this.#joined
    this.#joined = new Set(dispatcher.workers)
    const workers = all.map((replica) => ({
      id: replica.id,
      isActive: isActive(replica),
      isIdle: joined.has(replica.id) && dispatcher.has(replica.id).length === 0,
      lease: node.contestedLease(replica.id)
    }))
    const { drain, stop } = this.#yielding.decide(workers, now())
    for (const id of drain)
      if (dispatcher.has(id).length > 1) this.#linked.get(id)?.link.recall((pieces) => dispatcher.takeBack(id, pieces))
    // Leaving calls `reconcile` again, which must not give pieces to the others.
    for (const id of stop) dispatcher.drain(id)
    for (const replica of all) if (stop.includes(replica.id)) void replica.leave()
    return drain.filter((id) => joined.has(id))
  }

  #link(replica: Replica): void {
    const { list, setup, arriving, isWanted, onNoInput, onAnswers, dispatcher, now, onChange, isWrong } = this.#options
    const disconnect = new AbortController()
    const provider = this.#nameOf(replica)
    if (isWrong(provider)) return void replica.leave(WRONG_RESULTS_REASON)
    const link = new WorkerLink({
      replica,
      list,
      arriving,
      isWanted,
      onNoInput,
      signal: disconnect.signal,
      command: setup.job.command,
      onWarning: this.#options.onWarning,
      onMissing: this.#options.onMissing,
      onSpent: () => {
        dispatcher.takeBack(replica.id, dispatcher.has(replica.id))
        dispatcher.drain(replica.id)
        void replica.leave()
        onChange()
      },
      onLoopProblem: this.#options.onLoopProblem,
      onBroken: (reason) => this.#dropWorker(linked, reason),
      onHello: (reportedPieces) => {
        // Trust the reported list only from a resumed worker. Any other can hold only what it was assigned, and might
        // falsely claim every piece.
        const allowedPieces = this.#resumedJobs.has(replica.id) ? reportedPieces : dispatcher.has(replica.id)
        dispatcher.leave(replica.id)
        dispatcher.join(
          replica.id,
          provider,
          reportedPieces.filter((piece) => allowedPieces.includes(piece)),
          now()
        )
        onChange()
      },
      onAnswers: async (answers) => {
        if (answers.length > 0) {
          this.#droppedInARow = 0
          linked.hasAnswered = true
          await onAnswers({ job: replica.id, provider }, answers)
          linked.done += answers.filter(({ exit }) => exit === 0).length
        }
        this.#resumedJobs.delete(replica.id)
      }
    })
    const linked: ConnectedWorker = {
      link,
      replica,
      provider,
      disconnect,
      done: 0,
      hasAnswered: false,
      inFlight: undefined
    }
    this.#linked.set(replica.id, linked)
    this.#started.add(replica.id)
    void link.pollResults()
  }

  /**
   * A provider's stable, unique name within this map. Providers choose their own names, so a dishonest one could take
   * another's name or change its own.
   */
  #nameOf({ id, view }: Replica): string {
    const [name = ''] = view.providers
    const { peer = name } = this.#options.node.job(id).members[0] ?? {}
    const existingName = this.#names.get(peer)
    if (existingName !== undefined) return existingName
    const uniqueName = [...this.#names.values()].includes(name) ? `${name} ${peer.slice(-8)}` : name
    this.#names.set(peer, uniqueName)
    return uniqueName
  }

  #dropWorker(linked: ConnectedWorker, reason: string): void {
    if (linked.disconnect.signal.aborted) return
    const { onDropped, giveUp, onChange } = this.#options
    const text = `the worker on ${linked.provider} was dropped, because ${reason}`
    onDropped(text)
    this.#unlink(linked, text)
    void linked.replica.leave(reason)
    if (++this.#droppedInARow < MAX_DROPPED_WORKERS) onChange()
    else void giveUp(`${MAX_DROPPED_WORKERS} workers in a row were dropped, the last one because ${reason}`)
  }

  /** @param fault set if the worker's current piece may have caused the failure, with the reason */
  #unlink(
    { link, replica, provider, disconnect: disconnectController, inFlight, hasAnswered }: ConnectedWorker,
    fault?: string
  ): void {
    link.noteLoss()
    disconnectController.abort()
    inFlight?.end()
    this.#linked.delete(replica.id)
    const { node, dispatcher, onLost } = this.#options
    const job = node.job(replica.id)
    const cause = job.outcome?.cause
    // Only a worker's first piece has had the whole term. A later one may fit into another worker's.
    const isTooLong = !hasAnswered && (replica.isTermEnding || cause === EndCause.termOver)
    const hasCrashed = PIECE_FAULT_CAUSES.includes(cause)
    const piece = dispatcher.leave(replica.id, fault !== undefined || hasCrashed || isTooLong)
    if (piece !== undefined) onLost(piece, provider, fault ?? (hasCrashed ? CRASHED_JOB_REASON : tooLongReason(job)))
  }

  #updateInFlight(linked: ConnectedWorker): void {
    const isBusy = this.#options.dispatcher.has(linked.replica.id).length > 0
    if (isBusy) linked.inFlight ??= linked.replica.load.begin()
    else {
      linked.inFlight?.end()
      linked.inFlight = undefined
    }
  }
}

function tooLongReason(job: JobView): string {
  const limit = imposedLimit(job)
  return limit === undefined
    ? "it did not end within its worker's time limit: raise --max-time, or use smaller pieces"
    : `it did not end within ${limit.name}: use smaller pieces, or ${limit.advice}`
}

function isActive({ isPlaced, state }: Replica): boolean {
  return isPlaced && state !== ReplicaState.leaving
}

/** The end causes that are blamed on the piece that was running. */
const PIECE_FAULT_CAUSES: readonly (EndCause | undefined)[] = [EndCause.outOfMemory, EndCause.failed]

/**
 * The network prefix that one owner might control: the /16 of an IPv4 address, or the first two groups of an IPv6
 * address. Empty if unknown.
 */
function networkPrefixOf(addrs: readonly string[]): string {
  // A relay's address says nothing about the provider's own network.
  const directAddresses = addrs.filter(isDirect)
  const [, ipv4Prefix, ipv6Prefix] =
    directAddresses.map((address) => /^\/ip4\/(\d+\.\d+)\.|^\/ip6\/([^:/]*:[^:/]*)/.exec(address)).find(Boolean) ?? []
  return ipv4Prefix ?? ipv6Prefix ?? ''
}

/** Describes a map's workers as a replica set. */
function asReplicaSet({ setup, folder, resultPaths }: WorkersOptions): ReplicaSetSetup {
  const { name, openedAt, job, maxCostMicro } = setup
  // With a cost limit, always set its currency, because a limit in credits would not restrict spending in real money.
  const needs = maxCostMicro === undefined ? job.needs : { ...job.needs, limitUnit: job.needs.limitUnit ?? CREDITS }
  const origin = { ...job.origin, inputList: join(folder.dir, INPUT_LIST), results: resultPaths }
  return {
    name,
    openedAt,
    generation: 1,
    // A map has many jobs, so notifications about them are turned off.
    job: {
      ...job,
      needs: { ...withSlurm(needs, job.command), divisible: true },
      hasWorkloadLimit: maxCostMicro !== undefined,
      origin,
      command: workerCommand(job),
      volume: withoutDefaultVolume(job),
      notify: []
    },
    port: PORT,
    health: '/health',
    loadMs: job.setup === undefined ? STARTUP_TIMEOUT_MS : job.needs.termMs,
    replicas: { min: 0, max: Number.MAX_SAFE_INTEGER }
  }
}
