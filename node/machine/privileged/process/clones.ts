/**
 * A job with a user of its own cannot get to files below a private folder such as /root, and nothing can be mounted. So it
 * gets a clone of them: hard links, or copies on another file system. The owner's folders keep their modes.
 */
import { execFile } from 'node:child_process'
import { chmodSync, existsSync, globSync, mkdirSync, realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { PrivilegedError } from '../error.ts'
import { lastLines } from '../host/command.ts'
import { isPublic, SUPERVISOR } from './host.ts'
import { spareName, type Traces } from './traces.ts'
import { pythonParts } from './rules.ts'

/** A dataset may have to be copied to another disk. */
const CLONE_TIMEOUT_MS = 6 * 3600_000

/** Calls a function of `clone.py`. */
export async function runClone(python: string, args: string[], signal?: AbortSignal): Promise<void> {
  const options = { env: {}, cwd: '/', timeout: CLONE_TIMEOUT_MS, signal }
  await promisify(execFile)(python, [...SUPERVISOR, ...args], options).catch((error: Error & { stderr?: string }) => {
    const reason = lastLines(error.stderr || error.message)
    throw new PrivilegedError('attach-failed', `cannot copy files into the sandbox: ${reason}`, error)
  })
}

/** Clones of Pythons and managed environments. They have no secrets, and all jobs of a node share them. */
export class PythonClones {
  readonly #traces: Traces
  readonly #made = new Map<string, Promise<string>>()
  #clearing = new AbortController()
  /** Their names among the traces. */
  readonly names = new Set<string>()

  constructor(traces: Traces) {
    this.#traces = traces
  }

  /** Where any user finds this Python or venv. Undefined if it is neither. */
  async find(python: string, path: string): Promise<string | undefined> {
    const parts = pythonParts(path)
    if (parts.length > 0) return isPublic(path) ? path : await this.#once(python, 'clone_python', path, parts)
    if (!existsSync(join(path, 'pyvenv.cfg'))) return undefined
    const interpreter = join(path, 'bin', 'python')
    if (isPublic(interpreter)) return path
    const base = dirname(dirname(realpathSync(interpreter)))
    return await this.#once(python, 'clone_venv', path, [base, (await this.find(python, base)) ?? base])
  }

  async clear(): Promise<void> {
    const making = [...this.#made.values()]
    const names = [...this.names]
    this.#clearing.abort()
    this.#clearing = new AbortController()
    this.#made.clear()
    this.names.clear()
    await Promise.allSettled(making)
    await Promise.all(names.map((name) => this.#traces.remove(name)))
  }

  async #once(python: string, task: string, path: string, args: string[]): Promise<string> {
    const source = realpathSync(path)
    // An environment can be set up anew while the node runs.
    const watched = task === 'clone_venv' ? globSync(['bin', 'lib/*/site-packages'], { cwd: source }).sort() : []
    const key = [source, ...watched.map((folder) => statSync(join(source, folder)).mtimeMs), ...args].join('\0')
    const made = this.#made.get(key) ?? this.#make(python, task, source, args)
    this.#made.set(key, made)
    made.catch(() => this.#made.delete(key))
    const root = await made
    if (existsSync(root)) return root
    this.#made.delete(key)
    return await this.#once(python, task, path, args)
  }

  async #make(python: string, task: string, source: string, args: string[]): Promise<string> {
    const name = spareName()
    const root = this.#traces.rootOf(name)
    this.names.add(name)
    this.#traces.write(name, { root })
    try {
      mkdirSync(root, 0o700)
      await runClone(python, [task, source, root, ...args], this.#clearing.signal)
      chmodSync(root, 0o755)
      return root
    } catch (error) {
      await this.#traces.remove(name)
      throw error
    }
  }
}
