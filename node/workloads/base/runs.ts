/**
 * The base of studies, maps and pipelines. Each has a name and runs to completion, and all are listed, watched, stopped
 * and removed in the same way.
 */
import { type Workload, Workloads } from './workloads.ts'
import { KIND_LABELS, WorkloadError, type WorkloadFault } from './errors.ts'
import { type Cost, costField } from '../../jobs/costs/job-cost.ts'

export interface RunView {
  state: string
  /** When the run was started. */
  openedAt: number
  /** Incremented on each change, so that `wait` can wait for the next one. */
  version: number
  cost?: Cost[] | undefined
}

export interface Run<View> extends Workload {
  readonly view: View
  /** Resolves when the run has ended, or this node has stopped managing it. */
  readonly left: Promise<void>
  /** Whether no work remains, so that the run can be dropped from memory and its view read from disk. */
  isOver: () => boolean | Promise<boolean>
  /** Stops the run and its jobs at the user's request. Completed work is kept. */
  stop: () => void | Promise<void>
}

export abstract class Runs<R extends Run<View>, State, View extends RunView> extends Workloads<R, State> {
  declare protected readonly kind: 'study' | 'map' | 'steps'

  /** The view of a run that is not in memory, built from its saved state. */
  protected abstract viewOf(state: State): View | Promise<View>

  /**
   * Lists all runs, newest first. Damaged ones are in `damage` afterwards.
   * @param isActiveOnly skips those that would have to be read from disk
   */
  async list({ isActiveOnly = false } = {}): Promise<View[]> {
    await this.opened()
    const names = (await this.folders()).filter((name) => !isActiveOnly || this.get(name) !== undefined)
    const views = await Promise.all(names.map(async (name) => await this.view(name).catch(() => undefined)))
    return views.filter((view) => view !== undefined).sort((a, b) => b.openedAt - a.openedAt)
  }

  /** @throws WorkloadError UNKNOWN, DAMAGED */
  async view(name: string): Promise<View> {
    await this.opened()
    return this.withCost(name, this.get(name)?.view ?? (await this.#storedView(name)))
  }

  async #storedView(name: string): Promise<View> {
    let view: View | undefined
    try {
      const state = await this.folder(name).read()
      view = state === undefined ? undefined : await this.viewOf(state)
    } catch (error) {
      throw this.markDamaged(name, error as Error)
    }
    // A run that has ended, or was deleted by hand, has nothing to resume.
    if (view?.state === 'running' && this.unresumed.has(name)) this.damage.check(name)
    this.damage.unlist(name)
    if (view === undefined) throw this.#unknown(name)
    return view
  }

  protected withCost(name: string, view: View): View {
    return { ...view, ...costField(this.node.costs.of(this.folder(name).workload)) }
  }

  /** Resolves with the view once its version is newer than `since`, or immediately if it is not running. */
  async wait(name: string, since: number, signal: AbortSignal): Promise<View> {
    const hasChanged = ({ version, state }: View): boolean => version > since || state !== 'running'
    return await this.changes.until(async () => await this.view(name), hasChanged, signal)
  }

  /** @throws WorkloadError UNKNOWN, OVER */
  async stop(name: string): Promise<View> {
    return await this.runExclusive(name, async () => {
      const run = this.get(name)
      const { state } = await this.view(name)
      const { one } = KIND_LABELS[this.kind]
      if (run === undefined || state !== 'running')
        throw this.error('OVER', `the ${one} ${name} is not running: it is ${state}`)
      await run.stop()
      return this.withCost(name, run.view)
    })
  }

  /** Removes a run that is damaged or not running. Its results are kept. @throws WorkloadError UNKNOWN, RUNNING */
  async remove(name: string): Promise<void> {
    await this.runExclusive(name, async () => {
      const { one, command } = KIND_LABELS[this.kind]
      const view = await this.view(name).catch(async (error: unknown) => {
        if (!(await this.damage.remove(name))) throw error
      })
      if (view === undefined) return
      if (view.state === 'running') {
        const advice = `stop it first with \`swarm ${command} stop ${name}\``
        throw this.error('RUNNING', `the ${one} ${name} is running: ${advice}`)
      }
      await this.get(name)?.left
      this.drop(name)
      await this.clear(name)
      await this.erase(name)
    })
  }

  /** Tracks a started run, and drops it from memory once no work remains. */
  protected override add(name: string, run: R): void {
    super.add(name, run)
    void run.left.then(async () => {
      if (await run.isOver()) this.drop(name, run)
      this.changes.tell()
    })
  }

  /** @throws WorkloadError UNKNOWN, DAMAGED */
  protected async read(name: string): Promise<State> {
    const state = await this.folder(name).read()
    if (state === undefined) throw this.#unknown(name)
    return state
  }

  #unknown(name: string): WorkloadError {
    const { one, all, command } = KIND_LABELS[this.kind]
    return this.error('UNKNOWN', `this node has no ${one} ${name}; \`swarm ${command} list\` shows its ${all}`)
  }

  /** Refuses an output directory that differs from the previous run's. @throws WorkloadError DIFFERS */
  protected checkOutput(name: string, output: string, previousOutput = output): void {
    if (output === previousOutput) return
    const { one, command } = KIND_LABELS[this.kind]
    const advice = `pass that directory with --output to resume it, choose another --name, or remove it with \`swarm ${command} remove ${name}\` (its results are kept)`
    throw this.error('DIFFERS', `there is already a ${one} ${name}, with its results in ${previousOutput}: ${advice}`)
  }

  protected error(fault: WorkloadFault, message: string): WorkloadError {
    return new WorkloadError(this.kind, fault, message)
  }
}
