/** Runs the programs of this machine for the test. Each has a deadline, writes to the log, and ends with Ctrl+C. */
import { appendFileSync } from 'node:fs'
import { execa } from 'execa'
import { pause } from '../../node/core/waiting.ts'
import { TestnetError } from '../local/command.ts'

/** An emulated guest is ten to thirty times slower than this machine. */
export const DEADLINE_MS = 15 * 60_000

export interface Ended {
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

  /** For what must also run after Ctrl+C. */
  get unstoppable(): Shell {
    return new Shell(this.log, new AbortController().signal)
  }

  /** @throws if the test was interrupted, or the program missed its deadline */
  async attempt([file = '', ...args]: readonly string[], options: RunOptions = {}): Promise<Ended> {
    const { deadlineMs = DEADLINE_MS, quiet = false, ...rest } = options
    this.signal.throwIfAborted()
    const line = [file, ...args].join(' ')
    appendFileSync(this.log, `\n[${new Date().toISOString()}] ${line}\n`)
    const settings = { stdin: 'ignore', all: true, reject: false } as const
    const child = execa(file, args, { ...rest, ...settings, timeout: deadlineMs, cancelSignal: this.signal })
    if (!quiet) child.all.on('data', (chunk: Buffer) => appendFileSync(this.log, chunk))
    const { exitCode, stdout, all, timedOut } = await child
    this.signal.throwIfAborted()
    if (timedOut) throw failure(`did not end within ${deadlineMs / 1000} s: ${line}`, all)
    return { code: exitCode, stdout, all }
  }

  /** Returns the program's stdout. @throws also if it fails */
  async run(argv: readonly string[], options: RunOptions = {}): Promise<string> {
    return succeeded(argv.at(-1) ?? '', await this.attempt(argv, options)).stdout
  }

  /** Waits for a state that no event announces. */
  async until(what: string, holds: () => Promise<boolean>, deadlineMs = DEADLINE_MS): Promise<void> {
    const end = performance.now() + deadlineMs
    while (!(await holds())) {
      if (performance.now() > end) throw failure(`waited ${deadlineMs / 1000} s in vain until ${what}`)
      await pause(3000, this.signal)
    }
  }
}

export function succeeded(what: string, ended: Ended): Ended {
  if (ended.code !== 0) throw failure(`exit code ${ended.code ?? 'of a signal'}: ${what.trim()}`, ended.all)
  return ended
}

export function failure(message: string, output = ''): TestnetError {
  return new TestnetError('ERR_TESTNET_VM', [message, ...output.split('\n').slice(-25)].join('\n').trim())
}

/** Shows progress on stderr. */
export function say(text: string): void {
  const seconds = Math.round(process.uptime())
  console.error(`[${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}] ${text}`)
}
