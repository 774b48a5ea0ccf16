import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { powerSmi } from '../_power-smi.ts'
import { limitsFile, PowerLimits, readLimits } from './power.ts'

test('the earlier power limit comes back when the last job on a GPU has ended', async (t) => {
  const { smi, stateDir, limitOf } = powerSmi(t, { 'GPU-a': 400, 'GPU-b': 450 })
  const power = new PowerLimits(stateDir, smi)
  await power.limit('one', [{ gpu: 'GPU-a', watts: 250 }])
  // Two slices of one GPU can have a job each.
  await power.limit('two', [{ gpu: 'GPU-a', watts: 250 }])
  t.deepEqual([limitOf('GPU-a'), limitOf('GPU-b')], [250, 450])
  await power.giveBack('one')
  t.is(limitOf('GPU-a'), 250)
  await power.giveBack('two')
  t.is(limitOf('GPU-a'), 400)
  t.false(existsSync(limitsFile(stateDir)))
})

test('after a crash the next start gives back the earlier limit, also if a GPU answers only later', async (t) => {
  const { smi, stateDir, folder, limitOf, setLimit } = powerSmi(t, { 'GPU-a': 400 })
  await new PowerLimits(stateDir, smi).limit('one', [{ gpu: 'GPU-a', watts: 250 }])
  rmSync(join(folder, 'GPU-a'))
  await new PowerLimits(stateDir, smi).sweep([])
  t.like(await readLimits(limitsFile(stateDir)), { 'GPU-a': { earlierW: 400 } })
  setLimit('GPU-a', 250)
  await new PowerLimits(stateDir, smi).sweep([])
  t.is(limitOf('GPU-a'), 400)
  t.deepEqual(await readLimits(limitsFile(stateDir)), {})
})

test('a limit that the owner has changed meanwhile is left alone', async (t) => {
  const { smi, stateDir, limitOf, setLimit } = powerSmi(t, { 'GPU-a': 400 })
  const power = new PowerLimits(stateDir, smi)
  await power.limit('one', [{ gpu: 'GPU-a', watts: 250 }])
  setLimit('GPU-a', 300)
  await power.giveBack('one')
  t.is(limitOf('GPU-a'), 300)
  t.deepEqual(await readLimits(limitsFile(stateDir)), {})
})

test('a limit that a GPU does not take is an error with the reason, and changes nothing', async (t) => {
  const { smi, stateDir, limitOf } = powerSmi(t, { 'GPU-a': 400, 'GPU-laptop': 80 })
  const power = new PowerLimits(stateDir, smi)
  await t.throwsAsync(power.limit('one', [{ gpu: 'GPU-a', watts: 50 }]), {
    code: 'power-limit',
    message: /stays at 400 W: .*between 100.00 W and 450.00 W/
  })
  await t.throwsAsync(power.limit('two', [{ gpu: 'GPU-laptop', watts: 200 }]), {
    message: /stays at 80 W.*not supported/
  })
  await power.giveBack('one')
  await power.giveBack('two')
  t.deepEqual([limitOf('GPU-a'), limitOf('GPU-laptop')], [400, 80])
  t.false(existsSync(limitsFile(stateDir)))
  t.is(await power.problem({ gpu: 'GPU-a', watts: 50 }), 'its power limit must be between 100 and 450 W, not 50')
  t.is(await power.problem({ gpu: 'GPU-a', watts: 450 }), undefined)
  t.regex((await power.problem({ gpu: 'GPU-lost', watts: 450 })) ?? '', /does not allow changing the power limit/)
})
