/**
 * Each job has one cgroup, which limits its resources and lets all its processes be killed together. `cgroup.kill` and
 * `populated` need the cgroup2 hierarchy. Each limit is set in the hierarchy that has its controller on this host: pure
 * v2, hybrid, or pure v1.
 */
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { delegatedFolder, moveIntoLeaf } from './cgroup-delegation.ts'
import { type CgroupSetting, jobSettings, sharedUnitSettings } from './cgroup-limits.ts'
import { PrivilegedError } from './error.ts'
import { type CgroupLayout, type Controller, CONTROLLERS, detectLayout, readWords } from './host/cgroup-layout.ts'
import { signalProcess, identifyProcess } from './host/process-table.ts'
import { type JobUsage, readUsage } from './usage.ts'
import type { Limits } from './verbs.ts'
import type { JobName } from './names.ts'
import { until } from './host/wait.ts'
import { namesIn, readText } from './host/read.ts'

/** The v1 controllers whose files a job can see. `devices` would only reveal details of the host. */
const VISIBLE_CONTROLLERS: readonly Controller[] = ['memory', 'pids', 'cpu', 'cpuacct']

/** How long killed processes may take to exit. A whole Ray process tree takes 38-57 ms. */
const KILL_TIMEOUT_MS = 10_000

/** How long `rmdir` may fail with EBUSY after the last process has ended, ms. */
const REMOVE_TIMEOUT_MS = 5_000

/**
 * The parent cgroup of jobs that share a unit, which enforces the unit's combined limits. It is inside the node's
 * `swarm-<owner>` cgroup.
 */
const SHARED_UNIT_CGROUP = 'packed'

/**
 * Chooses where this process creates job cgroups: inside its service's cgroup if systemd delegated that, otherwise at
 * the root of each hierarchy. Hosts that limit memory with v1 have no safe delegation.
 */
export function ownCgroups(
  host: CgroupLayout = detectLayout(),
  selfCgroups: string = readText('/proc/self/cgroup'),
  env: NodeJS.ProcessEnv = process.env
): Cgroups {
  const atRoot = new Cgroups(host)
  const folder = host.unified === undefined ? undefined : delegatedFolder(host.unified, selfCgroups, env)
  if (folder === undefined) return atRoot
  const delegatedLayout = detectLayout(`cgroup2 ${folder} cgroup2`)
  const controllers = Object.keys(delegatedLayout.controllers)
  // If the service lacks a controller that the host has, use the root so that no limit is lost.
  if (controllers.length < Object.keys(host.controllers).length) return atRoot
  moveIntoLeaf(folder, controllers)
  return new Cgroups(delegatedLayout, atRoot)
}

/** The cgroup operations that a sandbox needs. Sandboxes without cgroups provide a substitute. */
export type ProcessGroups = Pick<Cgroups, 'create' | 'procsFiles' | 'visibleFolders' | 'pids' | 'oomKills' | 'usage'>

/**
 * Creates, reads and removes the cgroups of jobs. `path` is always `swarm-<owner>/<name>`, where `owner` identifies the
 * node.
 */
export class Cgroups {
  readonly layout: CgroupLayout
  readonly #earlier: Cgroups | undefined

  /**
   * @param earlier the cgroups in which a previous run of the node may have left jobs, which are found and destroyed
   * too
   */
  constructor(layout: CgroupLayout = detectLayout(), earlier?: Cgroups) {
    this.layout = layout
    this.#earlier = earlier
  }

  /**
   * Creates a job's cgroup in every hierarchy and sets its limits. With `limits.slot`, the job shares a unit with other
   * jobs. `devices` are `c MAJOR:MINOR`.
   */
  create(path: string, limits: Limits, devices: string[]): void {
    try {
      if (limits.slot !== undefined) this.#createWithSettings(dirname(sharedUnitPath(path)), sharedUnitSettings(limits))
      this.#createWithSettings(limits.slot === undefined ? path : sharedUnitPath(path), jobSettings(limits, devices))
    } catch (cause) {
      throw new PrivilegedError('sandbox-failed', `cannot set up the job's cgroup: ${(cause as Error).message}`, cause)
    }
  }

