import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { SandboxSpec } from '../../machine/privileged/verbs.ts'
import type { GpuSandboxes } from './sandbox.ts'
import { testGpu } from './test-gpu.ts'

/** Sandboxes whose program prints this, never ends, and cannot be killed. */
function stuckSandboxes(t: ExecutionContext, printed: string): GpuSandboxes {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-gpu-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const privileged = {
    level: 'full',
    createNetwork: async () => {},
    createSandbox: async ({ logFile }: SandboxSpec) => {
      writeFileSync(logFile, printed)
      return { exited: new Promise(() => {}) }
    },
    destroy: async () => {
      throw new Error('processes do not die')
    }
  }
  return { privileged, environment: { path: '/usr', basePrefix: '/usr', python: 'python3' }, dir } as never
}

test('a GPU whose test hangs in the driver and cannot be killed fails with the step in which it hangs', async (t) => {
  const sandboxes = stuckSandboxes(t, '{"step": "load"}\n{"step": "cuInit"}\n')
  const { works, problem, fix } = await testGpu(sandboxes, { uuid: 'GPU-1', minor: 1 }, { limitMs: 1 })
  t.false(works)
  t.is(problem, 'the CUDA test hung in cuInit for 0.001 s')
  t.is(fix, 'restart the machine')
})

test('a GPU that computes right and then does not let go of the program fails, too', async (t) => {
  const sandboxes = stuckSandboxes(t, '{"step": "cuMemFree_v2"}\n{"works": true, "cuda": 13000}\n')
  const { works, problem } = await testGpu(sandboxes, { uuid: 'GPU-1', minor: 1 }, { limitMs: 1 })
  t.false(works)
  t.regex(problem, /^the CUDA test hung in its end /)
})
