/** A job with a conda environment first asks for providers that install it, and then for its wheels. */
import { Feature } from '../../../../protocol/fit/features.ts'
import type { Demands } from '../../../../protocol/machine.ts'
import type { CondaSpec } from '../../../lease/environment/conda/spec.ts'
import { takeIndexes } from '../../../lease/environment/packages/indexes.ts'

type Choices = [Demands, ...Demands[]]

export function withConda(wheels: Choices, conda: CondaSpec | undefined): Choices {
  if (conda === undefined) return wheels
  const { indexes } = takeIndexes(conda.pip.filter((line) => line.startsWith('--')).join('\n'))
  const demands = ({ requirements: _, needs, ...rest }: Demands): Demands => ({
    ...rest,
    needs: { ...needs, ...indexes, requirements: '', features: [...(needs.features ?? []), Feature.conda] }
  })
  const [first, ...others] = wheels
  return [demands(first), ...others.map(demands), ...(conda.isRequired ? [] : wheels)]
}
