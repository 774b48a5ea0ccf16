/**
 * Ensures that every replica of a service has loaded the LoRA adapters that were fine-tuned for it. A `setup` is a
 * service's saved configuration.
 */
import { createHash } from 'node:crypto'
import { readdir, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { checkAttested, Connections, type PortNode } from '../base/replicas/connections.ts'
import type { Services } from '../serving/services.ts'
import type { ReplicaView } from '../base/replicas/plan.ts'
import { type ServiceSetup, TuningEngine } from '../serving/setup.ts'
import { type AdapterLoadResult, loadAdapter } from './engines.ts'
import { sendFolder } from './send-folder.ts'
import { PeopleError } from '../../jobs/people/errors.ts'
import { ReplicaState } from '../base/replicas/state.ts'

const RETRY_MS = 5_000
/** How long a fine-tuning job waits for an engine to load its adapter. */
const LOAD_MS = 600_000

export type TunedServices = Pick<Services, 'get' | 'setups' | 'wait' | 'damage'>
export type AdapterNode = PortNode & Pick<SwarmNode, 'attach' | 'datasetRules' | 'secrets'>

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
  /** The directory for adapter datasets, for engines that load adapters only at startup. */
  readonly #datasetsDir: string
  readonly #closed = new AbortController()
  /** The watch loop of each service. */
  readonly #watched = new Map<string, Promise<void>>()
  /** The adapters that each replica has loaded or refused. */
  readonly #handledModels = new Map<JobId, Set<string>>()
  /** Services whose engines turned out to need a restart to load an adapter. */
  readonly #restarting = new Set<string>()
  /**
   * The adapter dataset that each service was last given. If that update is rolled back, the engine cannot start with
   * it.
   */
  readonly #lastDataset = new Map<string, string>()
  /** The directories of adapters with which an engine failed to start. They are left out of later datasets. */
  readonly #refused = new Set<string>()
  /** The most recent adapter error of each service. */
  readonly #lastError = new Map<string, string>()
  /**
   * The abort controller of each pending `untilLoaded` call, keyed by model. It is aborted if the adapter is refused.
   */
  readonly #waiting = new Map<string, AbortController>()
  #changed = new AbortController()

  constructor(
    tuning: AdapterSource,
    { node, services }: { node: AdapterNode; services: TunedServices },
    datasetsDir: string
  ) {
    this.#tuning = tuning
    this.#node = node
    this.#services = services
    this.#datasetsDir = datasetsDir
  }

  /** Starts watching a service if necessary, and triggers the loading of new adapters. */
  refresh(service: string): void {
    this.#changed.abort()
    this.#changed = new AbortController()
    if (this.#closed.signal.aborted || this.#watched.has(service)) return
    const watching = this.#watch(service).finally(() => this.#watched.delete(service))
    this.#watched.set(service, watching)
  }

  /**
   * Resolves with '' once a replica has loaded the model. After a refusal, or after ten minutes, resolves with the
   * error message.
   */
  async untilLoaded(service: string, model: string, closedSignal: AbortSignal): Promise<string> {
    const refused = new AbortController()
    this.#waiting.set(model, refused)
    const signal = AbortSignal.any([closedSignal, refused.signal, AbortSignal.timeout(LOAD_MS)])
    try {
      for (let since = 0; ; ) {
        const view = await this.#services.wait(service, since, signal)
        if (view.models.includes(model)) return ''
        if (signal.aborted) return this.#lastError.get(service) ?? 'no replica is ready'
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
    this.#closed.abort()
    await Promise.all(this.#watched.values())
  }

  async #watch(service: string): Promise<void> {
    // Wait until all fine-tuning jobs are loaded, or the service would drop their models.
    await this.#tuning.opened()
    const closedSignal = this.#closed.signal
    for (let since = 0; !closedSignal.aborted; ) {
      const changed = this.#changed.signal
      try {
        const view = await this.#services.wait(service, since, AbortSignal.any([closedSignal, changed]))
        since = changed.aborted ? 0 : view.version
        const setup = this.#services.get(service)?.setup
        const ready = view.replicas.filter(({ state }) => state === ReplicaState.ready)
        const isDone = setup !== undefined && !closedSignal.aborted && (await this.#syncAdapters(setup, ready))
        if (isDone) continue
      } catch (error) {
        // The service was stopped and may start again, or the disk is full.
        this.#lastError.set(service, (error as Error).message)
      }
      await delay(RETRY_MS, undefined, { signal: closedSignal, ref: false }).catch(() => {})
      since = 0
    }
  }

  /** Loads the missing adapters into the replicas. Resolves with false if it must be retried. */
  async #syncAdapters(setup: ServiceSetup, replicas: readonly ReplicaView[]): Promise<boolean> {
    const adapters = this.#tuning.adaptersOf(setup)
    this.#services.get(setup.name)?.keepTuned(new Set(adapters.keys()))
    // An engine that was started with adapters must restart even when its last adapter is removed.
    const root = join(this.#datasetsDir, setup.name)
    const wasStartedWithAdapters = setup.job.data?.some(({ path = '' }) => dirname(path) === root) === true
    if (adapters.size === 0 && !wasStartedWithAdapters) return true
    if (wasStartedWithAdapters || setup.tuning?.engine === TuningEngine.restart || this.#restarting.has(setup.name))
      return await this.#restartWithAdapters(setup, adapters)
    const results = await Promise.all(
      replicas.map(async ({ job }) => {
        for (const [model, folder] of adapters) {
          const loadResult = await this.#load(setup, job, model, folder)
          if (loadResult === 'unable' || loadResult === 'lost') return loadResult
        }
        return 'loaded'
      })
    )
    if (results.includes('unable')) return await this.#restartWithAdapters(setup, adapters)
    return !results.includes('lost')
  }

  /**
   * Copies an adapter to a replica and loads it. Resolves with `unable` if the engine must restart to load adapters,
   * and with `lost` if the attempt must be retried. `datasetRules.admit` throws a `PeopleError` if the replica's
   * provider may not receive the adapter.
   */
  async #load(setup: ServiceSetup, job: JobId, model: string, folder: string): Promise<AdapterLoadResult | 'lost'> {
    const handledModels = this.#handledModels.get(job) ?? new Set()
    this.#handledModels.set(job, handledModels)
    if (handledModels.has(model)) return 'loaded'
    const connections = Connections.toReplica(this.#node, job, setup)
    const { nodes, perNode } = setup.job.needs
    // Each of the engine's processes reads the adapter on its own provider.
    const ranks: Array<number | undefined> = perNode ? Array.from({ length: nodes }, (_, rank) => rank) : [undefined]
    try {
      // This check's error replaces a refusal, which would be final although the next replica can take the adapter.
      await this.#node.datasetRules.admit(job, [folder]).finally(() => checkAttested(this.#node, job))
      const send = async (rank: number | undefined): Promise<string> =>
        await sendFolder(this.#node, { job, rank }, folder, this.#closed.signal)
      const [path = ''] = await Promise.all(ranks.map(send))
      const sendRequest = connections.ask.bind(connections)
      const loadResult = await loadAdapter(
        sendRequest,
        setup.tuning?.engine ?? 'vllm',
        model,
        path,
        this.#closed.signal
      )
      if (loadResult === 'unable') {
        this.#restarting.add(setup.name)
        return loadResult
      }
      handledModels.add(model)
      if (loadResult === 'loaded') this.#services.get(setup.name)?.addModel(job, model)
      else this.#refuse(setup.name, model, loadResult.refused)
      return loadResult
    } catch (error) {
      if (error instanceof PeopleError) {
        handledModels.add(model)
        this.#refuse(setup.name, model, error.message)
        return { refused: error.message }
      }
      // The replica is shutting down, or its provider is busy.
      this.#lastError.set(setup.name, (error as Error).message)
      return 'lost'
    } finally {
      connections.close()
    }
  }

  #refuse(service: string, model: string, reason: string): void {
    this.#lastError.set(service, reason)
    this.#tuning.onRefused(model, reason)
    this.#waiting.get(model)?.abort()
  }

  /**
   * Updates the service with a dataset of all adapters. Its replicas are replaced one by one, without downtime.
   * `takenBack` is set if the service's last update failed and was rolled back, and `hasAnswered` once the updated
   * service has responded.
   */
  async #restartWithAdapters(setup: ServiceSetup, allAdapters: Map<string, string>): Promise<boolean> {
    const { name, job, takenBack, hasAnswered } = setup
    const root = join(this.#datasetsDir, name)
    const adapters = new Map([...allAdapters].filter(([, folder]) => !this.#refused.has(folder)))
    const names = [...adapters.values()].map((folder) => basename(folder)).sort()
    const desiredPath = join(root, createHash('sha256').update(names.join(' ')).digest('hex').slice(0, 16))
    const currentPath = job.data?.find((dataset) => dataset.name === 'adapters')?.path
    if (currentPath === undefined && adapters.size === 0) return true
    if (currentPath === desiredPath) {
      // Until the engine has started with this dataset, the service may roll back to the previous one.
      if (hasAnswered === true) await removeUnused(root, setup)
      return true
    }
    if (takenBack !== undefined && this.#lastDataset.get(name) === desiredPath) {
      const currentFolders = currentPath === undefined ? [] : await readdir(currentPath).catch(() => [])
      for (const [model, folder] of adapters) {
        if (currentFolders.includes(basename(folder))) continue
        this.#refused.add(folder)
        this.#refuse(name, model, takenBack.failure)
      }
      return true
    }
    this.#lastDataset.set(name, desiredPath)
    await rm(desiredPath, { recursive: true, force: true })
    await makeFolder(desiredPath, 0o700)
    for (const folder of adapters.values()) {
      const targetDir = join(desiredPath, basename(folder))
      await makeFolder(targetDir, 0o700)
      for (const file of await readdir(folder)) await linkOrCopy(join(folder, file), join(targetDir, file))
    }
    const folders = [...adapters].map(([model, folder]) => [model, basename(folder)])
    await writeFile(join(desiredPath, 'adapters.json'), JSON.stringify(Object.fromEntries(folders)))
    await this.#services.get(name)?.setData({ name: 'adapters', path: desiredPath }, [...adapters.values()])
    return true
  }
}

/** Removes the datasets in `root` that no replica of the service can still need. */
async function removeUnused(root: string, { job, earlier = [] }: ServiceSetup): Promise<void> {
  const used = new Set(
    [job, ...earlier.map((plan) => plan.job)].flatMap(({ data = [] }) => data.map(({ path }) => path))
  )
  const unused = (await readdir(root).catch(() => [])).map((entry) => join(root, entry)).filter((dir) => !used.has(dir))
  await Promise.all(unused.map(async (dir) => await rm(dir, { recursive: true, force: true })))
}
