/** Runs commands on the host for the VM test. Each has a timeout, is logged, and is cancelled by Ctrl+C. */
import { appendFileSync } from 'node:fs'
import { execa } from 'execa'
import { pause } from '../../node/core/waiting.ts'
import { TestnetError } from '../local/command.ts'

/** An emulated guest is ten to thirty times slower than this machine. */
export const DEADLINE_MS = 15 * 60_000

export interface CommandResult {
  /** Undefined if a signal ended the program. */
  code: number | undefined
  stdout: string
  /** Both stdout and stderr. */
  all: string
}

export interface RunOptions {
  cwd?: string
  env?: Record<string, string>
  deadlineMs?: number
  /** Keeps the output out of the log. */
  quiet?: boolean
}

export class Shell {
  readonly log: string
  readonly signal: AbortSignal

  constructor(log: string, signal: AbortSignal) {
    this.log = log
    this.signal = signal
  }

  /** A shell that ignores Ctrl+C, for cleanup commands. */
  get uninterruptible(): Shell {
    return new Shell(this.log, new AbortController().signal)
  }

  /**
   * Runs a command. A nonzero exit code does not throw.
   * @throws if the test was interrupted or the command timed out
   */
  async attempt([file = '', ...args]: readonly string[], options: RunOptions = {}): Promise<CommandResult> {
    const { deadlineMs = DEADLINE_MS, quiet = false, ...execOptions } = options
    this.signal.throwIfAborted()
    const line = [file, ...args].join(' ')
    appendFileSync(this.log, `\n[${new Date().toISOString()}] ${line}\n`)
    const settings = { stdin: 'ignore', all: true, reject: false } as const
    const child = execa(file, args, { ...execOptions, ...settings, timeout: deadlineMs, cancelSignal: this.signal })
    if (!quiet) child.all.on('data', (chunk: Buffer) => appendFileSync(this.log, chunk))
    const { exitCode, stdout, all, timedOut } = await child
    this.signal.throwIfAborted()
    if (timedOut) throw vmTestError(`did not end within ${deadlineMs / 1000} s: ${line}`, all)
    return { code: exitCode, stdout, all }
  }

  /** Like `attempt`, but also throws on a nonzero exit code. Returns stdout. */
  async run(argv: readonly string[], options: RunOptions = {}): Promise<string> {
    return assertSucceeded(argv.at(-1) ?? '', await this.attempt(argv, options)).stdout
  }

  /** Polls until the condition is true. */
  async until(description: string, condition: () => Promise<boolean>, deadlineMs = DEADLINE_MS): Promise<void> {
    const deadline = performance.now() + deadlineMs
    while (!(await condition())) {
      if (performance.now() > deadline) throw vmTestError(`waited ${deadlineMs / 1000} s in vain until ${description}`)
      await pause(3000, this.signal)
    }
  }
}

export function assertSucceeded(description: string, result: CommandResult): CommandResult {
  if (result.code !== 0)
    throw vmTestError(`exit code ${result.code ?? 'of a signal'}: ${description.trim()}`, result.all)
  return result
}

export function vmTestError(message: string, output = ''): TestnetError {
  return new TestnetError('ERR_TESTNET_VM', [message, ...output.split('\n').slice(-25)].join('\n').trim())
}

/** Shows progress on stderr. */
export function printProgress(text: string): void {
  const seconds = Math.round(process.uptime())
  console.error(`[${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}] ${text}`)
}
