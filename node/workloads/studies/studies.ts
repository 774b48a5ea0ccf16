/** Manages this node's studies: starts, resumes, lists, stops and removes them. */
import { rm } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { makeResultFolder } from '../../core/disk/folder.ts'
import { includedOf } from '../../files/archive/include/included.ts'
import { uploadRoot } from '../../files/archive/upload-root.ts'
import { parseVolumes } from '../../lease/volumes/spec.ts'
import { HUB_PINS_FILE } from '../base/workloads.ts'
import { moveResultsAside } from './results.ts'
import type { PackedProgram } from '../base/workload-folder.ts'
import { separatelyUploadedPaths, type ProgramJob, withoutPacking } from '../base/program-job.ts'
import { outputNote } from '../base/output-note.ts'
import { Runs } from '../base/runs.ts'
import { failingHazards } from '../../jobs/hazards.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { priceLimitOf } from '../base/reruns/identity.ts'
import { whyOutdated } from '../base/reruns/outdated.ts'
import { pinJob, pinPrices, withArrivedResults, withRequirementsText } from '../../jobs/snapshot.ts'
import type { StudyRun, StudyRunOptions, StudyStart } from './study-run.ts'
import type { StudySetup, StudyView } from './view.ts'
import { assertRestrictionsKept, mayBeStricter, restrictions, withOrigin } from '../base/privacy.ts'

/** How long a study that starts anew waits for its earlier trials to stop. */
const STOP_WAIT_MS = 60_000

/** A study as a user submits it. */
export interface StudySubmission extends Omit<StudySetup, 'openedAt'> {
  /** The absolute path of the program's working directory. */
  dir: string
  /** Paths in it that hold secrets and are not packed. */
  without?: string[]
  /** The study file, relative to `dir`. Its fields count instead of its text, so that it can ask for more trials. */
  file?: string | undefined
  /** The program's environment variables, in addition to SWARM_TRIAL. */
  env: Record<string, string>
}

export interface StudiesOptions {
  node: SwarmNode
  dataDir: string
  python?: string | undefined
  maxArchiveBytes: () => number
  /** Used instead of the searcher that a plan names. */
  searcher?: StudyRunOptions['searcher']
}

/**
 * Holds running studies in memory, and interrupted ones with the reason. All others are read from their state
 * directories.
 */
export class Studies extends Runs<StudyRun, StudySetup, StudyView> {
  readonly #options: StudiesOptions

  constructor(options: StudiesOptions) {
    super('study', join(options.dataDir, 'studies'), options.node)
    this.#options = options
  }

  /** Resumes a study after a node restart. One that was stopping only finishes stopping. */
  protected override async reopen(setup: StudySetup): Promise<void> {
    const run = await this.#createRun(setup)
    if (!(await run.isOver())) this.#start(run, { byItself: true })
  }

