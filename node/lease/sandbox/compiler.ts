/**
 * Checks for the C compiler that jobs need. Triton compiles its kernels with one, so `torch.compile` and vLLM fail
 * without it. Sandboxes use the host's compiler.
 */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import type { PythonEnvironment } from '../environment/python.ts'

const run = promisify(execFile)

/** A slow disk takes some seconds for the compiler's first start. */
const TIMEOUT_MS = 60_000

/** A Python script that compiles and runs a small C program. It takes no arguments, and needs no packages. */
export const COMPILE_PROGRAM = readFileSync(new URL('compile.py', import.meta.url), 'utf8')

export interface CompilerReport {
  /** The compiler's name and version. Undefined if it does not work. */
  compiler?: string
  /** The problem, and the command that fixes it. Both are empty if the compiler works. */
  problem: string
  fix: string
}

/** Compiles a small program for this Python on the host. */
export async function checkCompiler(environment: PythonEnvironment): Promise<CompilerReport> {
  const options = { timeout: TIMEOUT_MS, env: { ...process.env, PATH: '/usr/local/bin:/usr/bin:/bin', LC_ALL: 'C' } }
  const { stdout } = await run(environment.python, ['-I', '-c', COMPILE_PROGRAM], options)
  return readCompilerReport(stdout, environment)
}

/** What `COMPILE_PROGRAM` prints. */
interface CompileOutput {
  compiler?: string
  missing?: string
  text?: string
}

/** Reads what `COMPILE_PROGRAM` printed. */
export function readCompilerReport(
  output: string,
  { pythonMinor, basePrefix }: Pick<PythonEnvironment, 'pythonMinor' | 'basePrefix'>
): CompilerReport {
  // No output means that the script was killed, or that this Python does not start.
  const found = JSON.parse(output || '{"text":"its test did not end"}') as CompileOutput
  if (found.compiler !== undefined) return { compiler: found.compiler, problem: '', fix: '' }
  const why = found.text === undefined ? '' : ` (${found.text})`
  if (found.missing !== 'python-headers')
    return { problem: `no C compiler works here${why}`, fix: 'apt-get install g++' }
  const isSystemPython = basePrefix === '/usr'
  return {
    problem: `the C headers of Python ${pythonMinor} are missing${why}`,
    fix: isSystemPython ? `apt-get install python${pythonMinor}-dev` : `install Python ${pythonMinor} with its headers`
  }
}
