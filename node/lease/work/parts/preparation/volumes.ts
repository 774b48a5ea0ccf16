/**
 * Mounts a job's volumes on this member: the named ones that the user requested, and the default one for ~/.cache,
 * which is marked by `defaultFor`.
 */
import { hasAbility } from '../../../../machine/privileged/abilities.ts'
import type { JobVolume } from '../../../../../protocol/market/volumes.ts'
import { settleWithin } from '../../../../core/waiting.ts'
import { pathsOverlap } from '../../../../machine/privileged/host/within.ts'
import { LayerError, LayerErrorCode } from '../../../environment/errors.ts'
import type { VolumeDirectory } from '../../../volumes/directory.ts'
import { VOLUME_NOTE } from '../../../../files/transfer/log-notes.ts'
import { mountPath, volumesProblem } from '../../../volumes/spec.ts'
import { cacheVariables } from '../../../volumes/variables.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseParts, LeaseWorkOptions } from '../parts.ts'
import { ReasonCode } from '../../../../../protocol/messages/messages.ts'
import { startDir } from '../../../sandbox/start-dir.ts'

const MIB = 2 ** 20
/** How long the end of a job waits for its volumes to be measured. */
const MEASURE_TIMEOUT_MS = 10_000
/** How long to wait for eviction. Short, because the job keeps writing meanwhile. */
const EVICT_TIMEOUT_MS = 2000

export interface LeaseVolumesOptions
  extends Pick<LeaseContext, 'job' | 'requester' | 'lease' | 'name' | 'signal' | 'info'>,
    Pick<LeaseWorkOptions, 'privileged' | 'volumes'>,
    Pick<LeaseParts, 'program' | 'files'> {}

export class LeaseVolumes {
  readonly #options: LeaseVolumesOptions
  readonly #mounted: Array<{ volume: VolumeDirectory; path: string; startBytes: number }> = []
  #acquiring: Promise<unknown> | undefined

  constructor(options: LeaseVolumesOptions) {
    this.#options = options
  }

  /**
   * Returns the cache variables for Ray, which starts before the volumes are mounted. Empty if an image or setup script
   * may provide its own cache.
   */
  async rayVariables(env: Record<string, string>): Promise<Record<string, string>> {
    const { wantsImage, hasSetup } = this.#options.info() ?? {}
    const { path = '', defaultFor } = (await this.#defaultVolume()) ?? {}
    if (defaultFor === undefined || wantsImage === true || hasSetup === true) return {}
    return cacheVariables(mountPath(path, env['HOME']), defaultFor, env)
  }

  /** Mounts the named volumes. Call it after packages are built, since build results must not depend on a volume. */
  async mountNamed(): Promise<void> {
    const named = (await this.#options.program.volumes()).filter(({ defaultFor }) => defaultFor === undefined)
    if (named.length === 0) return
    const { resolve } = await this.#layout()
    const fault = { isFinal: true, reasonCode: ReasonCode.mount }
    const problem = volumesProblem(named, resolve)
    if (problem !== undefined) throw new LayerError(LayerErrorCode.failed, problem.join(': '), fault)
    for (const { name, path } of named)
      await this.#mount(name, resolve(path)).catch((error: Error) => {
        const [, reason] = /bad mount point: (.*)/.exec(error.message) ?? []
        if (reason === undefined) throw error
        const advice = 'choose another path, or exclude it from the upload in .swarmignore'
        const message = `volume ${name} cannot be mounted at ${path}: ${reason}; ${advice}`
        throw new LayerError(LayerErrorCode.failed, message, fault)
      })
    const { volumes, files } = this.#options
    if (volumes?.isInPool !== true) return
    for (const { name } of named)
      files.notes.push(
        `${VOLUME_NOTE}${name} is on a pool's provider, and may be deleted soon after this job; write what you need to $SWARM_OUTPUT`
      )
  }

