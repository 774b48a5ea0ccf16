/** All studies of this node: starts, continues, shows, stops and removes them. */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { makeResultFolder } from '../../core/disk/folder.ts'
import type { PackedProgram } from '../base/workload-folder.ts'
import { filesBeside, type ProgramJob, withoutPacking } from '../base/program-job.ts'
import { outputNote } from '../base/output-note.ts'
import { Runs } from '../base/runs.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { priceLimitOf } from '../base/reruns/identity.ts'
import { pinJob, pinPrices, withRequirementsText } from '../../jobs/snapshot.ts'
import type { StudyRun, StudyRunOptions, StudyStart } from './study-run.ts'
import type { StudySetup, StudyView } from './view.ts'
import { checkPrivacyKept, mayBeStricter, restrictions, withOrigin } from '../base/privacy.ts'

/** A study as a user submits it. */
export interface StudySubmission extends Omit<StudySetup, 'openedAt'> {
  /** The absolute path of the program's working directory. */
  dir: string
  /** Paths in it that hold secrets and are not packed. */
  without?: string[]
  /** Variables of the program besides SWARM_TRIAL. */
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

/** Studies that run, or that were interrupted and keep the reason. All others are read from their folders. */
export class Studies extends Runs<StudyRun, StudySetup, StudyView> {
  readonly #options: StudiesOptions

  constructor(options: StudiesOptions) {
    super('study', join(options.dataDir, 'studies'), options.node.costs)
    this.#options = options
  }

  /** One that was stopping when the node last ended is only stopped. */
  protected override async reopen(setup: StudySetup): Promise<void> {
    const run = await this.#runOf(setup)
    if (!(await run.isOver())) this.#start(run, { byItself: true })
  }

  protected override async viewOf(setup: StudySetup): Promise<StudyView> {
    return (await this.#runOf(setup)).view
  }

  /**
   * Starts a study, or continues an earlier one with the same name and search. New trials of that one use the program, the data
   * and the requirements as they are now.
   * @throws EntryError DIFFERS; ArchiveError
   */
  async begin(submission: StudySubmission): Promise<StudyView> {
    return await this.take(submission.name, async () => {
      const { dir, without = [], env, ...given } = submission
      const { node } = this.#options
      const described = this.withPins(given.name, await withRequirementsText(given.job))
      const asked = { ...given, job: withOrigin(node, described, dir) }
      const { name, plan, job, output, reportTimeoutMs } = asked
      const folder = this.folder(name)
      const known = await folder.read()
      const different = known && difference(known, asked)
      if (different !== undefined) {
        const next = `choose another name, or remove it with \`swarm tune remove ${name}\` (its results are kept)`
        throw this.error('DIFFERS', `a study ${name} already exists with a different ${different}: ${next}`)
      }
      if (known !== undefined) checkPrivacyKept('study', name, job, [known.job])
      if (known !== undefined && mayBeStricter(job, known.job) && this.get(name)?.view.state === 'running') {
        const next = `stop it with \`swarm tune stop ${name}\`, then run this command again`
        throw this.error('DIFFERS', `the study ${name} is running with another --only or --forget: ${next}`)
      }
      const limits = {
        maxBytes: this.#options.maxArchiveBytes(),
        without: [...without, ...(await filesBeside(job)), output, known?.output ?? output]
      }
      const notes = await outputNote(dir, output)
      let rules: string[] = []
      const { leftOut, uploadWarnings } = await folder.pack(dir, limits, async ({ file: archive }) => {
        const snapshot = await pinJob(node, job)
        const { restrictedBy, audience } = await node.datasetRules.check(snapshot, archive)
        rules = restrictedBy
        const pinned = await pinPrices(node, snapshot, audience, known?.job)
        const program = { archive, env }
        if (known === undefined) {
          await makeResultFolder(output)
          const setup = { ...asked, job: pinned, openedAt: Date.now() }
          await folder.save(setup, program)
          this.#start(await this.#runOf(setup))
        } else {
          const { digestOfContent } = await import('../../files/archive/content-digest.ts')
          const hasOtherFiles = (await digestOfContent(folder.archive)) !== (await digestOfContent(archive))
          const changed = changes(known.job, pinned, hasOtherFiles)
          if (!isDeepStrictEqual(await folder.env(), env)) changed.push('variables')
          await this.#continue({ ...known, plan, job: pinned, reportTimeoutMs }, program, changed)
        }
      })
      return { ...(await this.view(name)), uploadWarnings, leftOut: [...leftOut, ...notes], ...restrictions(rules) }
    })
  }

  /** Continues a study that has stopped, with the same program. @throws EntryError UNKNOWN */
  async resume(name: string): Promise<StudyView> {
    return await this.take(name, async () => {
      await this.#continue(await this.read(name))
      return await this.view(name)
    })
  }

  /**
   * Running trials keep the program with which they began. If one loses its provider, its next job has the new program.
   * @param program replaces the one before
   * @param changed what differs between new trials and earlier ones, in words
   */
  async #continue(setup: StudySetup, program?: PackedProgram, changed: readonly string[] = []): Promise<void> {
    const { name } = setup
    const folder = this.folder(name)
    const current = this.get(name)
    const isRunning = current?.view.state === 'running'
    const isChanged = changed.length > 0
    if (isRunning && current?.end === undefined && !isChanged && asText(current?.setup) === asText(setup))
      return await folder.save(setup, program)
    // Its jobs continue, and the next run finds them.
    await current?.leave()
    this.drop(name)
    const before = await this.#runOf(await this.read(name))
    const retry = shouldRetry(before, isChanged)
    const repeated = retry ? '; failed trials are retried' : ''
    const renewed = `from trial ${before.view.trials.length} on with the changed ${changed.join(', ')}${repeated}`
    try {
      await folder.save(
        { ...setup, ...(isChanged && { renewed, changes: [...(setup.changes ?? []), renewed] }) },
        program
      )
    } catch (error) {
      if (isRunning) this.#start(before, { byItself: true })
      throw error
    }
    const run = await this.#runOf(await this.read(name))
    const { state, trials, wanted } = run.view
    if (state === 'completed' && trials.length >= wanted && !retry && (await run.isOver())) return
    // A waiting job would keep the earlier limit or ceiling for minutes.
    const withdrawn = priceTermsOf(before.setup) === priceTermsOf(setup) ? [] : await run.withdrawWaiting()
    this.#start(run, { retry, withdrawn })
  }

