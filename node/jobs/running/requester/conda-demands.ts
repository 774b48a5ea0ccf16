/** A job with a conda environment first looks for providers that can install it, and falls back to wheels. */
import { Feature } from '../../../../protocol/fit/features.ts'
import type { Demands } from '../../../../protocol/job-spec.ts'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import type { CondaSpec } from '../../../lease/environment/conda/spec.ts'
import { takeIndexes } from '../../../lease/environment/packages/indexes.ts'
import { LOCKED_PYTHONS } from '../../../lease/environment/python-lock.ts'

/** Alternative requirements for providers, in order of preference. */
type Choices = [Demands, ...Demands[]]

export function withConda(wheelChoices: Choices, conda: CondaSpec | undefined): Choices {
  if (conda === undefined) return wheelChoices
  const { indexes } = takeIndexes(conda.pip.filter((line) => line.startsWith('--')).join('\n'))
  const features = conda.lock === undefined ? [Feature.conda] : [Feature.conda, Feature.pixi]
  const requireConda = ({ requirements: _, needs, ...rest }: Demands): Demands => ({
    ...rest,
    needs: { ...needs, ...indexes, requirements: '', features: [...(needs.features ?? []), ...features] }
  })
  const [first, ...others] = conda.lock === undefined ? wheelChoices : choicesForLock(wheelChoices, conda.lock.python)
  return [requireConda(first), ...others.map(requireConda), ...(conda.isRequired ? [] : wheelChoices)]
}

/**
 * The lock file determines the program's Python version. Prefers providers with the same version, so that the program
 * can use Ray.
 */
function choicesForLock(wheelChoices: Choices, lockedPython: string | undefined): Choices {
  const last = wheelChoices.at(-1) ?? wheelChoices[0]
  const python = LOCKED_PYTHONS.find((minor) => minor === lockedPython)
  if (python === undefined || last.needs.python !== '' || last.needs.ray === NO_RAY) return [last]
  return [{ ...last, needs: { ...last.needs, python } }, last]
}
