import test from 'ava'
import { otherGpus } from './elsewhere.ts'

const provider = (model: string) => ({
  advert: { units: [{ unit: 'gpu:0', model, vramMib: 40_000, memoryGb: 40, claimed: false, cpus: 1, memoryMib: 1024 }] }
})

test('a slip in the name of a GPU leads to the nearest that is there', (t) => {
  const providers = [provider('a100'), provider('rtx4090'), provider('a100')]
  t.is(
    otherGpus(['a10o'], { providers }),
    'did you mean A100? No provider has A10O; the 3 providers with GPUs have A100 and RTX4090. Use --gpus 24GB.. to accept any model with that much memory'
  )
  t.regex(otherGpus(['h100'], { providers }), /^No provider has H100; /)
  t.regex(otherGpus(['h10o'], { providers: [provider('l4')] }), /^did you mean H100\? /)
  t.regex(otherGpus(['quantum'], { providers }), /^No provider has QUANTUM; /)
  t.is(otherGpus(['a10o'], { providers: [] }), '')
})
