/** The jobs that do the pieces of a map. They are kept in number like the replicas of a service, and by the same code. */
import { join } from 'node:path'
import { EndCause, type JobId, type PeerId } from '../../../../protocol/messages/messages.ts'
import type { Dispatcher } from '../../../../protocol/map/dispatcher.ts'
import type { WorkloadFolder } from '../../base/workload-folder.ts'
import { withSlurm } from '../../../../protocol/fit/features.ts'
import { packageWarnings } from '../../../jobs/package-changes.ts'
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
import { type Arrived, WorkerLink, type WorkerLinkOptions } from './worker-link.ts'
import { ReplicaState } from '../../base/replicas/state.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'
import type { Billing } from '../../base/replicas/budget.ts'

/** Inside of the sandbox. Other programs seldom use it. */
const PORT = 20_070
/** It only has to start Python. */
const LOAD_MS = 120_000
const ENDED_JOB = 'it crashed the worker job that ran it, perhaps because it needs more than --memory'
const WRONG = 'its results were wrong'
/** After so many workers in a row that were given up, the next one would do no better. */
const MAX_BROKEN = 3
const COMMAND = ['python3', '_swarm_map.py']

/** What is known of a provider. */
export interface Origin {
  provider: string
  /** The part of the internet in which it is, or ''. */
  place: string
  /** The model of its GPUs, or ''. */
  model: string
}

/** The part of a node that maps use. */
export type MapNode = ReplicaNode & Pick<SwarmNode, 'peers' | 'foundWrong' | 'logs' | 'findJob'>

export interface WorkersOptions
  extends Pick<WorkerLinkOptions, 'list' | 'arriving' | 'isWanted' | 'onNoInput' | 'onWarning' | 'onLoopProblem'> {
  /** Called with a warning about a worker that was given up. Others do its pieces. */
  onDropped: (warning: string) => void
  node: MapNode
  folder: WorkloadFolder<MapSetup>
  /** Folder with a folder for the log of each job. */
  logs: string
  setup: MapSetup
  /** The paths to which the map writes its results. */
  resultPaths: string[]
  dispatcher: Dispatcher
  /** How many there should be. */
  wanted: () => number
  /** Resolves when the answers are on the disk. */
  onAnswers: (from: { job: JobId; provider: string }, answers: Arrived[]) => Promise<void>
  /** Whether results of this provider were wrong. */
  isWrong: (provider: string) => boolean
  /** A piece was set aside because its worker was lost with it. */
  onLost: (piece: number, provider: string, reason: string) => void
  onChange: () => void
  giveUp: (reason: string) => Promise<void>
  /** Monotonic, ms. */
  now: () => number
}

interface Linked {
  link: WorkerLink
  replica: Replica
  provider: string
  over: AbortController
  done: number
  /** Keeps the job from being ended while it has pieces. */
  inFlight: InFlightRequest | undefined
}

export class Workers {
  readonly #options: WorkersOptions
  readonly #replicas: ReplicaSet
  /** The names of providers by their peer ids. */
  readonly #names = new Map<PeerId, string>()
  readonly #linked = new Map<JobId, Linked>()
  /** Jobs of an earlier life of this node that have not said yet which pieces they have. */
  readonly #earlier = new Set<JobId>()
  /** All jobs whose workers have run. */
  readonly #started = new Set<JobId>()
  /** How many workers were given up since the last answer. */
  #broken = 0

