/**
 * Chooses the sandbox level (`full`, `userns` or `process`): the strongest one that the owner allows and that works on
 * this machine. Each level is an implementation of `Privileged`, the interface that creates sandboxes and their
 * networks.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Config } from '../../../core/config/index.ts'
import type { SandboxSetting } from '../../../core/offering/sandbox.ts'
import type { PrivilegedAt } from '../../../machine/privileged/abilities.ts'
import { type Isolation, LEVEL_NAMES, levelHas, type LevelName, LEVELS } from '../../../machine/privileged/isolation.ts'
import type { PrivilegedOptions } from '../../../machine/privileged/jobs.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'
import { shadowedPathProblem } from '../../../machine/privileged/userns/covered.ts'
import type { Capabilities, Privileged } from '../../../machine/privileged/verbs.ts'

export interface Level {
  sandbox: LevelName
  load: () => Promise<(options: PrivilegedOptions) => Privileged>
  /** Set for the variant without a WireGuard device, which only `--sandbox auto` allows. */
  device?: PrivilegedOptions['device']
}

/**
 * Lazy loaders of the implementations. They are not in the `LEVELS` table, because the implementations import that
 * table.
 */
const LOADERS: { [L in LevelName]: () => Promise<(options: PrivilegedOptions) => PrivilegedAt<L>> } = {
  full: async () =>
    isConfined()
      ? (await import('../../../machine/privileged/monitor/rpc/client.ts')).connectMonitor
      : (await import('../../../machine/privileged/privileged.ts')).createPrivileged,
  userns: async () => (await import('../../../machine/privileged/userns/userns.ts')).createUserNamespaceSandboxes,
  process: async () => (await import('../../../machine/privileged/process/process.ts')).createProcessSandboxes
}

/**
 * Strongest first. A level with tunnels is tried a second time without WireGuard. A confined node's monitor supports
 * only `full`.
 */
const CANDIDATES = LEVEL_NAMES.filter((sandbox) => sandbox === 'full' || !isConfined()).flatMap((sandbox): Level[] => {
  const level = { sandbox, load: LOADERS[sandbox] }
  return levelHas(sandbox, 'tunnels') ? [level, { ...level, device: 'none' }] : [level]
})

/** A level that does not work here. Each line of `missing` says what an administrator must fix. */
export interface RejectedLevel {
  sandbox: LevelName
  missing: string[]
}

export interface LevelChoice {
  /** Absent if no level works. */
  chosen?: { privileged: Privileged; capabilities: Capabilities; isolation: Isolation }
  /** The stronger levels that failed, strongest first. */
  rejected: RejectedLevel[]
}

const NEEDS_ROOT_HINT = 'root: start the node with sudo'

/** The folders that contain the Python installations for a node's jobs. */
export async function pythonFolders(config: Pick<Config, 'dataDir' | 'python'>): Promise<string[]> {
  const { environmentOfNode } = await import('../../../lease/environment/environment.ts')
  const environment = await environmentOfNode(config)
  return [config.dataDir, ...(environment === undefined ? [] : [environment.path, environment.basePrefix])]
}

/** The sandbox implementations of one node. Each is created lazily, once. */
export class Levels {
  readonly #options: PrivilegedOptions
  readonly #table: readonly Level[]
  readonly #isRoot: boolean
  readonly #instances = new Map<Level, Privileged>()

  constructor(options: PrivilegedOptions, table = CANDIDATES, isRoot = process.getuid?.() === 0) {
    this.#options = options
    this.#table = table
    this.#isRoot = isRoot
  }

  /** The privileged operations of the full sandbox, with which a node relays tunnels even if it runs no jobs. */
  async full(): Promise<Privileged | undefined> {
    const level = this.#table.find(({ sandbox }) => sandbox === 'full')
    return this.#isRoot && level !== undefined ? await this.#open(level) : undefined
  }

  /**
   * Removes the leftovers of earlier runs at every level, regardless of the current setting. Returns the names of their
   * jobs.
   */
  async sweep(): Promise<string[]> {
    const swept: string[] = []
    await this.#atUsedLevels(async (privileged) => void swept.push(...(await privileged.sweep([]))))
    return swept
  }

  /** Removes the files that a sweep has spared. */
  async destroy(name: string): Promise<void> {
    await this.#atUsedLevels(async (privileged) => await privileged.destroy(name))
  }

  async #atUsedLevels(action: (privileged: Privileged) => Promise<void>): Promise<void> {
    const full = await this.full()
    if (full !== undefined) await action(full)
    for (const level of this.#table) {
      if (level.sandbox === 'full' || !existsSync(this.#stateDir(level))) continue
      const wasOpen = this.#instances.has(level)
      try {
        await action(await this.#open(level))
      } finally {
        if (!wasOpen) await this.#release(level)
      }
    }
  }

  /**
   * Tries the levels that the setting allows until one works.
   * @param getMountedDirs folders that real jobs need at their original paths, which the test sandbox does not check
   */
  async choose(setting: SandboxSetting, getMountedDirs = async (): Promise<string[]> => []): Promise<LevelChoice> {
    const rejected: RejectedLevel[] = []
    for (const level of this.#table) {
      const { sandbox, device } = level
      if (setting !== 'auto' && (setting !== sandbox || device !== undefined)) continue
      // Skip `userns` as root: root cannot use it, and the error hints of the full sandbox are more useful.
      if (setting === 'auto' && sandbox === 'userns' && this.#isRoot) continue
      if (sandbox === 'full' && !this.#isRoot) {
        if (device === undefined) rejected.push({ sandbox, missing: [NEEDS_ROOT_HINT] })
        continue
      }
      const mountProblem = sandbox === 'userns' ? shadowedPathProblem(await getMountedDirs()) : undefined
      if (mountProblem !== undefined) {
        rejected.push({ sandbox, missing: [mountProblem] })
        continue
      }
      const privileged = await this.#open(level)
      const capabilities = await privileged.capabilities()
      const { missing, isolation = { sandbox, ...LEVELS[sandbox].atBest } } = capabilities
      if (missing.length === 0) return { chosen: { privileged, capabilities, isolation }, rejected }
      rejected.push({ sandbox, missing })
      if (sandbox !== 'full') await this.#release(level)
    }
    return { rejected }
  }

  /** The implementation of this level, whatever the setting. Undefined if it does not work here. */
  async working(sandbox: LevelName): Promise<Privileged | undefined> {
    for (const level of this.#table.filter(
      (each) => each.sandbox === sandbox && (sandbox !== 'full' || this.#isRoot)
    )) {
      const privileged = await this.#open(level)
      if ((await privileged.capabilities()).missing.length === 0) return privileged
    }
    return undefined
  }

  async #open(level: Level): Promise<Privileged> {
    const { device, load } = level
    const options = { ...this.#options, stateDir: this.#stateDir(level), ...(device === undefined ? {} : { device }) }
    const privileged = this.#instances.get(level) ?? (await load())(options)
    this.#instances.set(level, privileged)
    return privileged
  }

  /** Stops the helper processes of an unused level. */
  async #release(level: Level): Promise<void> {
    await this.#instances.get(level)?.keepReady(0)
    this.#instances.delete(level)
  }

  #stateDir({ sandbox }: Level): string {
    return join(this.#options.stateDir, LEVELS[sandbox].stateDir)
  }
}
