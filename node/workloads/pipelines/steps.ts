/**
 * Manages this node's pipelines: starts, resumes, lists, stops and removes them. A pipeline is a named set of steps
 * from one file.
 */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { checkResultFolder, makeResultFolder } from '../../core/disk/folder.ts'
import { jobWarnings } from '../../jobs/package-changes.ts'
import type { PinningNode } from '../../jobs/snapshot.ts'
import { Runs } from '../base/runs.ts'
import type { Maps } from '../maps/maps.ts'
import { changesBetween, reuseWarnings } from '../base/reruns/code.ts'
import { priceLimitOf } from '../base/reruns/identity.ts'
import { type HubNode, NEW_MODEL, whyOutdated } from '../base/reruns/outdated.ts'
import { HUB_PINS_FILE } from '../base/workloads.ts'
import { checkOrder, isWanted, resultsReadBy } from './order.ts'
import { topologicalSteps, type PackedPipeline, type PackedStep, packPipeline } from './packing.ts'
import { type SavedStep, type StepsSetup, StepsState, type StepsSubmission, type StepsView } from './setup.ts'
import { StepFolders } from './step-folders.ts'
import { StepMaps } from './step-maps.ts'
import { StepPrograms } from './step-programs.ts'
import { type StepRunOptions, StepRun, stopWork } from './step-run.ts'
import { viewOf } from './view.ts'
import { assertRestrictionsKept, mayBeStricter, restrictions, withOrigin, type RulesNode } from '../base/privacy.ts'
import { costField } from '../../jobs/costs/job-cost.ts'

export interface StepsOptions {
  node: StepRunOptions['node'] & PinningNode & RulesNode & HubNode
  maps: Maps
  dataDir: string
  maxArchiveBytes: () => number
}

/** Holds running pipelines in memory. All others are read from their state directories. */
export class Steps extends Runs<StepRun, StepsSetup, StepsView> {
  readonly #options: StepsOptions

  constructor(options: StepsOptions) {
    super('steps', join(options.dataDir, 'steps'), options.node)
    this.#options = options
  }

