/** Cleans up after a process that ends without doing so itself, such as a test that is interrupted or times out. */
import { spawn } from 'node:child_process'
import { shellWord } from '../../node/app/format/text.ts'

/** A shell that collects commands from a pipe, and runs them when the pipe closes: at any end of this process. */
export class Watchdog {
  // In its own session, Ctrl-C does not reach it. `tac` reverses the commands, each of which ends with a NUL.
  readonly #shell = spawn('sh', ['-c', `eval "$(tac -s '' | tr '\\0' '\\n')"`], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore']
  })

  constructor() {
    this.#shell.unref()
  }

  /** The command that is added last runs first. */
  add(argv: string[]): void {
    this.#shell.stdin.write(`${argv.map(shellWord).join(' ')}\0`)
  }

  /** Ends the watchdog without running its commands. */
  close(): void {
    this.#shell.kill('SIGKILL')
  }
}
