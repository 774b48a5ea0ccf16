/** Runs programs in a sandbox like that of a job with all GPUs of the machine, and says what they saw. */
import { text } from 'node:stream/consumers'
import { type GpuSandboxes, withSandbox } from '../../lease/gpus/sandbox.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { COMPILE_PROGRAM, type CompilerReport, readCompilerReport } from '../../lease/sandbox/compiler.ts'
import { Inside, rootOf, sandboxEnvironment } from '../../lease/sandbox/spec.ts'

/** How long a program may take. `nvidia-smi` needs up to 3 s for each GPU if the driver has to wake it. */
const LIMIT_MS = 60_000

export interface InsideView {
  compiler: CompilerReport
  /** The lines of `nvidia-smi -L` that name a GPU. Undefined if jobs do not find this program. */
  listed: string[] | undefined
}

/** Rejects with the reason if there can be no sandbox. */
export async function lookInside(sandboxes: GpuSandboxes, gpus: GpuDevice[]): Promise<InsideView> {
  const { privileged, environment } = sandboxes
  // The first program ends with the sandbox, since nothing writes to it.
  return await withSandbox(sandboxes, gpus, ['-c', 'input()'], async ({ name }) => {
    const root = rootOf({ privileged, name })
    const env = sandboxEnvironment(environment, root)
    const output = async (argv: string[]): Promise<{ code: number | null; printed: string }> => {
      const program = await privileged.exec(name, { argv, env, cwd: root + Inside.ray, stdout: 'pipe' })
      program.stdin.end()
      const timer = setTimeout(() => program.kill('SIGKILL'), LIMIT_MS)
      const printed = program.stdout === undefined ? '' : await text(program.stdout)
      const { code } = await program.exited
      clearTimeout(timer)
      return { code, printed }
    }
    const compiled = await output([environment.python, '-I', '-c', COMPILE_PROGRAM])
    const smi = await output(['/bin/sh', '-c', 'command -v nvidia-smi >/dev/null || exit 127; nvidia-smi -L'])
    return {
      compiler: readCompilerReport(compiled.printed, environment),
      listed: smi.code === 127 ? undefined : smi.printed.split('\n').filter((line) => /^GPU \d+:/.test(line))
    }
  })
}
