/** The folder of a process sandbox. It has what the full sandbox has below `/`, as folders, links and clones. */
import { chmodSync, chownSync, existsSync, mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { checkExists } from '../arguments/check.ts'
import { PrivilegedError } from '../error.ts'
import { run, runAny } from '../host/command.ts'
import type { JobName } from '../names.ts'
import { isBelow, isPublic, type ProcessHost } from './host.ts'
import { type PythonClones, runClone } from './clones.ts'
import { isWritable } from '../host/read.ts'
import { shmOf, type Traces } from './traces.ts'
import { findFilesOf, freeUid } from './users.ts'

/** What the sandboxes of a node share. */
export interface Shared extends ProcessHost {
  traces: Traces
  pythons: PythonClones
}

export class Layout {
  readonly root: string
  /** Undefined if the job runs as the node's user. */
  readonly uid: number | undefined
  readonly readable: string[]
  readonly writable: string[] = []
  /** The host folder of a build, while it is moved here. */
  borrowed: string | undefined
  readonly #shared: Shared
  readonly #name: JobName
  /** Host folders, by the names of their clones. */
  readonly #cloned = new Map<string, string>()
  /** Where the job finds host paths that it cannot reach. */
  readonly #moved = new Map<string, string>()
  readonly #closing = new AbortController()

  constructor(shared: Shared, name: JobName) {
    this.#shared = shared
    this.#name = name
    this.root = shared.traces.rootOf(name)
    this.uid = shared.uids && freeUid(shared.uids, dirname(this.root))
    this.readable = [this.root]
    shared.traces.write(name, { root: this.root, uid: this.uid })
    // This fails if anything has the name already, such as a link of another user.
    mkdirSync(this.root, 0o700)
    if (this.uid === undefined) return
    chownSync(this.root, -1, this.uid)
    chmodSync(this.root, 0o750)
  }

  path(name: string): string {
    return join(this.root, name)
  }

  /** Makes a folder that the job can only read. */
  folder(name: string): string {
    mkdirSync(this.path(name), { recursive: true })
    chmodSync(this.path(name), 0o755)
    return this.path(name)
  }

  /** Makes a folder of the job's. Only before its first program runs, which could put links in the way. */
  own(path: string, mode = 0o700): void {
    mkdirSync(path, 0o700)
    chmodSync(path, mode)
    if (this.uid !== undefined) chownSync(path, this.uid, this.uid)
    this.writable.push(path)
  }

  makeTemporaryFolders(): void {
    this.own(this.path('tmp'))
    const shm = join(this.folder('dev'), 'shm')
    if (!isWritable('/dev/shm')) return this.own(shm)
    this.own(shmOf(this.root))
    symlinkSync(shmOf(this.root), shm)
  }

  /**
   * Landlock's rules cannot grow, so a layer comes as a clone. The node's own disk is the likeliest to allow hard
   * links.
   */
  makeLayerFolder(): void {
    if (this.uid !== undefined) return void this.folder('layer')
    const folder = join(this.#shared.traces.folderOf(this.#name), 'layer')
    mkdirSync(folder)
    this.show(folder, 'layer')
  }

  /** Shows a host folder under a name, read-only. If that needs a clone, it is empty until `refresh`. */
  show(hostDir: string, name: string): void {
    checkExists(hostDir)
    if (!/^[a-z]{1,16}$/.test(name) || existsSync(this.path(name)))
      throw new PrivilegedError('bad-argument', `${JSON.stringify(name)} is not a free directory of a sandbox`)
    if (this.#reaches(hostDir)) {
      symlinkSync(hostDir, this.path(name))
      this.readable.push(hostDir)
    } else {
      this.folder(name)
      this.#cloned.set(name, hostDir)
    }
  }

  async refresh(name: string): Promise<void> {
    const hostDir = this.#cloned.get(name)
    if (hostDir !== undefined) await this.clone(hostDir, this.path(name))
  }

  async clone(source: string, target: string): Promise<void> {
    await runClone(this.#shared.python, ['clone', realpathSync(source), target], this.#closing.signal)
  }

  /** Lets the job read host paths, at the places that `relocate` gives. */
  async allow(paths: readonly string[]): Promise<void> {
    const { pythons, python } = this.#shared
    for (const [at, path] of paths.map((each) => each.replace(/(?<=.)\/+$/, '')).entries()) {
      checkExists(path)
      let place = this.uid === undefined ? path : await pythons.find(python, path)
      if (place === undefined && !this.#reaches(path)) {
        place = join(this.folder(`host-${at}`), basename(path))
        await this.clone(path, place)
      }
      this.readable.push(place ?? path)
      if (place !== undefined && place !== path) this.#moved.set(path, place)
    }
  }

  /** Replaces the paths of `allow` that have a clone. */
  relocate(text: string): string {
    if (this.#moved.size === 0) return text
    const paths = [...this.#moved.keys()].sort((a, b) => b.length - a.length)
    const any = paths.map((path) => path.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')).join('|')
    return text.replaceAll(
      new RegExp(`(?<![\\w.-])(?:${any})(?![\\w.-])`, 'g'),
      (path) => this.#moved.get(path) ?? path
    )
  }

  /** Conda's OpenSSL has the path of its certificates compiled in. */
  get variables(): Record<string, string> {
    const bundle = [...this.#moved.values()].map((place) => join(place, 'ssl', 'cert.pem')).find(existsSync)
    return { SWARM_ROOT: this.root, ...(bundle === undefined ? {} : { SSL_CERT_FILE: bundle }) }
  }

  /** Gives a build its folder. For another user it is moved here, and the node follows a link until `giveBack`. */
  async borrow(folder: string): Promise<void> {
    checkExists(folder)
    const place = this.path('build')
    this.writable.push(place)
    if (this.uid === undefined) return symlinkSync(folder, place)
    await run(['mv', '-T', '--', folder, place])
    symlinkSync(place, folder)
    this.borrowed = folder
    chownSync(place, this.uid, this.uid)
  }

  /** Call it once no process of the build is left. */
  async giveBack(): Promise<void> {
    const folder = this.borrowed
    this.borrowed = undefined
    if (folder === undefined || !existsSync(folder)) return
    // A later job may get the same uid, and must not own what goes into the caches.
    await adopt(this.path('build'))
    rmSync(folder)
    await run(['mv', '-T', '--', this.path('build'), folder])
  }

  async diskUsageMib(): Promise<number> {
    const own = this.writable.filter((path) => isBelow(path, this.root))
    const outputs = [await runAny(['du', '-skx0', '--', this.path('tmp'), ...own])]
    if (this.uid !== undefined)
      outputs.push(await runAny([...findFilesOf(this.uid), '-exec', 'du', '-skx0', '{}', '+']))
    const lines = outputs.flatMap(({ stdout }) => stdout.split('\0'))
    return Math.ceil(lines.reduce((kib, line) => kib + (Number.parseInt(line, 10) || 0), 0) / 1024)
  }

  /** Stops the clones that are being made. */
  abort(): void {
    this.#closing.abort()
  }

  #reaches(path: string): boolean {
    return this.uid === undefined || isPublic(path)
  }
}

/** Gives a folder to the node's user. -h changes links themselves, and -R follows none. */
async function adopt(folder: string): Promise<void> {
  await run(['chown', '-hR', `${process.getuid?.()}:${process.getgid?.()}`, '--', folder])
}
