/** All steps of this node: starts, continues, shows, stops and removes them. Those of one file have a name together. */
import { join } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { checkResultFolder, makeResultFolder } from '../../core/disk/folder.ts'
import { packageWarnings } from '../../jobs/package-changes.ts'
import type { PinningNode } from '../../jobs/snapshot.ts'
import { Runs } from '../base/runs.ts'
import type { Maps } from '../maps/maps.ts'
import { changesBetween, reuseWarnings } from '../base/reruns/code.ts'
import { priceLimitOf, withStoredContents } from '../base/reruns/identity.ts'
import { checkOrder, isNeededHere, isWanted } from './order.ts'
import { ordered, type PackedPipeline, type PackedStep, packPipeline } from './packing.ts'
import type { SavedStep, StepsSetup, StepsSubmission, StepsView } from './setup.ts'
import { StepFolders } from './step-folders.ts'
import { StepMaps } from './step-maps.ts'
import { StepPrograms } from './step-programs.ts'
import { type StepRunOptions, StepRun, stopWork } from './step-run.ts'
import { storedResults } from './stored-results.ts'
import { viewOf } from './view.ts'
import { checkPrivacyKept, mayBeStricter, restrictions, withOrigin, type RulesNode } from '../base/privacy.ts'
import { costField } from '../../jobs/costs/job-cost.ts'

export interface StepsOptions extends Pick<StepRunOptions, 'releaseResult'> {
  node: StepRunOptions['node'] & PinningNode & RulesNode
  maps: Maps
  dataDir: string
  maxArchiveBytes: () => number
}

/** Those that run. All others are read from their folders. */
export class Steps extends Runs<StepRun, StepsSetup, StepsView> {
  readonly #options: StepsOptions

  constructor(options: StepsOptions) {
    super('steps', join(options.dataDir, 'steps'), options.node.costs)
    this.#options = options
  }

