/** Manages this node's maps: starts, resumes, lists, stops and removes them. */
import { copyFile, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { makeFolder, makeResultFolder } from '../../core/disk/folder.ts'
import type { Substitutes } from '../../files/archive/content-digest.ts'
import { secretsOfCall } from '../../files/archive/secret-search.ts'
import { includedOf } from '../../files/archive/include/included.ts'
import { isLocalDataPath } from '../../files/data/address.ts'
import { pinJob, type PinningNode, pinPrices, withRequirementsText } from '../../jobs/snapshot.ts'
import { resolveStrict } from '../../jobs/fields/strict.ts'
import { isStopping } from '../base/errors.ts'
import { separatelyUploadedPaths, pricesOf } from '../base/program-job.ts'
import { outputNote } from '../base/output-note.ts'
import { Runs } from '../base/runs.ts'
import { HUB_PINS_FILE } from '../base/workloads.ts'
import { commandWarnings } from './inputs/placeholders.ts'
import { filesOf, filesOfPieces, findSources, inputFiles, type Source } from './inputs/sources.ts'
import { inputWarnings } from './inputs/warnings.ts'
import type { MapRun } from './map-run.ts'
import { changesBetween, digestOfCode, readsPieceNumber, reuseWarnings } from '../base/reruns/code.ts'
import { identityOf, priceLimitOf } from '../base/reruns/identity.ts'
import { type HubNode, whyOutdated } from '../base/reruns/outdated.ts'
import { addDigests, hasOtherArguments, hasDifferentInputs } from './reruns/inputs.ts'
import { isDefaultFolder, ResultFolder, resultPaths } from './results/result-folder.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { costView } from './results/costs.ts'
import { runningJobs } from './workers/running-jobs.ts'
import type { MapNode } from './workers/workers.ts'
import { INPUT_LIST, type MapPlan, type MapSetup, type MapView } from './setup.ts'
import {
  assertRestrictionsKept,
  restrictions,
  allowedProvidersOf,
  withOrigin,
  type RulesNode
} from '../base/privacy.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { MapState } from './state.ts'
import { uploadRoot } from '../../files/archive/upload-root.ts'

/**
 * The worker scripts that run pieces on providers, and `swarm.pieces`. They are uploaded with the program.
 */
const WORKER_FILES = {
  '_swarm_map.py': fileURLToPath(new URL('worker/_swarm_map.py', import.meta.url)),
  '_swarm_map_files.py': fileURLToPath(new URL('worker/_swarm_map_files.py', import.meta.url)),
  '_swarm_map_program.py': fileURLToPath(new URL('worker/_swarm_map_program.py', import.meta.url)),
  '_swarm_map_runner.py': fileURLToPath(new URL('worker/_swarm_map_runner.py', import.meta.url)),
  '_swarm_pieces.py': fileURLToPath(new URL('../../python/swarm/_pieces.py', import.meta.url))
}

/** A map as a user submits it. */
export interface MapSubmission extends MapPlan {
  name: string
  /** The absolute path of the program's working directory. */
  dir: string
  /** The absolute path of the directory that the inputs are relative to. */
  from: string
  /** Paths in `dir` that hold secrets and are not packed. */
  without?: string[]
  /** The absolute paths of extra directories whose files are packed as if they were at the top level of `dir`. */
  alsoFrom?: string[]
  env: Record<string, string>
  /** Set if the map runs as a step of a pipeline. */
  step?: {
    /** The digest of the files that its program can use. */
    code: string | undefined
    /** The path prefix of the backup directories for earlier results. */
    earlier: string
    /** Whether `from` is the result of another step. */
    readsStep: boolean
    /** The `resultPaths` of the pipeline. */
    results: string[]
    /** The inputs as they were when the pipeline was submitted. Absent if another step produces them. */
    sources?: Source[] | undefined
  }
}

export interface MapsOptions {
  node: MapNode & PinningNode & RulesNode & HubNode
  dataDir: string
  maxArchiveBytes: () => number
  /** The `strict` setting. Default: on */
  strict?: boolean | undefined
}

/** Running maps are kept in memory. All others are read from disk. */
export class Maps extends Runs<MapRun, MapSetup, MapView> {
  readonly #options: MapsOptions

  constructor(options: MapsOptions) {
    super('map', join(options.dataDir, 'maps'), options.node)
    this.#options = options
  }

  protected override async reopen(setup: MapSetup): Promise<void> {
    if (setup.end !== undefined) return await this.#endJobs(setup.name)
    await this.#start(setup, true).catch(async (error: Error) => {
      // For example, an input has changed meanwhile. The error is shown in the map's status, and completed results are
      // kept.
      const end = { ...EMPTY_COUNTS, state: MapState.failed, reason: error.message, at: Date.now() }
      if (isStopping(error)) return
      await this.folder(setup.name).save({ ...setup, end })
      await this.#endJobs(setup.name)
    })
  }

  /**
   * Starts a map. If one with this name exists, only missing or changed pieces are run.
   * @throws WorkloadError INPUT, DIFFERS; ArchiveError
   */
  async begin(submission: MapSubmission): Promise<MapView> {
    return await this.runSubmission(submission.name, async () => {
      const { dir, from, without = [], alsoFrom = [], env, step, ...requested } = submission
      const { node } = this.#options
      const requestedJob = withOrigin(
        node,
        this.withPins(requested.name, await withRequirementsText(requested.job)),
        dir
      )
      const plan = { ...requested, earlier: step?.earlier, job: requestedJob }
      const { name, output } = plan
      const folder = this.folder(name)
      const previous = await folder.read()
      this.checkOutput(name, output, previous?.output)
      if (previous !== undefined && step === undefined)
        assertRestrictionsKept('map', name, requestedJob, [previous.job])
      await this.#checkFolder(plan)
      const patternContext = { from, isResult: step?.readsStep, results: step?.results ?? resultPaths(output) }
      const warnings: string[] = []
      const warn = (warning: string): void => void warnings.push(warning)
      const sources =
        step?.sources ??
        (await findSources(plan.inputs, { ...patternContext, warn, chunk: plan.chunk, header: plan.header }))
      warnings.push(...(await inputWarnings(sources, from)), ...commandWarnings(requestedJob.command))
      const packOptions = {
        repository: requestedJob.repository,
        included: includedOf(dir, requestedJob),
        maxBytes: this.#options.maxArchiveBytes(),
        alsoFrom: [await this.#copyWorkerFiles(), ...alsoFrom],
        // Each provider gets only the files of its own pieces.
        without: [
          ...without,
          ...(await separatelyUploadedPaths(requestedJob)),
          output,
          ...filesOfPieces(sources, requestedJob.command, env)
        ]
      }
      const notes = await outputNote(dir, output)
      let rules: string[] = []
      const { leftOut, uploadWarnings } = await folder.pack(dir, packOptions, async ({ file: archive, secrets }) => {
        const texts = [...Object.values(env), ...plan.inputs]
        const { command, project, repository } = requestedJob
        const program = {
          dir,
          command,
          setup: requestedJob.setup,
          project,
          repository,
          given: texts,
          inputs: inputFiles(sources)
        }
        const codeWith = async (substitutes?: Substitutes): Promise<string> =>
          step?.code ?? (await digestOfCode(program, archive, packOptions.without, packOptions.included, substitutes))
        const code = await codeWith()
        const isNumbered = await readsPieceNumber(
          command,
          [uploadRoot(dir, requestedJob), ...alsoFrom],
          packOptions.without,
          packOptions.included
        )
        const snapshot = await pinJob(node, requestedJob, folder.copiesDir, undefined, await this.#jobToMatch(previous))
        // A pipeline has checked its steps.
        const findings = [...(secrets ?? []), ...secretsOfCall(env, dir)]
        const pinned = step === undefined ? await node.secrets.check(snapshot, findings, filesOf(sources)) : snapshot
        if (step?.sources === undefined) await addDigests(sources, previous?.sources)
        const origin = { ...pinned.origin, paths: filesOf(sources) }
        const { restrictedBy, audience } = await node.datasetRules.check({ ...pinned, origin }, archive)
        rules = restrictedBy
        const job = await pinPrices(node, pinned, audience, previous?.job)
        // A digest of everything that determines a piece's result, except its input. Results are reused while it is the
        // same.
        const identityWith = (code: string, { strict } = job): string =>
          identityOf({ job: { ...job, strict, acceptLoss: undefined }, env, code }, sharedByPieces(plan))
        const identity = identityWith(code)
        const setup = { ...plan, job, sources, warnings, identity, isNumbered, openedAt: Date.now() }
        // A strict run's results also serve one with `--no-strict`. The reverse is not so: its packages may differ.
        const comparedJob = job.strict === false ? previous?.job : job
        // An update of Swarm changes the worker's files, but no result. So compare with the previous run's worker too.
        const identityWithPreviousWorker = async (): Promise<string | undefined> => {
          const previousWorker = { archive: folder.archive, paths: Object.keys(WORKER_FILES) }
          // A damaged archive matches nothing.
          const comparedCode = await codeWith(previousWorker).catch(() => undefined)
          return comparedCode && identityWith(comparedCode, comparedJob)
        }
        const isFinished = previous?.end?.state === MapState.completed && previous.end.failed === 0
        // Nothing but new results can settle a failed check.
        const isWrong = this.#isStrict(job) && previous?.findings?.some(({ kind }) => kind === 'wrong') === true
        const isOutdated = isFinished && (isWrong || (await whyOutdated(node, folder.dir, [job]))[0] !== undefined)
        const hasSameIdentity =
          previous !== undefined &&
          !isOutdated &&
          (previous.identity === identityWith(code, comparedJob) ||
            previous.identity === (await identityWithPreviousWorker()))
        const currentRun = this.get(name)
        const isRunning = currentRun !== undefined && currentRun.setup.end === undefined
        if (
          isRunning &&
          hasSameIdentity &&
          settingsKey(previous) === settingsKey(setup) &&
          allowedProvidersOf(previous.job) === allowedProvidersOf(job)
        )
          return
        if (hasSameIdentity && step === undefined) {
          const changed = (await changesBetween(folder.archive, archive)).filter((path) => !(path in WORKER_FILES))
          warnings.push(...reuseWarnings('the map', changed, [], `swarm map remove ${name}`))
        }
        await makeResultFolder(output)
        // The running jobs have the previous program, or different pieces.
        if (isRunning) await currentRun.end(MapState.stopped, 'the command was run again')
        await currentRun?.left
        this.drop(name)
        const results = new ResultFolder(folder.dir, plan)
        await results.adoptUnrecorded()
        // What outdated results were computed from may be gone, so they are kept.
        if (previous !== undefined && step === undefined && (isOutdated || isOtherMap(previous, setup)))
          await results.markForBackup()
        if (!hasSameIdentity)
          for (const file of ['journal', 'outputs', HUB_PINS_FILE]) await rm(join(folder.dir, file), { force: true })
        if (!hasSameIdentity) node.costs.remove(folder.workload)
        const { loopProblem, resultWarnings, findings: kept } = (hasSameIdentity ? previous : undefined) ?? {}
        const saved = { ...setup, loopProblem, resultWarnings, findings: kept }
        await folder.save(saved, { archive, env })
        await this.#start(saved, false)
      })
      return { ...(await this.view(name)), uploadWarnings, leftOut: [...leftOut, ...notes], ...restrictions(rules) }
    })
  }

  /** The earlier job whose pins a rerun keeps. Without results, its image variant may be one that no provider runs. */
  async #jobToMatch(previous: MapSetup | undefined): Promise<MapSetup['job'] | undefined> {
    if (previous?.job.image === undefined) return previous?.job
    const view = await this.view(previous.name).catch(() => undefined)
    return view?.done === 0 ? { ...previous.job, image: '' } : previous.job
  }

  /** Resumes a stopped map, and retries its failed pieces. @throws WorkloadError UNKNOWN, RUNNING, INPUT, DIFFERS */
  async resume(name: string): Promise<MapView> {
    return await this.runExclusive(name, async () => {
      const { end, ...setup } = await this.read(name)
      if (end === undefined) throw this.error('RUNNING', `the map ${name} is already running`)
      for (const dataset of setup.job.data ?? [])
        if (isLocalDataPath(dataset.path ?? '')) await this.#options.node.data.pinFiles(dataset)
      await this.#checkFolder(setup)
      await this.get(name)?.left
      this.drop(name)
      const resumedSetup = { ...setup, openedAt: Date.now() }
      await this.folder(name).save(resumedSetup)
      await this.#start(resumedSetup, false)
      return await this.view(name)
    })
  }

  /** Stops the maps that run as steps of a pipeline, given its key in `WorkloadCosts`. */
  async stopStepsOf(pipeline: string): Promise<void> {
    await this.opened()
    for (const { setup } of this.all)
      if (setup.end === undefined && setup.job.origin?.partOf?.includes(pipeline)) await this.stop(setup.name)
  }

  /** Undefined if there is no such map. */
  async progress(name: string): Promise<MapView | undefined> {
    return (await this.folders()).includes(name) ? await this.view(name) : undefined
  }

  /** Resolves once a map has ended, or the signal aborts. */
  async ended(name: string, signal: AbortSignal): Promise<MapView | undefined> {
    // A map only appears to have stopped while its command is run again, or while the node shuts down.
    const read = async () => await this.runExclusive(name, async () => await this.progress(name))
    return await this.changes.until(read, (view) => !this.isClosed && view?.state !== MapState.running, signal)
  }

  /** The inputs of a map's last run. Empty if the map does not exist. */
  async lastSources(name: string): Promise<Source[]> {
    return (await this.folder(name).read())?.sources ?? []
  }

  /** The warnings about a map's current results. */
  async resultWarnings(name: string): Promise<string[]> {
    return (await this.folder(name).read())?.resultWarnings ?? []
  }

  /** Whether a map has ended, and its results are unmodified since. */
  async isIntact(name: string): Promise<boolean> {
    const folder = this.folder(name)
    const setup = await folder.read()
    return setup?.end !== undefined && new ResultFolder(folder.dir, setup).isIntact
  }

  /** @throws WorkloadError DIFFERS if the results would overwrite those of a running map, or a user's file */
  async #checkFolder(plan: Pick<MapSetup, 'name' | 'output' | 'earlier'>): Promise<void> {
    const { name, output } = plan
    const other = this.all.find(
      ({ setup }) => setup.name !== name && setup.output === output && setup.end === undefined
    )
    if (other !== undefined)
      throw this.error(
        'DIFFERS',
        `the map ${other.setup.name} is writing to ${output}: choose another directory with --output`
      )
    await new ResultFolder(this.folder(name).dir, plan).check()
  }

  async #start(setup: MapSetup, isResumed: boolean): Promise<void> {
    const { node } = this.#options
    const folder = this.folder(setup.name)
    const inputList = join(folder.dir, INPUT_LIST)
    const inputs = JSON.stringify(filesOf(setup.sources))
    // Write only if it changed: after a restart the file already exists, and the disk may be full.
    if ((await readFile(inputList, 'utf8').catch(() => '[]')) !== inputs) await replaceFile(inputList, inputs)
    const { MapRun } = await import('./map-run.ts')
    const run = await MapRun.start({
      node,
      folder,
      setup,
      isResumed,
      acceptance: {
        acceptsLoss: setup.job.acceptLoss,
        strict: this.#isStrict(setup.job)
      },
      logs: this.#logsDir(setup.name),
      now: () => performance.now(),
      onChange: () => this.changes.tell()
    })
    this.add(setup.name, run)
  }

  #isStrict(job: MapSetup['job']): boolean {
    return resolveStrict(job, { strict: this.#options.strict ?? true })
  }

  /** Stops the leftover jobs of a map that has ended, in case the node was killed before it could. */
  async #endJobs(name: string): Promise<void> {
    const { node } = this.#options
    await Promise.all(runningJobs(node, this.#logsDir(name)).map(async (job) => await node.stop(job).catch(() => {})))
  }

  #logsDir(name: string): string {
    return join(this.#options.dataDir, 'map-jobs', name)
  }

  async #copyWorkerFiles(): Promise<string> {
    const folder = join(this.root, '.worker')
    await makeFolder(folder, 0o700)
    for (const [name, file] of Object.entries(WORKER_FILES)) await copyFile(file, join(folder, name))
    return folder
  }

  /** Once all receipts are in, they replace the map's own estimate. */
  protected override withCost(name: string, estimated: MapView): MapView {
    const view = super.withCost(name, estimated)
    const { state, cost } = view
    if (state === MapState.running || cost === undefined || cost.some(({ isEstimate }) => isEstimate)) return view
    const billed = Object.fromEntries(cost.map(({ currency = CREDITS, spentMicro }) => [currency, spentMicro]))
    return { ...view, ...costView(billed) }
  }

  /** The view of a map that has ended, or could not be resumed. */
  protected override viewOf({ name, output, openedAt, end, warnings = [], job, maxCostMicro }: MapSetup): MapView {
    const { state = MapState.stopped, reason = 'it could not continue', at = openedAt, ...counts } = end ?? {}
    const viewFields = {
      command: job.command,
      strict: this.#isStrict(job),
      note: '',
      workers: [],
      warnings,
      output,
      openedAt,
      endedAt: at,
      version: at
    }
    return { name, state, reason, ...EMPTY_COUNTS, ...counts, ...viewFields, ...pricesOf(job, { maxCostMicro }) }
  }
}

