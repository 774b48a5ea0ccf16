/**
 * Manages the maps of a pipeline's steps. Each step with `map` runs as a regular map, which resumes on its own after a
 * restart.
 */
import { createHash } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { withoutSingleJobFields } from '../../jobs/job.ts'
import type { Source } from '../maps/inputs/sources.ts'
import type { Maps } from '../maps/maps.ts'
import type { MapView } from '../maps/setup.ts'
import { inputOfStep } from './order.ts'
import type { SavedStep } from './setup.ts'
import { MapState } from '../maps/state.ts'

/** The maximum length of a map's name. */
const MAX_NAME = 32

type NodeMaps = Pick<
  Maps,
  'begin' | 'view' | 'wait' | 'stop' | 'remove' | 'lastSources' | 'isIntact' | 'resultWarnings'
>

/** The parameters that are known only when a step starts. */
interface StartParameters {
  /** The packed program. */
  archive: string
  /** The inputs as they were at submission. Undefined if another step produces them. */
  sources: Source[] | undefined
  data: SavedStep['job']['data']
  /** The directory with an earlier step's files. Undefined if the inputs do not come from a step. */
  from: string | undefined
  /** The backup path prefix for the map's earlier results. */
  earlier: string
  /** The paths to which the pipeline writes. */
  results: string[]
}

export class StepMaps {
  readonly #maps: NodeMaps
  /** The pipeline's name. */
  readonly #pipelineName: string
  /** The latest view of each running map, keyed by step name. */
  readonly #views = new Map<string, MapView>()

  constructor(maps: NodeMaps, pipelineName: string) {
    this.#maps = maps
    this.#pipelineName = pipelineName
  }

  /** The name of a step's map, for `swarm map show`. */
  nameOf(step: string): string {
    const name = `${this.#pipelineName}-${step}`
    if (name.length <= MAX_NAME) return name
    const digest = createHash('sha256').update(name).digest('hex').slice(0, 8)
    return `${name.slice(0, MAX_NAME - digest.length - 1)}-${digest}`
  }

  viewOf(step: string): MapView | undefined {
    return this.#views.get(step)
  }

  /**
   * Starts a step's map. If it already exists, only missing or changed pieces are run.
   * @throws WorkloadError, ArchiveError
   */
  async begin(step: SavedStep, { archive, sources, data, from, earlier, results }: StartParameters): Promise<MapView> {
    const { map, env, output = '', name, job, code } = step
    const { inputs = [], ...plan } = map ?? {}
    const programDir = `${archive}-${name}`
    const { unpackArchive } = await import('../../files/archive/unpack.ts')
    await rm(programDir, { recursive: true, force: true })
    try {
      await unpackArchive(archive, programDir, { maxUnpackedBytes: Infinity })
      return await this.#maps.begin({
        ...plan,
        name: this.nameOf(name),
        env,
        output,
        doneBy: job.doneBy,
        maxCostMicro: job.maxCostMicro,
        step: { code, earlier, readsStep: from !== undefined, results, sources },
        job: { ...withoutSingleJobFields(job), ...(data === undefined ? {} : { data }) },
        inputs: from === undefined ? inputs : inputs.map((word) => inputOfStep(word)?.file ?? word),
        from: from ?? map?.from ?? '',
        dir: '',
        alsoFrom: [programDir]
      })
    } finally {
      await rm(programDir, { recursive: true, force: true })
    }
  }

  /** The inputs of the last run of a step's map. */
  async lastSources(step: string): Promise<Source[]> {
    return await this.#maps.lastSources(this.nameOf(step))
  }

  async hasResults(step: SavedStep): Promise<boolean> {
    return step.map !== undefined && ((await this.#find(step))?.done ?? 0) > 0
  }

  /** Whether the results of a step's map are unmodified. */
  async isIntact(step: string): Promise<boolean> {
    return await this.#maps.isIntact(this.nameOf(step))
  }

  async resultWarnings(step: string): Promise<string[]> {
    return await this.#maps.resultWarnings(this.nameOf(step))
  }

  /** Finds a step's map. A map with the same name but a different result directory is unrelated. */
  async #find({ name, output }: Pick<SavedStep, 'name' | 'output'>): Promise<MapView | undefined> {
    const view = await this.#maps.view(this.nameOf(name)).catch(() => undefined)
    return view?.output === output ? view : undefined
  }

  /** The map that this run of a step started before a node restart, if any. */
  async findStarted(step: SavedStep): Promise<MapView | undefined> {
    const view = await this.#find(step)
    return view !== undefined && view.openedAt >= (step.startedAt ?? 0) ? view : undefined
  }

  /** Resolves with the map's view once it has ended, or the signal aborts. */
  async waitForEnd(step: string, initialView: MapView, signal: AbortSignal, onChange: () => void): Promise<MapView> {
    let view = initialView
    while (view.state === MapState.running && !signal.aborted) {
      this.#views.set(step, view)
      onChange()
      view = await this.#maps.wait(view.name, view.version, signal)
    }
    this.#views.delete(step)
    return view
  }

  /** Stops a step's map if it is running. */
  async stop(step: Pick<SavedStep, 'name' | 'output'>): Promise<void> {
    const view = await this.#find(step)
    // This fails if the map ends on its own at the same moment.
    if (view?.state === MapState.running) await this.#maps.stop(view.name).catch(() => {})
  }

  /** Removes a step's map. */
  async remove(step: Pick<SavedStep, 'name' | 'output'>): Promise<void> {
    const view = await this.#find(step)
    if (view !== undefined) await this.#maps.remove(view.name).catch(() => {})
  }
}
