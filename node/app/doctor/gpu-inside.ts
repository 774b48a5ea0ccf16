/** Runs programs in a sandbox like that of a job with all GPUs of the machine, and says what they saw. */
import { readFile } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import { within } from '../../core/waiting.ts'
import { type GpuSandboxes, withSandbox } from '../../lease/gpus/sandbox.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { COMPILE_PROGRAM, type CompilerReport, readCompilerReport } from '../../lease/sandbox/compiler.ts'
import { Inside, rootOf, sandboxEnvironment } from '../../lease/sandbox/spec.ts'

export interface InsideView {
  compiler: CompilerReport
  /** The lines of `nvidia-smi -L` that name a GPU. Undefined if jobs do not find this program. */
  listed: string[] | undefined
}

/** Rejects with the reason if there can be no sandbox. */
export async function lookInside(sandboxes: GpuSandboxes, gpus: GpuDevice[], limitMs: number): Promise<InsideView> {
  const { privileged, environment } = sandboxes
  // The process sandbox relocates Python only for the first program. The sandbox ends with it, so it waits for a line.
  const compile = ['-I', '-c', `input()\n${COMPILE_PROGRAM}`]
  return await withSandbox(sandboxes, gpus, compile, async ({ name, program, logFile }) => {
    const root = rootOf({ privileged, name })
    const env = sandboxEnvironment(environment, root)
    const argv = ['/bin/sh', '-c', 'command -v nvidia-smi >/dev/null || exit 127; nvidia-smi -L']
    const smi = await privileged.exec(name, { argv, env, cwd: root + Inside.ray, stdout: 'pipe' })
    smi.stdin.end()
    // A program that hangs in the driver cannot be killed, so its end is not waited for.
    const [end, printed = ''] =
      (await within(limitMs / 2, Promise.all([smi.exited, smi.stdout && text(smi.stdout)]))) ?? []
    program.stdin.on('error', () => {}).write('\n')
    await within(limitMs / 2, program.exited)
    const [compiled = ''] = /^\{.*\}$/m.exec(await readFile(logFile, 'utf8')) ?? []
    return {
      compiler: readCompilerReport(compiled, environment),
      listed: end?.code === 127 ? undefined : printed.split('\n').filter((line) => /^GPU \d+:/.test(line))
    }
  })
}
