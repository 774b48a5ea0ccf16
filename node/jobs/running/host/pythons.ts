/** The versions of Python that a provider runs besides its own. It installs one when the first job asks for it. */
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
import { buildsIn } from '../../../machine/privileged/monitor/confined.ts'

/** The installation timeout. Shorter than the 30 minutes that a job waits, so that its requester learns the reason. */
const LIMIT_MS = 25 * 60_000
/** How long an installation continues without a waiting job. A requester retries well within this time. */
const LINGER_MS = 60_000
/** How long a version is not offered after its installation has failed. */
const RETRY_MS = 10 * 60_000
/** The disk space to install a Python with Ray: 0.7 GB, and nearly as much again for temporary downloads. */
const NEEDED_BYTES = 1.5e9

export interface PythonsOptions {
  /** The environment for jobs that ask for no version. The others are in sibling directories. */
  own: PythonEnvironment
  /** Whether versions that are not here may be installed. */
  installs: boolean
  condaMirror: string | undefined
  /** Opens the environments of jobs for a Python. Undefined if this host builds none. */
  openEnvironments: (environment: PythonEnvironment) => Promise<Environments | undefined>
  /** Called when the result of `settings` changes. */
  onChange: () => void
  /** For tests. */
  ensure?: typeof ensureEnvironment
}

interface Installed extends OtherPython {
  environments: Environments | undefined
}

export class Pythons implements PythonSource {
  readonly #options: PythonsOptions
  readonly #dataDir: string
  readonly #others: readonly string[]
  readonly #installed = new Map<string, Installed>()
  readonly #failed = new Map<string, { reason: string; retry: NodeJS.Timeout }>()
  /** The progress line of each installation. */
  readonly #doing = new Map<string, string>()
  readonly #installing = new SharedWork<Installed>(LINGER_MS)
  readonly #closing = new AbortController()

  private constructor(options: PythonsOptions) {
    this.#options = options
    this.#dataDir = buildsIn(dirname(dirname(options.own.path)))
    this.#others = LOCKED_PYTHONS.filter((minor) => minor !== options.own.pythonMinor)
  }

  static async open(options: PythonsOptions): Promise<Pythons> {
    const pythons = new Pythons(options)
    for (const python of pythons.#others) {
      const found =
        (await findEnvironment({ dataDir: dirname(dirname(options.own.path)), python })) ??
        (await findEnvironment({ dataDir: pythons.#dataDir, python }))
      if (found !== undefined) await pythons.#add(found)
    }
    return pythons
  }

  /** The versions that jobs can ask for, and the environments that are built for those that are installed. */
  async settings(): Promise<{ pythons: string[] } & Required<Pick<ProviderSettings, 'installedPythons'>>> {
    const installedPythons: Record<string, string[]> = {}
    for (const [minor, { environments }] of this.#installed)
      installedPythons[minor] = (await environments?.settings())?.environments ?? []
    const isOffered = (minor: string): boolean =>
      this.#installed.has(minor) || (this.#options.installs && !this.#failed.has(minor))
    return { pythons: this.#others.filter(isOffered), installedPythons }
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
    return this.#doing.get(minor) ?? `installing Python ${minor}`
  }

  async install(minor: string, signal: AbortSignal): Promise<OtherPython> {
    const start = async (ended: AbortSignal): Promise<Installed> => await this.#install(minor, ended)
    return this.#installed.get(minor) ?? (await this.#installing.join(minor, start, signal))
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('this node is stopping'))
    await this.#installing.settle()
    for (const { retry } of this.#failed.values()) clearTimeout(retry)
    for (const { environments } of this.#installed.values()) await environments?.close()
  }

  async #install(minor: string, ended: AbortSignal): Promise<Installed> {
    const { installs, condaMirror, onChange, ensure = ensureEnvironment } = this.#options
    if (!installs || !this.#others.includes(minor)) throw new Error(`this provider does not install Python ${minor}`)
    const before = this.#failed.get(minor)
    if (before !== undefined) throw new Error(before.reason)
    const unwanted = AbortSignal.any([ended, this.#closing.signal])
    const limit = AbortSignal.timeout(LIMIT_MS)
    const onProgress = (line: string): void => void this.#doing.set(minor, `installing Python ${minor}: ${line}`)
    try {
      if ((await usableBytes(this.#dataDir)) < NEEDED_BYTES)
        throw new Error(`it needs ${NEEDED_BYTES / 1e9} GB of free disk space`)
      const signal = AbortSignal.any([unwanted, limit])
      const options = { dataDir: this.#dataDir, python: minor, condaMirror, onProgress, signal }
      return await this.#add(await ensure(options))
    } catch (error) {
      unwanted.throwIfAborted()
      const why = limit.aborted ? `it took more than ${LIMIT_MS / 60_000} minutes` : lastLineOf(error)
      const isExplained = (error as { code?: string }).code === EnvironmentErrorCode.noStandalone
      const reason = isExplained ? why : `Python ${minor} with Ray could not be installed: ${why}`
      const offerAgain = (): void => {
        this.#failed.delete(minor)
        onChange()
      }
      this.#failed.set(minor, { reason, retry: setTimeout(offerAgain, RETRY_MS).unref() })
      throw new Error(reason, { cause: error })
    } finally {
      this.#doing.delete(minor)
      onChange()
    }
  }

  async #add(environment: PythonEnvironment): Promise<Installed> {
    const environments = await this.#options.openEnvironments(environment)
    environments?.subscribe(this.#options.onChange)
    const installed = { environment, environments, layers: environments?.layers }
    this.#installed.set(environment.pythonMinor, installed)
    return installed
  }
}

/** Whether a node installs Pythons. Those of Swarm's own tests and testnets do so only from a mirror that they name. */
export function installsPythons(config: Pick<Config, 'installPythons' | 'build' | 'condaMirror'>): boolean {
  if (!config.installPythons || !config.build || config.condaMirror === NO_MIRROR) return false
  return config.condaMirror !== undefined || !mayBeTest()
}
