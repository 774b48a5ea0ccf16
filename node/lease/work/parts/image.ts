/**
 * Mounts a job's container image or Debian packages in its sandbox. Layers are unpacked as they arrive, and cached for
 * later jobs. This starts when the requester's Commit message confirms the lease, in parallel with the setup of the
 * job's network.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Dataset, ReasonCode } from '../../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../../core/given.ts'
import { fileContentKey } from '../../../files/blob/cached-blob.ts'
import type { ArrivingSet } from '../../../files/data/arriving-set.ts'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import { type LocalMounts, withoutWorkLink } from '../../../machine/privileged/mounts/local-paths.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { CALL_FOLDER, pythonShimEntrypoint, isWrapper } from '../../image/calls.ts'
import { compatFolder } from '../../image/cuda-compat.ts'
import { ImageUseError, ImageUseErrorCode } from '../../image/errors.ts'
import { namesInLayer } from '../../image/layer-files.ts'
import type { LayerStore, StoredImage } from '../../image/layer-store.ts'
import { isMapWorker, WORKER_PYTHONS } from '../../image/map-worker.ts'
import { shadowedFileWarnings, planImageLayout } from '../../image/own-files.ts'
import { rejectMuslImage, type ImageSettings, readSettings } from '../../image/settings.ts'
import { startupFiles } from '../../image/startup-files.ts'
import { imageProgram } from '../../runtime/image-program.ts'
import { SandboxPaths } from '../../sandbox/spec.ts'
import type { LeaseContext } from './context.ts'
import { downloadProgressText } from './data.ts'
import { withProgress } from './reports.ts'

/** The image's config file. All its other files are layers. */
const CONFIG_FILE = 'config.json'

export interface LeaseImageOptions
  extends Pick<LeaseContext, 'lease' | 'name' | 'info' | 'sandbox' | 'work' | 'signal' | 'timeStep' | 'onPreparing'> {
  privileged: Pick<Privileged, 'level' | 'exec'>
  /** Absent on a host that stores no image layers. */
  layers: LayerStore | undefined
  /** Starts to fetch the files of an image, or of packages. */
  fetch: (wanted: Dataset) => ArrivingSet | undefined
  /** The job's working directory on the host. */
  workDir: string
  /** How many GPUs the lease has. */
  gpuCount: number
  /** Resolves once the folders of the job's datasets exist. */
  dataReady?: () => Promise<void>
  /** Resolves with the user's paths, if the job has them. */
  localMounts?: () => Promise<LocalMounts | undefined>
  /** Called with a line for the program's log. */
  onNote?: (line: string) => void
}

/** The image of one lease, or its packages. */
export class LeaseImage {
  readonly #options: LeaseImageOptions
  #settings: Promise<ImageSettings | undefined> | undefined
  #packages: Promise<void> | undefined
  #workdir: string | undefined
  #home: string | undefined
  #layerDirs: readonly string[] = []
  #download: ArrivingSet | undefined
  /** The progress line shown to the user. */
  #progressLine = 'unpacking system packages'

  constructor(options: LeaseImageOptions) {
    this.#options = options
  }

  /** The image's WORKDIR, once the image is mounted. */
  get workdir(): string | undefined {
    return this.#workdir
  }

  get home(): string | undefined {
    return this.#home
  }

  /** Whether a directory of the image has entries, once the image is mounted. */
  hasFilesIn(path: string): boolean {
    return this.#layerDirs.some((layer) => namesInLayer(layer, path.slice(1)).length > 0)
  }

  /**
   * Downloads and mounts the image. Call it once the Commit is known. Resolves with its settings, or with undefined for
   * a job without an image.
   */
  async settings(): Promise<ImageSettings | undefined> {
    this.#settings ??= this.#attachImage()
    return await this.#settings
  }

  /**
   * Adds Debian packages to the sandbox's system files. Call it once the Commit is known. Programs that are already
   * running see them too.
   */
  async packages(): Promise<void> {
    this.#packages ??= this.#attachPackages()
    await this.#packages
  }

