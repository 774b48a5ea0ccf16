/**
 * Turns the findings of `_swarm_check.py` into a list of differences between a job's Python environment and the
 * project's requirements.
 */
import * as z from 'zod'
import { minorVersion } from '../../../../protocol/fit/versions.ts'
import { ReasonCode } from '../../../../protocol/messages/messages.ts'
import { STRICT_FAILURE } from '../../../files/transfer/log-notes.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { satisfies } from '../packages/version-ranges.ts'
import { acceptsPython } from '../project/platforms.ts'
import type { Declarations } from './declarations.ts'

export const Findings = z.object({
  differences: z.array(z.string()),
  /** What is reported, but stops no job. */
  notes: z.array(z.string()),
  /** The Python version. Only major.minor if no interpreter was queried. */
  python: z.string(),
  hasProject: z.boolean().optional(),
  /** The Python range reported by building a project with dynamic dependencies. */
  requiresPython: z.string().optional()
})
export type Findings = z.infer<typeof Findings>

export const NO_PROJECT = 'the project itself is not installed'

/** Providers truncate an outcome's detail and its diagnosis to 1,000 characters. */
const MAX_LISTED_CHARS = 850

/** @param installsProject whether the job was supposed to install its working directory as a package */
export function differencesOf(
  declared: Declarations,
  findings: Findings,
  installsProject: boolean
): Pick<Findings, 'differences' | 'notes'> {
  const { known = [], notes = [], local } = declared
  const lacksProject = installsProject && findings.hasProject === false && local?.hasProject !== false
  const ranges = unmetPythons(declared, findings)
  const labels = ranges.map(({ range, from }) => `python${range.replaceAll(' ', '')} (${from})`)
  const python = ranges.length === 0 ? [] : [`python ${findings.python} instead of ${labels.join(', ')}`]
  const isPythonAdvisory = ranges.every(({ isAdvisory }) => isAdvisory === true)
  return {
    differences: [
      ...known,
      ...(isPythonAdvisory ? [] : python),
      ...findings.differences,
      ...(lacksProject ? [NO_PROJECT] : [])
    ],
    notes: [...notes, ...(isPythonAdvisory ? python : []), ...findings.notes]
  }
}

function unmetPythons(
  { python = [], computed, overridden, local }: Declarations,
  { python: version, requiresPython: range }: Findings
): NonNullable<Declarations['python']> {
  if (local?.python === minorVersion(version)) return []
  const isListed = python.some(({ from }) => from === computed?.from)
  const rangesFromBuild =
    computed && range && !isListed && !overridden?.includes('python') ? [{ from: computed.from, range }] : []
  const isMinor = version.split('.').length === 2
  return [...python, ...rangesFromBuild].filter(
    (each) => !(isMinor ? acceptsPython(each.range, version) : satisfies(version, each.range))
  )
}

/**
 * The failure of a strict job, whose environment differs from the declared one. It includes the differences, since
 * members other than the lead have no other way to report them.
 * @param lastLines the end of the output that explains them, such as that of a failed build
 */
export function strictError(all: readonly string[], lastLines: readonly string[] = []): LayerError {
  const firstOverLimit = all.findIndex((_, at) => all.slice(0, at + 1).join('; ').length > MAX_LISTED_CHARS)
  const differences = truncateDifferences(all, firstOverLimit < 0 ? all.length : firstOverLimit)
  return new LayerError(LayerErrorCode.failed, [STRICT_FAILURE + differences.join('; '), ...lastLines].join('\n'), {
    isFinal: true,
    reasonCode: ReasonCode.strict,
    diagnosis: { differences }
  })
}

export function truncateDifferences(differences: readonly string[], limit: number): string[] {
  const omittedCount = differences.length - limit
  return omittedCount > 0 ? [...differences.slice(0, limit), `and ${omittedCount} more`] : [...differences]
}
