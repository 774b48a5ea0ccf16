import test from 'ava'
import type { GpuRequest } from '../../../../protocol/messages/messages.ts'
import { readImageConfig } from '../../../files/images/image-manifest.ts'
import { withImageCuda } from './image-cuda.ts'

/** What an image adds to a request for one GPU. */
function added(name: string, Env: string[], steps: string[] = [], asked: Partial<GpuRequest> = {}): object {
  const history = steps.map((step) => ({ created_by: step }))
  const config = readImageConfig(
    Buffer.from(JSON.stringify({ os: 'linux', architecture: 'amd64', config: { Env }, history })),
    name
  )
  const request = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, ...asked }
  const { gpus } = withImageCuda(request, { name, config })
  return Object.fromEntries(Object.entries(gpus).filter(([key]) => !(key in request)))
}

const NGC = ['NVIDIA_REQUIRE_CUDA=cuda>=9.0', '_CUDA_COMPAT_PATH=/usr/local/cuda/compat']

test("NGC's images need a driver of their major version, or an older one that they have libraries for", (t) => {
  const name = 'nvcr.io/nvidia/pytorch:26.07-py3'
  t.deepEqual(added(name, [...NGC, 'CUDA_VERSION=13.3.1.008']), {
    minCuda: '13.0',
    compatDrivers: '535,570',
    codeFrom: '7.5'
  })
  t.deepEqual(added(name, [...NGC, 'CUDA_VERSION=12.9.1.010']), { minCuda: '12.0' })
})

test("PyTorch's images and those based on them name their CUDA version in the tag or the history", (t) => {
  const official = (tag: string): object => added(`docker.io/pytorch/pytorch:${tag}-cudnn9-runtime`, [])
  t.deepEqual(official('2.9.0-cuda13.0'), { minCuda: '13.0', codeFrom: '7.5' })
  t.deepEqual(official('2.5.1-cuda12.4'), { minCuda: '12.0', codeBelow: '10.0' })
  const run = 'RUN |3 PYTORCH_VERSION=2.5.1 TRITON_VERSION= CUDA_VERSION=12.4.1 /bin/sh -c apt-get update # buildkit'
  for (const step of ['ARG CUDA_VERSION=12.4.1', run])
    t.deepEqual(added('/tmp/own.tar', [], [step]), { minCuda: '12.0' })
  t.deepEqual(added('ghcr.io/a/b:v1-cu128', []), { minCuda: '12.0' })
  for (const name of ['docker.io/library/python:3.12', 'docker.io/a/cuda12.4:cpu', 'host:5000/a-cu128/b:1'])
    t.deepEqual(added(name, [], ['RUN echo CUDA_VERSION=12.4']), {}, name)
})

test('what an image declares counts as it does for Docker, and the user has the last word', (t) => {
  const brands =
    'brand=tesla,driver>=535,driver<536 brand=grid,driver>=535,driver<536 brand=tesla,driver>=550,driver<551'
  const env = ['CUDA_VERSION=12.8.1', `NVIDIA_REQUIRE_CUDA=cuda>=12.8 ${brands}`]
  t.deepEqual(added('a', env), { minCuda: '12.8', compatDrivers: '535,550' })
  t.deepEqual(added('a', [...env, 'NVIDIA_DISABLE_REQUIRE=true']), { minCuda: '12.0' })
  const newest = ['CUDA_VERSION=13.0.2']
  t.deepEqual(added('a', newest, [], { minCuda: '13.1' }), { codeFrom: '7.5' })
  t.deepEqual(added('a', newest, [], { minCompute: '0' }), { minCuda: '13.0' })
  for (const asked of [{ minCuda: '0' }, { models: ['mi300x'] }]) t.deepEqual(added('a', newest, [], asked), {})
})
