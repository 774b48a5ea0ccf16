import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { FakeGpu, UUID, whyNoCompiler } from '../../lease/gpus/_cuda.ts'
import { MAIN } from '../cli/_harness.ts'
import { findEnvironment } from '../../lease/environment/environment.ts'
import { whyNot } from '../../machine/privileged/_lab.ts'
import type { GpuReport } from './gpu.ts'

const reasons = [
  await whyNot(),
  whyNoCompiler(),
  (await findEnvironment()) === undefined ? 'needs Ray: swarm setup' : ''
]
const reason = reasons.filter((text) => text !== '').join('; ')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap, gcc, Ray${reason === '' ? '' : `: ${reason}`}]`

/** Answers `-L` with the GPUs that it can open, so that it says the same in a sandbox as NVIDIA's would. */
const NVIDIA_SMI = `#!/bin/sh
case "$1" in
  -L) for node in /dev/nvidia[0-9]*; do [ ! -c $node ] || echo "GPU 0: NVIDIA A100-SXM4-40GB (UUID: ${UUID})"; done ;;
  --query-gpu=*)
    for field in $(echo "\${1#*=}" | tr , ' '); do
      case $field in
        index) value=0 ;;
        uuid) value=${UUID} ;;
        name) value="NVIDIA A100-SXM4-40GB" ;;
        memory.total) value=40960 ;;
        driver_version) value=580.65.06 ;;
        utilization.gpu) value=0 ;;
        mig.mode.current) value=Disabled ;;
        compute_cap) value=8.0 ;;
        pstate) value=P0 ;;
        *) value="[N/A]" ;;
      esac
      row="$row, $value"
    done
    echo "\${row#, }" ;;
esac
`

const FILES = {
  'local/bin/nvidia-smi': NVIDIA_SMI,
  'driver/nvidia/gpus/0000:17:00.0/information': '',
  'driver/nvidia/gpus/0000:65:00.0/information': `GPU UUID: \t ${UUID}\nDevice Minor: \t 1\n`,
  nodes: 'mknod -m 666 /dev/nvidiactl c 195 255\nmknod -m 666 /dev/nvidia1 c 195 1\n'
}

/** Runs `swarm doctor --gpu` on such a machine. */
async function examine(
  t: ExecutionContext,
  gpu: FakeGpu,
  ...flags: string[]
): Promise<{ code: number; output: string }> {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-doctor-test-'))
  t.teardown(() => rmSync(dataDir, { recursive: true }))
  return await gpu.host.run([process.execPath, MAIN, 'doctor', '--gpu', '--data-dir', dataDir, ...flags])
}

real(`${NEEDS} --gpu proves a GPU up to CUDA in a sandbox, and its report has no id of it`, async (t) => {
  const gpu = await FakeGpu.start(FILES)
  t.teardown(() => gpu.stop())
  const { code, output } = await examine(t, gpu)
  t.is(code, 0, output)
  t.regex(output, /✓ device nodes +a job can open the device nodes of GPU 0/)
  t.regex(output, /✓ nvidia-smi inside +lists 1 of 1/)
  t.regex(output, /✓ CUDA on GPU 0 +computes correctly; CUDA 13\.0/)
  t.regex(output, /GPUs work in sandboxes: yes/)
  t.false(output.includes(UUID))
})

real(`${NEEDS} --gpu ends with 120 and says what helps if CUDA fails in the sandbox`, async (t) => {
  const gpu = await FakeGpu.start(FILES)
  t.teardown(() => gpu.stop())
  gpu.plan('cuInit 802')
  const { code, output } = await examine(t, gpu, '--json')
  t.is(code, 120)
  const report = JSON.parse(output) as GpuReport
  t.false(report.works)
  const cuda = report.checks.find(({ id }) => id === 'gpu-cuda')?.findings[0]
  t.like(cuda, { severity: 'error' })
  t.regex(cuda?.fix ?? '', /nvidia-fabricmanager/)
})