  #start(run: StudyRun, how: StudyStart = {}): void {
    this.add(run.setup.name, run)
    run.start(how)
  }

  async #runOf(setup: StudySetup): Promise<StudyRun> {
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

/** What a running study goes by, besides its program. */
function asText(setup?: StudySetup): string {
  return JSON.stringify([setup?.plan, setup && withoutPacking(setup.job), setup?.reportTimeoutMs])
}

function priceTermsOf({ job }: StudySetup): string {
  return JSON.stringify([priceLimitOf(job), job.prices])
}

/** Studies of earlier versions do not know how a value was written. */
function contentOf(part: unknown): string {
  return JSON.stringify(part, (key, value: unknown) => (key === 'written' && Array.isArray(value) ? undefined : value))
}

/** The first field that decides about the trials of a study and differs, which it must not. Undefined if there is none. */
function difference(
  { plan, reportTimeoutMs: _, ...known }: StudySetup,
  asked: Omit<StudySetup, 'openedAt'>
): string | undefined {
  for (const key of ['space', 'searcher', 'metric', 'mode', 'asha'] as const)
    if (contentOf(plan[key]) !== contentOf(asked.plan[key])) return key
  return JSON.stringify(known.job.command) === JSON.stringify(asked.job.command) ? undefined : 'command'
}

/**
 * Whether trials without a result are repeated. They are if their failures ended the study, or if no trial has a value yet and
 * the program has changed since.
 */
function shouldRetry({ end, view: { trials, best } }: StudyRun, isChanged: boolean): boolean {
  return end === 'failed' || (isChanged && best === undefined && trials.some(({ phase }) => phase === 'failed'))
}

/** Names what differs between new trials and earlier ones. */
function changes(known: ProgramJob, asked: ProgramJob, isOtherFolder: boolean): string[] {
  // Studies of 0.5.0 pinned neither local datasets nor the requirements file, so only their paths can be compared.
  const partsOf = ({ data = [], requirements, requirementsText, image, apt, setup }: ProgramJob) => ({
    data: data.map(({ listing, ...set }, at) => (known.data?.[at]?.listing === undefined ? set : [set.name, listing])),
    requirements: known.requirementsText === undefined ? requirements : requirementsText,
    image,
    packages: apt,
    'setup script': setup
  })
  const before: Record<string, unknown> = partsOf(known)
  const changed = Object.entries(partsOf(asked)).filter(([name, part]) => contentOf(part) !== contentOf(before[name]))
  return [...(isOtherFolder ? ['program directory'] : []), ...changed.map(([name]) => name)]
}
