/**
 * Gives a job its user's paths. Programs store absolute paths in databases, pickles and links, so the upload is also
 * mounted where it lies on the user's machine. A job that runs in place gets the user's home directory too.
 */
import { chmod, mkdir } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { omitUndefined } from '../../../../core/given.ts'
import { shownName } from '../../../../files/archive/byte-names.ts'
import { NOTE } from '../../../../files/transfer/log-notes.ts'
import { hasAbility } from '../../../../machine/privileged/abilities.ts'
import { isWithin, pathsOverlap } from '../../../../machine/privileged/host/within.ts'
import { type LocalMounts, workPathOf } from '../../../../machine/privileged/mounts/local-paths.ts'
import { ReasonCode } from '../../../../../protocol/messages/messages.ts'
import { LayerError, LayerErrorCode } from '../../../environment/errors.ts'
import { SandboxPaths } from '../../../sandbox/spec.ts'
import { mountPath } from '../../../volumes/spec.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseParts, LeaseWorkOptions } from '../parts.ts'
import { fileNamingPath, namesPath } from './named-paths.ts'

export interface LeaseLocalPathsOptions
  extends Pick<LeaseContext, 'name' | 'signal' | 'emit' | 'info'>,
    Pick<LeaseWorkOptions, 'privileged'>,
    Pick<LeaseParts, 'program' | 'image' | 'files'> {
  canMountPaths: boolean
  /** The host's directory that the sandbox has at `/data`. */
  dataFolder: () => string | undefined
}

export class LeaseLocalPaths {
  /** The paths that this member has, once `mount` has resolved. */
  mounted: LocalMounts | undefined
  /** Whether the job asked for its user's home directory, whose files then return even if it is not mounted. */
  isInPlace = false
  readonly #options: LeaseLocalPathsOptions

  constructor(options: LeaseLocalPathsOptions) {
    this.#options = options
  }

  /** Where the sandbox has the upload, once `mount` has resolved. */
  get workPath(): string {
    return workPathOf(this.mounted)
  }

  async plannedWorkPath(): Promise<string> {
    const { program, canMountPaths } = this.#options
    return workPathOf(canMountPaths ? (await program.fields()).localMounts : undefined)
  }

  /** Call it once `/work` and the image are mounted. Only a job that runs in place fails if a mount does. */
  async mount(): Promise<void> {
    await this.#mount()
    const { localMounts, displacedFrom } = await this.#options.program.fields()
    if (this.mounted !== undefined) return
    if (localMounts?.home !== undefined) await this.#checkNamedPaths([localMounts.project, localMounts.home])
    else if (displacedFrom !== undefined) await this.#checkNamedPaths([displacedFrom])
  }

  async #mount(): Promise<void> {
    const { program, image, files, signal, emit } = this.#options
    const { localMounts } = await program.fields()
    this.isInPlace = localMounts?.home !== undefined
    if (localMounts === undefined || !this.#options.canMountPaths) return
    try {
      await this.#attach(localMounts)
      this.mounted = localMounts
    } catch (cause) {
      signal.throwIfAborted()
      const { message } = cause as Error
      const [, reason = message] = /bad mount point: (.*)/.exec(message) ?? []
      if (localMounts.home !== undefined) {
        const text = `the job cannot have your paths here: ${reason}; run it with --no-in-place`
        throw new LayerError(LayerErrorCode.failed, text, { cause, reasonCode: ReasonCode.mount })
      }
      emit('work:no-local-path', { reason })
      if (reason !== message && image.workdir === undefined)
        files.notes.push(`${NOTE}the job has its files only at /work, and not at ${localMounts.project}: ${reason}`)
    }
  }

  /** A job that names a missing path may find no files there, and still succeed. */
  async #checkNamedPaths(paths: readonly string[]): Promise<void> {
    const { program, files, info, signal } = this.#options
    const { setup, needsNamedPaths } = await program.fields()
    const where = namesPath([...(info()?.command ?? []), setup.script], paths)
      ? 'the command'
      : await fileNamingPath(files.workDir, paths, signal)
    if (where === undefined) return
    const problem = `${shownName(where)} contains ${paths.map(shownName).join(' or ')}, which this provider cannot mount`
    if (!needsNamedPaths) return void files.notes.push(`${NOTE}${problem}`)
    const advice = 'use relative paths, list the file in .swarmignore, or accept that with --no-strict'
    throw new LayerError(LayerErrorCode.failed, `${problem}: ${advice}`, { reasonCode: ReasonCode.mount })
  }

  /** The sandbox has `/data` read-only, so a mount point in it is made from outside. */
  async #makeRoomInData(path: string): Promise<void> {
    const { info, dataFolder } = this.#options
    const folder = dataFolder()
    if (!isWithin(path, SandboxPaths.data) || folder === undefined) return
    const names = relative(SandboxPaths.data, path).split('/')
    if (info()?.data?.some(({ name }) => name === names[0]))
      throw new Error(`the dataset ${names[0]} is in the way, unless you give it another name`)
    await mkdir(join(folder, ...names), { recursive: true })
    for (const at of names.keys()) await chmod(join(folder, ...names.slice(0, at + 1)), 0o755)
  }

  async #attach(mounts: LocalMounts): Promise<void> {
    const { privileged, name, program, image, files } = this.#options
    const { project, home } = mounts
    if (!hasAbility(privileged, 'mounts')) throw new Error('its sandbox has no mounts')
    if (home === undefined) {
      // A volume needs an empty directory.
      const { HOME: jobHome = image.home } = await program.fetchEnv()
      const volume = (await program.volumes()).find(({ path }) => pathsOverlap(mountPath(path, jobHome), project))
      if (volume !== undefined) throw new Error(`volume ${volume.name} overlaps it`)
    }
    const { login } = await program.fields()
    for (const path of [project, home ?? '']) await this.#makeRoomInData(path)
    await privileged.attachLocalPaths(name, { ...mounts, ...omitUndefined({ login }) })
    for (const path of home === undefined ? [] : [home, project])
      if (image.hasFilesIn(path))
        files.notes.push(`${NOTE}your own ${path} hides the image's files there; --no-in-place shows them`)
  }
}
