/**
 * Finds the GPUs on which the owner's power limit cannot be set. They are withheld, since the failure would otherwise
 * go unnoticed.
 */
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
