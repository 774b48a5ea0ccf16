/** Sandboxes like that of a job, in which GPUs are checked. Each lives as long as its check. */
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { PythonEnvironment } from '../environment/python.ts'
import type { GpuDevice, Privileged, SandboxProcess } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import { leaseLimits } from '../sandbox/limits.ts'
import { gpuEnvironment, readOnlyPaths, rootOf, sandboxEnvironment } from '../sandbox/spec.ts'
import { generateWireguardKeys } from '../../network/wireguard/keys.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'

/** What is needed to make them. */
export interface GpuSandboxes {
  privileged: Privileged
  environment: PythonEnvironment
  /** A folder of this node for temporary files. It is made if it is missing. */
  dir: string
}

interface CheckSandbox {
  name: JobName
  /** The first program. */
  program: SandboxProcess
  /** What that program prints. */
  logFile: string
}

/** Arguments with which Python runs `units.py`. */
export function unitProgram(...command: string[]): string[] {
  return ['-I', '-c', readFileSync(new URL('units.py', import.meta.url), 'utf8'), ...command]
}

/** The same for `driver_probe.py`. */
export function probeProgram(probe: 'nvml' | 'pinned' | 'managed' | 'ipc'): string[] {
  return ['-I', '-c', readFileSync(new URL('driver_probe.py', import.meta.url), 'utf8'), probe]
}

/** Makes a sandbox, and removes it when `check` has ended. @param program arguments of Python */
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
    const first = await privileged.createSandbox({
      name,
      limits: leaseLimits(2048, 1),
      gpus,
      readOnly: readOnlyPaths(environment),
      workDir: folder,
      argv: [environment.python, ...program],
      env: {
        ...sandboxEnvironment(environment, rootOf({ privileged, name })),
        OPENBLAS_NUM_THREADS: '1',
        ...gpuEnvironment(gpus, gpus.length)
      },
      logFile
    })
    return await check({ name, program: first, logFile })
  } finally {
    // A program that hangs in the driver cannot be killed. What the check has found still counts, and the next sweep
    // removes the rest.
    await privileged.destroy(name).catch(() => {})
    await rm(folder, { recursive: true, force: true })
  }
}