  /** Mounts the default volume. Call it after the setup script, whose cached result must not depend on a volume. */
  async mountDefault(): Promise<void> {
    const { program, files, signal } = this.#options
    const defaultVolume = await this.#defaultVolume()
    if (defaultVolume?.defaultFor === undefined) return
    const { resolve, env } = await this.#layout()
    const path = resolve(defaultVolume.path)
    if (volumesProblem([defaultVolume], resolve) || this.#mounted.some((other) => pathsOverlap(other.path, path)))
      return
    try {
      await this.#mount(defaultVolume.name, path)
      program.addVariables(cacheVariables(path, defaultVolume.defaultFor, env))
    } catch (error) {
      signal.throwIfAborted()
      const [, reason = 'the provider cannot mount it'] = /bad mount point: (.*)/.exec((error as Error).message) ?? []
      files.notes.push(`${VOLUME_NOTE}${defaultVolume.name} is not mounted at ~/.cache: ${reason}`)
    }
  }

  /** How much the volumes have grown during this lease. */
  async grownMib(): Promise<number> {
    await this.#measure()
    const grown = this.#mounted.map(({ volume, startBytes }) => Math.max(0, volume.record.sizeBytes - startBytes))
    return Math.ceil(grown.reduce((sum, bytes) => sum + bytes, 0) / MIB)
  }

  /** Evicts cached volumes, so that no job is killed over space that could be freed. */
  async makeRoom(): Promise<void> {
    const { volumes } = this.#options
    if (volumes !== undefined) await settleWithin(EVICT_TIMEOUT_MS, volumes.trim())
  }

  /** Warns in the program's log about volumes that were evicted or exceed the quota. */
  async reportEvicted(): Promise<void> {
    const { volumes, program } = this.#options
    if (volumes === undefined || this.#mounted.length === 0) return
    await this.#measure()
    if (this.#mounted.every(({ volume }) => volume.record.sizeBytes === 0)) return
    await settleWithin(MEASURE_TIMEOUT_MS, volumes.trim())
    for (const { record, isEvicted } of this.#mounted.map(({ volume }) => volume)) {
      if (!isEvicted && record.sizeBytes <= volumes.maxBytes) continue
      const reason =
        record.sizeBytes > volumes.maxBytes
          ? `its ${Math.ceil(record.sizeBytes / MIB)} MiB exceed this provider's quota of ${volumes.maxBytes / MIB} MiB; its owner can raise --volume-cache`
          : 'it was removed, or this provider has no room for it'
      await program.say(`${VOLUME_NOTE}${record.name} is not kept: ${reason}`).catch(() => {})
    }
  }

  /** Call it once the sandbox is gone. */
  async release(): Promise<void> {
    const { volumes, lease } = this.#options
    await this.#acquiring?.catch(() => {})
    if (volumes !== undefined) await settleWithin(MEASURE_TIMEOUT_MS, volumes.release(lease))
  }

  async #defaultVolume(): Promise<JobVolume | undefined> {
    if (!hasAbility(this.#options.privileged, 'mounts')) return undefined
    return (await this.#options.program.volumes()).find(({ defaultFor }) => defaultFor !== undefined)
  }

  async #measure(): Promise<void> {
    await settleWithin(MEASURE_TIMEOUT_MS, Promise.all(this.#mounted.map(async ({ volume }) => await volume.measure())))
  }

  async #layout(): Promise<{ env: Record<string, string>; resolve: (path: string) => string }> {
    const { image, env: jobEnv } = await this.#options.program.surroundings()
    const env = { ...image?.variables, ...jobEnv }
    return { env, resolve: (path) => mountPath(path, env['HOME'] ?? image?.user.home, startDir(jobEnv, image?.folder)) }
  }

  async #mount(volumeName: string, path: string): Promise<void> {
    const { volumes, privileged, name, lease, signal } = this.#options
    if (volumes === undefined || volumes.maxBytes === 0 || !hasAbility(privileged, 'mounts'))
      throw new Error('this provider keeps no volumes')
    signal.throwIfAborted()
    const acquiring = volumes.acquire(this.#options, volumeName, lease)
    this.#acquiring = acquiring
    const volume = await acquiring
    await privileged.attachVolume(name, volume.files, path)
    this.#mounted.push({ volume, path, startBytes: volume.record.sizeBytes })
  }
}
