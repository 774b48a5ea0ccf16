/** Sees to it that every replica of a service has the adapters that were trained for it. */
import { createHash } from 'node:crypto'
import { readdir, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { Connections } from '../base/replicas/connections.ts'
import type { Services } from '../serving/services.ts'
import type { ReplicaView } from '../base/replicas/plan.ts'
import { type ServiceSetup, TuningEngine } from '../serving/setup.ts'
import { type Loading, loadAdapter } from './engines.ts'
import { sendFolder } from './send-folder.ts'
import { PeopleError } from '../../jobs/people/errors.ts'
import { ReplicaState } from '../base/replicas/state.ts'

const RETRY_MS = 5_000
/** How long a fine-tuning job waits for an engine to take its adapter. */
const LOAD_MS = 600_000

export type TunedServices = Pick<Services, 'get' | 'setups' | 'wait'>
export type AdapterNode = Pick<SwarmNode, 'attach' | 'openPort' | 'datasetRules'>

/** The fine-tuning jobs that produce the adapters. */
interface AdapterSource {
  opened: () => Promise<unknown>
  adaptersOf: (setup: ServiceSetup) => Map<string, string>
  onRefused: (model: string, reason: string) => void
}

export class Adapters {
  readonly #tuning: AdapterSource
  readonly #node: AdapterNode
  readonly #services: TunedServices
  /** Folder for the data sets of engines that only read adapters when they start. */
  readonly #served: string
  readonly #left = new AbortController()
  /** Services that are looked after. */
  readonly #watched = new Map<string, Promise<void>>()
  /** What each replica has, or has refused. */
  readonly #known = new Map<JobId, Set<string>>()
  /** Services whose engines turned out to need a restart. */
  readonly #restarting = new Set<string>()
  /** The data set that each service was last given. If it is taken back, the engine does not start with it. */
  readonly #tried = new Map<string, string>()
  /** Folders of adapters with which an engine did not start. Later ones are given without them. */
  readonly #refused = new Set<string>()
  /** Why a service last did not get an adapter. */
  readonly #trouble = new Map<string, string>()
  /** Calls of `untilLoaded`, by the model. */
  readonly #waiting = new Map<string, AbortController>()
  #changed = new AbortController()

  constructor(
    tuning: AdapterSource,
    { node, services }: { node: AdapterNode; services: TunedServices },
    served: string
  ) {
    this.#tuning = tuning
    this.#node = node
    this.#services = services
    this.#served = served
  }

  /** Looks after a service from now on, and brings it what is new. */
  renew(service: string): void {
    this.#changed.abort()
    this.#changed = new AbortController()
    if (this.#left.signal.aborted || this.#watched.has(service)) return
    const watching = this.#watch(service).finally(() => this.#watched.delete(service))
    this.#watched.set(service, watching)
  }

  /** Resolves with '' once a replica has it. After a refusal, and after ten minutes, it resolves with the reason. */
  async untilLoaded(service: string, model: string, left: AbortSignal): Promise<string> {
    const refused = new AbortController()
    this.#waiting.set(model, refused)
    const signal = AbortSignal.any([left, refused.signal, AbortSignal.timeout(LOAD_MS)])
    try {
      for (let since = 0; ; ) {
        const view = await this.#services.wait(service, since, signal)
        if (view.models.includes(model)) return ''
        if (signal.aborted) return this.#trouble.get(service) ?? 'no replica is ready'
        since = view.version
      }
    } catch (error) {
      // The service was stopped.
      return (error as Error).message
    } finally {
      this.#waiting.delete(model)
    }
  }

  async close(): Promise<void> {
    this.#left.abort()
    await Promise.all(this.#watched.values())
  }

  async #watch(service: string): Promise<void> {
    // A service would lose the models whose jobs are not known yet.
    await this.#tuning.opened()
    const left = this.#left.signal
    for (let since = 0; !left.aborted; ) {
      const changed = this.#changed.signal
      try {
        const view = await this.#services.wait(service, since, AbortSignal.any([left, changed]))
        since = changed.aborted ? 0 : view.version
        const setup = this.#services.get(service)?.setup
        const ready = view.replicas.filter(({ state }) => state === ReplicaState.ready)
        const isDone = setup !== undefined && !left.aborted && (await this.#bring(setup, ready))
        if (isDone) continue
      } catch (error) {
        // The service was stopped, and may start again. Or the disk is full.
        this.#trouble.set(service, (error as Error).message)
      }
      await delay(RETRY_MS, undefined, { signal: left, ref: false }).catch(() => {})
      since = 0
    }
  }

  /** Resolves with false if it has to be tried again. */
  async #bring(setup: ServiceSetup, replicas: readonly ReplicaView[]): Promise<boolean> {
    const adapters = this.#tuning.adaptersOf(setup)
    this.#services.get(setup.name)?.keepTuned(new Set(adapters.keys()))
    // Such an engine has to start again also when the last adapter was removed.
    const root = join(this.#served, setup.name)
    const hasStartedWithSome = setup.job.data?.some(({ path = '' }) => dirname(path) === root) === true
    if (adapters.size === 0 && !hasStartedWithSome) return true
    if (hasStartedWithSome || setup.tuning?.engine === TuningEngine.restart || this.#restarting.has(setup.name))
      return await this.#replace(setup, adapters)
    const results = await Promise.all(
      replicas.map(async ({ job }) => {
        for (const [model, folder] of adapters) {
          const loading = await this.#load(setup, job, model, folder)
          if (loading === 'unable' || loading === 'lost') return loading
        }
        return 'loaded'
      })
    )
    if (results.includes('unable')) return await this.#replace(setup, adapters)
    return !results.includes('lost')
  }

  async #load(setup: ServiceSetup, job: JobId, model: string, folder: string): Promise<Loading | 'lost'> {
    const known = this.#known.get(job) ?? new Set()
    this.#known.set(job, known)
    if (known.has(model)) return 'loaded'
    const connections = Connections.toReplica(this.#node, job, setup)
    const { nodes, perNode } = setup.job.needs
    // Each process of an engine reads it at its own provider.
    const ranks: Array<number | undefined> = perNode ? Array.from({ length: nodes }, (_, rank) => rank) : [undefined]
    try {
      await this.#node.datasetRules.admit(job, [folder])
      const send = async (rank: number | undefined): Promise<string> =>
        await sendFolder(this.#node, { job, rank }, folder, this.#left.signal)
      const [path = ''] = await Promise.all(ranks.map(send))
      const ask = connections.ask.bind(connections)
      const loading = await loadAdapter(ask, setup.tuning?.engine ?? 'vllm', model, path, this.#left.signal)
      if (loading === 'unable') {
        this.#restarting.add(setup.name)
        return loading
      }
      known.add(model)
      if (loading === 'loaded') this.#services.get(setup.name)?.addModel(job, model)
      else this.#refuse(setup.name, model, loading.refused)
      return loading
    } catch (error) {
      if (error instanceof PeopleError) {
        known.add(model)
        this.#refuse(setup.name, model, error.message)
        return { refused: error.message }
      }
      // The replica ends, or its provider is busy.
      this.#trouble.set(setup.name, (error as Error).message)
      return 'lost'
    } finally {
      connections.close()
    }
  }

  #refuse(service: string, model: string, reason: string): void {
    this.#trouble.set(service, reason)
    this.#tuning.onRefused(model, reason)
    this.#waiting.get(model)?.abort()
  }

  /** Gives the service a data set with all adapters. Its replicas are replaced one by one, without a break. */
  async #replace(setup: ServiceSetup, all: Map<string, string>): Promise<boolean> {
    const { name, job, takenBack, hasAnswered } = setup
    const root = join(this.#served, name)
    const adapters = new Map([...all].filter(([, folder]) => !this.#refused.has(folder)))
    const names = [...adapters.values()].map((folder) => basename(folder)).sort()
    const wanted = join(root, createHash('sha256').update(names.join(' ')).digest('hex').slice(0, 16))
    const given = job.data?.find((set) => set.name === 'adapters')?.path
    if (given === undefined && adapters.size === 0) return true
    if (given === wanted) {
      // Until the engine has started with it, the service may go back to the one before.
      if (hasAnswered === true) await removeUnused(root, setup)
      return true
    }
    if (takenBack !== undefined && this.#tried.get(name) === wanted) {
      const running = given === undefined ? [] : await readdir(given).catch(() => [])
      for (const [model, folder] of adapters) {
        if (running.includes(basename(folder))) continue
        this.#refused.add(folder)
        this.#refuse(name, model, takenBack.failure)
      }
      return true
    }
    this.#tried.set(name, wanted)
    await rm(wanted, { recursive: true, force: true })
    await makeFolder(wanted, 0o700)
    for (const folder of adapters.values()) {
      const into = join(wanted, basename(folder))
      await makeFolder(into, 0o700)
      for (const file of await readdir(folder)) await linkOrCopy(join(folder, file), join(into, file))
    }
    const folders = [...adapters].map(([model, folder]) => [model, basename(folder)])
    await writeFile(join(wanted, 'adapters.json'), JSON.stringify(Object.fromEntries(folders)))
    await this.#services.get(name)?.setData({ name: 'adapters', path: wanted }, [...adapters.values()])
    return true
  }
}

/** Removes the data sets in a folder that no replica of the service can still need. */
async function removeUnused(root: string, { job, earlier = [] }: ServiceSetup): Promise<void> {
  const used = new Set(
    [job, ...earlier.map((plan) => plan.job)].flatMap(({ data = [] }) => data.map(({ path }) => path))
  )
  const unused = (await readdir(root).catch(() => [])).map((entry) => join(root, entry)).filter((dir) => !used.has(dir))
  await Promise.all(unused.map(async (dir) => await rm(dir, { recursive: true, force: true })))
}
