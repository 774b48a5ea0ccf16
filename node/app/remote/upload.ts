/**
 * Rewrites the local paths in a submission to point into snapshots, which are copies of local files on the remote host.
 * The working directory, each dataset and a map's inputs each get a content-addressed snapshot, so unchanged content
 * keeps its path across re-runs.
 */
import { hash } from 'node:crypto'
import { existsSync, lstatSync, readFileSync, statSync } from 'node:fs'
import { basename, isAbsolute, join, relative } from 'node:path'
import { type Included, includedOf } from '../../files/archive/include/included.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { SNAPSHOTS_FOLDER } from '../../files/archive/ignore-files.ts'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import { type SelectedEntry, selectEntries } from '../../files/archive/select.ts'
import { leftOutOfSet, scanTree } from '../../files/data/scan.ts'
import { readRequirementsFile } from '../../lease/environment/packages/requirements-file.ts'
import { sendLine, takeSendLines } from '../../lease/environment/packages/supplied.ts'
import { outputNote } from '../../workloads/base/output-note.ts'
import {
  filesOf,
  filesOfPieces,
  findSources,
  inputFiles,
  leftOutOfInputs
} from '../../workloads/maps/inputs/sources.ts'
import { resultPaths } from '../../workloads/maps/results/result-folder.ts'
import { UsageError } from '../command/errors.ts'
import { entriesBelow } from './entries.ts'
import { isService, type Part, type Job, partsOf, type Submission } from './submission.ts'
import { LocalFiles, type ReadOptions, type SendFiles } from './local-files.ts'
import { type DatasetSnapshot, type Entry, type FileEntry, type Snapshots } from './wire.ts'
import { uploadRoot } from '../../files/archive/upload-root.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

/** The lowest value of `--max-archive`. A smaller project needs no round trip to ask for the host's. */
const LOWEST_LIMIT_BYTES = 1 << 20

interface UploadOptions extends ReadOptions {
  /** Fetches the host's limit for a packed working directory. */
  fetchMaxBytes?: () => Promise<number>
}

export class UnsupportedOnHostError extends UsageError {
  readonly what: string

  constructor(what: string, hint: string) {
    super(`${what} cannot be used with --on`, hint)
    this.what = what
  }
}

export class Upload {
  readonly snapshots: Snapshots = {}
  readonly datasets: DatasetSnapshot[] = []
  /** All files whose content would leave this machine. */
  readonly files = new Set<string>()
  /** Notes about files that were excluded from the upload. */
  readonly leftOut = new Set<string>()
  readonly warnings = new Set<string>()
  readonly #local: LocalFiles
  /** The relative targets of absolute links into the project, which lies elsewhere on the host. */
  readonly #linkTargets = new Map<string, string>()
  readonly #root: string
  readonly #options: UploadOptions

  constructor(root: string, options: UploadOptions = {}) {
    this.#root = root
    this.#local = new LocalFiles(this.leftOut, options)
    this.#options = options
  }

