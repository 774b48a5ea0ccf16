/**
 * A job with its own uid cannot reach files below a private folder such as /root, and this sandbox cannot mount
 * anything. So the job gets a clone of them: hard links, or copies across file systems. The owner's folders keep their
 * modes.
 */
import { execFile } from 'node:child_process'
import { chmodSync, existsSync, globSync, mkdirSync, realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { PrivilegedError } from '../error.ts'
import { lastLines } from '../host/command.ts'
import { isWorldTraversable, SUPERVISOR_ARGS } from './host.ts'
import { spareName, type Traces } from './traces.ts'
import { pythonParts } from './rules.ts'

/** A dataset may have to be copied to another disk. */
const CLONE_TIMEOUT_MS = 6 * 3600_000

/** Calls a function of `clone.py`. */
export async function runClone(python: string, args: string[], signal?: AbortSignal): Promise<void> {
  const options = { env: {}, cwd: '/', timeout: CLONE_TIMEOUT_MS, signal }
  await promisify(execFile)(python, [...SUPERVISOR_ARGS, ...args], options).catch(
    (error: Error & { stderr?: string }) => {
      const reason = lastLines(error.stderr || error.message)
      throw new PrivilegedError('attach-failed', `cannot copy files into the sandbox: ${reason}`, error)
    }
  )
}

/**
 * Clones of Python installations and managed environments. They contain no secrets, and all jobs of a node share them.
 */
export class PythonClones {
  readonly #traces: Traces
  readonly #clones = new Map<string, Promise<string>>()
  #abortController = new AbortController()
  /** The names under which the clones are recorded in `Traces`, the on-disk records for cleanup after a crash. */
  readonly names = new Set<string>()

  constructor(traces: Traces) {
    this.#traces = traces
  }

  /**
   * A path to this Python installation or venv that every user can read, cloning it if needed. Undefined if `path` is
   * neither.
   */
  async find(python: string, path: string): Promise<string | undefined> {
    const parts = pythonParts(path)
    if (parts.length > 0)
      return isWorldTraversable(path) ? path : await this.#getOrClone(python, 'clone_python', path, parts)
    if (!existsSync(join(path, 'pyvenv.cfg'))) return undefined
    const interpreter = join(path, 'bin', 'python')
    if (isWorldTraversable(interpreter)) return path
    const base = dirname(dirname(realpathSync(interpreter)))
    return await this.#getOrClone(python, 'clone_venv', path, [base, (await this.find(python, base)) ?? base])
  }

  async clear(): Promise<void> {
    const pendingClones = [...this.#clones.values()]
    const names = [...this.names]
    this.#abortController.abort()
    this.#abortController = new AbortController()
    this.#clones.clear()
    this.names.clear()
    await Promise.allSettled(pendingClones)
    await Promise.all(names.map((name) => this.#traces.remove(name)))
  }

  async #getOrClone(python: string, task: string, path: string, args: string[]): Promise<string> {
    const source = realpathSync(path)
    // Include mtimes in the cache key, because an environment can be rebuilt while the node runs.
    const watched = task === 'clone_venv' ? globSync(['bin', 'lib/*/site-packages'], { cwd: source }).sort() : []
    const key = [source, ...watched.map((folder) => statSync(join(source, folder)).mtimeMs), ...args].join('\0')
    const clone = this.#clones.get(key) ?? this.#createClone(python, task, source, args)
    this.#clones.set(key, clone)
    clone.catch(() => this.#clones.delete(key))
    const root = await clone
    if (existsSync(root)) return root
    this.#clones.delete(key)
    return await this.#getOrClone(python, task, path, args)
  }

  async #createClone(python: string, task: string, source: string, args: string[]): Promise<string> {
    const name = spareName()
    const root = this.#traces.rootOf(name)
    this.names.add(name)
    this.#traces.write(name, { root })
    try {
      mkdirSync(root, 0o700)
      await runClone(python, [task, source, root, ...args], this.#abortController.signal)
      chmodSync(root, 0o755)
      return root
    } catch (error) {
      await this.#traces.remove(name)
      throw error
    }
  }
}
