/** Cleans up after a process that exits without doing so itself, such as a test that is interrupted or times out. */
import { spawn } from 'node:child_process'
import { shellWord } from '../../node/app/format/text.ts'

/**
 * A shell that collects commands from a pipe and runs them when the pipe closes, which happens however this process
 * exits.
 */
export class Watchdog {
  // Detached, so that Ctrl-C does not reach it. `tac` reverses the NUL-terminated commands.
  readonly #shell = spawn('sh', ['-c', `eval "$(tac -s '' | tr '\\0' '\\n')"`], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore']
  })

  constructor() {
    this.#shell.unref()
  }

  /** Adds a cleanup command. Commands run in reverse order. */
  add(argv: string[]): void {
    this.#shell.stdin.write(`${argv.map(shellWord).join(' ')}\0`)
  }

  /** Ends the watchdog without running its commands. */
  close(): void {
    this.#shell.kill('SIGKILL')
  }
}