const EMPTY_COUNTS = {
  pieces: 0,
  done: 0,
  failed: 0,
  failures: [],
  spentMicro: 0,
  checked: 0,
  redone: 0,
  wrongProviders: []
}

/**
 * Whether a submission is a different map rather than a re-run. Maps are named after their program by default, so the
 * same name and directory prove nothing.
 */
function isOtherMap(previousSetup: MapSetup, currentSetup: MapSetup): boolean {
  return (
    hasDifferentInputs(previousSetup, currentSetup) ||
    (isDefaultFolder(currentSetup.output) && hasOtherArguments(previousSetup.job, currentSetup.job))
  )
}

/**
 * The `MapPlan` fields that are left out of a map's identity, the digest that decides whether results can be reused.
 * They only select the pieces, the output location or the cost limits. `job` is added to the identity separately.
 */
const NON_IDENTITY_FIELDS = ['name', 'job', 'inputs', 'chunk', 'output', 'earlier', 'maxCostMicro', 'doneBy', 'check']

/** The plan fields that affect every piece's result. A new field is included unless it is listed above. */
function sharedByPieces(plan: MapPlan): unknown {
  const fields = Object.entries(plan).filter(
    ([name, value]) => !NON_IDENTITY_FIELDS.includes(name) && value !== undefined
  )
  return [plan.chunk === undefined, fields]
}

/** A comparison key for the settings, other than the program, that determine a run's pieces and results. */
function settingsKey(setup: Omit<MapSetup, 'openedAt'> | undefined): string {
  const limit = [setup?.maxCostMicro, setup && priceLimitOf(setup.job)]
  const acceptance = [setup?.job.strict, setup?.job.acceptLoss]
  return JSON.stringify([setup?.sources, setup?.output, limit, setup?.doneBy, setup?.check, acceptance])
}
