/** A program that runs beside the test: qemu, the servers, the host's node. It also ends if the test is killed. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { within } from '../../node/core/waiting.ts'
import { failure, type Shell } from './shell.ts'

/** How long a program may take to clean up, before it is killed. */
const STOP_MS = 60_000

export class Daemon {
  readonly #child: ChildProcess
  readonly #log: string
  readonly #ended: Promise<unknown>

  constructor(argv: readonly string[], log: string, env: NodeJS.ProcessEnv = process.env) {
    const output = openSync(log, 'a')
    // In a process group of its own, so that after Ctrl+C the test can stop its programs in the right order.
    const options = { detached: true, env }
    this.#child = spawn('setpriv', ['--pdeathsig', 'TERM', ...argv], { ...options, stdio: ['ignore', output, output] })
    closeSync(output)
    this.#log = log
    this.#ended = once(this.#child, 'exit')
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  get runs(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  get output(): string {
    return readFileSync(this.#log, 'utf8')
  }

  /** Like `Shell.until`, but fails as soon as the program has ended. */
  async until(shell: Shell, what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    await shell.until(what, async () => {
      if (await holds()) return true
      if (!this.runs) throw failure(`the program ended before ${what}; its log is ${this.#log}`, this.output)
      return false
    })
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#child.kill(signal)
    if ((await within(STOP_MS, this.#ended)) === undefined) this.#child.kill('SIGKILL')
    await within(STOP_MS, this.#ended)
  }
}
