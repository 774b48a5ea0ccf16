/** A job with a conda environment first asks for providers that install it, and falls back to wheels. */
import { Feature } from '../../../../protocol/fit/features.ts'
import type { Demands } from '../../../../protocol/job-spec.ts'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import type { CondaSpec } from '../../../lease/environment/conda/spec.ts'
import { takeIndexes } from '../../../lease/environment/packages/indexes.ts'
import { LOCKED_PYTHONS } from '../../../lease/environment/python-lock.ts'

type Choices = [Demands, ...Demands[]]

export function withConda(wheels: Choices, conda: CondaSpec | undefined): Choices {
  if (conda === undefined) return wheels
  const { indexes } = takeIndexes(conda.pip.filter((line) => line.startsWith('--')).join('\n'))
  const features = conda.lock === undefined ? [Feature.conda] : [Feature.conda, Feature.pixi]
  const demands = ({ requirements: _, needs, ...rest }: Demands): Demands => ({
    ...rest,
    needs: { ...needs, ...indexes, requirements: '', features: [...(needs.features ?? []), ...features] }
  })
  const [first, ...others] = conda.lock === undefined ? wheels : forLock(wheels, conda.lock.python)
  return [demands(first), ...others.map(demands), ...(conda.isRequired ? [] : wheels)]
}

/** The lock decides the program's Python. The provider's own should be the same, so that the program can use Ray. */
function forLock(wheels: Choices, locked: string | undefined): Choices {
  const last = wheels.at(-1) ?? wheels[0]
  const python = LOCKED_PYTHONS.find((minor) => minor === locked)
  if (python === undefined || last.needs.python !== '' || last.needs.ray === NO_RAY) return [last]
  return [{ ...last, needs: { ...last.needs, python } }, last]
}
