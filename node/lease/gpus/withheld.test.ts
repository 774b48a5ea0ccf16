import test from 'ava'
import { WithheldGpus } from './withheld.ts'

const unit = (id: string) => ({
  unit: id,
  model: 'rtx4090',
  vramMib: 1,
  memoryGb: 24,
  claimed: false,
  cpus: 1,
  memoryMib: 1
})
const both = [unit('GPU-a'), unit('GPU-b')]

test('a unit is offered again once nobody withholds it any more', (t) => {
  let changes = 0
  const withheld = new WithheldGpus(() => changes++)
  t.deepEqual(withheld.divide(both), { units: both, withheld: [] })

  withheld.set('owner', new Map([['GPU-a', 'a program of its owner computes there']]))
  withheld.set('test', new Map([['GPU-a', 'its CUDA test failed']]))
  t.deepEqual(withheld.divide(both), {
    units: [both[1]],
    withheld: [{ unit: 'GPU-a', model: 'rtx4090', reason: 'its CUDA test failed' }]
  })

  withheld.set('test', new Map())
  t.deepEqual(
    withheld.divide(both).withheld.map(({ reason }) => reason),
    ['a program of its owner computes there']
  )
  withheld.set('owner', new Map())
  t.deepEqual(withheld.divide(both).units, both)
  t.is(changes, 4)
  withheld.set('owner', new Map())
  t.is(changes, 4, 'the same again is no change')
})
