/** Creates short-lived sandboxes for GPU checks, configured like a job's sandbox. */
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { PythonEnvironment } from '../environment/python.ts'
import type { GpuDevice, Privileged, SandboxProcess } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import { leaseLimits } from '../sandbox/limits.ts'
import { gpuEnvironment, readOnlyPaths, sandboxRootOf, sandboxEnvironment } from '../sandbox/spec.ts'
import { generateWireguardKeys } from '../../network/wireguard/keys.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'

/** The dependencies needed to create such a sandbox. */
export interface GpuSandboxes {
  privileged: Privileged
  environment: PythonEnvironment
  /** The node's directory for temporary files. Created if missing. */
  dir: string
}

interface CheckSandbox {
  name: JobName
  /** The sandbox's main process. */
  program: SandboxProcess
  /** The file that receives the main process's output. */
  logFile: string
}

/** Arguments with which Python runs `units.py`. */
export function unitsScriptArgs(...command: string[]): string[] {
  return ['-I', '-c', readFileSync(new URL('units.py', import.meta.url), 'utf8'), ...command]
}

/** Arguments with which Python runs `driver_probe.py`. */
export function probeScriptArgs(probe: 'nvml' | 'pinned' | 'managed' | 'ipc'): string[] {
  return ['-I', '-c', readFileSync(new URL('driver_probe.py', import.meta.url), 'utf8'), probe]
}

/**
 * Creates a sandbox, runs `check`, and then removes the sandbox.
 * @param program the arguments to pass to Python
 */
export async function withSandbox<T>(
  { privileged, environment, dir }: GpuSandboxes,
  gpus: GpuDevice[],
  program: string[],
  check: (sandbox: CheckSandbox) => Promise<T>
): Promise<T> {
  await mkdir(dir, { recursive: true })
  const folder = await mkdtemp(join(dir, 'swarm-check-'))
  const name = randomBytes(5).toString('hex')
  const logFile = join(folder, 'log')
  try {
    const { privateKey } = generateWireguardKeys()
    await privileged.createNetwork({ name, privateKey, listenPort: await new MeshPorts().take() })
    const mainProcess = await privileged.createSandbox({
      name,
      limits: leaseLimits(2048, 1),
      gpus,
      readOnly: readOnlyPaths(environment),
      workDir: folder,
      argv: [environment.python, ...program],
      env: {
        ...sandboxEnvironment(environment, sandboxRootOf({ privileged, name })),
        OPENBLAS_NUM_THREADS: '1',
        ...gpuEnvironment(gpus, gpus.length)
      },
      logFile
    })
    return await check({ name, program: mainProcess, logFile })
  } finally {
    // A process stuck in the GPU driver cannot be killed. The check's result is still valid, and the next cleanup sweep
    // removes the leftovers.
    await privileged.destroy(name).catch(() => {})
    await rm(folder, { recursive: true, force: true })
  }
}
