/** Turns what `_swarm_check.py` has found in a job's Python into the list of differences. */
import * as z from 'zod'
import { satisfies } from '../packages/version-ranges.ts'
import { acceptsPython } from '../project/machines.ts'
import type { Declarations } from './declarations.ts'

export const Findings = z.object({
  differences: z.array(z.string()),
  /** Only the minor version, if no interpreter was asked. */
  python: z.string(),
  hasProject: z.boolean().optional(),
  /** What the build of a project with computed dependencies has reported. */
  requiresPython: z.string().optional()
})
export type Findings = z.infer<typeof Findings>

export const NO_PROJECT = 'the project itself is not installed'

/** @param installsProject whether the job was to install its working directory */
export function differencesOf(declared: Declarations, findings: Findings, installsProject: boolean): string[] {
  const lacksProject = installsProject && findings.hasProject === false
  return [...pythonDifference(declared, findings), ...findings.differences, ...(lacksProject ? [NO_PROJECT] : [])]
}

function pythonDifference({ python = [], computed, overridden }: Declarations, findings: Findings): string[] {
  const { python: version, requiresPython: range } = findings
  const isListed = python.some(({ from }) => from === computed?.from)
  const built =
    computed && range && !isListed && !overridden?.includes('python') ? [{ from: computed.from, range }] : []
  const isMinor = version.split('.').length === 2
  const unmet = [...python, ...built]
    .filter((each) => !(isMinor ? acceptsPython(each.range, version) : satisfies(version, each.range)))
    .map((each) => `python${each.range.replaceAll(' ', '')} (${each.from})`)
  return unmet.length === 0 ? [] : [`python ${version} instead of ${unmet.join(', ')}`]
}
