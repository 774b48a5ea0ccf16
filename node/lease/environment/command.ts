/** Runs the programs that install Pythons and managed environments. */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'

/** Called with a line for a person, such as `downloading ray 2.60.0 (78.3 MB)`. */
export type Progress = (line: string) => void

/** How an installation is followed and canceled. */
export interface Work {
  onProgress: Progress
  signal?: AbortSignal | undefined
}

interface CommandOptions {
  onLine?: (line: string) => void
  /** Added to the variables of this process. */
  env?: Record<string, string>
  /** Kills the program. */
  signal?: AbortSignal | undefined
}

/** How many of pip's last lines an error message has. */
const LAST_LINES = 15

/** Variables that could make pip or venv install to another place. */
const MISLEADING = /^(PYTHON(HOME|PATH|STARTUP)|VIRTUAL_ENV|PIP_(TARGET|PREFIX|ROOT|USER))$/

/**
 * Runs a program, and returns its last line. Its umask is 022, because the users of sandboxes have to read the files that it
 * makes.
 * @throws EnvironmentError pipFailed
 */
export async function command(file: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const { onLine, signal } = options
  signal?.throwIfAborted()
  const kept = Object.entries(process.env).filter(([name]) => !MISLEADING.test(name))
  const env = { ...Object.fromEntries(kept), PYTHONUNBUFFERED: '1', ...options.env }
  const child = spawn('/bin/sh', ['-c', 'umask 022; exec "$0" "$@"', file, ...args], {
    env,
    signal,
    killSignal: 'SIGKILL',
    stdio: ['ignore', 'pipe', 'pipe']
  })
  const tail: string[] = []
  const add = (line: string): void => {
    tail.push(line)
    if (tail.length > LAST_LINES) tail.shift()
    onLine?.(line)
  }
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', add)
  child.on('error', (error) => tail.push(error.message))
  // Also after a kill, so that the program no longer writes when its folder is removed.
  const status = await new Promise((resolve) => child.on('close', (code, killed) => resolve(code ?? killed)))
  signal?.throwIfAborted()
  if (status === 0) return tail.at(-1) ?? ''
  throw new EnvironmentError(
    EnvironmentErrorCode.pipFailed,
    `${file} ${args.slice(0, 4).join(' ')} … exited with ${String(status)}. Check network, disk space and pip's index settings. Its last lines:\n${tail.join('\n')}`
  )
}

/** The last line of an error. For a program that failed it is what the program printed last. */
export function lastLineOf(error: unknown): string {
  return (error as Error).message.trim().split('\n').at(-1) ?? ''
}
