/** Runs the command of an example's step, and passes its output on line by line. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { NodePlan } from '../../local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../local/process.ts'

/** A command that is still running this long after SIGTERM gets SIGKILL. */
const KILL_AFTER_MS = 5_000

/** Options of `runCommand`. */
export interface CommandOptions {
  node: NodePlan
  /** The program with its arguments. */
  command: readonly string[]
  cwd: string
  env: Readonly<Record<string, string>>
  timeoutMs: number
  onLine: (line: string, stream: 'stdout' | 'stderr') => void
  /** Ends the command early. */
  signal: AbortSignal
  /** Aborting this sends the command SIGINT, like Ctrl+C. */
  interrupt?: AbortSignal
}

/** A command's output and exit code. `timedOut` is true if it was killed for running too long. */
export interface CommandOutcome {
  code: number
  stdout: string
  stderr: string
  ms: number
  timedOut: boolean
}

/** Runs `swarm …args` as the node's user. Resolves when it ends, with any exit code. */
export async function runSwarm({
  args,
  ...options
}: Omit<CommandOptions, 'command'> & { args: readonly string[] }): Promise<CommandOutcome> {
  return await runCommand({ ...options, command: [process.execPath, cliMain, ...args] })
}

/** Runs a command as the node's user. Resolves when it ends, with any exit code. */
export async function runCommand(options: CommandOptions): Promise<CommandOutcome> {
  const { node, command, cwd, env, timeoutMs, onLine, signal, interrupt } = options
  const [file = 'nsenter', ...rest] = inNamespace(node.namespace, [...command])
  const startedAt = performance.now()
  const child = spawn(file, rest, {
    cwd,
    env: testnetEnvironment({ ...node.env, ...env }),
    stdio: ['ignore', 'pipe', 'pipe']
  })
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const) {
    createInterface({ input: child[name] }).on('line', (line) => {
      output[name] += `${line}\n`
      onLine(line, name)
    })
  }
  let timedOut = false
  const timer = setTimeout(() => {
    timedOut = true
    terminate(child)
  }, timeoutMs)
  const stop = (): void => terminate(child)
  signal.addEventListener('abort', stop, { once: true })
  const sendSigint = (): void => void child.kill('SIGINT')
  interrupt?.addEventListener('abort', sendSigint, { once: true })
  try {
    const code = await new Promise<number>((resolve, reject) => {
      child.on('error', reject)
      child.on('close', (status, exitSignal) => resolve(status ?? (exitSignal === null ? 120 : 130)))
    })
    return { code, ...output, ms: performance.now() - startedAt, timedOut }
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', stop)
    interrupt?.removeEventListener('abort', sendSigint)
  }
}

function terminate(child: ChildProcess): void {
  child.kill('SIGTERM')
  setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS).unref()
}
