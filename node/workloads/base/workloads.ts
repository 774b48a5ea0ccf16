/**
 * Keeps what outlives a job, such as studies and services. Each is an entry with a name and a folder of that name, and goes on
 * after a restart of the node.
 */
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { Changes } from '../../core/changes.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { WorkloadFolder, PROGRAM_NAME } from './workload-folder.ts'
import type { WorkloadKind } from './errors.ts'
import type { ProgramJob } from './program-job.ts'

export const PINS = 'hub-pins.json'

export interface Workload {
  /** No longer looks after the entry. Its jobs go on, and the next life of the node finds them. */
  leave: () => Promise<void>
}

export abstract class Workloads<E extends Workload, State> {
  /** To be told of each change of an entry. */
  protected readonly changes = new Changes()
  protected readonly kind: WorkloadKind
  /** The folder with the folders of all entries. */
  protected readonly root: string
  readonly #entries = new Map<string, E>()
  /** Requests for one name come one after the other. */
  readonly #queues = new KeyedQueue()
  #opening: Promise<void> | undefined
  #isClosed = false

  constructor(kind: WorkloadKind, root: string) {
    this.kind = kind
    this.root = root
  }

  /** Goes on with an entry of earlier, if it is one that goes on by itself. */
  protected abstract reopen(state: State): Promise<void>

  /** What has to be done before the entries of earlier go on. */
  protected async prepare(): Promise<void> {}

  /** Those that are looked after. */
  protected get all(): E[] {
    return [...this.#entries.values()]
  }

  protected get isClosed(): boolean {
    return this.#isClosed
  }

  get(name: string): E | undefined {
    return this.#entries.get(name)
  }

  protected folder(name: string): WorkloadFolder<State> {
    return new WorkloadFolder(join(this.root, name), this.kind)
  }

  /** Makes the jobs of a workload share the commits of models that they load by name. The map of a step keeps its pipeline's. */
  protected withPins<Job extends ProgramJob>(name: string, job: Job, file = PINS): Job {
    return { ...job, origin: { pins: join(basename(this.root), name, file), ...job.origin } }
  }

  /** The names of all folders, also of those that nobody looks after. */
  protected async folders(): Promise<string[]> {
    const names = await readdir(this.root).catch(() => [])
    return names.filter((name) => PROGRAM_NAME.test(name)).sort()
  }

  /** Goes on with the entries that there were when the node last ended. Later calls return the same promise. */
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
          const state = this.#entries.has(name) ? undefined : await this.folder(name).read()
          if (state !== undefined) await this.reopen(state)
        })
        // One that cannot be read does not keep the others down, and reports the error when it is asked for.
        .catch(() => {})
    await prepared
  }

  /** Resolves when the entries of earlier are known, or `open` has failed. Before that they would seem to be gone. */
  async opened(): Promise<void> {
    await this.#opening?.catch(() => {})
  }

  /** Handles a request for this name after all earlier ones. */
  protected async take<T>(name: string, request: () => Promise<T>): Promise<T> {
    await this.opened()
    return await this.#queues.run(name, request)
  }

  /** Looks after an entry from now on. @throws NodeError stopping */
  protected add(name: string, entry: E): void {
    if (this.#isClosed) throw new NodeError(NodeErrorCode.stopping, 'this node is stopping')
    this.#entries.set(name, entry)
  }

  /** Forgets the entry with this name, or only if it is this one. Its folder stays. */
  protected drop(name: string, entry?: E): void {
    if (entry === undefined || this.get(name) === entry) this.#entries.delete(name)
  }

  /** Stops looking after all entries. Their jobs go on. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.all.map(async (entry) => await entry.leave()))
  }
}