  constructor(options: WorkersOptions) {
    const { node, folder, logs, wanted, now, onChange, giveUp } = options
    this.#options = options
    const setup = asReplicaSet(options)
    this.#replicas = new ReplicaSet({
      node,
      folder,
      results: logs,
      wanted,
      now,
      onChange,
      giveUp,
      setup: () => setup,
      beforeStop: async (job) => await this.#linked.get(job)?.link.endLoop()
    })
  }

  /** Why the last job ended that nobody had asked to. */
  get trouble(): string {
    return this.#replicas.trouble
  }

  /** Why this node cannot take results at the moment, or ''. */
  get diskTrouble(): string {
    return [...this.#linked.values()].find(({ link }) => link.trouble !== '')?.link.trouble ?? ''
  }

  get placed(): number {
    return this.#replicas.all.filter(({ isPlaced, state }) => isPlaced || state === ReplicaState.ready).length
  }

  /** The prices of all jobs that run. */
  get billing(): Billing[] {
    return this.#replicas.all.flatMap(({ billing = [] }) => billing)
  }

  /** Whether one waits because all providers are busy. */
  get isCrowded(): boolean {
    return this.#replicas.all.some(({ isCrowdedOut }) => isCrowdedOut)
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

  /** All providers that do pieces. */
  get origins(): Origin[] {
    const peers = this.#options.node.peers()
    return [...this.#linked].map(([job, { provider }]) => {
      const [member] = this.#options.node.job(job).members
      const addrs = peers.find(({ peer }) => peer === member?.peer)?.addrs ?? []
      return { provider, place: placeOf(addrs), model: member?.units[0]?.model ?? '' }
    })
  }

  /** Ends the jobs at a provider whose results were wrong. This node asks it last from now on. */
  dismiss(provider: string): void {
    const { node } = this.#options
    for (const linked of this.#linked.values()) {
      if (linked.provider !== provider) continue
      for (const { peer } of node.job(linked.replica.id).members) node.foundWrong(peer)
      this.#unlink(linked)
      void linked.replica.leave(WRONG)
    }
  }

  /** Finds the jobs of an earlier life of this node. */
  resume(): void {
    this.#replicas.resume()
    for (const { id } of this.#replicas.all) this.#earlier.add(id)
  }

  /** Starts and ends jobs as needed, and gives each its next pieces. */
  keepUp(): void {
    this.#replicas.keepUp()
    const { dispatcher, now } = this.#options
    for (const replica of this.#replicas.ready) if (!this.#linked.has(replica.id)) this.#link(replica)
    for (const linked of this.#linked.values()) {
      if (!this.#replicas.all.includes(linked.replica)) this.#unlink(linked)
      else if (linked.replica.state === ReplicaState.leaving) dispatcher.rest(linked.replica.id)
    }
    for (const { worker, pieces } of dispatcher.drops()) this.#linked.get(worker)?.link.drop(pieces)
    for (const { worker, pieces } of dispatcher.orders(now())) this.#linked.get(worker)?.link.give(pieces)
    for (const linked of this.#linked.values()) this.#keep(linked)
  }

  /** Ends the loops of programs over `swarm.pieces()`. That of a worker which leaves earlier is ended before its job. */
  async endLoops(): Promise<void> {
    await Promise.all([...this.#linked.values()].map(async ({ link }) => await link.endLoop()))
  }

  async packageWarnings(): Promise<string[]> {
    return await packageWarnings(this.#options.node, this.#started)
  }

  /** No longer looks after the jobs, which go on. */
  async leave(): Promise<void> {
    for (const { over } of this.#linked.values()) over.abort()
    await this.#replicas.leave()
  }

  /** Ends all jobs. */
  async end(): Promise<void> {
    await this.leave()
    await this.#replicas.end()
  }

  /** Resolves when the jobs that started have ended and so freed their providers, or after `limitMs`. */
  async ended(limitMs: number): Promise<void> {
    const signal = AbortSignal.timeout(limitMs)
    await Promise.allSettled([...this.#started].map(async (job) => await this.#options.node.wait(job, { signal })))
  }

  #link(replica: Replica): void {
    const { list, setup, arriving, isWanted, onNoInput, onAnswers, dispatcher, now, onChange, isWrong } = this.#options
    const over = new AbortController()
    const provider = this.#nameOf(replica)
    if (isWrong(provider)) return void replica.leave(WRONG)
    const link = new WorkerLink({
      replica,
      list,
      arriving,
      isWanted,
      onNoInput,
      signal: over.signal,
      command: setup.job.command,
      onWarning: this.#options.onWarning,
      onLoopProblem: this.#options.onLoopProblem,
      onBroken: (reason) => this.#giveUp(linked, reason),
      onHello: (has) => {
        // Any other one can only have what it was given. It could claim all pieces.
        const given = this.#earlier.delete(replica.id) ? has : dispatcher.has(replica.id)
        dispatcher.leave(replica.id)
        dispatcher.join(
          replica.id,
          provider,
          has.filter((piece) => given.includes(piece)),
          now()
        )
        onChange()
      },
      onAnswers: async (answers) => {
        if (answers.length === 0) return
        this.#broken = 0
        await onAnswers({ job: replica.id, provider }, answers)
        linked.done += answers.filter(({ exit }) => exit === 0).length
      }
    })
    const linked: Linked = { link, replica, provider, over, done: 0, inFlight: undefined }
    this.#linked.set(replica.id, linked)
    this.#started.add(replica.id)
    void link.follow()
  }

  /**
   * What this map calls a provider. Machines choose their names themselves, and a wrong one could take that of another, or a new
   * one.
   */
  #nameOf({ id, view }: Replica): string {
    const [name = ''] = view.providers
    const { peer = name } = this.#options.node.job(id).members[0] ?? {}
    const known = this.#names.get(peer)
    if (known !== undefined) return known
    const own = [...this.#names.values()].includes(name) ? `${name} ${peer.slice(-8)}` : name
    this.#names.set(peer, own)
    return own
  }

  #giveUp(linked: Linked, reason: string): void {
    if (linked.over.signal.aborted) return
    const { onDropped, giveUp, onChange } = this.#options
    const text = `the worker on ${linked.provider} was dropped, because ${reason}`
    onDropped(text)
    this.#unlink(linked, text)
    void linked.replica.leave(reason)
    if (++this.#broken < MAX_BROKEN) onChange()
    else void giveUp(`${MAX_BROKEN} workers in a row were dropped, the last one because ${reason}`)
  }

  /** @param fault why the piece that it has first may be to blame */
  #unlink({ link, replica, provider, over, inFlight }: Linked, fault?: string): void {
    link.noteLoss()
    over.abort()
    inFlight?.end()
    this.#linked.delete(replica.id)
    const { node, dispatcher, onLost } = this.#options
    const piece = dispatcher.leave(
      replica.id,
      fault !== undefined || FAULTS.includes(node.job(replica.id).outcome?.cause)
    )
    if (piece !== undefined) onLost(piece, provider, fault ?? ENDED_JOB)
  }

  #keep(linked: Linked): void {
    const isBusy = this.#options.dispatcher.has(linked.replica.id).length > 0
    if (isBusy) linked.inFlight ??= linked.replica.load.begin()
    else {
      linked.inFlight?.end()
      linked.inFlight = undefined
    }
  }
}

/** Ends of jobs for which the piece is to blame that ran. */
const FAULTS: readonly (EndCause | undefined)[] = [EndCause.outOfMemory, EndCause.failed]

/** The part of the internet that one owner may have: the /16 of an IPv4 address, or as much of one of IPv6. Empty if unknown. */
function placeOf(addrs: readonly string[]): string {
  // The address of a relay says nothing about who is behind it.
  const own = addrs.filter(isDirect)
  const [, four, six] =
    own.map((address) => /^\/ip4\/(\d+\.\d+)\.|^\/ip6\/([^:/]*:[^:/]*)/.exec(address)).find(Boolean) ?? []
  return four ?? six ?? ''
}

/** The workers of a map are the replicas of one program. */
function asReplicaSet({ setup, folder, resultPaths }: WorkersOptions): ReplicaSetSetup {
  const { name, openedAt, job, maxCostMicro } = setup
  // A cost limit in credits would not bind money.
  const needs = maxCostMicro === undefined ? job.needs : { ...job.needs, limitUnit: job.needs.limitUnit ?? CREDITS }
  const origin = { ...job.origin, inputList: join(folder.dir, INPUT_LIST), results: resultPaths }
  return {
    name,
    openedAt,
    generation: 1,
    // A map has many jobs, so their ends cause no notifications.
    job: {
      ...job,
      needs: withSlurm(needs, job.command),
      hasWorkloadLimit: maxCostMicro !== undefined,
      origin,
      command: job.image === undefined ? COMMAND : markedAsWorker(COMMAND),
      volume: withoutDefaultVolume(job),
      notify: []
    },
    port: PORT,
    health: '/health',
    loadMs: job.setup === undefined ? LOAD_MS : job.needs.termMs,
    replicas: { min: 0, max: Number.MAX_SAFE_INTEGER }
  }
}