  /** Allows the layers to be removed. Call it once the sandbox is gone. */
  async release(): Promise<void> {
    await Promise.allSettled([this.#settings, this.#packages])
    await this.#options.layers?.release(this.#options.lease)
  }

  async #attachImage(): Promise<ImageSettings | undefined> {
    const { info, layers, lease, name, privileged, work, workDir, timeStep, signal, gpuCount } = this.#options
    const { image: requestedImage, command = [], data = [], gpus, gpuVersions, requester } = info() ?? {}
    if (requestedImage === undefined) return undefined
    if (layers === undefined || !hasAbility(privileged, 'mounts'))
      throw new ImageUseError(ImageUseErrorCode.failed, 'this host does not run container images')
    const stored =
      (await layers.find(requestedImage.manifest.sha256, lease, requester)) ??
      (await timeStep('image', () =>
        withProgress(this.#reportProgress, () => this.#fetchImage(layers, requestedImage))
      ))
    const layerDirs = stored.layers.map((key) => join(layers.folder, key)).toReversed()
    const localMounts = await this.#options.localMounts?.()
    const localHome = localMounts?.home
    const { settings: imageSettings, files } = readSettings(stored.config, layerDirs, localHome)
    if (gpuCount > 0) rejectMuslImage(layerDirs)
    const { isPerNode, members = [] } = info() ?? {}
    if (isPerNode === true && members.length > 1) Object.assign(files, await startupFiles(layerDirs))
    const cudaCompat = compatFolder(layerDirs, gpus, gpuVersions?.driver)
    await work()
    signal.throwIfAborted()
    // As with Docker, a job that uploads no files starts in the image's WORKDIR.
    const names = await readdir(workDir)
    const hasFiles = names.length > 0 || localHome !== undefined
    const bypassesEntrypoint = names.includes(CALL_FOLDER) && !isWrapper(imageSettings, layerDirs)
    if (bypassesEntrypoint && imageSettings.entrypoint.length > 0)
      this.#options.onNote?.("swarm: the function runs without the image's ENTRYPOINT, which is a standalone program")
    const job = { command, hasFiles, isMapWorker: isMapWorker(command), dataSets: data.map((set) => set.name) }
    const {
      settings: layoutSettings,
      workdir: imageWorkdir,
      hidden,
      ...mounts
    } = planImageLayout({ ...imageSettings, ...omitUndefined({ cudaCompat }) }, layerDirs, job)
    const workdir = withoutWorkLink(imageWorkdir, localMounts)
    hidden.push(...(await shadowedFileWarnings(layerDirs, mounts.belowWork, workDir)))
    for (const line of hidden) this.#options.onNote?.(`swarm: ${line}`)
    // The image has its own `/data`, so each dataset is mounted separately and its directory must exist first.
    if (SandboxPaths.data in mounts.kept) await this.#options.dataReady?.()
    return await timeStep('image root', async () => {
      await privileged.attachImage(name, { store: layers.folder, layers: stored.layers, files, ...mounts })
      this.#layerDirs = layerDirs
      this.#workdir = workdir
      this.#home = layoutSettings.variables['HOME'] ?? layoutSettings.user.home
      const settings = bypassesEntrypoint ? await this.#settingsForFunctionCall(layoutSettings) : layoutSettings
      if (job.isMapWorker) return { ...settings, worker: { python: await this.#findPython(settings), workdir } }
      // A setup script may create the program.
      if (info()?.hasSetup === true) await this.#checkProgram({ ...settings, entrypoint: [] }, ['/bin/sh'])
      else await this.#checkProgram(settings, command)
      return settings
    })
  }

  /** Fetches the layers, and unpacks each as soon as it arrives. */
  async #fetchImage(layers: LayerStore, image: Dataset): Promise<StoredImage> {
    const { lease, signal } = this.#options
    const set = this.#fetch(image)
    const { files, chunks, digest } = await set.manifest()
    const configIndex = files.findIndex(({ path }) => path === CONFIG_FILE)
    await set.whenComplete(configIndex)
    const config = await readFile(set.path(configIndex) ?? '', 'utf8')
    // Check the CPU architecture before waiting for layers, so that the job can move to another provider early.
    readSettings(config, [])
    const keys: Array<Promise<string>> = []
    let done = 0
    const updateProgress = (): void =>
      void (this.#progressLine = `unpacking the image: ${done} of ${files.length - 1} layers`)
    const add = async (name: string, file: number, lowerKeys: typeof keys): Promise<string> => {
      await set.whenComplete(file)
      const layer = { name, file: set.path(file) ?? '' }
      const key = await layers.addAbove(lowerKeys, fileContentKey({ files, chunks }, file), layer, lease, signal)
      done++
      updateProgress()
      return key
    }
    updateProgress()
    for (const [file, { path }] of files.entries()) if (file !== configIndex) keys.push(add(path, file, [...keys]))
    const stored = { layers: await Promise.all(keys), config }
    await layers.save(digest, stored, set.privateTo)
    return stored
  }

  async #attachPackages(): Promise<void> {
    const { info, layers, lease, name, privileged, sandbox, timeStep, signal } = this.#options
    const { packages } = info() ?? {}
    if (packages === undefined) return
    if (layers === undefined || !hasAbility(privileged, 'mounts'))
      throw new ImageUseError(ImageUseErrorCode.failed, 'this host cannot install system packages')
    const [layer = ''] =
      (await layers.find(packages.manifest.sha256, lease))?.layers ??
      (await timeStep('packages', () =>
        withProgress(this.#reportProgress, () => this.#fetchPackages(layers, packages))
      ))
    await sandbox()
    signal.throwIfAborted()
    await privileged.attachPackages(name, { store: layers.folder, layer })
  }

  /** Fetches packages, and unpacks each as soon as it arrives. They become one layer. */
  async #fetchPackages(layers: LayerStore, packages: Dataset): Promise<string[]> {
    const { lease, signal } = this.#options
    const set = this.#fetch(packages)
    const { digest, files, sizeBytes } = await set.manifest()
    const arrived = async function* (): AsyncGenerator<string> {
      for (const index of files.keys()) {
        await set.whenComplete(index)
        yield set.path(index) ?? ''
      }
    }
    const packed = { name: `packages ${packages.name}`, sizeBytes, files: arrived }
    const key = await layers.add(digest, packed, lease, signal).catch((error: unknown) => {
      throw error instanceof ImageUseError ? Object.assign(error, { reasonCode: ReasonCode.apt }) : error
    })
    await layers.save(digest, { layers: [key], config: '' })
    return [key]
  }

  /** Progress reports extend the start deadline. A stalled download or unpack times out by itself. */
  readonly #reportProgress = (): void => {
    const set = this.#download
    const isFetching = set !== undefined && set.haveBytes() < set.sizeBytes
    this.#options.onPreparing(isFetching ? downloadProgressText(set) : this.#progressLine)
  }

  #fetch(dataset: Dataset): ArrivingSet {
    const set = this.#options.fetch(dataset)
    if (set === undefined)
      throw new ImageUseError(ImageUseErrorCode.failed, 'this host does not download images or system packages')
    this.#download = set
    return set
  }

  /** Fails before billing starts if the image lacks the program. */
  async #checkProgram(settings: ImageSettings, command: string[]): Promise<void> {
    const code = await this.#lookUpProgram(settings, command)
    if (code === 0) return
    const [program = ''] = [...settings.entrypoint, ...command]
    const why = code === 127 ? `has no program ${program}` : `cannot execute ${program}`
    throw new ImageUseError(ImageUseErrorCode.noProgram, `the image ${why}`)
  }

  async #settingsForFunctionCall(settings: ImageSettings): Promise<ImageSettings> {
    const withoutEntrypoint = { ...settings, entrypoint: [] }
    if ((await this.#lookUpProgram(withoutEntrypoint, ['python'])) === 0) return withoutEntrypoint
    return { ...settings, entrypoint: pythonShimEntrypoint(await this.#findPython(settings)) }
  }

  async #findPython(settings: ImageSettings): Promise<string> {
    for (const python of WORKER_PYTHONS)
      if ((await this.#lookUpProgram({ ...settings, entrypoint: [] }, [python])) === 0) return python
    throw new ImageUseError(
      ImageUseErrorCode.noProgram,
      'the image has no python3, which maps and functions need: install it in the Dockerfile'
    )
  }

  /** Looks up the program as a shell would, and resolves with a shell's exit code: 0 if found, 127 if missing. */
  async #lookUpProgram(settings: ImageSettings, argv: string[]): Promise<number | null> {
    const { privileged, name } = this.#options
    const spec = imageProgram(settings, { argv, env: {}, headAddress: '', logFile: 'pipe' }, { hasGpus: false })
    const search = await privileged.exec(name, { ...spec, task: 'find' })
    search.stdin.end()
    return (await search.exited).code
  }
}
