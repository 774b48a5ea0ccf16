/**
 * The only way from a caller's path to a host file. The caller can replace any part of a path with a link at any moment. So
 * root opens it part by part, follows no link, and from then on uses only the descriptor.
 */
import { closeSync, constants, fstatSync, openSync, readlinkSync, realpathSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { checkExists } from './check.ts'
import { PrivilegedError } from '../error.ts'
import { bindFdProblem } from '../host/bind-fd.ts'
import { isWithin } from '../host/within.ts'
import type { DirectoryKind, Place, Policy } from './policy.ts'

/** Linux's flag for a descriptor that only names a file. Opening a FIFO or a device with it has no effect. */
const O_PATH = 0o10000000
/** The first descriptor that `launch` leaves free in bubblewrap. */
const FIRST_BIND_FD = 7

const SWARM_PACKAGE = fileURLToPath(new URL('../../../python', import.meta.url))
const [SHELL, SSH] = ['image_shell.py', 'ssh.py'].map((file) => join(SWARM_PACKAGE, '_swarm_attach', file))

/** Below which of the node's directories a path may lie, by its use. */
const DIRECTORIES = {
  readOnly: ['layers', 'pythons'],
  venv: ['pythons'],
  bind: ['work', 'pythons'],
  writable: [],
  workDir: ['work'],
  log: ['work', 'layers', 'images'],
  build: ['layers', 'images'],
  layer: ['layers'],
  store: ['images'],
  volume: ['volumes'],
  gate: ['datasets']
} satisfies Record<string, DirectoryKind[]>

export type Use = keyof typeof DIRECTORIES

/** The uses that can also name the owner's files. Nothing changes those. */
const SHOWN: readonly Use[] = ['readOnly', 'venv', 'bind']

/** The owner of an unconfined node may have moved these to another disk, and left a link. */
const MOVABLE: readonly Use[] = ['readOnly', 'layer', 'store', 'volume']

/** Paths below a directory of `Policy.environments`. */
const MANAGED = { venv: /^ray-[^/]+$/, python: /^ray-[^/]+\/bin\/python$/, ssh: /^asyncssh-[^/]+$/ }

/** Decides which host paths a node may name. */
export class HostPaths {
  readonly policy: Policy | undefined
  readonly #stateDir: string
  #realStateDir: string | undefined

  constructor(stateDir: string, policy: Policy | undefined) {
    this.#stateDir = stateDir
    this.policy = policy
  }

  /** Where an allowed path leads if the node has put no link on its way. Throws `bad-argument`. */
  locate(use: Use, path: string): string {
    const { policy } = this
    if (policy === undefined) return followLinks(use, path)
    const isShown = SHOWN.includes(use)
    const places = DIRECTORIES[use].flatMap((kind: DirectoryKind) => policy.directories[kind])
    let real = below(places, path) ?? (isShown ? ownersPath(policy, use, path) : undefined)
    if (real === undefined) {
      const hint = isShown ? "; if a Python or pip's settings have changed, restart the node" : ''
      throw refusal(path, `is outside the directories that are allowed as ${use}${hint}`)
    }
    if (!policy.isConfined && MOVABLE.includes(use)) real = followLinks(use, real)
    // A path is used only for a job, whose record is in this directory.
    this.#realStateDir ??= realpathSync(this.#stateDir)
    if (isWithin(real, this.#realStateDir) || (!isShown && isWithin(this.#realStateDir, real)))
      throw refusal(path, `overlaps ${this.#stateDir}, which only root may use`)
    return real
  }

  /** Root loads a program of the task `serve` before it gives up its rights. Throws `bad-argument` unless all of it is root's. */
  checkServed([python = '', file = '', ...modules]: readonly string[]): void {
    if ((file !== SHELL && file !== SSH) || modules.length > (file === SSH ? 1 : 0))
      throw refusal(file, "with these arguments is neither Swarm's shell nor its SSH server")
    const check = (path: string, form: RegExp): void => {
      if (this.policy !== undefined && below(this.policy.environments, path, form) === undefined)
        throw refusal(path, 'was not installed by `swarm setup`')
    }
    check(python, MANAGED.python)
    for (const folder of modules) check(folder, MANAGED.ssh)
  }
}

/** Returns the arguments of bubblewrap that mount a caller's path. */
export type Bind = (use: Use, path: string, inside?: string) => string[]

/** The descriptors of one call. The names that it returns are valid until it is disposed, in root's helpers too. */
export class OpenPaths implements Disposable {
  /** What bubblewrap has to inherit for the arguments of `binder`. */
  readonly bound: number[] = []
  readonly #paths: HostPaths | undefined
  readonly #opened = new DisposableStack()

  /** @param paths absent without root, where the verbs have no more rights than their caller, and names stay as they are */
  constructor(paths: HostPaths | undefined) {
    this.#paths = paths
  }

  directory(use: Use, path: string): string {
    if (this.#paths === undefined) return path
    return `${nameOf(this.#open(this.#paths.locate(use, path)))}/.`
  }

  /** A name for `openLog`, which guards its last part. */
  log(path: string): string {
    if (this.#paths === undefined) return path
    const real = this.#paths.locate('log', path)
    return `${nameOf(this.#open(dirname(real)))}/${basename(real)}`
  }

  /** Throws `bad-argument` unless a path is allowed and exists. */
  check(use: Use, path: string): void {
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
      if (problem !== undefined) return [option, readlinkSync(nameOf(descriptor)), inside]
      return [`${option}-fd`, String(FIRST_BIND_FD + this.bound.push(descriptor) - 1), inside]
    }
  }

  [Symbol.dispose](): void {
    this.#opened.dispose()
  }

  #open(real: string, mayBeFile = false): number {
    const parts = real.split('/').filter((part) => part !== '')
    let at = openSync('/', O_PATH)
    try {
      for (const [index, part] of parts.entries()) {
        const kind = mayBeFile && index === parts.length - 1 ? 0 : constants.O_DIRECTORY
        const parent = at
        at = openSync(`${nameOf(parent)}/${part}`, O_PATH | constants.O_NOFOLLOW | kind)
        closeSync(parent)
      }
    } catch (error) {
      throw refusal(
        real,
        `cannot be opened without following a link (${(error as NodeJS.ErrnoException).code}); use a bind mount in place of a link`
      )
    } finally {
      this.#opened.adopt(at, closeSync)
    }
    if (fstatSync(at).isSymbolicLink()) throw refusal(real, 'is a link')
    return at
  }
}

/** In a container, /proc can be that of another PID namespace. */
let ownProc: string | undefined

function nameOf(descriptor: number): string {
  ownProc ??= realpathSync('/proc/self')
  return `${ownProc}/fd/${descriptor}`
}

/** The real path of one that lies strictly below a place, if its rest has this form. */
function below(places: readonly Place[], path: string, form = /^./s): string | undefined {
  if (path !== resolve('/', path)) return undefined
  const place = places.find((each) => isWithin(path, each.path) && form.test(relative(each.path, path)))
  return place && join(place.real, relative(place.path, path))
}

function ownersPath({ isConfined, environments, readOnly }: Policy, use: Use, path: string): string | undefined {
  if (!isConfined || (use === 'bind' && path === SWARM_PACKAGE)) return followLinks(use, path)
  if (use === 'bind') return below(environments, path, MANAGED.ssh)
  // An overlay gives the files of a venv to the job, also those that only root may read.
  const listed = use === 'venv' ? undefined : readOnly.find((each) => each.path === path)
  return listed?.real ?? below(environments, path, MANAGED.venv)
}

/** For paths whose links are the owner's. */
function followLinks(use: Use, path: string): string {
  if (use === 'log' || use === 'gate') return join(followLinks('bind', dirname(path)), basename(path))
  checkExists(path)
  return realpathSync(path)
}

function refusal(path: string, why: string): PrivilegedError {
  return new PrivilegedError('bad-argument', `${JSON.stringify(path)} ${why}`)
}
