/** Turns what `_swarm_check.py` has found in a job's Python into the list of differences. */
import * as z from 'zod'
import { STRICT_FAILURE } from '../../../files/transfer/log-notes.ts'
import { satisfies } from '../packages/version-ranges.ts'
import { acceptsPython } from '../project/platforms.ts'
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

/** Providers cut an outcome's detail at 1,000 characters. */
const MAX_LISTED_CHARS = 850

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

/** The detail with which a strict job fails. It has the list, since other members than the lead can send nothing else. */
export function strictDetail(differences: readonly string[]): string {
  const all = differences.map((each) => each.replaceAll('; ', ', '))
  const fitting = all.findIndex((_, at) => all.slice(0, at + 1).join('; ').length > MAX_LISTED_CHARS)
  return STRICT_FAILURE + atMost(all, fitting < 0 ? all.length : fitting).join('; ')
}

/** Empty for the detail of any other outcome. */
export function differencesIn(detail: string): string[] {
  return detail.startsWith(STRICT_FAILURE) ? detail.slice(STRICT_FAILURE.length).split('; ') : []
}

export function atMost(differences: readonly string[], limit: number): string[] {
  const more = differences.length - limit
  return more > 0 ? [...differences.slice(0, limit), `and ${more} more`] : [...differences]
}
