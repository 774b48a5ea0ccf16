/** Studies, maps and steps: each has a name, runs until it is done, and is shown, followed, stopped and forgotten the same way. */
import { type Workload, Workloads } from './workloads.ts'
import { WorkloadError, type WorkloadFault } from './errors.ts'
import { type Cost, costField } from '../../jobs/costs/job-cost.ts'
import type { WorkloadCosts } from '../../jobs/costs/ledger.ts'

export interface RunView {
  state: string
  openedAt: number
  /** Grows with each change, so that `wait` can wait for the next one. */
  version: number
  cost?: Cost[] | undefined
}

export interface Run<View> extends Workload {
  readonly view: View
  /** Resolves when it has ended, or is left. */
  readonly left: Promise<void>
  /** Whether nothing of it is left to do, so that its folder can tell of it. That needs no memory. */
  isOver: () => boolean | Promise<boolean>
  /** Ends it and its jobs, as its user wants. What is done stays. */
  stop: () => void | Promise<void>
}

/** What people call them, and the command for them. */
const WORDS = {
  study: { one: 'study', all: 'studies', command: 'tune' },
  map: { one: 'map', all: 'maps', command: 'map' },
  steps: { one: 'pipeline', all: 'pipelines', command: 'pipeline' }
}

export abstract class Runs<R extends Run<View>, State, View extends RunView> extends Workloads<R, State> {
  declare protected readonly kind: keyof typeof WORDS
  readonly #costs: WorkloadCosts

  constructor(kind: keyof typeof WORDS, root: string, costs: WorkloadCosts) {
    super(kind, root)
    this.#costs = costs
  }

  /** How one is shown that nobody looks after. */
  protected abstract viewOf(state: State): View | Promise<View>

  /** All of them, the latest first. @param isActiveOnly skips those that would have to be read from their folders */
  async list({ isActiveOnly = false } = {}): Promise<View[]> {
    await this.opened()
    const names = (await this.folders()).filter((name) => !isActiveOnly || this.get(name) !== undefined)
    const views = await Promise.all(names.map(async (name) => await this.view(name).catch(() => undefined)))
    return views.filter((view) => view !== undefined).sort((a, b) => b.openedAt - a.openedAt)
  }

  /** @throws EntryError UNKNOWN, DAMAGED */
  async view(name: string): Promise<View> {
    await this.opened()
    return this.withCost(name, this.get(name)?.view ?? (await this.viewOf(await this.read(name))))
  }

  protected withCost(name: string, view: View): View {
    return { ...view, ...costField(this.#costs.of(this.folder(name).workload)) }
  }

  /** Resolves with the view once it is newer than `since`, or at once if nothing runs. */
  async wait(name: string, since: number, signal: AbortSignal): Promise<View> {
    const hasChanged = ({ version, state }: View): boolean => version > since || state !== 'running'
    return await this.changes.until(async () => await this.view(name), hasChanged, signal)
  }

  /** @throws EntryError UNKNOWN, OVER */
  async stop(name: string): Promise<View> {
    return await this.take(name, async () => {
      const run = this.get(name)
      const { state } = await this.view(name)
      const { one } = WORDS[this.kind]
      if (run === undefined || state !== 'running')
        throw this.error('OVER', `the ${one} ${name} is not running: it is ${state}`)
      await run.stop()
      return this.withCost(name, run.view)
    })
  }

  /** Forgets one that does not run. Its results stay. @throws EntryError UNKNOWN, RUNNING */
  async remove(name: string): Promise<void> {
    await this.take(name, async () => {
      const { one, command } = WORDS[this.kind]
      if ((await this.view(name)).state === 'running') {
        const next = `stop it first with \`swarm ${command} stop ${name}\``
        throw this.error('RUNNING', `the ${one} ${name} is running: ${next}`)
      }
      await this.get(name)?.left
      this.drop(name)
      await this.clear(name)
      this.#costs.remove(this.folder(name).workload)
      await this.folder(name).remove()
    })
  }

  /** Removes what lies outside of its folder. Called before that goes, so that it can be tried again. */
  protected async clear(_name: string): Promise<void> {}

  /** Looks after one that has begun, until there is nothing to do any more. */
  protected override add(name: string, run: R): void {
    super.add(name, run)
    void run.left.then(async () => {
      if (await run.isOver()) this.drop(name, run)
      this.changes.tell()
    })
  }

  /** @throws EntryError UNKNOWN, DAMAGED */
  protected async read(name: string): Promise<State> {
    const state = await this.folder(name).read()
    if (state !== undefined) return state
    const { one, all, command } = WORDS[this.kind]
    throw this.error('UNKNOWN', `this node has no ${one} ${name}; \`swarm ${command} list\` shows its ${all}`)
  }

  /** Refuses to write results elsewhere than before. @throws EntryError DIFFERS */
  protected checkOutput(name: string, output: string, before = output): void {
    if (output === before) return
    const { one, command } = WORDS[this.kind]
    const next = `pass that directory with --output to resume it, choose another --name, or remove it with \`swarm ${command} remove ${name}\` (its results are kept)`
    throw this.error('DIFFERS', `there is already a ${one} ${name}, with its results in ${before}: ${next}`)
  }

  protected error(fault: WorkloadFault, message: string): WorkloadError {
    return new WorkloadError(this.kind, fault, message)
  }
}
