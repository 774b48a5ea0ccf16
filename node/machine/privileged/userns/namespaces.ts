/**
 * The user and network namespaces of one job. The node stays outside and holds them open by descriptors, so they need
 * neither a process nor a mount, and cannot outlive the node.
 *
 * There are two nested user namespaces. In the outer one, the node's user is root, and tools create the sandbox. In the
 * inner one, it has the job's uid and no privileges over the sandbox.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readlinkSync, statSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { PrivilegedError } from '../error.ts'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { lastLines, tool, TOOL_ENVIRONMENT } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { nsenterRootArgs, type UserNamespaces } from '../names.ts'

/** Headroom for the node's tools in the outer namespace, whose threads count towards a job's process limit. */
const TOOL_THREADS = 32

export const ROOT_PROBLEM = 'a user other than root, whose uid jobs would have: start the node as another user'

/**
 * Whether this process is the host's root. A user namespace can map the host's root to another uid. Root always owns
 * /proc/version, so that file's owner reveals the uid.
 */
export function hasRootUid(): boolean {
  const root = statSync('/proc/version', { throwIfNoEntry: false })?.uid
  return [process.getuid?.(), process.geteuid?.()].some((uid) => uid === 0 || uid === root)
}

export class JobNamespaces implements UserNamespaces {
  /** The namespaces' identifiers, as the symlinks in /proc/PID/ns report them. */
  readonly ids = new Set<string>()
  readonly #descriptors = new Map<'outer' | 'inner' | 'net', number>()

  get outerPath(): string {
    return `/proc/${process.pid}/fd/${this.#descriptor('outer')}`
  }

  get networkPath(): string {
    return `/proc/${process.pid}/fd/${this.#descriptor('net')}`
  }

  get innerFd(): number {
    return this.#descriptor('inner')
  }

  async makeOuter(): Promise<void> {
    if (hasRootUid()) throw new PrivilegedError('sandbox-failed', `this sandbox needs ${ROOT_PROBLEM}`)
    await this.#make('outer', 'unshare', ['--user', '--map-root-user'])
  }

  async makeNetwork(): Promise<void> {
    await this.#make('net', 'nsenter', [...this.#asRoot(), tool('unshare'), '--net'])
  }

  /** Since Linux 5.14, the RLIMIT_NPROC of a user namespace's creator limits the total number of its processes. */
  async makeInner(uid: number, pids: number): Promise<void> {
    const currentLimit = Number(/^Max processes +(\d+)/m.exec(readText('/proc/self/limits'))?.[1] ?? Infinity)
    const limit = [tool('prlimit'), `--nproc=${Math.min(pids + TOOL_THREADS, currentLimit)}`, '--']
    const unshare = [tool('unshare'), '--user', `--map-user=${uid}`, `--map-group=${uid}`]
    await this.#make('inner', 'nsenter', [...this.#asRoot(), ...limit, ...unshare])
  }

  close(): void {
    for (const descriptor of this.#descriptors.values()) closeSync(descriptor)
    this.#descriptors.clear()
    // The kernel reuses these identifiers for later namespaces.
    this.ids.clear()
  }

  #asRoot(): string[] {
    return [...nsenterRootArgs({ userNamespaces: this }), '--']
  }

  #descriptor(kind: 'outer' | 'inner' | 'net'): number {
    const descriptor = this.#descriptors.get(kind)
    if (descriptor === undefined) throw new PrivilegedError('no-sandbox', "the job's namespaces are gone")
    return descriptor
  }

  /** Runs a command that creates a namespace, and opens the namespace before the command exits. */
  async #make(kind: 'outer' | 'inner' | 'net', file: string, args: string[]): Promise<void> {
    if (this.#descriptors.has(kind)) return
    const options = { cwd: '/', env: TOOL_ENVIRONMENT, detached: true }
    const child = spawn(tool(file), [...args, '--', '/bin/sh', '-c', 'echo; read _'], options)
    using _ = new AwakeTimer(() => child.kill('SIGKILL'), HELPER_TIMEOUT_MS)
    const exitMessage = Promise.all([text(child.stderr), once(child, 'exit')]).then(
      ([stderr]) => lastLines(stderr) || `${file} was killed`,
      (error: Error) => error.message
    )
    try {
      const problem = await Promise.race([once(child.stdout, 'data').then(() => undefined), exitMessage])
      if (problem !== undefined) throw new PrivilegedError('sandbox-failed', `cannot create a namespace: ${problem}`)
      const path = `/proc/${child.pid}/ns/${kind === 'net' ? 'net' : 'user'}`
      this.#descriptors.set(kind, openSync(path, 'r'))
      this.ids.add(readlinkSync(path))
    } finally {
      child.stdin.destroy()
      await exitMessage
    }
  }
}
