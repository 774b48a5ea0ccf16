import test, { type ExecutionContext } from 'ava'
import { findEnvironment } from '../environment/environment.ts'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import { FakeGpu, whyNoCompiler } from './_cuda.ts'
import { startTwoGpus, UUIDS } from './_two-gpus.ts'

const environment = await findEnvironment()
const reasons = [await unavailableReason(), whyNoCompiler(), environment === undefined ? 'needs Ray: swarm setup' : '']
const reason = reasons.filter((text) => text !== '').join('; ')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap, gcc, Ray${reason === '' ? '' : `: ${reason}`}]`

async function startGpu(t: ExecutionContext): Promise<FakeGpu> {
  const gpu = await FakeGpu.start()
  t.teardown(() => gpu.stop())
  return gpu
}

real(
  `${NEEDS} a GPU that computes right passes, and one with an error fails with the error and a remedy`,
  async (t) => {
    const gpu = await startGpu(t)
    const { ms, ...verdict } = await gpu.test()
    t.like(verdict, { works: true, problem: '', fix: '', cuda: '13.0' })
    t.true(ms > 0)

    const failures = [
      [
        'cuInit 999',
        /^the CUDA test failed: CUDA_ERROR_UNKNOWN \(999\) from cuInit: unknown error$/,
        /nvidia-modprobe/
      ],
      ['cuDevicePrimaryCtxRetain 46', /CUDA_ERROR_DEVICE_UNAVAILABLE \(46\)/, /nvidia-smi -c DEFAULT/],
      ['cuInit 802', /CUDA_ERROR_SYSTEM_NOT_READY \(802\).*system not yet initialized/, /nvidia-fabricmanager/],
      ['cuInit 803', /CUDA_ERROR_SYSTEM_DRIVER_MISMATCH \(803\)/, /restart the machine/],
      ['corrupt 1', /wrong data came back after a copy/, /restart the machine/],
      ['miscount 1', /wrong data came back after a computation/, /restart the machine/]
    ] as const
    for (const [plan, problem, fix] of failures) {
      gpu.plan(plan)
      const found = await gpu.test()
      t.false(found.works, plan)
      t.regex(found.problem, problem)
      t.regex(found.fix, fix)
    }

    gpu.plan('cuModuleLoadData 221')
    t.true((await gpu.test()).works, 'a driver without a compiler runs most programs')
  }
)

real(`${NEEDS} a GPU that hangs is given up, and nothing is left of its test`, async (t) => {
  const gpu = await startGpu(t)
  gpu.plan('cuMemAlloc_v2 hang')
  const { works, problem } = await gpu.test({ limitMs: 8000 })
  t.false(works)
  t.regex(problem, /^the CUDA test hung in \w+ for 8 s$/)
})

real(`${NEEDS} a GPU without a device node or without the driver's library fails with that reason`, async (t) => {
  const gpu = await startGpu(t)
  const gone = await gpu.test({ minor: 7 })
  t.false(gone.works)
  t.regex(gone.problem, /its device node \/dev\/nvidia7 is missing/)
  gpu.removeLibrary()
  const bare = await gpu.test()
  t.regex(bare.problem, /^the CUDA test failed: libcuda\.so\.1: cannot open/)
  t.regex(bare.fix, /^install the libraries of the NVIDIA driver/)
})

real(`${NEEDS} an AMD GPU passes if its driver lets a job open it`, async (t) => {
  // The numbers of /dev/null stand for a driver that answers. 226 is that of GPUs, which has no driver here.
  const gpu = await FakeGpu.start({
    nodes: `mkdir /dev/dri
mknod -m 666 /dev/kfd c 1 3
mknod -m 666 /dev/dri/renderD128 c 1 3
mknod -m 666 /dev/dri/renderD129 c 226 129\n`
  })
  t.teardown(() => gpu.stop())
  t.like(await gpu.test({ driver: 'amd', minor: 128 }), { works: true, problem: '', cuda: '' })
  const { works, problem, fix } = await gpu.test({ driver: 'amd', minor: 129 })
  t.false(works)
  t.is(problem, "the AMD test failed: [Errno 6] No such device or address: '/dev/dri/renderD129'")
  t.regex(fix, /^amd-smi/)
})

real(`${NEEDS} GPUs are leased together only if NVML refuses a part of them and accepts all`, async (t) => {
  const gpu = await startTwoGpus()
  t.teardown(() => gpu.stop())
  const devices = UUIDS.map((uuid, index) => ({ uuid, minor: 1 - index }))
  const cases = { '': 'any', 'nvmlInit_v2 999': 'none', 'nvmlInit_v2 crash': 'unknown', 'counts-all 1': 'together' }
  for (const [plan, nccl] of Object.entries(cases)) {
    gpu.plan(plan)
    t.like(await gpu.probe(devices), { nccl }, plan)
  }
  t.like(await gpu.probe(devices.slice(1)), { nccl: 'none' }, 'the other GPU is not offered')
  gpu.plan('counts-all 1 nvmlDeviceGetP2PStatus hang')
  t.like(await gpu.probe(devices, 2000), { nccl: 'unknown' })
})