  protected override async viewOf(setup: StudySetup): Promise<StudyView> {
    return (await this.#createRun(setup)).view
  }

  /**
   * Starts a study, or resumes an existing one with the same name and search settings. It starts anew if
   * anything that its trials read may have changed.
   * @throws WorkloadError DIFFERS, RUNNING; ArchiveError
   */
  async begin(submission: StudySubmission): Promise<StudyView> {
    return await this.runSubmission(submission.name, async () => {
      const { dir, without = [], file, env, ...fields } = submission
      const { node } = this.#options
      const jobWithPins = this.withPins(fields.name, await withRequirementsText(fields.job))
      const requested = { ...fields, job: withOrigin(node, jobWithPins, dir) }
      const { name, plan, job, output, reportTimeoutMs } = requested
      const folder = this.folder(name)
      const existing = await folder.read()
      const changedField = existing && findChangedField(existing, requested)
      if (changedField !== undefined) {
        const hint = `choose another name, or remove it with \`swarm tune remove ${name}\` (its results are kept)`
        throw this.error('DIFFERS', `a study ${name} already exists with a different ${changedField}: ${hint}`)
      }
      if (existing !== undefined) assertRestrictionsKept('study', name, job, [existing.job])
      if (existing !== undefined && mayBeStricter(job, existing.job) && this.get(name)?.view.state === 'running') {
        const hint = `stop it with \`swarm tune stop ${name}\`, then run this command again`
        throw this.error('DIFFERS', `the study ${name} is running with another --only or --forget: ${hint}`)
      }
      const packOptions = {
        repository: job.repository,
        included: includedOf(dir, job),
        maxBytes: this.#options.maxArchiveBytes(),
        without: [...without, ...(await separatelyUploadedPaths(job)), output, existing?.output ?? output]
      }
      const notes = await outputNote(dir, output)
      let rules: string[] = []
      const { leftOut, uploadWarnings } = await folder.pack(dir, packOptions, async ({ file: archive, secrets }) => {
        const snapshot = await node.secrets.check(await pinJob(node, job, folder.copiesDir), secrets)
        const { restrictedBy, audience } = await node.datasetRules.check(snapshot, archive)
        rules = restrictedBy
        const pinned = await pinPrices(node, snapshot, audience, existing?.job)
        const program = { archive, env }
        const setup = { ...requested, job: pinned }
        if (existing === undefined) return await this.#startAnew(setup, program)
        const studyFile = file === undefined ? [] : [relative(uploadRoot(dir, job), join(dir, file))]
        const cause = await this.#whyOutdated(existing, pinned, program, studyFile)
        if (cause === undefined)
          return await this.#continue({ ...existing, plan, job: pinned, reportTimeoutMs }, program)
        await this.#stopTrials(name)
        const [moved = `earlier results are in ${existing.output}`] = await moveResultsAside(output)
        for (const entry of ['journal', HUB_PINS_FILE]) await rm(join(folder.dir, entry), { force: true })
        node.costs.remove(folder.workload)
        await this.#startAnew({ ...setup, renewed: `started anew, because ${cause}; ${moved}` }, program)
      })
      return { ...(await this.view(name)), uploadWarnings, leftOut: [...leftOut, ...notes], ...restrictions(rules) }
    })
  }

  /**
   * Resumes a stopped study with the same program.
   * @throws WorkloadError UNKNOWN
   */
  async resume(name: string): Promise<StudyView> {
    return await this.runExclusive(name, async () => {
      await this.#continue(await this.read(name))
      return await this.view(name)
    })
  }

  /** Why new trials would not be comparable with the earlier ones. Undefined if they are. */
  async #whyOutdated(
    existing: StudySetup,
    job: ProgramJob,
    { archive, env }: PackedProgram,
    excludedPaths: readonly string[]
  ): Promise<string | undefined> {
    const folder = this.folder(existing.name)
    const { digestOfContent } = await import('../../files/archive/content-digest.ts')
    const excluded = new Set(excludedPaths)
    const hasOtherFiles =
      (await digestOfContent(folder.archive, excluded)) !== (await digestOfContent(archive, excluded))
    const changed = describeChanges(await withArrivedResults(this.#options.node, existing.job), job, hasOtherFiles)
    if (!isDeepStrictEqual(await folder.env(), env)) changed.push('variables')
    if (changed.length > 0) return `its ${changed.join(', ')} changed`
    if ((await this.view(existing.name)).state !== 'completed') return undefined
    return (await whyOutdated(this.#options.node, folder.dir, [job]))[0]
  }

  /** Ends a study, and waits until its trials' files and its tables are written. @throws WorkloadError RUNNING */
  async #stopTrials(name: string): Promise<void> {
    if (this.get(name)?.view.state !== 'running') {
      await this.get(name)?.left
      this.drop(name)
      // An interrupted study may still have jobs.
      await this.reopen(await this.read(name))
    }
    const run = this.get(name)
    if (run === undefined) return
    run.stop()
    await Promise.race([run.left, delay(STOP_WAIT_MS, undefined, { ref: false })])
    if (!(await run.isOver()) || run.view.state === 'running')
      throw this.error(
        'RUNNING',
        `the study ${name} has to start anew, but its earlier trials have not ended: run this command again after \`swarm tune watch ${name}\``
      )
    this.drop(name)
  }

  async #startAnew(fields: Omit<StudySetup, 'openedAt'>, program: PackedProgram): Promise<void> {
    await makeResultFolder(fields.output)
    const setup = { ...fields, openedAt: Date.now() }
    await this.folder(setup.name).save(setup, program)
    this.#start(await this.#createRun(setup))
  }

  /**
   * Resumes a study with a new setup.
   * @param program replaces the previous program, which has the same content
   */
  async #continue(setup: StudySetup, program?: PackedProgram): Promise<void> {
    const { name } = setup
    const folder = this.folder(name)
    const currentRun = this.get(name)
    const isRunning = currentRun?.view.state === 'running'
    if (isRunning && currentRun?.end === undefined && settingsKey(currentRun?.setup) === settingsKey(setup))
      return await folder.save(setup, program)
    // Its jobs keep running, and the next run reattaches to them.
    await currentRun?.leave()
    this.drop(name)
    const previousRun = await this.#createRun(await this.read(name))
    try {
      await folder.save(setup, program)
    } catch (error) {
      if (isRunning) this.#start(previousRun, { byItself: true })
      throw error
    }
    const run = await this.#createRun(await this.read(name))
    const { state, trials, wanted } = run.view
    // Trials without a result are retried if their failures ended the study, or would fail it again.
    const retry = previousRun.end === 'failed' || failingHazards(run.view).length > 0
    if (state === 'completed' && trials.length >= wanted && !retry && (await run.isOver())) return
    // Withdraw the jobs that still wait for a provider, because they would keep the old price limit or ceiling for
    // minutes.
    const withdrawn = priceTermsOf(previousRun.setup) === priceTermsOf(setup) ? [] : await run.withdrawWaiting()
    this.#start(run, { retry, withdrawn })
  }

  #start(run: StudyRun, startOptions: StudyStart = {}): void {
    this.add(run.setup.name, run)
    run.start(startOptions)
  }

