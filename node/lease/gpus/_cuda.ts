/**
 * For tests: a host with a GPU of which CUDA's library is a stand-in (`_libcuda.c`). The sandbox, its device nodes and
 * the way to the library are those of a job.
 */
import { execFileSync } from 'node:child_process'
import { copyFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { findEnvironment } from '../environment/environment.ts'
import { GpuHost } from '../../machine/privileged/_gpu-host.ts'
import { ownerName, tempFolder } from '../../machine/privileged/_lab.ts'
import { createPrivileged } from '../../machine/privileged/privileged.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { type LeaseProbe, probeLeases } from './partial-lease.ts'
import type { GpuSandboxes } from './sandbox.ts'
import { type GpuVerdict, testGpu } from './test-gpu.ts'

/** The UUID that the library reports. */
export const UUID = 'GPU-00112233-4455-6677-8899-aabbccddeeff'

/** Why no such GPU can be made here. Empty if one can. */
export function whyNoCompiler(): string {
  try {
    execFileSync('gcc', ['--version'], { stdio: 'ignore' })
    return ''
  } catch {
    return 'needs gcc'
  }
}

export class FakeGpu {
  readonly host: GpuHost

  private constructor(host: GpuHost) {
    this.host = host
  }

  /** @param files see `GpuHost.start` @param flags of the compiler */
  static async start(files: Record<string, string> = {}, flags: string[] = []): Promise<FakeGpu> {
    const host = await GpuHost.start(files)
    const source = fileURLToPath(new URL('_libcuda.c', import.meta.url))
    execFileSync('gcc', [
      '-shared',
      '-fPIC',
      '-O2',
      ...flags,
      '-o',
      join(host.libraries, 'libcuda.so.1'),
      source,
      '-ldl'
    ])
    copyFileSync(join(host.libraries, 'libcuda.so.1'), join(host.libraries, 'libnvidia-ml.so.1'))
    return new FakeGpu(host)
  }

  /** Sets how the library behaves from now on, such as `cuInit 999`. Without a plan it works. */
  plan(text = ''): void {
    // The library may be reading it.
    const file = join(this.host.libraries, 'plan')
    writeFileSync(`${file}.new`, text)
    renameSync(`${file}.new`, file)
  }

  removeLibrary(): void {
    rmSync(join(this.host.libraries, 'libcuda.so.1'))
  }

  /** Tests a GPU there. By default that is the one with the device node 1. */
  async test({ limitMs = 120_000, ...device }: Partial<GpuDevice> & { limitMs?: number } = {}): Promise<GpuVerdict> {
    const whole: GpuDevice = { uuid: UUID, minor: 1, ...device }
    return (await this.host.call(new URL(import.meta.url), 'testThere', whole, limitMs)) as GpuVerdict
  }

  async probe(devices: GpuDevice[], limitMs = 120_000): Promise<LeaseProbe> {
    return (await this.host.call(new URL(import.meta.url), 'probeThere', devices, limitMs)) as LeaseProbe
  }

  async stop(): Promise<void> {
    await this.host.stop()
  }
}

export function testThere(device: GpuDevice, limitMs: number): Promise<GpuVerdict> {
  return withSandboxes((sandboxes) => testGpu(sandboxes, device, { limitMs }))
}

export function probeThere(devices: GpuDevice[], limitMs: number): Promise<LeaseProbe> {
  return withSandboxes((sandboxes) => probeLeases(sandboxes, devices, { limitMs }))
}

/** Runs in the process of the host. Rejects if the test has left anything. */
async function withSandboxes<T>(test: (sandboxes: GpuSandboxes) => Promise<T>): Promise<T> {
  const environment = await findEnvironment()
  if (environment === undefined) throw new Error('there is no Python with Ray')
  const state = tempFolder()
  try {
    const privileged = createPrivileged({ owner: ownerName('c'), stateDir: state.path })
    const dir = join(state.path, 'gpus')
    const verdict = await test({ privileged, environment, dir })
    const left = [...(await privileged.sweep([])), ...readdirSync(dir)]
    if (left.length > 0) throw new Error(`the test left ${left.join(', ')}`)
    return verdict
  } finally {
    state.remove()
  }
}
