/** The results of running nvidia-smi and a compiler test inside a job sandbox that has all of the machine's GPUs. */
import { readFile } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import { within } from '../../core/waiting.ts'
import { type GpuSandboxes, withSandbox } from '../../lease/gpus/sandbox.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { COMPILE_PROGRAM, type CompilerReport, readCompilerReport } from '../../lease/sandbox/compiler.ts'
import { SandboxPaths, sandboxRootOf, sandboxEnvironment } from '../../lease/sandbox/spec.ts'

export interface SandboxProbeResult {
  compiler: CompilerReport
  /** The GPU lines of `nvidia-smi -L`. Undefined if nvidia-smi is not found in the sandbox. */
  listed: string[] | undefined
}

/** Rejects with the reason if the sandbox cannot be created. */
export async function probeSandbox(
  sandboxes: GpuSandboxes,
  gpus: GpuDevice[],
  limitMs: number
): Promise<SandboxProbeResult> {
  const { privileged, environment } = sandboxes
  // The compiler test must be the sandbox's first program, because the `process` sandbox relocates Python only for that
  // one. The sandbox ends when its first program exits, so the test waits for a line on stdin until nvidia-smi has run.
  const compileArgs = ['-I', '-c', `input()\n${COMPILE_PROGRAM}`]
  return await withSandbox(sandboxes, gpus, compileArgs, async ({ name, program, logFile }) => {
    const root = sandboxRootOf({ privileged, name })
    const env = sandboxEnvironment(environment, root)
    const argv = ['/bin/sh', '-c', 'command -v nvidia-smi >/dev/null || exit 127; nvidia-smi -L']
    const smi = await privileged.exec(name, { argv, env, cwd: root + SandboxPaths.ray, stdout: 'pipe' })
    smi.stdin.end()
    // A process that hangs in the driver cannot be killed, so stop waiting after a timeout.
    const [smiExit, smiOutput = ''] =
      (await within(limitMs / 2, Promise.all([smi.exited, smi.stdout && text(smi.stdout)]))) ?? []
    program.stdin.on('error', () => {}).write('\n')
    await within(limitMs / 2, program.exited)
    const [reportJson = ''] = /^\{.*\}$/m.exec(await readFile(logFile, 'utf8')) ?? []
    return {
      compiler: readCompilerReport(reportJson, environment),
      listed: smiExit?.code === 127 ? undefined : smiOutput.split('\n').filter((line) => /^GPU \d+:/.test(line))
    }
  })
}
