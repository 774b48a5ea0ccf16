/**
 * The user and network namespaces of one job. The node stays outside and holds them by descriptors, so they need neither a
 * process nor a mount, and cannot outlive it.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readlinkSync, statSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { PrivilegedError } from '../error.ts'
import { AwakeTimer, HELPER_MS } from '../host/awake.ts'
import { lastLines, tool, TOOL_ENVIRONMENT } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { asRoot, type UserNamespaces } from '../names.ts'

/** The threads of the node's tools in the outer namespace count towards a job's limit. */
const TOOL_THREADS = 32

export const ROOT_PROBLEM = 'a user other than root, whose uid jobs would have: start the node as another user'

/** A user namespace can give root another number. The kernel's own files show which. */
export function hasRootUid(): boolean {
  const root = statSync('/proc/version', { throwIfNoEntry: false })?.uid
  return [process.getuid?.(), process.geteuid?.()].some((uid) => uid === 0 || uid === root)
}

export class JobNamespaces implements UserNamespaces {
  /** What the links in /proc/PID/ns read for them. */
  readonly ids = new Set<string>()
  readonly #open = new Map<'outer' | 'inner' | 'net', number>()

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

  /** Since Linux 5.14, all processes of a user namespace together keep to the RLIMIT_NPROC of its maker. */
  async makeInner(uid: number, pids: number): Promise<void> {
    const own = Number(/^Max processes +(\d+)/m.exec(readText('/proc/self/limits'))?.[1] ?? Infinity)
    const limit = [tool('prlimit'), `--nproc=${Math.min(pids + TOOL_THREADS, own)}`, '--']
    const unshare = [tool('unshare'), '--user', `--map-user=${uid}`, `--map-group=${uid}`]
    await this.#make('inner', 'nsenter', [...this.#asRoot(), ...limit, ...unshare])
  }

  close(): void {
    for (const descriptor of this.#open.values()) closeSync(descriptor)
    this.#open.clear()
    // The kernel gives these numbers to later namespaces.
    this.ids.clear()
  }

  #asRoot(): string[] {
    return [...asRoot({ userNamespaces: this }), '--']
  }

  #descriptor(which: 'outer' | 'inner' | 'net'): number {
    const descriptor = this.#open.get(which)
    if (descriptor === undefined) throw new PrivilegedError('no-sandbox', "the job's namespaces are gone")
    return descriptor
  }

  /** Runs a command that makes a namespace, and opens that before the command ends. */
  async #make(which: 'outer' | 'inner' | 'net', file: string, args: string[]): Promise<void> {
    if (this.#open.has(which)) return
    const options = { cwd: '/', env: TOOL_ENVIRONMENT, detached: true }
    const child = spawn(tool(file), [...args, '--', '/bin/sh', '-c', 'echo; read _'], options)
    using _ = new AwakeTimer(() => child.kill('SIGKILL'), HELPER_MS)
    const ended = Promise.all([text(child.stderr), once(child, 'exit')]).then(
      ([said]) => lastLines(said) || `${file} was killed`,
      (error: Error) => error.message
    )
    try {
      const problem = await Promise.race([once(child.stdout, 'data').then(() => undefined), ended])
      if (problem !== undefined) throw new PrivilegedError('sandbox-failed', `cannot create a namespace: ${problem}`)
      const path = `/proc/${child.pid}/ns/${which === 'net' ? 'net' : 'user'}`
      this.#open.set(which, openSync(path, 'r'))
      this.ids.add(readlinkSync(path))
    } finally {
      child.stdin.destroy()
      await ended
    }
  }
}
