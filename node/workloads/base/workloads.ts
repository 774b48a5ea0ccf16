/**
 * The base class for managing workloads, such as studies and services. Each has a name and a directory of that name,
 * and resumes after a node restart.
 */
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { Changes } from '../../core/changes.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { WorkloadFolder, WORKLOAD_NAME_PATTERN } from './workload-folder.ts'
import { isStopping, type WorkloadKind } from './errors.ts'
import type { ProgramJob } from './program-job.ts'
import { DamageList } from './damage.ts'
import type { RequestedData } from '../../files/data/own-sets.ts'
import type { SwarmNode } from '../../jobs/node.ts'

export const HUB_PINS_FILE = 'hub-pins.json'

export type WorkloadNode = Pick<SwarmNode, 'costs' | 'stop'>

export interface Workload {
  /** Stops managing the workload. Its jobs keep running, and the node adopts them again after a restart. */
  leave: () => Promise<void>
}

export abstract class Workloads<E extends Workload, State> {
  readonly damage: DamageList
  /** The damaged workloads that did not resume. They stay damaged even if their files can be read. */
  protected readonly unresumed = new Set<string>()
  protected readonly node: WorkloadNode
  /** Must be notified whenever a workload changes. */
  protected readonly changes = new Changes()
  protected readonly kind: WorkloadKind
  /** The parent directory of all workloads of this kind. */
  protected readonly root: string
  readonly #workloads = new Map<string, E>()
  /** Serializes the requests for each name. */
  readonly #queues = new KeyedQueue()
  #opening: Promise<void> | undefined
  #isClosed = false

  constructor(kind: WorkloadKind, root: string, node: WorkloadNode, damage = new DamageList()) {
    this.node = node
    this.damage = damage
    this.kind = kind
    this.root = root
  }

  /** Resumes a saved workload, if it is one that resumes automatically. */
  protected abstract reopen(state: State): Promise<void>

  /** A hook that runs before saved workloads are resumed. */
  protected async prepare(): Promise<void> {}

  /** The workloads that are currently managed. */
  protected get all(): E[] {
    return [...this.#workloads.values()]
  }

  protected get isClosed(): boolean {
    return this.#isClosed
  }

  get(name: string): E | undefined {
    return this.#workloads.get(name)
  }

  /** The datasets that the unfinished workloads have pinned. */
  async pinnedData(): Promise<RequestedData[]> {
    await this.opened()
    const saved = Array.from(this.#workloads.keys(), async (name) => await this.folder(name).datasets())
    return (await Promise.all(saved)).flat().filter(({ listing }) => listing !== undefined)
  }

  protected folder(name: string): WorkloadFolder<State> {
    return new WorkloadFolder(join(this.root, name), this.kind)
  }

  /**
   * Makes all jobs of a workload use the same commit of each model that they load by name. These pinned commits are
   * stored in `file`. A map that runs as a pipeline step keeps its pipeline's pins.
   */
  protected withPins<Job extends ProgramJob>(name: string, job: Job, file = HUB_PINS_FILE): Job {
    return { ...job, origin: { pins: join(basename(this.root), name, file), ...job.origin } }
  }

  /** The names of all workload directories, including inactive ones. */
  protected async folders(): Promise<string[]> {
    const names = await readdir(this.root).catch(() => [])
    return names.filter((name) => WORKLOAD_NAME_PATTERN.test(name)).sort()
  }

  /** Resumes the workloads that existed when the node last stopped. Later calls wait for the same operation. */
  async open(): Promise<void> {
    this.#opening ??= this.#resumeAll()
    await this.#opening
  }

  async #resumeAll(): Promise<void> {
    const prepared = this.prepare()
    await prepared.catch(() => {})
    for (const name of await this.folders())
      await this.#queues
        .run(name, async () => {
          const state = this.#workloads.has(name) ? undefined : await this.folder(name).read()
          if (state !== undefined) await this.reopen(state)
          await this.#pruneCopies(name)
        })
        .catch(async (error: Error) => {
          if (isStopping(error)) return
          await Promise.allSettled([this.get(name)?.leave()])
          this.drop(name)
          this.unresumed.add(name)
          this.markDamaged(name, error)
        })
    await prepared
  }

  protected markDamaged(name: string, cause: Error): Error {
    return this.damage.add(this.kind, name, cause, async () => {
      await this.stopJobs(name)
      // This needs the workload's state, which may be unreadable.
      await this.clear(name).catch(() => {})
      await this.erase(name)
    })
  }

  /** Stops a workload's jobs without reading its state. */
  protected async stopJobs(name: string): Promise<void> {
    for (const job of this.node.costs.activeJobs(this.folder(name).workload))
      await this.node.stop(job).catch((error: NodeError) => {
        if (error.code !== NodeErrorCode.jobNotRunning) throw error
      })
  }

  /** Removes a workload's data outside its directory. That directory is deleted later, so a failure can be retried. */
  protected async clear(_name: string): Promise<void> {}

  protected async erase(name: string): Promise<void> {
    this.node.costs.remove(this.folder(name).workload)
    await this.folder(name).remove()
  }

  /** Resolves once the saved workloads are loaded, or `open` has failed. Until then they would appear to be missing. */
  async opened(): Promise<void> {
    await this.#opening?.catch(() => {})
  }

  /** Runs a request after all earlier requests for the same name. */
  protected async runExclusive<T>(name: string, request: () => Promise<T>): Promise<T> {
    await this.opened()
    return await this.#queues.run(name, request)
  }

  /** Like `runExclusive`, for a request that pins datasets. */
  protected async runSubmission<T>(name: string, request: () => Promise<T>): Promise<T> {
    return await this.runExclusive(name, async () => {
      try {
        return await request()
      } finally {
        await this.#pruneCopies(name)
      }
    })
  }

  /** Deletes the copies that an update, a refusal or a crash has left. After a failure, the next start tries again. */
  async #pruneCopies(name: string): Promise<void> {
    const folder = this.folder(name)
    if (existsSync(folder.copiesDir)) await folder.pruneCopies().catch(() => {})
  }

  /** Starts managing a workload. @throws NodeError stopping */
  protected add(name: string, workload: E): void {
    if (this.#isClosed) throw new NodeError(NodeErrorCode.stopping, 'this node is stopping')
    this.#workloads.set(name, workload)
    this.unresumed.delete(name)
    this.damage.unlist(name)
  }

  /** Removes a workload from memory. If `workload` is given, only that instance is removed. Its directory is kept. */
  protected drop(name: string, workload?: E): void {
    if (workload === undefined || this.get(name) === workload) this.#workloads.delete(name)
  }

  /** Stops managing all workloads. Their jobs keep running. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.all.map(async (workload) => await workload.leave()))
  }
}
