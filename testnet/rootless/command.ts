/** Runs programs with a deadline. */
import { execFile } from 'node:child_process'

export type Variables = Record<string, string>

export interface ExecResult {
  code: number
  stdout: string
  stderr: string
}

const TIMEOUT_MS = 1_800_000

export function run([program = '', ...args]: string[], timeoutMs: number = TIMEOUT_MS): Promise<ExecResult> {
  return new Promise((resolve, reject) => {
    const options = { timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: 2 ** 26 } as const
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      if (child.exitCode === null || child.pid === undefined) reject(error ?? new Error(`${program} was killed`))
      else resolve({ code: child.exitCode, stdout, stderr })
    })
    child.stdin?.end()
  })
}

/** The program's stdout. Rejects with all of its output if it fails. */
export async function output(argv: string[], timeoutMs?: number): Promise<string> {
  const { code, stdout, stderr } = await run(argv, timeoutMs)
  if (code !== 0) throw new Error(`${argv.join(' ')} exited with ${code}:\n${stdout}${stderr}`)
  return stdout
}

export function assignments(variables: Variables): string[] {
  return Object.entries(variables).map(([name, value]) => `${name}=${value}`)
}