  protected override async reopen(setup: StepsSetup): Promise<void> {
    // The node was killed before it could end these.
    const left = setup.steps.filter(({ phase }) => phase !== StepPhase.running)
    await stopWork({ node: this.#options.node, maps: this.#maps(setup.name) }, left)
    const steps = setup.steps.map((step) => ({ ...step, job: withStoredContents(step.job, step.contents) }))
    if (setup.end === undefined) this.#start({ ...setup, steps })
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
   * Starts steps. If there are some with this name, only those are repeated that have failed or changed, and what comes after
   * them. @throws EntryError ORDER, DIFFERS; ArchiveError
   */
  async begin(submission: StepsSubmission): Promise<StepsView> {
    const { name, output, steps } = submission
    return await this.take(name, async () => {
      await checkOrder(steps, async (job) => (await this.#options.node.findNamed(job)) !== undefined)
      const before = await this.folder(name).read()
      this.checkOutput(name, output, before?.output)
      await checkResultFolder(output)
      const { packed, leftOut, uploadWarnings, rules } = await this.#packChecked(submission, before)
      await makeResultFolder(output)
      const current = this.get(name)
      await current?.leave()
      this.drop(name)
      const known = current?.setup ?? before
      const all = await this.#merge(submission, packed, known)
      const setup: StepsSetup = { name, output, openedAt: Date.now(), steps: all }
      await this.folder(name).save(setup)
      // Those of steps that have changed, or are no longer there.
      const goesOn = ({ name: step, key }: SavedStep): boolean =>
        setup.steps.some((one) => one.name === step && one.key === key && one.phase !== StepPhase.waiting)
      const left = (known?.steps ?? []).filter((step) => !goesOn(step))
      await stopWork({ node: this.#options.node, maps: this.#maps(name) }, left)
      const warnings = [...(await this.#resultWarnings(setup)), ...(await this.#reuseWarnings(setup, known))]
      await this.#programs(name).prune(setup.steps)
      warnings.push(...(await this.#removeResults(setup, left)))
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
      if (storedResults(setup?.steps ?? []).some((result) => result.job === job && result.isNeeded)) return true
    }
    return false
  }

  /** Forgets the maps of steps, and lets requested deletions of intermediate results go ahead. */
  protected override async clear(name: string): Promise<void> {
    const { steps } = await this.read(name)
    for (const step of steps) if (step.map !== undefined) await this.#maps(name).remove(step)
    for (const { job, isIntermediate } of storedResults(steps))
      if (isIntermediate) await this.#options.releaseResult?.(job, true)
  }

  #start(setup: StepsSetup): void {
    const run = new StepRun({
      node: this.#options.node,
      folder: this.folder(setup.name),
      setup,
      maps: this.#maps(setup.name),
      folders: this.#folders(setup),
      releaseResult: this.#options.releaseResult,
      programs: this.#programs(setup.name),
      onChange: () => this.changes.tell()
    })
    this.add(setup.name, run)
  }

  /** The steps as they go on: what is done stays done and what runs goes on, unless it or a step before it has changed. */
  async #merge(submission: StepsSubmission, packed: readonly PackedStep[], known?: StepsSetup): Promise<SavedStep[]> {
    const merged = new Map<string, SavedStep>()
    for (const { step, after } of ordered(packed)) {
      const before = known?.steps.find(({ name }) => name === step.name)
      const isSame = before?.key === step.key && before.isStale !== true
      const isKept =
        isSame &&
        !(before.phase === StepPhase.running && mayBeStricter(step.job, before.job)) &&
        !(before.phase === StepPhase.running && priceLimitOf(step.job) !== priceLimitOf(before.job)) &&
        after.every((name) => merged.get(name)?.phase === StepPhase.done) &&
        (await this.#holds(submission, before, isWanted(step, packed) || isNeededHere(step, packed)))
      // A map does only the pieces that are missing or have changed, so it stays in its folder.
      const folder = step.map !== undefined && before?.map !== undefined ? { output: before.output } : {}
      // A job that goes on keeps its ceiling, and so does a step for which no provider has answered.
      const goesOn = isKept && before.phase === StepPhase.running
      const prices = goesOn ? before.job.prices : (step.job.prices ?? before?.job.prices)
      const priced = { ...step, job: { ...step.job, prices } }
      merged.set(
        step.name,
        isKept ? { ...before, ...priced } : { ...priced, ...folder, phase: StepPhase.waiting, reason: '', losses: 0 }
      )
    }
    return packed.map(({ name }) => merged.get(name)!)
  }

  /** Whether a step has its result, or will. @param isNeeded whether that has to be on this machine */
  async #holds(pipeline: StepsSubmission, step: SavedStep, isNeeded: boolean): Promise<boolean> {
    if (step.phase === StepPhase.running) return !(isNeeded && step.isOnlyAtProvider === true)
    if (step.phase !== StepPhase.done) return false
    if (step.map === undefined) return await this.#folders(pipeline).isIntact(step, isNeeded)
    return await this.#maps(pipeline.name).isIntact(step.name)
  }

  /** What was said about the results of the steps that stay done. It still holds. */
  async #resultWarnings({ name, steps }: StepsSetup): Promise<string[]> {
    const warnings: string[] = []
    for (const step of steps) {
      if (step.phase !== StepPhase.done) continue
      if (step.map !== undefined) warnings.push(...(await this.#maps(name).resultWarnings(step.name)))
      else if (step.jobId !== undefined)
        for (const warning of await packageWarnings(this.#options.node, [step.jobId]))
          warnings.push(`${step.name}: ${warning}`)
    }
    return [...new Set(warnings)]
  }

  async #reuseWarnings({ name, steps }: StepsSetup, known: StepsSetup | undefined): Promise<string[]> {
    const programs = this.#programs(name)
    const commands = steps.map(({ job }) => job.command)
    // Steps in one directory have the same archives.
    const changes = new Map<string, string[]>()
    const warnings: string[] = []
    for (const step of steps) {
      const before = known?.steps.find((one) => one.name === step.name)
      // A map that waits again still keeps the pieces that are done.
      const isRepeated = step.phase === StepPhase.waiting && step.map === undefined
      if (before === undefined || before.code !== step.code || isRepeated) continue
      const pair = `${before.archive} ${step.archive}`
      const changed =
        changes.get(pair) ?? (await changesBetween(programs.archive(before.archive), programs.archive(step.archive)))
      changes.set(pair, changed)
      warnings.push(...reuseWarnings(`step ${step.name}`, changed, commands, `swarm pipeline remove ${name}`))
    }
    return warnings
  }

  /** Removes the results of steps that are repeated or gone, also if a failure keeps new ones from coming. @returns warnings */
  async #removeResults(setup: StepsSetup, left: readonly SavedStep[]): Promise<string[]> {
    const folders = this.#folders(setup)
    const warnings: string[] = []
    for (const step of left) {
      const isMap = step.map !== undefined
      const isGone = !setup.steps.some(({ name, map }) => name === step.name && (map !== undefined) === isMap)
      try {
        if (isGone && isMap) await this.#maps(setup.name).remove(step)
        if (isGone) warnings.push(...(await folders.retire(step)))
        // The results of a job that was only just stopped may still arrive. They go when the step starts.
        else if (!isMap && step.phase !== StepPhase.running) warnings.push(...(await folders.clear(step)))
      } catch (error) {
        warnings.push(`the earlier results of ${step.name} could not be removed: ${(error as Error).message}`)
      }
    }
    return warnings
  }

  /** A refusal removes what was packed up to then. */
  async #packChecked(submission: StepsSubmission, before: StepsSetup | undefined): Promise<PackedPipeline> {
    const { name } = submission
    try {
      const pipeline = await this.#pack(submission)
      for (const step of pipeline.packed) {
        // A new or renamed step must keep what all steps had.
        const same = before?.steps.find((one) => one.name === step.name)
        const jobs = same === undefined ? (before?.steps ?? []).map(({ job }) => job) : [same.job]
        checkPrivacyKept('steps', `${name} (step ${step.name})`, step.job, jobs)
      }
      return pipeline
    } catch (error) {
      await (before === undefined ? this.folder(name).remove() : this.#programs(name).prune(before.steps))
      throw error
    }
  }

  async #pack(submission: StepsSubmission): Promise<PackedPipeline> {
    const { node, maxArchiveBytes } = this.#options
    const { name } = submission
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
