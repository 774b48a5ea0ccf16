/** Runs host commands for the local testnet. */
import { execa } from 'execa'
import { SwarmError } from '../../protocol/errors.ts'

/** An error of the local testnet. */
export class TestnetError extends SwarmError {
  constructor(code: string, message: string, options?: { cause?: unknown }) {
    super('TestnetError', code, message, options)
  }
}

/**
 * Runs a command and returns its stdout.
 * @throws TestnetError ERR_TESTNET_COMMAND with the command's error output
 */
export async function command(
  file: string,
  args: string[],
  input = '',
  env: Record<string, string> = {}
): Promise<string> {
  const result = await execa(file, args, { input, env, reject: false })
  if (result.exitCode === 0) return result.stdout
  throw new TestnetError(
    'ERR_TESTNET_COMMAND',
    `${file} ${args.join(' ')} failed: ${result.stderr || result.shortMessage || 'no message'}`
  )
}

/**
 * Runs several `ip` commands in one process. Spawning a process for each would take longer than the commands
 * themselves.
 */
export async function ipBatch(lines: string[]): Promise<void> {
  await command('ip', ['-batch', '-'], `${lines.join('\n')}\n`)
}
