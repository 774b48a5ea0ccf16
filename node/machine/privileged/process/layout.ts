/**
 * The root folder of a process sandbox. It mirrors the full sandbox's `/`, using folders, symlinks and clones (hard
 * links or copies) instead of mounts.
 */
import { chmodSync, chownSync, existsSync, mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { TEMPORARY_FOLDER } from '../names.ts'
import { checkExists } from '../arguments/check.ts'
import { PrivilegedError } from '../error.ts'
import { run } from '../host/command.ts'
import { isWithin } from '../host/within.ts'
import { du, duOfFound } from '../host/du.ts'
import type { JobName } from '../names.ts'
import { isWorldTraversable, type ProcessHost } from './host.ts'
import { type PythonClones, runClone } from './clones.ts'
import { isWritable } from '../host/read.ts'
import { shmOf, type Traces } from './traces.ts'
import { findFilesOf, freeUid } from './users.ts'

/** What the sandboxes of a node share. */
export interface ProcessSandboxContext extends ProcessHost {
  /** On-disk records of the sandboxes' resources, for cleanup after a crash. */
  traces: Traces
  pythons: PythonClones
}

export class SandboxLayout {
  readonly root: string
  /** Undefined if the job runs as the node's user. */
  readonly uid: number | undefined
  /** Whether it has the folders of an interrupted job. */
  readonly isRecovered: boolean
  readonly readable: string[]
  readonly writable: string[] = []
  /** The original host path of a build's folder, while the folder is moved here. */
  borrowed: string | undefined
  readonly #shared: ProcessSandboxContext
  readonly #name: JobName
  /** Source folders on the host, keyed by the names of their clones. */
  readonly #cloneSources = new Map<string, string>()
  /** Maps host paths that the job cannot reach to their clones. */
  readonly #relocatedPaths = new Map<string, string>()
  readonly #abortController = new AbortController()

  constructor(shared: ProcessSandboxContext, name: JobName) {
    this.#shared = shared
    this.#name = name
    this.root = shared.traces.rootOf(name)
    this.isRecovered = shared.traces.hasKeptFiles(name)
    this.uid = this.isRecovered ? shared.traces.keptUid(name) : shared.uids && freeUid(shared.uids, dirname(this.root))
    this.readable = [this.root]
    if (this.isRecovered) return
    shared.traces.write(name, { root: this.root, uid: this.uid })
    // This fails if the path already exists, for example as another user's symlink.
    mkdirSync(this.root, 0o700)
    if (this.uid === undefined) return
    chownSync(this.root, -1, this.uid)
    chmodSync(this.root, 0o750)
  }

  path(name: string): string {
    return join(this.root, name)
  }

  /** Creates a folder that the job can only read. */
  folder(name: string): string {
    mkdirSync(this.path(name), { recursive: true })
    chmodSync(this.path(name), 0o755)
    return this.path(name)
  }

  /** Creates a folder that the job owns. Safe only before its first program runs, which could plant symlinks. */
  own(path: string, mode = 0o700): void {
    this.writable.push(path)
    if (this.isRecovered && dirname(path) === this.root && existsSync(path)) return
    mkdirSync(path, 0o700)
    chmodSync(path, mode)
    if (this.uid !== undefined) chownSync(path, this.uid, this.uid)
  }

  makeTemporaryFolders(): void {
    this.own(this.path('tmp'))
    // An interrupted job may have replaced it with a link.
    if (!this.isRecovered) this.own(this.root + TEMPORARY_FOLDER)
    const shm = join(this.folder('dev'), 'shm')
    if (!isWritable('/dev/shm')) return this.own(shm)
    this.own(shmOf(this.root))
    symlinkSync(shmOf(this.root), shm)
  }

  /**
   * Creates the folder into which the job's Python packages (its layer) are later cloned. It must exist now, since
   * Landlock rules cannot be extended later. The node's own disk is the likeliest to allow hard links.
   */
  makeLayerFolder(): void {
    if (this.uid !== undefined) return void this.folder('layer')
    const folder = join(this.#shared.traces.folderOf(this.#name), 'layer')
    mkdirSync(folder)
    this.show(folder, 'layer')
  }

  /** Exposes a host folder under a name, read-only. If that needs a clone, it is empty until `refresh`. */
  show(hostDir: string, name: string): void {
    checkExists(hostDir)
    if (!/^[a-z]{1,16}$/.test(name) || existsSync(this.path(name)))
      throw new PrivilegedError('bad-argument', `${JSON.stringify(name)} is not a free directory of a sandbox`)
    if (this.#isReachable(hostDir)) {
      symlinkSync(hostDir, this.path(name))
      this.readable.push(hostDir)
    } else {
      this.folder(name)
      this.#cloneSources.set(name, hostDir)
    }
  }

  async refresh(name: string): Promise<void> {
    const hostDir = this.#cloneSources.get(name)
    if (hostDir !== undefined) await this.clone(hostDir, this.path(name))
  }

  async clone(source: string, target: string): Promise<void> {
    await runClone(this.#shared.python, ['clone', realpathSync(source), target], this.#abortController.signal)
  }

  /** Lets the job read host paths. Unreachable ones are cloned, and `relocate` gives their new paths. */
  async allow(paths: readonly string[]): Promise<void> {
    const { pythons, python } = this.#shared
    for (const [index, path] of paths.map((each) => each.replace(/(?<=.)\/+$/, '')).entries()) {
      checkExists(path)
      let jobPath = this.uid === undefined ? path : await pythons.find(python, path)
      if (jobPath === undefined && !this.#isReachable(path)) {
        jobPath = join(this.folder(`host-${index}`), basename(path))
        await this.clone(path, jobPath)
      }
      this.readable.push(jobPath ?? path)
      if (jobPath !== undefined && jobPath !== path) this.#relocatedPaths.set(path, jobPath)
    }
  }

  /** Rewrites the paths that `allow` has cloned, wherever they occur in a text. */
  relocate(text: string): string {
    if (this.#relocatedPaths.size === 0) return text
    const paths = [...this.#relocatedPaths.keys()].sort((a, b) => b.length - a.length)
    const alternatives = paths.map((path) => path.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')).join('|')
    return text.replaceAll(
      new RegExp(`(?<![\\w.-])(?:${alternatives})(?![\\w.-])`, 'g'),
      (path) => this.#relocatedPaths.get(path) ?? path
    )
  }

  /**
   * Environment variables for the job. A cloned Python needs `SSL_CERT_FILE`, because Conda's OpenSSL has its
   * certificate path compiled in.
   */
  get variables(): Record<string, string> {
    const bundle = [...this.#relocatedPaths.values()]
      .map((clonePath) => join(clonePath, 'ssl', 'cert.pem'))
      .find(existsSync)
    return { SWARM_ROOT: this.root, ...(bundle === undefined ? {} : { SSL_CERT_FILE: bundle }) }
  }

  /**
   * Lends a host folder to a build. If the build runs as another user, the folder is moved here, and a symlink replaces
   * it until `giveBack`.
   */
  async borrow(folder: string): Promise<void> {
    checkExists(folder)
    const buildDir = this.path('build')
    this.writable.push(buildDir)
    if (this.uid === undefined) return symlinkSync(folder, buildDir)
    await run(['mv', '-T', '--', folder, buildDir])
    symlinkSync(buildDir, folder)
    this.borrowed = folder
    chownSync(buildDir, this.uid, this.uid)
  }

  /** Moves the borrowed folder back. Call it only once all of the build's processes have exited. */
  async giveBack(): Promise<void> {
    const folder = this.borrowed
    this.borrowed = undefined
    if (folder === undefined || !existsSync(folder)) return
    // A later job may get the same uid, and must not own files that go into the caches.
    await chownToNode(this.path('build'))
    rmSync(folder)
    await run(['mv', '-T', '--', this.path('build'), folder])
  }

  async diskUsageMib(): Promise<number> {
    const ownedFolders = this.writable.filter((path) => isWithin(path, this.root))
    const ownKib = await du([this.path('tmp'), ...ownedFolders], 'kib')
    const strayKib = this.uid === undefined ? 0 : await duOfFound(findFilesOf(this.uid))
    return Math.ceil((ownKib + strayKib) / 1024)
  }

  /** Aborts clones in progress. */
  abort(): void {
    this.#abortController.abort()
  }

  #isReachable(path: string): boolean {
    return this.uid === undefined || isWorldTraversable(path)
  }
}

/** Changes a folder's owner to the node's user. -h changes symlinks themselves, and -R follows none. */
async function chownToNode(folder: string): Promise<void> {
  await run(['chown', '-hR', `${process.getuid?.()}:${process.getgid?.()}`, '--', folder])
}