  protected override async reopen(setup: StepsSetup): Promise<void> {
    // The node may have been killed before it could stop the jobs and maps of these steps.
    const inactiveSteps = setup.steps.filter(({ phase }) => phase !== StepPhase.running)
    await stopWork({ node: this.#options.node, maps: this.#maps(setup.name) }, inactiveSteps)
    if (setup.end === undefined) this.#start(setup)
  }

  protected override viewOf(setup: StepsSetup): StepsView {
    return {
      ...viewOf(
        setup,
        this.#maps(setup.name),
        () => undefined,
        () => []
      ),
      version: setup.end?.at ?? setup.openedAt
    }
  }

  protected override withCost(name: string, view: StepsView): StepsView {
    const { costs } = this.#options.node
    const { workload } = this.folder(name)
    const steps = view.steps.map((step) => ({ ...step, ...costField(costs.of(`${workload}/${step.name}`)) }))
    return super.withCost(name, { ...view, steps })
  }

  /**
   * Starts a pipeline. If one with this name exists, reruns only the steps that failed or changed, and the steps that
   * depend on them.
   * @throws WorkloadError ORDER, DIFFERS; ArchiveError
   */
  async begin(submission: StepsSubmission): Promise<StepsView> {
    const { name, output, steps } = submission
    return await this.runSubmission(name, async () => {
      await checkOrder(steps, async (job) => (await this.#options.node.findNamed(job)) !== undefined)
      const savedSetup = await this.folder(name).read()
      this.checkOutput(name, output, savedSetup?.output)
      await checkResultFolder(output)
      const { packed, leftOut, uploadWarnings, rules } = await this.#packChecked(submission, savedSetup)
      await makeResultFolder(output)
      const current = this.get(name)
      await current?.leave()
      this.drop(name)
      const previousSetup = current?.setup ?? savedSetup
      // An unfinished pipeline resumes, or one that begins with a download could never get past a failure.
      const isFinished = previousSetup?.end?.state === StepsState.completed
      const finished = isFinished ? previousSetup.steps : []
      const jobs = finished.map(({ job }) => job)
      const causes = isFinished ? await whyOutdated(this.#options.node, this.folder(name).dir, jobs) : []
      const hasNewModel = causes.includes(NEW_MODEL)
      const isOutdated = (step: Pick<SavedStep, 'name'>): boolean =>
        causes[finished.findIndex((one) => one.name === step.name)] !== undefined
      const mergedSteps = await this.#merge(submission, packed, isOutdated, previousSetup)
      if (hasNewModel)
        for (const step of previousSetup?.steps ?? []) if (step.map !== undefined) await this.#maps(name).remove(step)
      const setup: StepsSetup = { name, output, openedAt: Date.now(), steps: mergedSteps }
      await this.folder(name).save(setup)
      if (hasNewModel) await rm(join(this.folder(name).dir, HUB_PINS_FILE), { force: true })
      // Stop the work of steps that have changed or were removed.
      const isKept = ({ name: step, key }: SavedStep): boolean =>
        setup.steps.some((one) => one.name === step && one.key === key && one.phase !== StepPhase.waiting)
      const discardedSteps = (previousSetup?.steps ?? []).filter((step) => !isKept(step))
      await stopWork({ node: this.#options.node, maps: this.#maps(name) }, discardedSteps)
      const warnings = [...(await this.#resultWarnings(setup)), ...(await this.#reuseWarnings(setup, previousSetup))]
      await this.#programs(name).prune(setup.steps)
      warnings.push(...(await this.#removeResults(setup, discardedSteps, isOutdated)))
      this.#start(warnings.length === 0 ? setup : { ...setup, warnings })
      return {
        ...(await this.view(name)),
        ...(uploadWarnings.length > 0 && { uploadWarnings }),
        leftOut,
        ...restrictions(rules)
      }
    })
  }

  /** Whether a step has yet to read this job's stored result. Failed and stopped pipelines count, since they can be resumed. */
  async needsResult(job: JobId): Promise<boolean> {
    for (const name of await this.folders()) {
      const folder = this.folder(name)
      // A damaged pipeline cannot be resumed, and must not block downloads.
      const setup = this.get(name)?.setup ?? (await folder.read().catch(() => undefined))
      const steps = setup?.steps ?? []
      const source = steps.find(({ jobId }) => jobId === job)
      if (source?.isOnlyAtProvider !== true) continue
      if (steps.some((step) => step.phase !== StepPhase.done && resultsReadBy(step).includes(source.name))) return true
    }
    return false
  }

  /** Removes the maps of the pipeline's steps. */
  protected override async clear(name: string): Promise<void> {
    const { steps } = await this.read(name)
    for (const step of steps) if (step.map !== undefined) await this.#maps(name).remove(step)
  }

  /** Stops the steps' maps first, or they would replace their workers. */
  protected override async stopJobs(name: string): Promise<void> {
    await this.#options.maps.stopStepsOf(this.folder(name).workload)
    await super.stopJobs(name)
  }

  #start(setup: StepsSetup): void {
    const run = new StepRun({
      node: this.#options.node,
      folder: this.folder(setup.name),
      setup,
      maps: this.#maps(setup.name),
      folders: this.#folders(setup),
      programs: this.#programs(setup.name),
      onChange: () => this.changes.tell()
    })
    this.add(setup.name, run)
  }

  /**
   * Merges the submitted steps with the previous run. A finished or running step is kept unless it or one of its
   * dependencies has changed.
   */
  async #merge(
    submission: StepsSubmission,
    packed: readonly PackedStep[],
    isOutdated: (step: PackedStep) => boolean,
    previousSetup?: StepsSetup
  ): Promise<SavedStep[]> {
    const merged = new Map<string, SavedStep>()
    for (const { step, after } of topologicalSteps(packed)) {
      const previous = previousSetup?.steps.find(({ name }) => name === step.name)
      const isKept =
        previous?.key === step.key &&
        !isOutdated(step) &&
        !(previous.phase === StepPhase.running && mayBeStricter(step.job, previous.job)) &&
        !(previous.phase === StepPhase.running && priceLimitOf(step.job) !== priceLimitOf(previous.job)) &&
        after.every((name) => merged.get(name)?.phase === StepPhase.done) &&
        (await this.#hasResult(submission, previous, isNeededHere(step, previous, packed)))
      // A map reruns only missing or changed pieces, so it keeps its output directory.
      const folder = step.map !== undefined && previous?.map !== undefined ? { output: previous.output } : {}
      // A job that keeps running keeps its price ceiling (`prices`), and so does a step for which no provider has
      // quoted a price.
      const isStillRunning = isKept && previous.phase === StepPhase.running
      const prices = isStillRunning ? previous.job.prices : (step.job.prices ?? previous?.job.prices)
      // A map that keeps running still reads the earlier copies of its datasets.
      const data = isStillRunning && step.map !== undefined ? previous.job.data : undefined
      const pricedStep = { ...step, job: { ...step.job, prices, ...(data && { data }) } }
      merged.set(
        step.name,
        isKept
          ? { ...previous, ...pricedStep }
          : { ...pricedStep, ...folder, phase: StepPhase.waiting, reason: '', losses: 0 }
      )
    }
    return packed.map(({ name }) => merged.get(name)!)
  }

  /**
   * Whether a step has its result, or is still producing it.
   * @param isNeeded whether the result must be on this machine
   */
  async #hasResult(pipeline: StepsSubmission, step: SavedStep, isNeeded: boolean): Promise<boolean> {
    if (step.phase === StepPhase.running) return !(isNeeded && step.isOnlyAtProvider === true)
    if (step.phase !== StepPhase.done) return false
    if (step.map === undefined) return await this.#folders(pipeline).isIntact(step, isNeeded)
    return await this.#maps(pipeline.name).isIntact(step.name)
  }

  /** Repeats the warnings about the results of finished steps that are kept, since they still apply. */
  async #resultWarnings({ name, steps }: StepsSetup): Promise<string[]> {
    const warnings: string[] = []
    for (const step of steps) {
      if (step.phase !== StepPhase.done) continue
      if (step.map !== undefined) warnings.push(...(await this.#maps(name).resultWarnings(step.name)))
      else if (step.jobId !== undefined)
        for (const warning of await jobWarnings(this.#options.node, step.jobId))
          warnings.push(`${step.name}: ${warning}`)
    }
    return [...new Set(warnings)]
  }

  async #reuseWarnings({ name, steps }: StepsSetup, previousSetup: StepsSetup | undefined): Promise<string[]> {
    const programs = this.#programs(name)
    const commands = steps.map(({ job }) => job.command)
    // Caches the changed files by archive pair, because steps with the same working directory share archives.
    const changes = new Map<string, string[]>()
    const warnings: string[] = []
    for (const step of steps) {
      const previous = previousSetup?.steps.find((one) => one.name === step.name)
      // A map that is queued again still reuses its finished pieces.
      const isRerun = step.phase === StepPhase.waiting && step.map === undefined
      if (previous === undefined || previous.code !== step.code || isRerun) continue
      const pair = `${previous.archive} ${step.archive}`
      const changed =
        changes.get(pair) ?? (await changesBetween(programs.archive(previous.archive), programs.archive(step.archive)))
      changes.set(pair, changed)
      warnings.push(...reuseWarnings(`step ${step.name}`, changed, commands, `swarm pipeline remove ${name}`))
    }
    return warnings
  }

  /**
   * Removes the old results of steps that will be rerun or were removed, so that they do not remain if a failure
   * prevents new results.
   * @returns warnings
   */
  async #removeResults(
    setup: StepsSetup,
    discardedSteps: readonly SavedStep[],
    isOutdated: (step: SavedStep) => boolean
  ): Promise<string[]> {
    const folders = this.#folders(setup)
    const warnings: string[] = []
    for (const step of discardedSteps) {
      const isMap = step.map !== undefined
      const isRemoved = !setup.steps.some(({ name, map }) => name === step.name && (map !== undefined) === isMap)
      try {
        if (isRemoved && isMap) await this.#maps(setup.name).remove(step)
        // What outdated results were computed from may be gone, so they are kept.
        if (isRemoved || (!isMap && isOutdated(step))) warnings.push(...(await folders.retire(step)))
        // The results of a job that was only just stopped may still arrive. They are removed when the step starts.
        else if (!isMap && step.phase !== StepPhase.running) warnings.push(...(await folders.clear(step)))
      } catch (error) {
        warnings.push(`the earlier results of ${step.name} could not be removed: ${(error as Error).message}`)
      }
    }
    return warnings
  }

  /** Packs the pipeline and checks its privacy settings. On failure, removes the archives packed so far. */
  async #packChecked(submission: StepsSubmission, savedSetup: StepsSetup | undefined): Promise<PackedPipeline> {
    const { name } = submission
    try {
      const pipeline = await this.#pack(submission, savedSetup?.steps)
      for (const step of pipeline.packed) {
        // A new or renamed step must keep the privacy settings that all previous steps had.
        const previousStep = savedSetup?.steps.find((one) => one.name === step.name)
        const jobs = previousStep === undefined ? (savedSetup?.steps ?? []).map(({ job }) => job) : [previousStep.job]
        assertRestrictionsKept('steps', `${name} (step ${step.name})`, step.job, jobs)
      }
      return pipeline
    } catch (error) {
      await (savedSetup === undefined ? this.folder(name).remove() : this.#programs(name).prune(savedSetup.steps))
      throw error
    }
  }

  async #pack(submission: StepsSubmission, saved: readonly SavedStep[] = []): Promise<PackedPipeline> {
    const { node, maxArchiveBytes } = this.#options
    const { name } = submission
    const earlier: SavedStep[] = []
    for (const step of saved)
      if (
        step.phase === StepPhase.done ||
        step.phase === StepPhase.running ||
        (await this.#maps(name).hasResults(step))
      )
        earlier.push(step)
    const steps = submission.steps.map((step) => ({
      ...step,
      job: withOrigin(node, this.withPins(name, step.job), step.dir)
    }))
    return await packPipeline(
      { ...submission, steps },
      {
        node,
        maps: this.#maps(name),
        programs: this.#programs(name),
        copiesDir: this.folder(name).copiesDir,
        earlier,
        into: join(this.root, name, '.packed'),
        maxBytes: maxArchiveBytes()
      }
    )
  }

  #maps(name: string): StepMaps {
    return new StepMaps(this.#options.maps, name)
  }

  #folders({ name, output }: Pick<StepsSetup, 'name' | 'output'>): StepFolders {
    return new StepFolders(join(this.root, name), output)
  }

  #programs(name: string): StepPrograms {
    return new StepPrograms(join(this.root, name))
  }
}

/** An intermediate result that was left on its provider is not worth a rerun, unless a map must read it here. */
function isNeededHere(step: PackedStep, previous: SavedStep, all: readonly PackedStep[]): boolean {
  if (step.job.result === 'provider') return false
  const isReadByMap = all.some((other) => other.map !== undefined && resultsReadBy(other).includes(step.name))
  return previous.isOnlyAtProvider !== true || isWanted(step, all) || isReadByMap
}
