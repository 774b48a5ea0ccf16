/** Formats the scalar metrics that a program logs. */
import type { LatestScalar } from '../../../protocol/messages/scalars.ts'
import { plain } from './text.ts'
import { metricValue } from './units.ts'

/** The path suffix that distinguishes runs with the same tag: `train` for `logs/train`. Empty for a single run. */
export function runLabel({ run, tag }: ScalarKey, all: readonly ScalarKey[]): string {
  const others = all.filter((each) => each.tag === tag && each.run !== run).map((each) => each.run.split('/'))
  if (others.length === 0) return ''
  const parts = run.split('/')
  return parts.slice(parts.findIndex((part, at) => others.some((other) => other[at] !== part))).join('/')
}

type ScalarKey = Pick<LatestScalar, 'run' | 'tag'>

/** Groups values by step: `step 200  loss 0.25  lr 0.001 | step 2  accuracy 0.9`. */
export function scalarsText(latest: readonly LatestScalar[], maxScalars = 8): string {
  const bySteps = new Map<number, string>()
  for (const scalar of latest.slice(0, maxScalars)) {
    const { tag, step, value } = scalar
    const label = runLabel(scalar, latest)
    const name = plain(label === '' ? tag : `${tag} (${label})`)
    bySteps.set(step, `${bySteps.get(step) ?? `step ${step}`}  ${name} ${metricValue(value)}`)
  }
  return [...bySteps.values()].join(' | ')
}
