/** Manages this node's studies: starts, resumes, lists, stops and removes them. */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { makeResultFolder } from '../../core/disk/folder.ts'
import { includedOf } from '../../files/archive/include/included.ts'
import type { PackedProgram } from '../base/workload-folder.ts'
import { separatelyUploadedPaths, type ProgramJob, withoutPacking } from '../base/program-job.ts'
import { outputNote } from '../base/output-note.ts'
import { Runs } from '../base/runs.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { priceLimitOf } from '../base/reruns/identity.ts'
import { pinJob, pinPrices, withArrivedResults, withRequirementsText } from '../../jobs/snapshot.ts'
import type { StudyRun, StudyRunOptions, StudyStart } from './study-run.ts'
import type { StudySetup, StudyView } from './view.ts'
import { assertRestrictionsKept, mayBeStricter, restrictions, withOrigin } from '../base/privacy.ts'

/** A study as a user submits it. */
export interface StudySubmission extends Omit<StudySetup, 'openedAt'> {
  /** The absolute path of the program's working directory. */
  dir: string
  /** Paths in it that hold secrets and are not packed. */
  without?: string[]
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
   * Starts a study, or resumes an existing one with the same name and search settings. Its new trials use the current
   * program, data and requirements.
   * @throws WorkloadError DIFFERS; ArchiveError
   */
  async begin(submission: StudySubmission): Promise<StudyView> {
    return await this.runSubmission(submission.name, async () => {
      const { dir, without = [], env, ...fields } = submission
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
        if (existing === undefined) {
          await makeResultFolder(output)
          const setup = { ...requested, job: pinned, openedAt: Date.now() }
          await folder.save(setup, program)
          this.#start(await this.#createRun(setup))
        } else {
          const { digestOfContent } = await import('../../files/archive/content-digest.ts')
          const hasOtherFiles = (await digestOfContent(folder.archive)) !== (await digestOfContent(archive))
          const changed = describeChanges(await withArrivedResults(node, existing.job), pinned, hasOtherFiles)
          if (!isDeepStrictEqual(await folder.env(), env)) changed.push('variables')
          await this.#continue({ ...existing, plan, job: pinned, reportTimeoutMs }, program, changed)
        }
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

  /**
   * Resumes a study with a new setup. Running trials keep their program, but one that loses its provider restarts with
   * the new one.
   * @param program replaces the previous program
   * @param changed human-readable names of what changed for new trials
   */
  async #continue(setup: StudySetup, program?: PackedProgram, changed: readonly string[] = []): Promise<void> {
    const { name } = setup
    const folder = this.folder(name)
    const currentRun = this.get(name)
    const isRunning = currentRun?.view.state === 'running'
    const isChanged = changed.length > 0
    if (
      isRunning &&
      currentRun?.end === undefined &&
      !isChanged &&
      settingsKey(currentRun?.setup) === settingsKey(setup)
    )
      return await folder.save(setup, program)
    // Its jobs keep running, and the next run reattaches to them.
    await currentRun?.leave()
    this.drop(name)
    const previousRun = await this.#createRun(await this.read(name))
    const retry = shouldRetry(previousRun, isChanged)
    const retryNote = retry ? '; failed trials are retried' : ''
    // A note for the user on what changed, and from which trial on.
    const renewed = `from trial ${previousRun.view.trials.length} on with the changed ${changed.join(', ')}${retryNote}`
    try {
      await folder.save(
        { ...setup, ...(isChanged && { renewed, changes: [...(setup.changes ?? []), renewed] }) },
        program
      )
    } catch (error) {
      if (isRunning) this.#start(previousRun, { byItself: true })
      throw error
    }
    const run = await this.#createRun(await this.read(name))
    const { state, trials, wanted } = run.view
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

/**
 * Whether to retry trials without a result: if their failures ended the study, or if no trial has a value yet and the
 * program has changed.
 */
function shouldRetry({ end, view: { trials, best } }: StudyRun, isChanged: boolean): boolean {
  return end === 'failed' || (isChanged && best === undefined && trials.some(({ phase }) => phase === 'failed'))
}

/** Names what differs between new trials and earlier ones. */
function describeChanges(previousJob: ProgramJob, nextJob: ProgramJob, hasOtherFiles: boolean): string[] {
  // Where the study recorded no content of a dataset or of the requirements file, only the paths can be compared.
  const partsOf = ({ data = [], requirements, requirementsText, image, apt, setup }: ProgramJob) => ({
    data: data.map(({ listing, copy: _, pinDir: __, ...dataset }, at) =>
      previousJob.data?.[at]?.listing === undefined ? dataset : [dataset.name, listing]
    ),
    requirements: previousJob.requirementsText === undefined ? requirements : requirementsText,
    image,
    packages: apt,
    'setup script': setup
  })
  const previousParts: Record<string, unknown> = partsOf(previousJob)
  const changed = Object.entries(partsOf(nextJob)).filter(
    ([name, part]) => comparableJson(part) !== comparableJson(previousParts[name])
  )
  return [...(hasOtherFiles ? ['program directory'] : []), ...changed.map(([name]) => name)]
}
