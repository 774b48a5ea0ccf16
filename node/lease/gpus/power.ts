/** Finds GPUs that cannot have the power limit that their owner wants. They are not offered, since nobody else would notice. */
import { limitsFor } from '../../core/offering/power-limit.ts'
import type { Resources } from '../../machine/gpu/resources.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { Reasons } from './withheld.ts'

export async function powerProblems(
  { units, gpus }: Pick<Resources, 'units' | 'gpus'>,
  setting: string,
  privileged: Pick<Privileged, 'powerProblem'>
): Promise<Reasons> {
  const found = units.map(async ({ unit }) => {
    const [limit] = limitsFor([{ unit }], gpus, setting)
    const problem = limit === undefined ? undefined : await privileged.powerProblem(limit)
    return problem === undefined ? [] : [[unit, `${problem} (--power-limit)`] as const]
  })
  return new Map((await Promise.all(found)).flat())
}
