/**
 * A background process of the VM test: qemu, the test servers or the host's node. It also exits if the test is killed.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { within } from '../../node/core/waiting.ts'
import { vmTestError, type Shell } from './shell.ts'

/** The grace period before a stopping process is killed. */
const STOP_TIMEOUT_MS = 60_000

export class Daemon {
  readonly #child: ChildProcess
  readonly #log: string
  readonly #exited: Promise<unknown>

  constructor(argv: readonly string[], log: string, env: NodeJS.ProcessEnv = process.env) {
    const output = openSync(log, 'a')
    // Use a separate process group, so that after Ctrl+C the test can stop its processes in the right order.
    const options = { detached: true, env }
    this.#child = spawn('setpriv', ['--pdeathsig', 'TERM', ...argv], { ...options, stdio: ['ignore', output, output] })
    closeSync(output)
    this.#log = log
    this.#exited = once(this.#child, 'exit')
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  get output(): string {
    return readFileSync(this.#log, 'utf8')
  }

  /** Like `Shell.until`, but fails as soon as the process exits. */
  async until(shell: Shell, description: string, condition: () => Promise<boolean> | boolean): Promise<void> {
    await shell.until(description, async () => {
      if (await condition()) return true
      if (!this.isRunning)
        throw vmTestError(`the program ended before ${description}; its log is ${this.#log}`, this.output)
      return false
    })
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#child.kill(signal)
    if ((await within(STOP_TIMEOUT_MS, this.#exited)) === undefined) this.#child.kill('SIGKILL')
    await within(STOP_TIMEOUT_MS, this.#exited)
  }
}
