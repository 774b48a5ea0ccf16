import test from 'ava'
import { checkGpus, cudaNeed, cudaReason, withCuda, isPypiBuild } from './cuda.ts'
import { LayerErrorCode } from '../errors.ts'
import { parseRequirements } from './requirements.ts'

const driverOf = (text: string, ofIndex?: string): string | undefined =>
  cudaNeed(parseRequirements(text), ofIndex)?.driver

test('a build for CUDA names it in its version, its name, its extras or its runtime', (t) => {
  t.is(driverOf('torch==2.13.0+cu130'), '580')
  t.is(driverOf('torch==2.8.0+cu128'), '525')
  t.is(driverOf('torch==2.7.1+cu118'), '450')
  t.is(driverOf('nvidia-cuda-runtime-cu12==12.8.90'), '525')
  t.is(driverOf('nvidia-cuda-runtime==13.0.96'), '580')
  t.is(driverOf('cupy-cuda12x'), '525')
  t.is(driverOf('jax[cuda13]==0.9.0'), '580')
})

test('a pinned torch of PyPI is known by its version', (t) => {
  t.is(driverOf('torch==2.10.0'), '525')
  t.is(driverOf('torch==2.11.0'), '580')
  t.is(driverOf('torch==2.13.0 ; sys_platform == "linux"'), '580')
  t.is(driverOf('torch==2.0.1'), '450')
  t.is(driverOf('-c torch==2.13.0\ntorch'), '580', 'also by a constraint')
})

test('a later release of torch or vLLM inherits the needs of the newest that is known', (t) => {
  t.deepEqual([driverOf('torch==2.16.0'), driverOf('torch==2.99.0')], ['580', '580'])
  t.deepEqual([isPypiBuild('2.16.0', 'cu132'), isPypiBuild('2.99.0', 'cu132')], [true, false])
  const ptxOf = (vllm: string) => cudaNeed(parseRequirements(`vllm==${vllm}\ntorch==2.14.0`))?.ptx
  t.like(ptxOf('0.36.0'), { by: 'vllm 0.36.0', driver: '595' })
  t.is(ptxOf('0.34.1'), undefined)
})

test('nothing is concluded from what the file leaves open', (t) => {
  for (const text of [
    'torch',
    'torch>=2.11',
    'torch==2.13.*',
    'torch==2.13.0+cpu',
    'torch==2.13.0+rocm7.0',
    'torch==1.13.1',
    'torch==2.13.0 ; sys_platform == "darwin"',
    '-c torch==2.13.0\nrequests',
    'torchvision==0.28.0',
    'numpy==2.4.6'
  ])
    t.is(driverOf(text), undefined, text)
})

test('an index for one CUDA version decides for torch, whatever its version', (t) => {
  t.is(driverOf('torch', '12'), '525')
  t.is(driverOf('torch==2.13.0', '12'), '525')
  t.is(driverOf('torch==2.13.0', ''), undefined, 'as that for CPUs')
})

test('the highest version counts, and torch is named before the packages that it needs', (t) => {
  const lock = [
    { name: 'cuda-toolkit', version: '13.0.3', marker: '' },
    { name: 'nvidia-nccl-cu12', version: '2.27.5', marker: '' },
    { name: 'torch', version: '2.13.0', marker: '' }
  ]
  const need = cudaNeed(lock)
  t.is(
    need && cudaReason(need, { driverIfKnown: true }),
    'torch 2.13.0 is built for CUDA 13, which needs driver 580 or newer'
  )
})

