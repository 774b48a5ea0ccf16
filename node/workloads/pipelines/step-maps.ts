/** The maps of steps. Each step with `map` has one, which does its pieces, and goes on by itself after a restart. */
import { createHash } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { programJob } from '../../jobs/job.ts'
import type { Source } from '../maps/inputs/sources.ts'
import type { Maps } from '../maps/maps.ts'
import type { MapView } from '../maps/setup.ts'
import { inputOfStep } from './order.ts'
import type { SavedStep } from './setup.ts'
import { MapState } from '../maps/state.ts'

/** Longer names would be no names of maps. */
const MAX_NAME = 32

type NodeMaps = Pick<
  Maps,
  'begin' | 'view' | 'wait' | 'stop' | 'remove' | 'lastSources' | 'isIntact' | 'resultWarnings'
>

/** What is only known when a step begins. */
interface Beginning {
  /** The packed program. */
  archive: string
  /** The inputs as they were at the submission. Undefined if another step makes them. */
  sources: Source[] | undefined
  data: SavedStep['job']['data']
  /** The folder in which the files of an earlier step lie. Undefined if the inputs are none of these. */
  from: string | undefined
  /** Where the map moves earlier results. */
  earlier: string
  /** The paths to which the pipeline writes. */
  results: string[]
}

export class StepMaps {
  readonly #maps: NodeMaps
  /** The name of all steps together. */
  readonly #steps: string
  /** The latest views of those that run, by the names of their steps. */
  readonly #views = new Map<string, MapView>()

  constructor(maps: NodeMaps, steps: string) {
    this.#maps = maps
    this.#steps = steps
  }

  /** The name of a step's map, for `swarm map show`. */
  nameOf(step: string): string {
    const name = `${this.#steps}-${step}`
    if (name.length <= MAX_NAME) return name
    const digest = createHash('sha256').update(name).digest('hex').slice(0, 8)
    return `${name.slice(0, MAX_NAME - digest.length - 1)}-${digest}`
  }

  viewOf(step: string): MapView | undefined {
    return this.#views.get(step)
  }

  /** Starts the map of a step. If it has one, only what is missing or has changed is done. @throws EntryError, ArchiveError */
  async begin(step: SavedStep, { archive, sources, data, from, earlier, results }: Beginning): Promise<MapView> {
    const { map, env, output = '', name, job, code } = step
    const { inputs = [], ...plan } = map ?? {}
    const program = `${archive}-${name}`
    const { unpackArchive } = await import('../../files/archive/unpack.ts')
    await rm(program, { recursive: true, force: true })
    try {
      await unpackArchive(archive, program, { maxUnpackedBytes: Infinity })
      return await this.#maps.begin({
        ...plan,
        name: this.nameOf(name),
        env,
        output,
        doneBy: job.doneBy,
        maxCostMicro: job.maxCostMicro,
        step: { code, earlier, readsStep: from !== undefined, results, sources },
        job: { ...programJob(job), ...(data === undefined ? {} : { data }) },
        inputs: from === undefined ? inputs : inputs.map((word) => inputOfStep(word)?.file ?? word),
        from: from ?? map?.from ?? '',
        dir: '',
        alsoFrom: [program]
      })
    } finally {
      await rm(program, { recursive: true, force: true })
    }
  }

  /** The inputs with which the map of a step ran last. */
  async lastSources(step: string): Promise<Source[]> {
    return await this.#maps.lastSources(this.nameOf(step))
  }

  /** Whether the results of a step's map are still as it left them. */
  async isIntact(step: string): Promise<boolean> {
    return await this.#maps.isIntact(this.nameOf(step))
  }

  async resultWarnings(step: string): Promise<string[]> {
    return await this.#maps.resultWarnings(this.nameOf(step))
  }

  /** The map of a step. One of the same name whose results lie elsewhere is another one. */
  async #find({ name, output }: Pick<SavedStep, 'name' | 'output'>): Promise<MapView | undefined> {
    const view = await this.#maps.view(this.nameOf(name)).catch(() => undefined)
    return view?.output === output ? view : undefined
  }

  /** The map that a step has begun in an earlier life of this node. */
  async begun(step: SavedStep): Promise<MapView | undefined> {
    const view = await this.#find(step)
    return view !== undefined && view.openedAt >= (step.startedAt ?? 0) ? view : undefined
  }

  /** Resolves with the map once it has ended, or once the signal aborts. */
  async toEnd(step: string, first: MapView, signal: AbortSignal, onChange: () => void): Promise<MapView> {
    let view = first
    while (view.state === MapState.running && !signal.aborted) {
      this.#views.set(step, view)
      onChange()
      view = await this.#maps.wait(view.name, view.version, signal)
    }
    this.#views.delete(step)
    return view
  }

  /** Stops the map of a step, if it runs. */
  async stop(step: Pick<SavedStep, 'name' | 'output'>): Promise<void> {
    const view = await this.#find(step)
    // Fails if it ends by itself at this moment.
    if (view?.state === MapState.running) await this.#maps.stop(view.name).catch(() => {})
  }

  /** Forgets the map of a step. */
  async remove(step: Pick<SavedStep, 'name' | 'output'>): Promise<void> {
    const view = await this.#find(step)
    if (view !== undefined) await this.#maps.remove(view.name).catch(() => {})
  }
}
