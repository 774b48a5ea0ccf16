import test from 'ava'
import { powerSmi } from '../_power-smi.ts'
import { createPrivileged } from '../privileged.ts'

const onRoot = process.getuid?.() === 0 ? test : test.skip

onRoot('[needs root] the end of a job and the next start of its node give back the power limit', async (t) => {
  const { smi, stateDir, limitOf } = powerSmi(t, { 'GPU-a': 400 })
  const owner = `p${process.pid}`
  const limits = [{ gpu: 'GPU-a', watts: 250 }]
  const first = createPrivileged({ owner, stateDir, smi })
  await first.limitPower('0123456789', limits)
  t.is(limitOf('GPU-a'), 250)
  await first.limitPower('0123456789', [])
  t.is(limitOf('GPU-a'), 400, 'its owner wants none any more')
  await first.limitPower('0123456789', limits)
  await first.destroy('0123456789')
  t.is(limitOf('GPU-a'), 400)
  await first.limitPower('0123456789', limits)
  await createPrivileged({ owner, stateDir, smi }).sweep([])
  t.is(limitOf('GPU-a'), 400)
})