test('a provider with an older driver leaves the job to others once the lock names the version of torch', (t) => {
  const torch = { name: 'torch', version: '2.15.0' }
  const lock = [{ name: 'cuda-toolkit', version: '13.2.2' }, torch]
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
  const gpuVersions = (driver: string, ...compute: string[]) => ({ driver, compute })
  t.throws(() => checkGpus(lock, gpus, gpuVersions('572.83')), {
    code: LayerErrorCode.failed,
    message: 'torch 2.15.0 is built for CUDA 13, which needs driver 580 or newer; this provider has 572.83'
  })
  t.throws(() => checkGpus(lock, gpus, gpuVersions('580.65.06', '8.0', '7.0')), {
    message: 'torch 2.15.0 is built for CUDA 13, which needs compute capability 7.5 or higher; this provider has 7.0'
  })
  t.notThrows(() => checkGpus(lock, gpus, gpuVersions('580.65.06', '7.5')))
  t.notThrows(() => checkGpus(lock, gpus, gpuVersions('')), 'not known')
  t.notThrows(() => checkGpus([torch], gpus, gpuVersions('572.83', '7.0')), 'a build for CPUs')
  t.notThrows(() => checkGpus(lock, undefined, gpuVersions('572.83', '7.0')), 'no GPUs')
  const any = { ...gpus, minDriver: '0', minCompute: '0' }
  t.notThrows(() => checkGpus(lock, any, gpuVersions('572.83', '7.0')), 'any driver and GPU will do')
})

test('a build asks for the GPUs that it has code for', (t) => {
  const codeOf = (text: string, ofIndex?: string) => {
    const { codeFrom = '', codeBelow = '' } = cudaNeed(parseRequirements(text), ofIndex) ?? {}
    return `${codeFrom}..${codeBelow}`
  }
  for (const text of [
    'torch==2.13.0',
    'torch==2.9.1+cu130',
    'cupy-cuda13x',
    'jax[cuda13]==0.9.0',
    'torch==2.11.0+cu128'
  ])
    t.is(codeOf(text), '7.5..', text)
  for (const text of ['torch==2.8.0', 'torch==2.10.0', 'torch==2.8.0+cu129']) t.is(codeOf(text), '7.0..', text)
  for (const text of ['torch==2.7.1', 'torch==2.1.0', 'torch==2.10.0+cu126', 'torch==2.7.1+cu118'])
    t.is(codeOf(text), '..10.0', `${text} has none for Blackwell`)
  t.is(codeOf('torch==2.0.1'), '..9.0', 'nor has this for Hopper')
  t.is(codeOf('torch', '12.6'), '..10.0')
  for (const text of ['cupy-cuda12x', 'jax[cuda12]', 'nvidia-cuda-runtime-cu12==12.4.127'])
    t.is(codeOf(text), '..', text)
})

test('the driver that the user names replaces the one that the packages need, and any GPU is taken if that is asked for', (t) => {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
  const need = cudaNeed([{ name: 'torch', version: '2.15.0' }])
  const made = withCuda(gpus, need)
  t.deepEqual(made, { ...gpus, minDriver: '580', driverIfKnown: true, codeFrom: '7.5' })
  t.is(
    need && cudaReason(need, made),
    'torch 2.15.0 is built for CUDA 13, which needs driver 580 or newer and compute capability 7.5 or higher'
  )
  for (const minDriver of ['0', '570'])
    t.deepEqual(withCuda({ ...gpus, minDriver }, need), { ...gpus, minDriver, codeFrom: '7.5' })
  const any = { ...gpus, minDriver: '0', minCompute: '0' }
  t.is(withCuda(any, need), any)
  t.is(withCuda(gpus, undefined), gpus)
})

test('a provider refuses a lock whose PTX its driver cannot compile only if the request says so, and warns otherwise', (t) => {
  const lock = parseRequirements('vllm==0.35.0\ntorch==2.14.0\ncuda-toolkit==13.2.1')
  const check = (compute: string, asked: object): string | undefined =>
    checkGpus(
      lock,
      { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, ...asked },
      { driver: '580.1', compute: [compute] }
    )
  const ptx = { compute: '10.0', driver: '595' }
  t.throws(() => check('12.0', { ptx }), { message: /needs driver 595.*has 580.1/ })
  t.like(
    t.throws(() => check('12.0', { ptxFromLock: true })),
    { reasonCode: 'ptx-driver', isFinal: false }
  )
  t.is(check('8.9', { ptx, ptxFromLock: true }), undefined)
  t.regex(check('12.0', { minDriver: '580', driverIfKnown: true }) ?? '', /needs driver 595.*has 580.1/)
  t.is(check('12.0', { minDriver: '580' }), undefined)
})
