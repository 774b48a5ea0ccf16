/**
 * Manages the Python versions that a provider offers besides its default one. Each is installed when a job first
 * requests it.
 */
import { dirname } from 'node:path'
import type { ProviderSettings } from '../../../../protocol/provider-settings.ts'
import type { Config } from '../../../core/config/index.ts'
import { usableBytes } from '../../../core/disk/disk-space.ts'
import { SharedWork } from '../../../core/shared-work.ts'
import { lastLineOf } from '../../../lease/environment/command.ts'
import { ensureEnvironment, findEnvironment } from '../../../lease/environment/environment.ts'
import { EnvironmentErrorCode } from '../../../lease/environment/errors.ts'
import type { PythonEnvironment } from '../../../lease/environment/python.ts'
import { LOCKED_PYTHONS } from '../../../lease/environment/python-lock.ts'
import { NO_MIRROR } from '../../../lease/environment/standalone.ts'
import type { OtherPython, PythonSource } from '../../../lease/work/parts/python.ts'
import { mayBeTest } from '../../../network/p2p/outside-starter.ts'
import type { Environments } from './environments.ts'
import { environmentBuildRoot } from '../../../machine/privileged/monitor/confined.ts'

/** The installation timeout. Shorter than the 30 minutes that a job waits, so that its requester learns the reason. */
const INSTALL_TIMEOUT_MS = 25 * 60_000
/** How long an installation continues without a waiting job. A requester retries well within this time. */
const LINGER_MS = 60_000
/** How long a version is not offered after its installation has failed. */
const RETRY_MS = 10 * 60_000
/** The disk space to install a Python with Ray: 0.7 GB, and nearly as much again for temporary downloads. */
const NEEDED_BYTES = 1.5e9

export interface PythonsOptions {
  /** The default environment, for jobs that request no version. Other versions are in sibling directories. */
  own: PythonEnvironment
  /** Whether missing versions may be installed. */
  installs: boolean
  condaMirror: string | undefined
  /** Opens the job environments for a Python version. Returns undefined if this host builds none. */
  openEnvironments: (environment: PythonEnvironment) => Promise<Environments | undefined>
  /** Called when the result of `settings` changes. */
  onChange: () => void
  /** For tests. */
  ensure?: typeof ensureEnvironment
}

interface InstalledPython extends OtherPython {
  environments: Environments | undefined
}

export class Pythons implements PythonSource {
  readonly #options: PythonsOptions
  readonly #dataDir: string
  readonly #otherVersions: readonly string[]
  readonly #installed = new Map<string, InstalledPython>()
  readonly #failed = new Map<string, { reason: string; retry: NodeJS.Timeout }>()
  /** The progress line of each installation. */
  readonly #progressLines = new Map<string, string>()
  readonly #installing = new SharedWork<InstalledPython>(LINGER_MS)
  readonly #closing = new AbortController()

  private constructor(options: PythonsOptions) {
    this.#options = options
    this.#dataDir = environmentBuildRoot(dirname(dirname(options.own.path)))
    this.#otherVersions = LOCKED_PYTHONS.filter((minor) => minor !== options.own.pythonMinor)
  }

