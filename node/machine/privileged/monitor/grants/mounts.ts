/**
 * Mounts grants, the host paths that a confined node may access, in the node's mount namespace. `mounts.py` does the
 * work, since Node.js cannot make these system calls.
 */
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { TOOL_ENVIRONMENT } from '../../host/command.ts'
import { identifyProcess, isAlive, type ProcessId, signalProcess } from '../../host/process-table.ts'
import type { Grant } from './grant.ts'

export const MOUNT_PROGRAM = fileURLToPath(new URL('./mounts.py', import.meta.url))
const TIMEOUT_MS = 120_000

export interface MountOptions {
  /** The node's process, in its final mount namespace. */
  nodePid: number
  /** The host uid and gid that the node's 0 maps to. */
  nodeUid: number
  /** Path of a Python interpreter that root trusts. */
  python: string
}

export class Mounts {
  readonly #options: MountOptions
  readonly #node: ProcessId | undefined
  readonly #closed = new AbortController()
  /** State that `mounts.py` needs between its runs. */
  #helperState: unknown = {}

  constructor(options: MountOptions) {
    this.#options = options
    this.#node = identifyProcess(options.nodePid)
  }

  close(): void {
    this.#closed.abort()
  }

  /**
   * Mounts exactly these grants in the namespace, and unmounts the others. Resolves with error messages, keyed by path.
   * @param create directories to create on the host first
   */
  async show(grants: readonly Grant[], create: string[]): Promise<Record<string, string>> {
    const { nodePid: pid, nodeUid: uid, python } = this.#options
    if (this.#node === undefined || !isAlive(this.#node)) throw new Error('the node has ended: start it again')
    const options = { cwd: '/', env: TOOL_ENVIRONMENT, timeout: TIMEOUT_MS, maxBuffer: Infinity }
    const running = promisify(execFile)(python, ['-I', '-S', MOUNT_PROGRAM], {
      ...options,
      signal: this.#closed.signal
    })
    const input = JSON.stringify({ pid, uid, grants, create, mounted: this.#helperState })
    running.child.stdin?.on('error', () => {}).end(input)
    try {
      const result = JSON.parse((await running).stdout) as { mounted: unknown; problems: Record<string, string> }
      this.#helperState = result.mounted
      return result.problems
    } catch (error) {
      // `mounts.py` pauses the node, and may have died before resuming it.
      signalProcess(this.#node, 'SIGCONT')
      throw error
    }
  }
}
