import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { imageProgram } from '../runtime/image-program.ts'
import { compatFolder } from './cuda-compat.ts'

const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, minCuda: '13.1', compatDrivers: '570,580' }

/** A layer with CUDA, as NVIDIA's packages lay it out. */
function layerWith(t: ExecutionContext, compat: string): string {
  const layer = mkdtempSync(join(tmpdir(), 'swarm-layer-'))
  t.teardown(() => rmSync(layer, { recursive: true }))
  const folder = join(layer, 'usr/local/cuda-13.1', compat)
  mkdirSync(folder, { recursive: true })
  symlinkSync('/usr/local/cuda-13.1', join(layer, 'usr/local/cuda'))
  writeFileSync(join(folder, 'libcuda.so.590.44.01'), '')
  symlinkSync('libcuda.so.590.44.01', join(folder, 'libcuda.so.1'))
  return layer
}

test("an image's own libcuda comes first only where the driver is too old", (t) => {
  for (const compat of ['compat', 'compat/lib.real']) {
    const layers = [layerWith(t, compat)]
    const searchPath = (driver: string): string | undefined => {
      const variables = { LD_LIBRARY_PATH: '/own' }
      const image = { entrypoint: [], variables, folder: '/', user: { name: 'job', home: '/' } }
      const settings = { ...image, cudaCompat: compatFolder(layers, gpus, driver) }
      const options = { argv: ['true'], env: {}, headAddress: '', logFile: 'pipe' }
      return imageProgram(settings, options, { hasGpus: true }).env['LD_LIBRARY_PATH']
    }
    t.is(searchPath('570.172.08'), `/usr/local/cuda/${compat}:/own:/usr/local/nvidia/lib64`)
    t.is(searchPath('590.44.01'), '/own:/usr/local/nvidia/lib64')
  }
})

test('an image without these libraries does not start on a driver of an earlier major version', (t) => {
  const layers = [layerWith(t, 'elsewhere')]
  const error = t.throws(() => compatFolder(layers, gpus, '570.172.08'), { message: /add --min-cuda 13\.1/ })
  t.like(error, { isFinal: false })
  t.is(compatFolder(layers, gpus, '580.65.06'), undefined)
})
