/** Runs the programs that install Pythons and managed environments. */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'

/** Called with a progress line for the user, such as `downloading ray 2.60.0 (78.3 MB)`. */
export type Progress = (line: string) => void

/** An installation's progress callback and abort signal. */
export interface InstallControls {
  onProgress: Progress
  signal?: AbortSignal | undefined
}

interface CommandOptions {
  onLine?: (line: string) => void
  /** Added to this process's environment variables. */
  env?: Record<string, string>
  /** Kills the program. */
  signal?: AbortSignal | undefined
}

/** How many of the last output lines an error message includes. */
const TAIL_LINES = 15

/** Environment variables that could make pip or venv install to another location. */
const REDIRECTING_ENV_VARS = /^(PYTHON(HOME|PATH|STARTUP)|VIRTUAL_ENV|PIP_(TARGET|PREFIX|ROOT|USER))$/

/**
 * Runs a program, and returns its last line of output. The umask is 022, because sandbox users must be able to read the
 * files that it creates.
 * @throws EnvironmentError pipFailed
 */
export async function command(file: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const { onLine, signal } = options
  signal?.throwIfAborted()
  const inheritedEnv = Object.entries(process.env).filter(([name]) => !REDIRECTING_ENV_VARS.test(name))
  const env = { ...Object.fromEntries(inheritedEnv), PYTHONUNBUFFERED: '1', ...options.env }
  const child = spawn('/bin/sh', ['-c', 'umask 022; exec "$0" "$@"', file, ...args], {
    env,
    signal,
    killSignal: 'SIGKILL',
    stdio: ['ignore', 'pipe', 'pipe']
  })
  const tail: string[] = []
  const add = (line: string): void => {
    tail.push(line)
    if (tail.length > TAIL_LINES) tail.shift()
    onLine?.(line)
  }
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', add)
  child.on('error', (error) => tail.push(error.message))
  // Wait for the exit even after a kill, so that the program is not still writing when its folder is removed.
  const status = await new Promise((resolve) => child.on('close', (code, killed) => resolve(code ?? killed)))
  signal?.throwIfAborted()
  if (status === 0) return tail.at(-1) ?? ''
  throw new EnvironmentError(
    EnvironmentErrorCode.pipFailed,
    `${file} ${args.slice(0, 4).join(' ')} … exited with ${String(status)}. Check network, disk space and pip's index settings. Its last lines:\n${tail.join('\n')}`
  )
}

/** The last line of an error's message. For a failed program, that is its last line of output. */
export function lastLineOf(error: unknown): string {
  return (error as Error).message.trim().split('\n').at(-1) ?? ''
}
