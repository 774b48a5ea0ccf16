import test from 'ava'
import { installsCuda } from './cuda-builds.ts'

for (const [requirements, isCuda] of Object.entries({
  'numpy\ntorch>=2': true,
  lightning: true,
  'jax[cuda12]==0.5': true,
  'cupy-cuda12x': true,
  'tensorflow[and-cuda]': true,
  'torch==2.9.0+cpu\nlightning': false,
  '--extra-index-url https://example.invalid/whl/cpu\ntorch': false,
  'jax\ntorchmetrics-stubs\nnvidia-ml-py': false
}))
  test(`${JSON.stringify(requirements)} ${isCuda ? 'installs' : 'installs no'} CUDA`, (t) => {
    t.is(installsCuda(requirements), isCuda)
  })
