/**
 * Supervises a long-running child process that prints lines. Restarts it when it exits, with exponential backoff that
 * resets on output. The child cannot outlive this process.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { WSL_FOLDER } from '../../machine/privileged/gpu/smi.ts'
import { findTool } from '../../machine/privileged/host/command.ts'
import { within } from '../../core/waiting.ts'

const INITIAL_BACKOFF_MS = 1000
const MAX_BACKOFF_MS = 5 * 60_000
/**
 * How long `close` waits for the child to exit. A process stuck in the GPU driver cannot be killed until the driver
 * returns.
 */
const CLOSE_TIMEOUT_MS = 2000

export interface SupervisedProcessOptions {
  argv: readonly [string, ...string[]]
  onLine: (line: string) => void
  /** Idle timeout: a child that prints nothing for this long is killed and restarted. */
  silenceMs: number
  /** The initial restart backoff. */
  firstPauseMs?: number
}

export class SupervisedProcess {
  #options: SupervisedProcessOptions
  #child: ChildProcess | undefined
  #backoffMs: number
  #restartTimer: NodeJS.Timeout | undefined
  #idleTimer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(options: SupervisedProcessOptions) {
    this.#options = options
    this.#backoffMs = options.firstPauseMs ?? INITIAL_BACKOFF_MS
    this.#start()
  }

  #start(): void {
    const { argv, onLine, silenceMs, firstPauseMs = INITIAL_BACKOFF_MS } = this.#options
    const [file, ...args] = withParentDeathSignal(argv)
    // On some machines only LD_LIBRARY_PATH says where the driver's libraries are.
    const { PATH = '', LD_LIBRARY_PATH } = process.env
    const child = spawn(file, args, {
      cwd: '/',
      env: { PATH: `${PATH}:${WSL_FOLDER}`, LD_LIBRARY_PATH, LC_ALL: 'C' },
      stdio: ['ignore', 'pipe', 'ignore']
    })
    this.#child = child
    const idleTimer = setTimeout(() => child.kill('SIGKILL'), silenceMs).unref()
    this.#idleTimer = idleTimer
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (this.#isClosed) return
      idleTimer.refresh()
      this.#backoffMs = firstPauseMs
      onLine(line)
    })
    child.once('error', () => this.#scheduleRestart(child))
    child.once('exit', () => this.#scheduleRestart(child))
  }

  #scheduleRestart(exitedChild: ChildProcess): void {
    if (this.#child !== exitedChild) return
    this.#child = undefined
    clearTimeout(this.#idleTimer)
    if (this.#isClosed) return
    this.#restartTimer = setTimeout(() => this.#start(), this.#backoffMs)
    this.#backoffMs = Math.min(this.#backoffMs * 2, MAX_BACKOFF_MS)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#restartTimer)
    clearTimeout(this.#idleTimer)
    const child = this.#child
    if (child?.pid === undefined) return
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await within(CLOSE_TIMEOUT_MS, ended)
  }
}

/** Wraps a command so that the kernel kills it when this process exits, even if this process is killed. */
function withParentDeathSignal(argv: readonly [string, ...string[]]): readonly [string, ...string[]] {
  const setpriv = findTool('setpriv')
  return setpriv === undefined ? argv : [setpriv, '--pdeathsig=KILL', '--', ...argv]
}
