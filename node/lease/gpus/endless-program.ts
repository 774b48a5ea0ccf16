/**
 * Keeps one program running that prints lines for as long as it lives. If it ends, it is started again after a pause,
 * which grows as long as nothing comes. It cannot outlive this process.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { WSL_FOLDER } from '../../machine/privileged/gpu/smi.ts'
import { findTool } from '../../machine/privileged/host/command.ts'
import { within } from '../../core/waiting.ts'

const FIRST_PAUSE_MS = 1000
const MAX_PAUSE_MS = 5 * 60_000
/** A program that hangs in the driver cannot be killed before the driver answers, and nobody waits for it. */
const CLOSE_MS = 2000

export interface EndlessProgramOptions {
  argv: readonly [string, ...string[]]
  onLine: (line: string) => void
  /** If nothing is printed for this long, the program counts as stuck and is started again. */
  silenceMs: number
  firstPauseMs?: number
}

export class EndlessProgram {
  #options: EndlessProgramOptions
  #child: ChildProcess | undefined
  #pauseMs: number
  #restart: NodeJS.Timeout | undefined
  #silence: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(options: EndlessProgramOptions) {
    this.#options = options
    this.#pauseMs = options.firstPauseMs ?? FIRST_PAUSE_MS
    this.#start()
  }

  #start(): void {
    const { argv, onLine, silenceMs, firstPauseMs = FIRST_PAUSE_MS } = this.#options
    const [file, ...args] = withParent(argv)
    // On some machines only LD_LIBRARY_PATH says where the driver's libraries are.
    const { PATH = '', LD_LIBRARY_PATH } = process.env
    const child = spawn(file, args, {
      cwd: '/',
      env: { PATH: `${PATH}:${WSL_FOLDER}`, LD_LIBRARY_PATH, LC_ALL: 'C' },
      stdio: ['ignore', 'pipe', 'ignore']
    })
    this.#child = child
    const watch = setTimeout(() => child.kill('SIGKILL'), silenceMs).unref()
    this.#silence = watch
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (this.#isClosed) return
      watch.refresh()
      this.#pauseMs = firstPauseMs
      onLine(line)
    })
    child.once('error', () => this.#startLater(child))
    child.once('exit', () => this.#startLater(child))
  }

  #startLater(ended: ChildProcess): void {
    if (this.#child !== ended) return
    this.#child = undefined
    clearTimeout(this.#silence)
    if (this.#isClosed) return
    this.#restart = setTimeout(() => this.#start(), this.#pauseMs)
    this.#pauseMs = Math.min(this.#pauseMs * 2, MAX_PAUSE_MS)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#restart)
    clearTimeout(this.#silence)
    const child = this.#child
    if (child?.pid === undefined) return
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await within(CLOSE_MS, ended)
  }
}

/** The kernel ends the program together with this process, also if that is killed. */
function withParent(argv: readonly [string, ...string[]]): readonly [string, ...string[]] {
  const setpriv = findTool('setpriv')
  return setpriv === undefined ? argv : [setpriv, '--pdeathsig=KILL', '--', ...argv]
}