  async #createRun(setup: StudySetup): Promise<StudyRun> {
    const { node, python, searcher } = this.#options
    // Imported for the first study, because most nodes never have one.
    const { StudyRun } = await import('./study-run.ts')
    return new StudyRun({
      node,
      folder: this.folder(setup.name),
      setup,
      python,
      onChange: () => this.changes.tell(),
      ...(searcher === undefined ? {} : { searcher })
    })
  }
}

/** Serializes the settings of a running study, other than its program, for comparison. */
function settingsKey(setup?: StudySetup): string {
  return JSON.stringify([setup?.plan, setup && withoutPacking(setup.job), setup?.reportTimeoutMs])
}

function priceTermsOf({ job }: StudySetup): string {
  return JSON.stringify([priceLimitOf(job), job.prices])
}

/** Serializes a value for comparison. Ignores `written` (how the user spelled values), which a stored study may lack. */
function comparableJson(part: unknown): string {
  return JSON.stringify(part, (key, value: unknown) => (key === 'written' && Array.isArray(value) ? undefined : value))
}

/**
 * Returns the first field that defines the study's trials and has changed, which is not allowed. Undefined if there is
 * none.
 */
function findChangedField(
  { plan, reportTimeoutMs: _, ...existing }: StudySetup,
  requested: Omit<StudySetup, 'openedAt'>
): string | undefined {
  for (const key of ['space', 'searcher', 'metric', 'mode', 'asha'] as const)
    if (comparableJson(plan[key]) !== comparableJson(requested.plan[key])) return key
  return JSON.stringify(existing.job.command) === JSON.stringify(requested.job.command) ? undefined : 'command'
}

/** Names what differs between new trials and earlier ones. */
function describeChanges(previousJob: ProgramJob, nextJob: ProgramJob, hasOtherFiles: boolean): string[] {
  // Where the study recorded no content of a dataset or of the requirements file, only the paths can be compared.
  const partsOf = ({ data = [], requirements, requirementsText, packages, image, apt, setup, volume }: ProgramJob) => ({
    data: data.map(({ listing, copy: _, pinDir: __, ...dataset }, at) =>
      previousJob.data?.[at]?.listing === undefined ? dataset : [dataset.name, listing]
    ),
    requirements: previousJob.requirementsText === undefined ? requirements : requirementsText,
    image,
    packages: [apt, packages?.text ?? ''],
    volumes: parseVolumes(volume),
    'setup script': setup
  })
  const previousParts: Record<string, unknown> = partsOf(previousJob)
  const changed = Object.entries(partsOf(nextJob)).filter(
    ([name, part]) => comparableJson(part) !== comparableJson(previousParts[name])
  )
  return [...(hasOtherFiles ? ['program directory'] : []), ...changed.map(([name]) => name)]
}
