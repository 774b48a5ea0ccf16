/** All maps of this node: starts, continues, shows, stops and removes them. */
import { copyFile, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { makeFolder, makeResultFolder } from '../../core/disk/folder.ts'
import { isPlace } from '../../files/data/address.ts'
import { pinJob, type PinningNode, pinPrices, withRequirementsText } from '../../jobs/snapshot.ts'
import { isStopping } from '../base/errors.ts'
import { filesBeside, pricesOf } from '../base/program-job.ts'
import { outputNote } from '../base/output-note.ts'
import { Runs } from '../base/runs.ts'
import { PINS } from '../base/workloads.ts'
import { commandWarnings } from './inputs/placeholders.ts'
import { filesOf, filesOfPieces, findSources, inputFiles, type Source } from './inputs/sources.ts'
import { inputWarnings } from './inputs/warnings.ts'
import type { MapRun } from './map-run.ts'
import { changesBetween, digestOfCode, readsPieceNumber, reuseWarnings } from '../base/reruns/code.ts'
import { identityOf, priceLimitOf, withStoredContents } from '../base/reruns/identity.ts'
import { addDigests, hasOtherArguments, isOtherWork } from './reruns/inputs.ts'
import { isDefaultFolder, ResultFolder, resultPaths } from './results/result-folder.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { costView, estimatedCost } from './results/costs.ts'
import { runningJobs } from './workers/running-jobs.ts'
import type { MapNode } from './workers/workers.ts'
import { INPUT_LIST, type MapPlan, type MapSetup, type MapView } from './setup.ts'
import { checkPrivacyKept, restrictions, ruleOf, withOrigin, type RulesNode } from '../base/privacy.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { MapState } from './state.ts'

/** What does the pieces at providers, and `swarm.pieces`. They travel with the program, so that any version of Swarm will do. */
const OWN_FILES = {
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
  /** Absolute path of the folder in which the inputs were typed. */
  from: string
  /** Paths in `dir` that hold secrets and are not packed. */
  without?: string[]
  /** Absolute paths of folders whose files are packed too, as if they lay at the top of `dir`. */
  alsoFrom?: string[]
  env: Record<string, string>
  step?: {
    /** The digest of the files that its program can use. */
    code: string | undefined
    /** Where earlier results go. */
    earlier: string
    /** Whether `from` is the result of another step. */
    readsStep: boolean
    /** The `resultPaths` of the pipeline. */
    results: string[]
    /** The inputs as they were when the pipeline was submitted. Absent if another step makes them. */
    sources?: Source[] | undefined
  }
}

export interface MapsOptions {
  node: MapNode & PinningNode & RulesNode
  dataDir: string
  maxArchiveBytes: () => number
}

/** Maps that run. All others are read from their folders. */
export class Maps extends Runs<MapRun, MapSetup, MapView> {
  readonly #options: MapsOptions

  constructor(options: MapsOptions) {
    super('map', join(options.dataDir, 'maps'), options.node.costs)
    this.#options = options
  }

  protected override async reopen(setup: MapSetup): Promise<void> {
    if (setup.end !== undefined) {
      this.#options.node.costs.seed(this.folder(setup.name).workload, estimatedCost(setup.end))
      return await this.#endJobs(setup.name)
    }
    await this.#start(setup, true).catch(async (error: Error) => {
      // For example, an input has changed meanwhile. Who asks for the map is told, and what is done stays.
      const end = { ...NOTHING, state: MapState.failed, reason: error.message, at: Date.now() }
      if (!isStopping(error)) await this.folder(setup.name).save({ ...setup, end })
    })
  }

  /**
   * Starts a map. If there is one with this name, only what is missing or has changed is done.
   * @throws EntryError INPUT, DIFFERS; ArchiveError
   */
  async begin(submission: MapSubmission): Promise<MapView> {
    return await this.take(submission.name, async () => {
      const { dir, from, without = [], alsoFrom = [], env, step, ...given } = submission
      const { node } = this.#options
      const asked = withOrigin(node, this.withPins(given.name, await withRequirementsText(given.job)), dir)
      const plan = { ...given, earlier: step?.earlier, job: asked }
      const { name, output } = plan
      const folder = this.folder(name)
      const known = await folder.read()
      this.checkOutput(name, output, known?.output)
      if (known !== undefined && step === undefined) checkPrivacyKept('map', name, asked, [known.job])
      await this.#checkFolder(plan)
      const place = { from, isResult: step?.readsStep, results: step?.results ?? resultPaths(output) }
      const warnings: string[] = []
      const warn = (warning: string): void => void warnings.push(warning)
      const sources =
        step?.sources ?? (await findSources(plan.inputs, { ...place, warn, chunk: plan.chunk, header: plan.header }))
      warnings.push(...(await inputWarnings(sources, from)), ...commandWarnings(asked.command))
      const limits = {
        maxBytes: this.#options.maxArchiveBytes(),
        alsoFrom: [await this.#ownFiles(), ...alsoFrom],
        // Each provider gets only the files of its own pieces.
        without: [...without, ...(await filesBeside(asked)), output, ...filesOfPieces(sources, asked.command, env)]
      }
      const notes = await outputNote(dir, output)
      let rules: string[] = []
      const { leftOut, uploadWarnings } = await folder.pack(dir, limits, async ({ file: archive }) => {
        const texts = [...Object.values(env), ...plan.inputs]
        const { command, project } = asked
        const program = { dir, command, setup: asked.setup, project, given: texts, inputs: inputFiles(sources) }
        const code = step?.code ?? (await digestOfCode(program, archive, limits.without))
        const isNumbered = await readsPieceNumber(command, [dir, ...alsoFrom], limits.without)
        const pinned = await pinJob(node, asked)
        if (step?.sources === undefined) await addDigests(sources, known?.sources)
        const origin = { ...pinned.origin, paths: filesOf(sources) }
        const { restrictedBy, audience } = await node.datasetRules.check({ ...pinned, origin }, archive)
        rules = restrictedBy
        const job = await pinPrices(node, pinned, audience, known?.job)
        const identity = identityOf({ job, env, code }, sharedByPieces(plan))
        const setup = { ...plan, job, sources, warnings, identity, isNumbered, openedAt: Date.now() }
        const isSame = known !== undefined && known.identity === identity
        const current = this.get(name)
        const isRunning = current !== undefined && current.setup.end === undefined
        if (isRunning && isSame && asText(known) === asText(setup) && ruleOf(known.job) === ruleOf(job)) return
        if (isSame && step === undefined) {
          const changed = await changesBetween(folder.archive, archive)
          warnings.push(...reuseWarnings('the map', changed, [], `swarm map remove ${name}`))
        }
        await makeResultFolder(output)
        // Its jobs have the earlier program, or other pieces.
        if (isRunning) await current.end(MapState.stopped, 'the command was run again')
        await current?.left
        this.drop(name)
        const results = new ResultFolder(folder.dir, plan)
        await results.upgrade()
        if (known !== undefined && step === undefined && isOtherMap(known, setup)) await results.keepPresent()
        if (!isSame) for (const file of ['journal', 'outputs', PINS]) await rm(join(folder.dir, file), { force: true })
        if (!isSame) node.costs.remove(folder.workload)
        const kept = isSame ? known : undefined
        const saved = { ...setup, loopProblem: kept?.loopProblem, resultWarnings: kept?.resultWarnings }
        await folder.save(saved, { archive, env })
        await this.#start(saved, false)
      })
      return { ...(await this.view(name)), uploadWarnings, leftOut: [...leftOut, ...notes], ...restrictions(rules) }
    })
  }

  /** Goes on with a map that was stopped. Pieces that have failed are tried again. @throws EntryError UNKNOWN, RUNNING, INPUT, DIFFERS */
  async resume(name: string): Promise<MapView> {
    return await this.take(name, async () => {
      const { end, ...setup } = await this.read(name)
      if (end === undefined) throw this.error('RUNNING', `the map ${name} is already running`)
      const { data = [] } = withStoredContents(setup.job, setup.contents)
      for (const set of data) if (isPlace(set.path ?? '')) await this.#options.node.data.pinFiles(set)
      await this.#checkFolder(setup)
      await this.get(name)?.left
      this.drop(name)
      const renewed = { ...setup, openedAt: Date.now() }
      await this.folder(name).save(renewed)
      await this.#start(renewed, false)
      return await this.view(name)
    })
  }

  /** The inputs with which a map ran last. None if there is no such map. */
  async lastSources(name: string): Promise<Source[]> {
    return (await this.folder(name).read())?.sources ?? []
  }

  /** The warnings about the results that a map has. */
  async resultWarnings(name: string): Promise<string[]> {
    return (await this.folder(name).read())?.resultWarnings ?? []
  }

  /** Whether a map has ended, and its results are still as it left them. */
  async isIntact(name: string): Promise<boolean> {
    const folder = this.folder(name)
    const setup = await folder.read()
    return setup?.end !== undefined && new ResultFolder(folder.dir, setup).isIntact
  }

  /** @throws EntryError DIFFERS if results would replace those of a running map, or a file of the user */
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

  async #start(stored: MapSetup, isResumed: boolean): Promise<void> {
    const { node } = this.#options
    const setup = { ...stored, job: withStoredContents(stored.job, stored.contents) }
    const folder = this.folder(setup.name)
    const inputList = join(folder.dir, INPUT_LIST)
    const inputs = JSON.stringify(filesOf(setup.sources))
    // After a restart it is there already, and the disk may be full.
    if ((await readFile(inputList, 'utf8').catch(() => '[]')) !== inputs) await replaceFile(inputList, inputs)
    const { MapRun } = await import('./map-run.ts')
    const run = await MapRun.start({
      node,
      folder,
      setup,
      isResumed,
      logs: this.#logs(setup.name),
      now: () => performance.now(),
      onChange: () => this.changes.tell()
    })
    this.add(setup.name, run)
  }

  /** Ends jobs of a map that is over. The node was killed before it could do that. */
  async #endJobs(name: string): Promise<void> {
    const { node } = this.#options
    await Promise.all(runningJobs(node, this.#logs(name)).map(async (job) => await node.stop(job).catch(() => {})))
  }

  #logs(name: string): string {
    return join(this.#options.dataDir, 'map-jobs', name)
  }

  async #ownFiles(): Promise<string> {
    const folder = join(this.root, '.worker')
    await makeFolder(folder, 0o700)
    for (const [name, file] of Object.entries(OWN_FILES)) await copyFile(file, join(folder, name))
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

  /** A map that has ended, or could not be continued. */
  protected override viewOf({ name, output, openedAt, end, warnings = [], job, maxCostMicro }: MapSetup): MapView {
    const { state = MapState.stopped, reason = 'it could not continue', at = openedAt, ...counts } = end ?? {}
    const shown = { command: job.command, note: '', workers: [], warnings, output, openedAt, endedAt: at, version: at }
    return { name, state, reason, ...NOTHING, ...counts, ...shown, ...pricesOf(job, { maxCostMicro }) }
  }
}

