/**
 * The only way that a caller's path is resolved to a host file. The caller could replace any path component with a
 * symlink at any moment. So root opens it one component at a time without following symlinks, and then uses only the
 * file descriptor.
 */
import { closeSync, constants, fstatSync, openSync, readlinkSync, realpathSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { checkExists } from './check.ts'
import { PrivilegedError } from '../error.ts'
import { bindFdProblem } from '../host/bind-fd.ts'
import { isWithin } from '../host/within.ts'
import type { DirectoryKind, PolicyPath, Policy } from './policy.ts'

/** Linux's flag for a descriptor that only refers to a file. Opening a FIFO or a device with it has no side effects. */
const O_PATH = 0o10000000
/** The first descriptor that `launch` leaves free in bubblewrap. */
const FIRST_BIND_FD = 7

const SWARM_PACKAGE = fileURLToPath(new URL('../../../python', import.meta.url))
const [SHELL_SCRIPT, SSH_SCRIPT] = ['image_shell.py', 'ssh.py'].map((file) =>
  join(SWARM_PACKAGE, '_swarm_attach', file)
)

/**
 * For each purpose that a path can have, the node directories that it may be in. `layer` is a cached per-job
 * environment, `store` the image store, and `gate` a dataset file whose readers block until it is downloaded.
 */
const DIRECTORIES = {
  readOnly: ['layers', 'pythons'],
  venv: ['pythons'],
  bind: ['work', 'pythons'],
  writable: [],
  workDir: ['work'],
  log: ['work', 'layers', 'images', 'deputies'],
  build: ['layers', 'images', 'deputies'],
  layer: ['layers'],
  store: ['images'],
  volume: ['volumes'],
  gate: ['datasets']
} satisfies Record<string, DirectoryKind[]>

export type PathUse = keyof typeof DIRECTORIES

/** The read-only uses, which may also refer to the owner's files. */
const READ_ONLY_USES: readonly PathUse[] = ['readOnly', 'venv', 'bind']

/** The owner of an unconfined node may have moved these to another disk, and left a symlink. */
const RELOCATABLE_USES: readonly PathUse[] = ['readOnly', 'layer', 'store', 'volume']

/** Paths below a directory of `Policy.environments`. */
const MANAGED_PATH_PATTERNS = { venv: /^ray-[^/]+$/, python: /^ray-[^/]+\/bin\/python$/, ssh: /^asyncssh-[^/]+$/ }

/** Decides which host paths a node may name. */
export class HostPaths {
  readonly policy: Policy | undefined
  readonly #stateDir: string
  #realStateDir: string | undefined

  constructor(stateDir: string, policy: Policy | undefined) {
    this.#stateDir = stateDir
    this.policy = policy
  }

  /**
   * Checks that a path is allowed, and returns its real path, assuming that the node has planted no symlink in it.
   * Throws `bad-argument`.
   */
  locate(use: PathUse, path: string): string {
    const { policy } = this
    if (policy === undefined) return followLinks(use, path)
    const isReadOnly = READ_ONLY_USES.includes(use)
    const allowedDirs = DIRECTORIES[use].flatMap((kind: DirectoryKind) => policy.directories[kind])
    let real = resolveInside(allowedDirs, path) ?? (isReadOnly ? resolveOwnerPath(policy, use, path) : undefined)
    if (real === undefined) {
      const hint = isReadOnly ? "; if a Python or pip's settings have changed, restart the node" : ''
      throw refusal(path, `is outside the directories that are allowed as ${use}${hint}`)
    }
    if (!policy.isConfined && RELOCATABLE_USES.includes(use)) real = followLinks(use, real)
    // The state directory exists by now, since paths are used only for jobs, whose records are stored there.
    this.#realStateDir ??= realpathSync(this.#stateDir)
    if (isWithin(real, this.#realStateDir) || (!isReadOnly && isWithin(this.#realStateDir, real)))
      throw refusal(path, `overlaps ${this.#stateDir}, which only root may use`)
    return real
  }

  /**
   * Validates the argv of a `serve` task, which root loads before dropping privileges. Throws `bad-argument` unless the
   * Python, script and modules are all controlled by root.
   */
  checkServed([python = '', file = '', ...modules]: readonly string[]): void {
    if ((file !== SHELL_SCRIPT && file !== SSH_SCRIPT) || modules.length > (file === SSH_SCRIPT ? 1 : 0))
      throw refusal(file, "with these arguments is neither Swarm's shell nor its SSH server")
    const check = (path: string, pattern: RegExp): void => {
      if (this.policy !== undefined && resolveInside(this.policy.environments, path, pattern) === undefined)
        throw refusal(path, 'was not installed by `swarm setup`')
    }
    check(python, MANAGED_PATH_PATTERNS.python)
    for (const folder of modules) check(folder, MANAGED_PATH_PATTERNS.ssh)
  }
}

/** Returns the arguments of bubblewrap that mount a caller's path. */
export type Bind = (use: PathUse, path: string, inside?: string) => string[]

/**
 * The file descriptors opened for one call. The `/proc` paths that it returns stay valid until it is disposed, also in
 * root's helper processes.
 */
export class OpenPaths implements Disposable {
  /** The descriptors that bubblewrap must inherit for the arguments from `binder`. */
  readonly bound: number[] = []
  readonly #paths: HostPaths | undefined
  readonly #opened = new DisposableStack()

  /**
   * @param paths absent without root. Operations then have no more privileges than their caller, so paths are used
   * unchanged.
   */
  constructor(paths: HostPaths | undefined) {
    this.#paths = paths
  }

  directory(use: PathUse, path: string): string {
    if (this.#paths === undefined) return path
    return `${procPathOf(this.#open(this.#paths.locate(use, path)))}/.`
  }

  /** Returns a path for `openLog`, which itself guards the last component. */
  log(path: string): string {
    if (this.#paths === undefined) return path
    const real = this.#paths.locate('log', path)
    return `${procPathOf(this.#open(dirname(real)))}/${basename(real)}`
  }

  /** Throws `bad-argument` unless a path is allowed and exists. */
  check(use: PathUse, path: string): void {
    if (this.#paths === undefined) checkExists(path)
    else this.#open(this.#paths.locate(use, path), use === 'readOnly')
  }

  async binder(): Promise<Bind> {
    const paths = this.#paths
    const problem = paths && (await bindFdProblem())
    if (problem !== undefined && paths?.policy?.isConfined === true) throw new PrivilegedError('missing-tool', problem)
    return (use, path, inside = path) => {
      const option = use === 'writable' || use === 'build' ? '--bind' : '--ro-bind'
      if (paths === undefined) return [option, followLinks(use, path), inside]
      const descriptor = this.#open(paths.locate(use, path), use === 'readOnly')
      if (problem !== undefined) return [option, readlinkSync(procPathOf(descriptor)), inside]
      return [`${option}-fd`, String(FIRST_BIND_FD + this.bound.push(descriptor) - 1), inside]
    }
  }

  [Symbol.dispose](): void {
    this.#opened.dispose()
  }

  #open(real: string, mayBeFile = false): number {
    const parts = real.split('/').filter((part) => part !== '')
    let fd = openSync('/', O_PATH)
    try {
      for (const [index, part] of parts.entries()) {
        const kind = mayBeFile && index === parts.length - 1 ? 0 : constants.O_DIRECTORY
        const parent = fd
        fd = openSync(`${procPathOf(parent)}/${part}`, O_PATH | constants.O_NOFOLLOW | kind)
        closeSync(parent)
      }
    } catch (error) {
      throw refusal(
        real,
        `cannot be opened without following a link (${(error as NodeJS.ErrnoException).code}); use a bind mount in place of a link`
      )
    } finally {
      this.#opened.adopt(fd, closeSync)
    }
    if (fstatSync(fd).isSymbolicLink()) throw refusal(real, 'is a link')
    return fd
  }
}

/**
 * The resolved `/proc/self`. In a container, /proc can belong to another PID namespace, so `process.pid` may not match.
 */
let ownProc: string | undefined

function procPathOf(descriptor: number): string {
  ownProc ??= realpathSync('/proc/self')
  return `${ownProc}/fd/${descriptor}`
}

/** Returns the real path if `path` is strictly inside one of `allowedDirs`, and its relative part matches `pattern`. */
function resolveInside(allowedDirs: readonly PolicyPath[], path: string, pattern = /^./s): string | undefined {
  if (path !== resolve('/', path)) return undefined
  const allowedDir = allowedDirs.find((each) => isWithin(path, each.path) && pattern.test(relative(each.path, path)))
  return allowedDir && join(allowedDir.real, relative(allowedDir.path, path))
}

function resolveOwnerPath(
  { isConfined, environments, readOnly }: Policy,
  use: PathUse,
  path: string
): string | undefined {
  if (!isConfined || (use === 'bind' && path === SWARM_PACKAGE)) return followLinks(use, path)
  if (use === 'bind') return resolveInside(environments, path, MANAGED_PATH_PATTERNS.ssh)
  // Do not accept `readOnly` paths as a venv: an overlay exposes all its files to the job, even those that only root
  // may read.
  const listed = use === 'venv' ? undefined : readOnly.find((each) => each.path === path)
  return listed?.real ?? resolveInside(environments, path, MANAGED_PATH_PATTERNS.venv)
}

/** Resolves a path whose symlinks are trusted because the owner created them. */
function followLinks(use: PathUse, path: string): string {
  if (use === 'log' || use === 'gate') return join(followLinks('bind', dirname(path)), basename(path))
  checkExists(path)
  return realpathSync(path)
}

function refusal(path: string, why: string): PrivilegedError {
  return new PrivilegedError('bad-argument', `${JSON.stringify(path)} ${why}`)
}
