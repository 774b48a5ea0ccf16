import test from 'ava'
import type { PythonEnvironment } from '../environment/python.ts'
import { leaseLimits, objectStoreBytes, schedulableMemoryBytes } from './limits.ts'
import {
  DATA_ENVIRONMENT,
  ELASTIC_ENVIRONMENT,
  gpuEnvironment,
  readOnlyPaths,
  sandboxEnvironment,
  sandboxSpec
} from './spec.ts'

const MIB = 1024 * 1024

const environment: PythonEnvironment = {
  key: 'k',
  path: '/data/env',
  python: '/data/env/bin/python',
  basePrefix: '/opt/python',
  pythonVersion: '3.11.7',
  pythonMinor: '3.11',
  rayVersion: '2.60.0',
  numpyVersion: '2.4.6'
}

test('the object store of Ray fits into /dev/shm, and all shares of memory fit into the lease', (t) => {
  // With less than 640 MiB, there is no room for a Ray node.
  for (const memoryMib of [640, 900, 2000, 64_000]) {
    const limits = leaseLimits(memoryMib, 2)
    t.true(objectStoreBytes(limits) >= 80_000_000)
    t.true(objectStoreBytes(limits) < limits.shmMib * MIB)
    t.true(limits.shmMib + limits.tmpMib < memoryMib)
    t.true(schedulableMemoryBytes(limits) + objectStoreBytes(limits) < memoryMib * MIB)
  }
})

test('a lease of eight GPUs may have the threads of as many data loaders as it has cores', (t) => {
  const cores = 128
  t.true(leaseLimits(1_000_000, cores).pids > cores * 64 + cores * 50)
  t.true(leaseLimits(900, 0.5).pids >= 4096)
})

test('a sandbox has the managed environment and its Python, and no secret in its arguments or variables', (t) => {
  const spec = sandboxSpec({
    name: '0123456789',
    environment,
    limits: leaseLimits(900, 1),
    gpuCount: 0,
    gpus: [],
    workDir: '/w',
    logFile: '/l',
    source: 'pass'
  })
  t.deepEqual(spec.readOnly, ['/opt/python', '/data/env'])
  t.deepEqual(spec.argv, ['/runtime/bin/python', '-I', '-X', 'swarm-managed-only', '-c', 'pass'])
  t.like(spec.env, {
    RAY_AUTH_MODE: 'token',
    RAY_AUTH_TOKEN_PATH: '/ray/token',
    HOME: '/ray',
    GLOO_SOCKET_IFNAME: 'swarm0',
    RAY_DEDUP_LOGS: '0'
  })
  t.false('RAY_AUTH_TOKEN' in spec.env)
  t.deepEqual(readOnlyPaths({ ...environment, basePrefix: '/usr' }), ['/data/env'], 'every sandbox has /usr')
})

test('Ray imports nothing from `swarm` by itself, because a job may have a module of that name', (t) => {
  const variables = { ...sandboxEnvironment(environment), ...ELASTIC_ENVIRONMENT, ...DATA_ENVIRONMENT }
  const modules = Object.entries(variables).filter(([, value]) => /^\w+\.\w/.test(value) && /[a-z]$/i.test(value))
  t.deepEqual(
    modules.map(([name, value]) => [name, value.split('.')[0]]),
    ['RAY_DATA_EXECUTION_CALLBACKS', 'RAY_TRAIN_CALLBACKS', 'RAY_preload_python_modules'].map((name) => [
      name,
      '_swarm_ray'
    ])
  )
})

test('leased MIG slices are named to CUDA, and whole and claimed GPUs are not', (t) => {
  const slices = ['MIG-a', 'MIG-b'].map((uuid) => ({ uuid, minor: 0 }))
  t.deepEqual(gpuEnvironment(slices, 2), { CUDA_VISIBLE_DEVICES: 'MIG-a,MIG-b' })
  t.deepEqual(gpuEnvironment(slices, 3), {}, 'Ray counts the GPUs if some are claimed')
  t.deepEqual(gpuEnvironment([{ uuid: 'GPU-a', minor: 1 }], 1), {})
})