  /**
   * Rewrites all paths in the body except `output`. Sends nothing yet.
   * @throws UsageError, ArchiveError, or a file system error
   */
  async add(body: Submission): Promise<void> {
    if (body.check?.program !== undefined)
      throw new UnsupportedOnHostError('--compare', 'it would run on the host; use --tolerance')
    if (isService(body) && body.tuning !== undefined)
      throw new UnsupportedOnHostError(
        '`fineTuning`',
        'remove that section; train with `swarm finetune`, and serve its result with --adapter'
      )
    const { output } = body
    const results = output === undefined ? [] : resultPaths(output, 'steps' in body ? body.steps : undefined)
    const pipelineFile = 'steps' in body ? body.file : undefined
    for (const part of partsOf(body)) {
      const { job, folder } = part
      const { dir } = folder
      if (isAbsolute(job.image ?? ''))
        throw new UnsupportedOnHostError(`the image ${job.image}`, 'push it to a registry, and pass its name')
      const included = includedOf(dir, job)
      await this.#addPackages(job)
      const excludedPaths = [...(await this.#addData(job)), ...(await this.#addInputs(part, results))]
      if (output !== undefined) excludedPaths.push(output)
      if (output !== undefined && !('source' in body)) {
        for (const note of await outputNote(dir, output)) this.leftOut.add(note)
      }
      if (dir !== '')
        folder.dir = await this.#addProject(dir, job, [...(folder.without ?? []), ...excludedPaths], included)
      folder.without = []
      if (folder.alsoFrom)
        folder.alsoFrom = await Promise.all(folder.alsoFrom.map((one) => this.#addUnfilteredDir(one)))
      if ('steps' in body && pipelineFile !== undefined && (body.file === pipelineFile || isWithin(pipelineFile, dir)))
        body.file = join(folder.dir.slice(0, -dir.length) || this.#root, pipelineFile)
    }
  }

  /** Sends the files that the host lacks. Returns whether that changed a snapshot, whose new path is then in `body`. */
  async send(body: Submission, missing: readonly FileEntry[], sendFiles: SendFiles): Promise<boolean> {
    await this.#local.send(missing, sendFiles)
    let hasChanged = false
    for (const [id, entries] of Object.entries(this.snapshots)) {
      delete this.snapshots[id]
      const sentId = this.#record(this.#local.asSent(entries))
      if (sentId === id) continue
      Object.assign(body, JSON.parse(JSON.stringify(body).replaceAll(id, sentId)))
      hasChanged = true
    }
    return hasChanged
  }

  async #addProject(workingDir: string, { repository }: Job, without: string[], included: Included): Promise<string> {
    const dir = uploadRoot(workingDir, { repository })
    const selection = await selectEntries(dir, {
      maxEntries: ARCHIVE_LIMITS.maxEntries,
      without,
      repository,
      included,
      signal: this.#options.signal
    })
    await this.#checkSize(dir, selection.entries)
    for (const note of selection.leftOut) this.leftOut.add(note)
    for (const warning of selection.warnings) this.warnings.add(warning)
    const paths = selection.entries.map(({ path }) => join(dir, path))
    // Include `.swarmignore` files even if git ignores them, because the host needs their `!` patterns.
    const folders = ['', ...selection.entries.flatMap(({ type, path }) => (type === 'folder' ? path : []))]
    const ignoreFiles = folders.map((path) => join(dir, path, '.swarmignore')).filter((file) => existsSync(file))
    for (const { path, target } of selection.entries)
      if (target !== undefined) this.#linkTargets.set(join(dir, path), target)
    for (const key of ['stateFile', 'historyFile'] as const) {
      const file = repository?.[key]
      if (repository !== undefined && file !== undefined) repository[key] = join(await this.#snapshot([], [file]), file)
    }
    return join(await this.#snapshot([dir], [...paths, ...ignoreFiles], false), workingDir)
  }

  /** The host would refuse the project only after the transfer, when it packs it. */
  async #checkSize(dir: string, entries: SelectedEntry[]): Promise<void> {
    const { fetchMaxBytes } = this.#options
    const selectedBytes = entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    if (fetchMaxBytes === undefined || selectedBytes <= LOWEST_LIMIT_BYTES) return
    const [maxBytes, { checkSelectedSize }] = await Promise.all([
      fetchMaxBytes(),
      import('../../files/archive/pack.ts')
    ])
    await checkSelectedSize(dir, entries, maxBytes)
  }

  async #addUnfilteredDir(dir: string): Promise<string> {
    const paths = (await entriesBelow(dir)).map(({ path }) => join(dir, path))
    return join(await this.#snapshot([dir], paths, false), dir)
  }

  async #addPackages(job: Job): Promise<void> {
    if (job.requirements !== undefined) {
      const files = [job.requirements]
      await readRequirementsFile(job.requirements, (path, namedIn) => {
        if (readFileSync(namedIn, 'utf8').includes(path))
          throw new UnsupportedOnHostError(`the absolute path ${path} in ${namedIn}`, 'make it relative')
        files.push(path)
      })
      job.requirements = join(await this.#snapshot([], files), job.requirements)
    }
    if (job.packages === undefined) return
    const { text, sent } = takeSendLines(job.packages.text)
    const lines = [text]
    for (const { folder, copyOf } of sent) {
      if (copyOf !== undefined) this.files.add(copyOf)
      lines.push(sendLine({ folder: await this.#addUnfilteredDir(folder) }))
    }
    job.packages.text = lines.join('\n')
  }

  /** Snapshots the datasets. Returns their local paths, to exclude them from the working directory. */
  async #addData({ data = [] }: Job): Promise<string[]> {
    const roots: string[] = []
    for (const dataset of data) {
      const root = dataset.path ?? ''
      if (!isAbsolute(root)) continue
      // The unconverted original is not uploaded, but its restrictions still apply. On the host, the snapshot lasts as
      // long as the job.
      if (dataset.convertedFrom !== undefined && isAbsolute(dataset.convertedFrom))
        this.files.add(dataset.convertedFrom)
      delete dataset.convertedFrom
      const { files: found, entries } = await scanTree(root, false, false, dataset.except)
      const files = statSync(root).isFile() ? [root] : found.map(({ path }) => join(root, path))
      const folders = entries.flatMap(({ path, target }) => (target === undefined ? join(root, path) : []))
      const snapshot = await this.#snapshot(folders, files)
      this.datasets.push({ name: dataset.name, snapshot: basename(snapshot) })
      dataset.path = join(snapshot, root)
      for (const note of await leftOutOfSet(root, dataset.except))
        this.leftOut.add(`of the dataset ${dataset.name} (${root}): ${note}`)
      if (dataset.except !== undefined) dataset.except = []
      roots.push(root)
    }
    return roots
  }

  /** Snapshots a map's inputs. Returns the files that are sent only to the piece that processes them. */
  async #addInputs({ map, job, env }: Part, results: string[]): Promise<string[]> {
    if (map === undefined || map.inputs.some((input) => input.startsWith('job:'))) return []
    const sourceOptions = { from: map.from, results }
    const sources = await findSources(map.inputs, { ...sourceOptions, warn: (warning) => this.warnings.add(warning) })
    for (const note of await leftOutOfInputs(map.inputs, sourceOptions)) this.leftOut.add(note)
    const snapshot = await this.#snapshot([map.from], filesOf(sources))
    map.from = join(snapshot, map.from)
    // Expand glob patterns here, because the host lacks the rules that filtered their matches.
    const expandedInputs: string[][] = []
    for (const input of map.inputs) {
      const files = inputFiles(await findSources([input], sourceOptions))
      expandedInputs.push(
        files.length === 0
          ? [input]
          : files.map((file) => `${file.word === undefined ? '' : './'}${relative(sourceOptions.from, file.path)}`)
      )
    }
    map.inputs = expandedInputs.flat()
    return filesOfPieces(sources, job.command, env)
  }

  /** Records a snapshot. Returns its root on the host, which corresponds to the local `/`. */
  async #snapshot(folders: string[], paths: string[], isData = true): Promise<string> {
    const entries: Entry[] = folders.map((path) => ({
      type: 'folder',
      path,
      mtimeMs: lstatSync(bytesOf(path)).mtimeMs
    }))
    for (const path of new Set(paths)) {
      const entry = await this.#local.describe(path, isData)
      if (entry?.type === 'link') entry.target = this.#linkTargets.get(path) ?? entry.target
      if (entry !== undefined) entries.push(entry)
      if (entry?.type === 'file') this.files.add(path)
    }
    return join(this.#root, SNAPSHOTS_FOLDER, this.#record(entries))
  }

  /** Returns the snapshot's ID. It ignores times, because a step runs again if the path of its inputs changes. */
  #record(entries: Entry[]): string {
    const content = entries.map((entry) => ({ ...entry, mtimeMs: undefined }))
    const id = hash('sha256', JSON.stringify(content)).slice(0, 32)
    this.snapshots[id] = entries
    return id
  }
}