  #createWithSettings(path: string, settings: readonly CgroupSetting[]): void {
    for (const mount of this.#mounts()) {
      if (mount === this.layout.unified) this.#enableControllers(mount, path)
      mkdirSync(join(mount, path), { recursive: true })
    }
    this.#allowAllCores(path)
    for (const [name, version, file, ...values] of settings) {
      const controller = this.layout.controllers[name]
      const target = join(controller?.mount ?? '', path, file)
      if (controller?.version !== version || (SWAP_FILE.test(file) && !existsSync(target))) continue
      for (const value of values) writeSetting(target, value)
    }
  }

  /** Returns a job's cgroup path relative to the mounts. It checks the file system, so it also works after a crash. */
  locate(path: string): string {
    return this.#mounts().some((mount) => existsSync(join(mount, sharedUnitPath(path)))) ? sharedUnitPath(path) : path
  }

  /** `cgroup.procs` of each hierarchy. A process joins the job's cgroup by writing its pid to all of them. */
  procsFiles(path: string): string[] {
    return this.#limitingMounts()
      .map((mount) => join(mount, this.locate(path), 'cgroup.procs'))
      .filter((file) => existsSync(file))
  }

  /**
   * The job's cgroup directories, and where to mount them in the sandbox. Ray, Java and others read their memory and
   * CPU limits there, and would otherwise size themselves for the whole host.
   */
  visibleFolders(path: string): Array<{ hostDir: string; inside: string }> {
    const { unified, controllers, cpuset } = this.layout
    if (controllers.memory?.version === 2 && unified !== undefined)
      return [{ hostDir: join(unified, this.locate(path)), inside: '/sys/fs/cgroup' }]
    const v1Mounts = VISIBLE_CONTROLLERS.flatMap((name) => {
      const controller = controllers[name]
      return controller?.version === 1 ? [[name, controller.mount] as const] : []
    })
    const all = cpuset === undefined ? v1Mounts : [...v1Mounts, ['cpuset', cpuset] as const]
    return all.map(([name, mount]) => ({ hostDir: join(mount, this.locate(path)), inside: `/sys/fs/cgroup/${name}` }))
  }

  /** Pids in the job's cgroup, zombies included. */
  pids(path: string): number[] {
    const pids = this.#folders(path).flatMap((folder) => readWords(join(folder, 'cgroup.procs')))
    return [...new Set(pids.map(Number))]
  }

  usage(path: string): JobUsage {
    return readUsage(this.layout, this.locate(path))
  }

  /** How often the kernel has killed a process of this cgroup for lack of memory. 0 if it cannot be read. */
  oomKills(path: string): number {
    const memory = this.layout.controllers.memory
    if (memory === undefined) return 0
    const file = memory.version === 2 ? 'memory.events' : 'memory.oom_control'
    const match = /^oom_kill ([0-9]+)$/m.exec(readText(join(memory.mount, this.locate(path), file)))
    return match === null ? 0 : Number(match[1])
  }

  /**
   * Kills everything in the cgroup, waits until nothing is left in it, and removes it from all hierarchies. Idempotent.
   */
  async destroy(path: string): Promise<void> {
    await this.#earlier?.destroy(path)
    if (this.#folders(path).length === 0) return
    if (!(await until(() => this.#killOnce(path), KILL_TIMEOUT_MS, 4))) {
      throw new PrivilegedError(
        'destroy-incomplete',
        `processes in cgroup ${path} cannot be killed: look for state D in ps`
      )
    }
    if (!(await until(() => this.#killOnce(path) && this.#removeOnce(path), REMOVE_TIMEOUT_MS, 4))) {
      throw new PrivilegedError('destroy-incomplete', `cgroup ${path} stays busy`)
    }
    for (const parent of [dirname(sharedUnitPath(path)), dirname(path)])
      for (const mount of this.#mounts()) ignoreErrors(() => rmdirSync(join(mount, parent)))
  }

  /**
   * The names of all this owner's jobs that have a cgroup. The list also includes the kernel's control files in the
   * same directories.
   */
  jobs(owner: string): JobName[] {
    const names = this.#mounts().flatMap((mount) =>
      ['', SHARED_UNIT_CGROUP].flatMap((pool) => namesIn(join(mount, `swarm-${owner}`, pool)))
    )
    return [...names, ...(this.#earlier?.jobs(owner) ?? [])]
  }

  /**
   * Kills the cgroup's processes. Returns true once none is alive. Zombies do not count, but the threads of dying
   * processes do, as `populated` reports.
   */
  #killOnce(path: string): boolean {
    const unified = this.layout.unified === undefined ? undefined : join(this.layout.unified, this.locate(path))
    if (unified !== undefined) ignoreErrors(() => writeFileSync(join(unified, 'cgroup.kill'), '1'))
    const alive = this.pids(path)
      .map(identifyProcess)
      .filter((id) => id !== undefined)
    for (const id of alive) signalProcess(id, 'SIGKILL')
    const populated = unified !== undefined && /^populated 1$/m.test(readText(join(unified, 'cgroup.events')))
    return alive.length === 0 && !populated
  }

  #removeOnce(path: string): boolean {
    for (const folder of this.#folders(path)) {
      try {
        rmdirSync(folder)
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return false
      }
    }
    return true
  }

  #mounts(): string[] {
    const { cpuset } = this.layout
    return [...new Set([...this.#limitingMounts(), ...(cpuset === undefined ? [] : [cpuset])])]
  }

  #limitingMounts(): string[] {
    const mounts = Object.values(this.layout.controllers).map(({ mount }) => mount)
    if (this.layout.unified !== undefined) mounts.push(this.layout.unified)
    return [...new Set(mounts)]
  }

  /** A new v1 `cpuset` cgroup has no CPUs, so copy the host's. */
  #allowAllCores(path: string): void {
    const { cpuset } = this.layout
    if (cpuset === undefined) return
    for (const file of ['cpuset.cpus', 'cpuset.mems']) {
      const all = readText(join(cpuset, file)).trim()
      for (const folder of [dirname(path), path]) ignoreErrors(() => writeFileSync(join(cpuset, folder, file), all))
    }
  }

  #folders(path: string): string[] {
    const located = this.locate(path)
    return this.#mounts()
      .map((mount) => join(mount, located))
      .filter((folder) => existsSync(folder))
  }

  /** Enables the v2 controllers in the root and in the owner's folder, so that the job's folder has them. */
  #enableControllers(mount: string, path: string): void {
    const wanted = CONTROLLERS.filter((name) => this.layout.controllers[name]?.version === 2)
    if (wanted.length === 0) return
    const owner = join(mount, dirname(path))
    mkdirSync(owner, { recursive: true })
    for (const folder of [mount, owner]) {
      writeFileSync(join(folder, 'cgroup.subtree_control'), wanted.map((name) => `+${name}`).join(' '))
    }
  }
}

/** Kernels without swap accounting lack these files. */
const SWAP_FILE = /swap|memsw/

function writeSetting(file: string, value: string): void {
  try {
    writeFileSync(file, value)
  } catch (error) {
    // v1 refuses a CPU quota above that of an ancestor, such as a container. The ancestor's quota then limits the job.
    if (basename(file) !== 'cpu.cfs_quota_us' || (error as NodeJS.ErrnoException).code !== 'EINVAL') throw error
  }
}

function sharedUnitPath(path: string): string {
  return join(dirname(path), SHARED_UNIT_CGROUP, basename(path))
}

/** Ignores errors, since a cgroup can disappear at any moment, and older kernels lack some files. */
function ignoreErrors(work: () => void): void {
  try {
    work()
  } catch {}
}
