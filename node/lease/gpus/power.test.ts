import test from 'ava'
import type { Resources } from '../../machine/gpu/resources.ts'
import { powerSmi } from '../../machine/privileged/_power-smi.ts'
import { PowerLimits } from '../../machine/privileged/gpu/power.ts'
import { powerProblems } from './power.ts'

test('a GPU that cannot have the wanted power limit is named with its range, and no other', async (t) => {
  const { smi, stateDir } = powerSmi(t, { 'GPU-aaaaaaaa': 400, 'GPU-bbbbbbbb': 400 })
  const limits = new PowerLimits(stateDir, smi)
  const gpus = ['GPU-aaaaaaaa', 'GPU-bbbbbbbb'].map((uuid, index) => ({ index, uuid, mig: [] }))
  const resources = { gpus, units: gpus.map(({ uuid }) => ({ unit: uuid })) } as unknown as Resources
  const found = await powerProblems(resources, '250W,1:50W', {
    powerProblem: async (limit) => await limits.problem(limit)
  })
  t.deepEqual([...found], [['GPU-bbbbbbbb', 'its power limit must be between 100 and 450 W, not 50 (--power-limit)']])
})