const NOTHING = {
  pieces: 0,
  done: 0,
  failed: 0,
  failures: [],
  spentMicro: 0,
  checked: 0,
  redone: 0,
  wrongProviders: []
}

/** A map is named after its program by default, so the same name and folder do not prove that a command is a re-run. */
function isOtherMap(before: MapSetup, now: MapSetup): boolean {
  return isOtherWork(before, now) || (isDefaultFolder(now.output) && hasOtherArguments(before.job, now.job))
}

/** They say which pieces there are, where results go and what they may cost. The job counts by itself. */
const NOT_OF_RESULTS = ['name', 'job', 'inputs', 'chunk', 'output', 'earlier', 'maxCostMicro', 'doneBy', 'check']

/** The fields of a plan that decide about the result of each piece. A new field counts unless it is named above. */
function sharedByPieces(plan: MapPlan): unknown {
  const fields = Object.entries(plan).filter(([name, value]) => !NOT_OF_RESULTS.includes(name) && value !== undefined)
  return [plan.chunk === undefined, fields]
}

/** What decides about pieces and results, besides the program. */
function asText(setup: Omit<MapSetup, 'openedAt'> | undefined): string {
  const limit = [setup?.maxCostMicro, setup && priceLimitOf(setup.job)]
  return JSON.stringify([setup?.sources, setup?.output, limit, setup?.doneBy, setup?.check])
}