  static async open(options: PythonsOptions): Promise<Pythons> {
    const pythons = new Pythons(options)
    for (const python of pythons.#otherVersions) {
      const found =
        (await findEnvironment({ dataDir: dirname(dirname(options.own.path)), python })) ??
        (await findEnvironment({ dataDir: pythons.#dataDir, python }))
      if (found !== undefined) await pythons.#add(found)
    }
    return pythons
  }

  /** Returns the versions that jobs can request, and the built environments of each installed version. */
  async settings(): Promise<{ pythons: string[] } & Required<Pick<ProviderSettings, 'installedPythons'>>> {
    const installedPythons: Record<string, string[]> = {}
    for (const [minor, { environments }] of this.#installed)
      installedPythons[minor] = (await environments?.settings())?.environments ?? []
    const isOffered = (minor: string): boolean =>
      this.#installed.has(minor) || (this.#options.installs && !this.#failed.has(minor))
    return { pythons: this.#otherVersions.filter(isOffered), installedPythons }
  }

  async reusable(): Promise<NonNullable<ProviderSettings['reusable']>> {
    const all = [...this.#installed.values()].map(async ({ environments }) => await environments?.layers.reusable())
    return (await Promise.all(all)).flatMap((each) => each ?? [])
  }

  get warnings(): string[] {
    return [...this.#failed.values()].map(({ reason }) => `${reason}; it is offered again in a few minutes`)
  }

  isOwn(minor: string): boolean {
    return minor === this.#options.own.pythonMinor
  }

  installed(minor: string): OtherPython | undefined {
    return this.#installed.get(minor)
  }

  progress(minor: string): string {
    return this.#progressLines.get(minor) ?? `installing Python ${minor}`
  }

  async install(minor: string, signal: AbortSignal): Promise<OtherPython> {
    const start = async (abortSignal: AbortSignal): Promise<InstalledPython> => await this.#install(minor, abortSignal)
    return this.#installed.get(minor) ?? (await this.#installing.join(minor, start, signal))
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('this node is stopping'))
    await this.#installing.settle()
    for (const { retry } of this.#failed.values()) clearTimeout(retry)
    for (const { environments } of this.#installed.values()) await environments?.close()
  }

  async #install(minor: string, abortSignal: AbortSignal): Promise<InstalledPython> {
    const { installs, condaMirror, onChange, ensure = ensureEnvironment } = this.#options
    if (!installs || !this.#otherVersions.includes(minor))
      throw new Error(`this provider does not install Python ${minor}`)
    const earlierFailure = this.#failed.get(minor)
    if (earlierFailure !== undefined) throw new Error(earlierFailure.reason)
    const cancelSignal = AbortSignal.any([abortSignal, this.#closing.signal])
    const timeoutSignal = AbortSignal.timeout(INSTALL_TIMEOUT_MS)
    const onProgress = (line: string): void =>
      void this.#progressLines.set(minor, `installing Python ${minor}: ${line}`)
    try {
      if ((await usableBytes(this.#dataDir)) < NEEDED_BYTES)
        throw new Error(`it needs ${NEEDED_BYTES / 1e9} GB of free disk space`)
      const signal = AbortSignal.any([cancelSignal, timeoutSignal])
      const options = { dataDir: this.#dataDir, python: minor, condaMirror, onProgress, signal }
      return await this.#add(await ensure(options))
    } catch (error) {
      cancelSignal.throwIfAborted()
      const detail = timeoutSignal.aborted
        ? `it took more than ${INSTALL_TIMEOUT_MS / 60_000} minutes`
        : lastLineOf(error)
      const isExplained = (error as { code?: string }).code === EnvironmentErrorCode.noStandalone
      const reason = isExplained ? detail : `Python ${minor} with Ray could not be installed: ${detail}`
      const offerAgain = (): void => {
        this.#failed.delete(minor)
        onChange()
      }
      this.#failed.set(minor, { reason, retry: setTimeout(offerAgain, RETRY_MS).unref() })
      throw new Error(reason, { cause: error })
    } finally {
      this.#progressLines.delete(minor)
      onChange()
    }
  }

  async #add(environment: PythonEnvironment): Promise<InstalledPython> {
    const environments = await this.#options.openEnvironments(environment)
    environments?.subscribe(this.#options.onChange)
    const installed = { environment, environments, layers: environments?.layers }
    this.#installed.set(environment.pythonMinor, installed)
    return installed
  }
}

/**
 * Whether a node installs Python versions. Nodes in tests and testnets do so only from an explicitly configured mirror.
 */
export function installsPythons(config: Pick<Config, 'installPythons' | 'build' | 'condaMirror'>): boolean {
  if (!config.installPythons || !config.build || config.condaMirror === NO_MIRROR) return false
  return config.condaMirror !== undefined || !mayBeTest()
}
